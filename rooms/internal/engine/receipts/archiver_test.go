package receipts

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/cluster/clock"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/save/recentwrites"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// store responds to each write with err.
type store struct {
	snapshot.Receipts
	err error
}

func (s store) AddReceipts(context.Context, wire.RoomID, snapshot.ReceiptBatch) error { return s.err }

// room has receipts, of which the first ones are durable.
type room struct {
	all     []checkpoint.Receipt
	durable int
}

func (r *room) Receipts() []checkpoint.Receipt       { return r.all }
func (r *room) Archivable(bool) []checkpoint.Receipt { return r.all[:r.durable] }
func (r *room) DropReceipts(n int)                   { r.all, r.durable = r.all[n:], max(0, r.durable-n) }
func (r *room) Wake()                                {}

func TestRoomKeepsAReceiptUntilItsArchiveHasIt(t *testing.T) {
	for name, c := range map[string]struct {
		err      error
		closed   bool
		archived bool // the durable receipt
		kept     int
	}{
		"stored":              {nil, false, true, 1},
		"outage":              {snapshot.ErrUnknown, true, false, 2},
		"full store":          {snapshot.ErrFull, false, false, 2},
		"full store, closing": {snapshot.ErrFull, true, false, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := New(Config{
				Store: store{err: c.err}, Clock: clock.New(zerolog.Nop(), nil), Rewrites: recentwrites.New(time.Second, zerolog.Nop()),
				Go: func(f func()) { go f() },
			})
			durable, recent := wire.Instance{1}, wire.Instance{2}
			r := &room{all: []checkpoint.Receipt{{ID: durable[:]}, {ID: recent[:]}}, durable: 1}
			var a Archiver
			for range 3 {
				a.Step(t.Context(), s, &Instance{Claim: &snapshot.Claim{Room: "k/a"}, Room: r, Loop: r, Closed: c.closed})
				time.Sleep(time.Second)
			}
			got, err := s.Acquire("k/a").Find(durable)
			if err != nil || (got != nil) != c.archived || len(r.all) != c.kept {
				t.Errorf("%s: the archive has %v (%v), and the room keeps %d", name, got, err, len(r.all))
			}
		})
	}
}
