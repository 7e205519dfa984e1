package tablecache

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/game"
	"github.com/limpet-games/limpet/rooms/internal/kind/gametable"
	"github.com/limpet-games/limpet/rooms/internal/save/envelope"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// version orders what the store has had of a table. Epochs also rise from one incarnation to the next.
type version struct {
	epoch wire.Epoch // of the instance that has saved it
	saves uint64
}

func (v version) compare(w version) int {
	return cmp.Or(cmp.Compare(v.epoch, w.epoch), cmp.Compare(v.saves, w.saves))
}

func roomOf(k *rooms.Kind) wire.RoomID { return wire.Room(k.Name, gametable.RoomName) }

// versionOf returns the version of a stored room. Only a room that is absent, closed or yet to be saved has no checkpoint.
func versionOf(l snapshot.LoadResult) (version, error) {
	switch {
	case l.Closed:
		return version{l.Claim.Epoch, math.MaxUint64}, nil
	case l.Err != nil && !errors.Is(l.Err, snapshot.ErrNoRoom):
		return version{}, l.Err
	case l.Data == nil: // an incarnation is its first epoch
		return version{epoch: wire.Epoch(l.Claim.Incarnation)}, nil
	}
	h, err := snapshot.ReadHeader(l.Data)
	return version{h.Epoch, h.Seq}, err
}

// draftOf returns the table in a stored room that has a version. It ignores the edits that this build has no place for: the room
// itself keeps those, by running on a build that has.
func draftOf(k *rooms.Kind, l snapshot.LoadResult) (*game.Draft, error) {
	if l.Closed || l.Data == nil {
		return game.DefaultDraft(k)
	}
	c, err := envelope.Open(k.Name, l.Data, l.Journal)
	if err != nil {
		return nil, err
	}
	if len(c.Journal.Entries) > 0 {
		return nil, errors.New("its room has a journal, and so is not that of a table")
	}
	return game.ReadDraft(k, c.Body, c.StateVersion, nil)
}

// CheckStored returns an error if the table in a stored room cannot be read, or fails its Check.
func CheckStored(k *rooms.Kind, l snapshot.LoadResult) error {
	d, err := draftOf(k, l)
	if err != nil {
		return err
	}
	return new(d.Game()).CheckTable()
}

// Read returns the tables among some kinds as a store has them now, for a program that runs no host. A table that is damaged
// has no value, and fails only the rooms that read it.
func Read(ctx context.Context, store snapshot.Store, kinds map[string]rooms.Kind) (gametable.Values, error) {
	all := gametable.Values{}
	for name, k := range kinds {
		if !game.IsTable(&k) {
			continue
		}
		loaded, err := store.Load(ctx, []wire.RoomID{roomOf(&k)})
		if err == nil && errors.Is(loaded[0].Err, snapshot.ErrUnknown) {
			err = loaded[0].Err
		}
		if err != nil {
			return nil, fmt.Errorf("read table %s: %w", name, err)
		}
		all[name] = valueOf(&k, loaded[0])
	}
	return all, nil
}

// valueOf returns the zero Value if a stored room cannot be read.
func valueOf(k *rooms.Kind, l snapshot.LoadResult) (v gametable.Value) {
	if _, err := versionOf(l); err != nil {
		return v
	}
	if d, err := draftOf(k, l); err == nil {
		v, _ = d.TableValue() // it is zero after an error
	}
	return v
}
