package spectate

import (
	"maps"
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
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

	ItemsBut map[int]viewer  `cbor:"20,keyasint,omitempty"` // by index in Items, from whom a message is kept
	LogBut   map[int]viewer  `cbor:"21,keyasint,omitempty"` // the same for Log
	Skipped  []wire.MemberID `cbor:"22,keyasint,omitempty"`
}

// Pack returns nil if the spectators' position does not fit into limit bytes.
func (f *Feed) Pack(now time.Time, limit int) *Packed {
	if limit = min(limit, maxPackedFeed) - len(f.state) - f.log.Bytes(); limit < 0 {
		return nil
	}
	b := &Packed{
		Lost: f.rec.lost, Newest: f.rec.version, State: f.state, Version: f.version, Floor: f.log.Floor(),
		Past: f.past.With(f.out.Epoch, f.log.Last()), Watched: f.watched(),
		ItemsBut: map[int]viewer{}, LogBut: map[int]viewer{}, Skipped: slices.Sorted(maps.Keys(f.skipped)),
	}
	for seq := f.log.Floor() + 1; seq <= f.log.Last(); seq++ {
		m := f.log.Get(seq)
		for _, but := range m.Listed() {
			b.LogBut[len(b.Log)] = viewer(but)
		}
		b.Log = append(b.Log, m.Payload())
	}
	for _, it := range slices.Concat(f.rec.items, f.rec.batch) {
		if limit -= it.cost(); limit < 0 {
			b.Lost = true
			break
		}
		if it.But != 0 {
			b.ItemsBut[len(b.Items)] = it.But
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
	for i, payload := range b.Log {
		f.logMessage(payload, b.LogBut[i])
	}
	for _, id := range b.Skipped {
		f.skipped[id] = true
	}
	r.items, r.lost, r.version = b.Items, b.Lost, b.Newest
	for i := range r.items {
		r.items[i].At += now.UnixNano()
		r.items[i].But = b.ItemsBut[i]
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
