package member

import (
	"encoding/binary"
	"maps"
	"slices"

	"github.com/limpet-games/limpet/wire"
)

// maxBurst is how many bytes of Latest and Ephemeral messages a playback sends as usual. A game that sends its world on each
// tick would otherwise overflow the links.
const maxBurst = 64 << 10

// burst thins the output of a playback. Beyond maxBurst it drops Ephemeral messages, and keeps the newest Latest one for each
// key and audience until the end.
type burst struct {
	bytes  int
	latest map[string]keptLatest
}

type keptLatest struct {
	order   int
	key     uint32
	to      target
	payload []byte
}

// withholds reports whether a message must not be sent now. listed has the members that to names.
func (b *burst) withholds(typ wire.Type, key uint32, to target, listed []wire.MemberID, payload []byte) bool {
	if typ == wire.TypeMessage {
		return false
	}
	b.bytes += 1 + len(payload)
	if b.bytes <= maxBurst {
		return false
	}
	if typ == wire.TypeLatest {
		name := binary.BigEndian.AppendUint32([]byte{byte(to.aud)}, key)
		for _, id := range listed {
			name = binary.BigEndian.AppendUint64(name, uint64(id))
		}
		b.latest[string(name)] = keptLatest{b.bytes, key, to, append(b.latest[string(name)].payload[:0], payload...)}
	}
	return true
}

// BeginBurst thins the output until EndBurst.
func (o *Output) BeginBurst() { o.ownRare().burst = &burst{latest: map[string]keptLatest{}} }

// EndBurst sends the messages that were kept.
func (o *Output) EndBurst() {
	kept := slices.SortedFunc(maps.Values(o.burst.latest), func(a, b keptLatest) int { return a.order - b.order })
	o.burst = nil
	for _, l := range kept {
		if o.env.Runs() {
			o.send(wire.TypeLatest, l.key, l.to, l.payload)
		}
	}
}
