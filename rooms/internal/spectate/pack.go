package spectate

import (
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/peer"
	"github.com/limpet-games/limpet/rooms/internal/stream"
	"github.com/limpet-games/limpet/wire"
)

// maxPackedFeed limits how much of a feed migrates, because the room is paused
// meanwhile. The newest part is left out, and becomes a gap.
const maxPackedFeed = 16 << 20

// Packed is part of the migration format. Its times are relative to the moment
// of packing, so that a difference between clocks cannot shorten the delay.
type Packed struct {
	Items     []item         `cbor:"0,keyasint,omitempty"`
	Lost      bool           `cbor:"1,keyasint,omitempty"`
	Newest    wire.Version   `cbor:"2,keyasint,omitempty"` // of the feed
	State     []byte         `cbor:"3,keyasint,omitempty"`
	Version   wire.Version   `cbor:"4,keyasint,omitempty"`
	Floor     wire.Seq       `cbor:"5,keyasint,omitempty"`
	Log       [][]byte       `cbor:"6,keyasint,omitempty"`
	Past      stream.Lineage `cbor:"7,keyasint,omitempty"`
	Watched   bool           `cbor:"8,keyasint,omitempty"`
	ClosedFor *int64         `cbor:"9,keyasint,omitempty"` // nanoseconds; nil unless the room plays out
}

// Pack returns nil if the spectators' position does not fit into limit bytes.
func (f *Feed) Pack(now time.Time, limit int) *Packed {
	if limit = min(limit, maxPackedFeed) - len(f.state) - f.log.Bytes(); limit < 0 {
		return nil
	}
	b := &Packed{
		Lost: f.rec.lost, Newest: f.rec.version, State: f.state, Version: f.version, Floor: f.log.Floor(),
		Past: f.past.With(f.out.Epoch, f.log.Last()), Watched: f.watched(),
	}
	for seq := f.log.Floor() + 1; seq <= f.log.Last(); seq++ {
		payload := f.log.Get(seq).Payload()
		b.Log = append(b.Log, payload)
	}
	for _, it := range slices.Concat(f.rec.items, f.rec.batch) {
		if limit -= it.cost(); limit < 0 {
			b.Lost = true
			break
		}
		it.At -= now.UnixNano()
		b.Items = append(b.Items, it)
	}
	if !f.endsAt.IsZero() {
		b.ClosedFor = new(int64(now.Sub(f.endsAt) + f.rec.delay))
	}
	return b
}

// Unpack continues a packed feed.
func (f *Feed) Unpack(b *Packed) {
	if b == nil {
		return
	}
	r, now := &f.rec, f.room.Wall()
	f.state, f.version, f.past = b.State, b.Version, b.Past.Trimmed()
	f.log.Reset(b.Floor)
	for _, payload := range b.Log {
		f.log.Add(peer.ToAll, nil, payload)
	}
	r.items, r.lost, r.version = b.Items, b.Lost, b.Newest
	for i := range r.items {
		r.items[i].At += now.UnixNano()
		r.bytes += r.items[i].cost()
	}
	if b.Watched {
		f.awaited = now.Add(f.kind.Grace)
	}
	if b.ClosedFor != nil {
		f.endsAt = now.Add(r.delay - time.Duration(*b.ClosedFor))
	}
	r.on = !f.room.Closed() // until play finds that it is not needed
}
