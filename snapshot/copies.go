package snapshot

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/limpet-games/limpet/wire"
)

// Copies is the part of a [Store] that keeps earlier states of rooms for a limited time. Copies belong to the room's
// name: they need no claim, and outlive the incarnation.
type Copies interface {
	// PutCopies stores copies, and deletes those that have no Data. It is idempotent, but not atomic. It also frees the
	// space of some expired copies, even if the list is empty.
	PutCopies(ctx context.Context, copies []Copy) error
	// ListCopies returns the unexpired copies of each room, without Data and in no particular order.
	ListCopies(ctx context.Context, rooms []wire.RoomID) ([][]Copy, error)
	// LoadCopy returns the data of a listed copy, or ErrNoCopy.
	LoadCopy(ctx context.Context, c Copy) ([]byte, error)
}

// Copy is an earlier state of a room. Two copies of a room that have the same Key are equal.
type Copy struct {
	Room    wire.RoomID
	Key     string
	Expires time.Time // by the store's clock, in whole milliseconds
	Data    []byte
}

// ErrNoCopy means that a copy has expired, was deleted, or has never existed.
var ErrNoCopy = errors.New("no such copy of the room is kept")

// copySeal identifies a copy for sealing, as a row of a table whose name is otherwise invalid.
func copySeal(c Copy) sealed { return rowOf(string(c.Room), "copy "+c.Key) }

// PutCopies seals copies and stores them.
func (s *sealedStore) PutCopies(ctx context.Context, copies []Copy) (err error) {
	copies = slices.Clone(copies)
	for i, c := range copies {
		if len(c.Data) == 0 {
			continue
		}
		if copies[i].Data, err = s.keys.seal(copySeal(c), c.Data); err != nil {
			return fmt.Errorf("seal copy of %s: %w", c.Room, err)
		}
	}
	return s.Store.PutCopies(ctx, copies)
}

// LoadCopy loads a copy and unseals it.
func (s *sealedStore) LoadCopy(ctx context.Context, c Copy) ([]byte, error) {
	data, err := s.Store.LoadCopy(ctx, c)
	if err != nil {
		return nil, err
	}
	return s.openRecord("copy", c.Room, copySeal(c), data)
}
