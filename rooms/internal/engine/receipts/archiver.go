package receipts

import (
	"context"
	"errors"
	"slices"

	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// Room is what an [Archiver] needs of its room.
type Room interface {
	Receipts() []checkpoint.Receipt
	Archivable(all bool) []checkpoint.Receipt
	DropReceipts(n int)
}

// Instance describes an instance in one step.
type Instance struct {
	Claim *snapshot.Claim
	Room  Room
	// Loop is woken when a write is done. Wake must not block.
	Loop interface{ Wake() }
	// Rejected means that the store does not accept the room's checkpoint.
	Rejected bool

	// Closed means that the room has closed. The other fields matter only then.
	Closed bool
	// SkipsStore means that the store is unreachable, and that the room never waits for it.
	SkipsStore bool
	// StoreErr is why the store does not serve the host, or nil.
	StoreErr error
}

// Archiver moves the receipts of one instance to its archive, with one write at a time. The room's loop owns it.
type Archiver struct {
	write *archiveWrite // nil unless one is in flight
}

// archiveWrite is a write of a room's oldest receipts.
type archiveWrite struct {
	count int
	done  chan error // capacity 1
}

// Step is called in each step, with the instance's context. It never waits for the store.
func (a *Archiver) Step(ctx context.Context, s *Archives, in *Instance) {
	if in.Closed && in.SkipsStore {
		a.write = nil
		s.discard(in, errors.New("store is unreachable"))
	}
	if w := a.write; w != nil {
		select {
		case err := <-w.done:
			a.write = nil
			if err == nil {
				in.Room.DropReceipts(w.count)
			} else if in.Closed && acceptsOnlyCloses(err) {
				s.discard(in, err)
			}
		default:
			return
		}
	}
	list := in.Room.Archivable(in.Closed || in.Rejected)
	if in.Closed && (in.Rejected || acceptsOnlyCloses(in.StoreErr)) {
		list = in.Room.Receipts() // only the tombstone can make them durable
	}
	if len(list) > 0 {
		a.start(ctx, s, in.Claim.Room, slices.Clone(list), in.Loop)
	}
}

func (a *Archiver) start(ctx context.Context, s *Archives, id wire.RoomID, list []checkpoint.Receipt, loop interface{ Wake() }) {
	w := &archiveWrite{count: len(list), done: make(chan error, 1)}
	a.write = w
	s.spawn(func() {
		w.done <- s.Write(ctx, id, list)
		loop.Wake()
	})
}

func (s *Archives) discard(in *Instance, why error) {
	n := len(in.Room.Receipts())
	if n == 0 {
		return
	}
	in.Room.DropReceipts(n)
	s.discarded.Add(float64(n))
	s.log.Error().Err(why).Int("keys", n).Str("room", string(in.Claim.Room)).Uint64("epoch", uint64(in.Claim.Epoch)).
		Msg("idempotency keys of a closing room were discarded")
}
