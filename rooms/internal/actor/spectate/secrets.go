package spectate

import (
	"hash/fnv"
	"maps"
	"slices"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/wire"
)

// What a room keeps from a member is kept from her user as a spectator too.
//
// A spectator's count of messages is its position in the feed. That no longer holds for one that has been skipped, so
// it does not resume, but starts again after a gap.

// viewer is the hash of a user. It is 0 for anonymous players, who have nothing in common.
type viewer uint64

func viewerOf(user string) viewer {
	if user == "" {
		return 0
	}
	h := fnv.New64a()
	_, _ = h.Write([]byte(user)) // never fails
	return viewer(h.Sum64() | 1)
}

// logMessage adds a reliable message to the log, in which a viewer stands for an excluded member.
func (f *Feed) logMessage(payload []byte, but viewer) {
	if but == 0 {
		f.log.Add(peer.ToAll, nil, payload)
		return
	}
	f.log.Add(peer.ToAllBut, []wire.MemberID{wire.MemberID(but)}, payload)
}

// broadcastBut sends the room's current frame, a message of the given type, to all spectators but one user's.
func (f *Feed) broadcastBut(but viewer, typ wire.Type) {
	if but == 0 || f.viewers[but] == 0 {
		f.broadcast()
		return
	}
	others := map[stream.Port][]wire.MemberID{}
	for id, s := range f.seats {
		if s.viewer != but {
			others[s.port] = append(others[s.port], id)
		} else if typ == wire.TypeMessage {
			f.skip(s)
		}
	}
	for p, ids := range others {
		for some := range slices.Chunk(ids, stream.MaxListed) {
			f.send(p, peer.ToOnly, some)
		}
	}
}

// skip records that s does not get a reliable message. If there are too many such records, those of absent spectators go.
func (f *Feed) skip(s *spectator) {
	if len(f.skipped) > 2*f.kind.MaxSpectators {
		maps.DeleteFunc(f.skipped, func(id wire.MemberID, _ bool) bool { return f.seats[id] == nil })
	}
	f.skipped[s.who.Member] = true
}
