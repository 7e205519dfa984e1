package deploycheck

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"time"

	"github.com/limpet-games/limpet/internal/ops/rehearsal"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/actor/game"
	"github.com/limpet-games/limpet/rooms/internal/engine/tablecache"
	"github.com/limpet-games/limpet/rooms/internal/kind/gamedata"
	"github.com/limpet-games/limpet/rooms/internal/kind/gametable"
	"github.com/limpet-games/limpet/rooms/internal/manage/copies"
	"github.com/limpet-games/limpet/rooms/internal/manage/declared"
	"github.com/limpet-games/limpet/rooms/internal/manage/retention"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

const (
	pageSize = 128 // rooms listed per call
	// StoreTimeout limits a call of the store, other than the load of a batch.
	StoreTimeout = 30 * time.Second
	// startTimeout limits the game's code for one room. It is generous, because the machine may be busy.
	startTimeout = 30 * time.Second
	// maxHangs is how many rooms of a kind may exceed that before the others count as broken untried. Each leaves a goroutine behind.
	maxHangs = 2
)

// Loader loads stored rooms into this program, without claiming or writing anything. It serves for one rehearsal.
type Loader struct {
	Store    snapshot.Store
	Kinds    map[string]rooms.Kind // with their defaults
	Forecast retention.Forecast
	// Past, if it is that of a rollback, leaves out the rooms that no later build has touched.
	Past copies.Past
	// SkipsOthers leaves out the rooms of kinds that the program does not serve. Skipped counts them.
	SkipsOthers bool
	Skipped     int

	shifts    map[string]declared.Shifts // by kind
	tables    gametable.Values           // nil until the first room is loaded
	converted conversions
	hangs     map[string]int // by kind
}

// Each calls visit for each stored room, except archived ones.
func (ld *Loader) Each(ctx context.Context, visit func(rehearsal.Room) error) error {
	reading, cancel := context.WithTimeout(ctx, StoreTimeout)
	defer cancel()
	var err error
	if ld.shifts, err = declared.ReadShifts(reading, ld.Store, ld.Kinds); err != nil {
		return fmt.Errorf("read the running build's constants: %w", err)
	}
	return eachStored(ctx, ld.Store, ld.selection(), func(room wire.RoomID, l snapshot.LoadResult) error {
		k, served := ld.Kinds[room.Kind()]
		if !served && ld.SkipsOthers {
			ld.Skipped++
			return nil
		}
		r, err := ld.load(ctx, room, l)
		if err == nil {
			err = ld.converted.excuse(ctx, ld.Store, k, &r)
		}
		if err != nil {
			return err
		}
		if h, err := snapshot.ReadHeader(l.Data); err == nil {
			r.Recent = ld.Past.IsRecent(h)
		}
		if served {
			r.Expiry = ld.Forecast.Of(&k, l, time.Now())
		}
		return visit(r)
	})
}

// selection returns which rooms to load. A shorter retention concerns all of them.
func (ld *Loader) selection() func(snapshot.Entry) bool {
	for name, k := range ld.Kinds {
		period, _ := retention.Period(&k, ld.Forecast.Default)
		if running, known := ld.Forecast.Running[name]; known && copies.Shorter(period, running) {
			return anyRoom
		}
	}
	if !ld.Past.IsRollback() {
		return anyRoom
	}
	return ld.Past.MayHaveChanged
}

func anyRoom(snapshot.Entry) bool { return true }

// one loads a single room. One that has ended counts as broken.
func (ld *Loader) one(ctx context.Context, room wire.RoomID) (rehearsal.Room, error) {
	reading, cancel := context.WithTimeout(ctx, StoreTimeout)
	defer cancel()
	loaded, err := ld.Store.Load(reading, []wire.RoomID{room})
	if err != nil {
		return rehearsal.Room{}, err
	}
	return ld.load(ctx, room, loaded[0])
}

// load runs the game's code on a goroutine of its own, so that a room that hangs does not hold up the rehearsal.
func (ld *Loader) load(ctx context.Context, room wire.RoomID, l snapshot.LoadResult) (rehearsal.Room, error) {
	if ld.hangs[room.Kind()] >= maxHangs {
		return rehearsal.Room{Room: room, Error: "other rooms of its kind hang when they start"}, nil
	}
	if ld.tables == nil {
		reading, cancel := context.WithTimeout(ctx, StoreTimeout)
		defer cancel()
		var err error
		if ld.tables, err = tablecache.Read(reading, ld.Store, ld.Kinds); err != nil {
			return rehearsal.Room{}, err
		}
	}
	done, late := make(chan rehearsal.Room, 1), time.NewTimer(startTimeout)
	defer late.Stop()
	go func() { done <- loadRoom(ld.Kinds, ld.tables, ld.shifts[room.Kind()], room, l) }()
	select {
	case r := <-done:
		return r, nil
	case <-ctx.Done():
		return rehearsal.Room{}, context.Cause(ctx)
	case <-late.C:
	}
	if ld.hangs == nil {
		ld.hangs = map[string]int{}
	}
	ld.hangs[room.Kind()]++
	return rehearsal.Room{Room: room, Error: fmt.Sprintf("it does not start within %s", startTimeout)}, nil
}

// eachStored calls f once for each selected room that is open in a store, except archived rooms.
func eachStored(ctx context.Context, store snapshot.Store, selected func(snapshot.Entry) bool, f func(wire.RoomID, snapshot.LoadResult) error) error {
	// A listing may repeat rooms. Hashes take a third of the memory of names.
	seen, seed := map[uint64]struct{}{}, maphash.MakeSeed()
	for cursor := ""; ; {
		listing, cancel := context.WithTimeout(ctx, StoreTimeout)
		page, next, err := store.List(listing, cursor, pageSize)
		cancel()
		if err != nil {
			return err
		}
		var open []snapshot.Entry
		for _, e := range page {
			hash := maphash.String(seed, string(e.Claim.Room))
			if _, repeated := seen[hash]; !e.Closed && !repeated && selected(e) && !snapshot.IsAside(e.Claim.Room) {
				seen[hash] = struct{}{}
				open = append(open, e)
			}
		}
		if err := eachListed(ctx, store, open, f); err != nil {
			return err
		}
		if cursor = next; cursor == "" {
			return nil
		}
	}
}

func eachListed(ctx context.Context, store snapshot.Store, listed []snapshot.Entry, f func(wire.RoomID, snapshot.LoadResult) error) error {
	for batch := range snapshot.Batches(listed) {
		loaded, err := snapshot.LoadBatch(ctx, store, batch)
		if err != nil {
			return err
		}
		for i, l := range loaded {
			if l.Closed || errors.Is(l.Err, snapshot.ErrNoRoom) {
				continue // it ended meanwhile
			}
			if err := f(batch[i].Claim.Room, l); err != nil {
				return err
			}
		}
	}
	return nil
}

func loadRoom(kinds map[string]rooms.Kind, tables gametable.Values, shifts declared.Shifts, room wire.RoomID, l snapshot.LoadResult) rehearsal.Room {
	k, served := kinds[room.Kind()]
	r := rehearsal.Room{Room: room, Bytes: len(l.Data), Entries: len(l.Journal.Entries)}
	if h, err := snapshot.ReadHeader(l.Data); err == nil {
		r.Version = h.StateVersion
	}
	err := l.Err
	if err == nil && !served {
		err = errors.New("its kind is not served by this program")
	}
	var lost game.Losses
	if err == nil && (k.Durability != rooms.None() || l.Data != nil) {
		var a *actor.Room
		if a, err = copies.LoadStored(kinds, tables, room, l, &lost, nil); err == nil {
			if _, _, err = a.Encoder().Encode(); err != nil {
				err = fmt.Errorf("its state cannot be saved again: %w", err)
			}
			if err == nil {
				err = a.Game().CheckOlder()
			}
			if wrong := a.Game().CheckTable(); err == nil && wrong != nil {
				err = fmt.Errorf("the table fails this build's Check, so edit it first: %w", wrong)
			}
			lost.Add(&k, a.Unrouted()...)
			a.Mail().AddUndeliverable(&lost, kinds)
			if r.Version == k.StateVersion || l.Data == nil { // otherwise Upgrade has converted the values
				for _, name := range shifts.FindIn(a.Game().Stored()) {
					(*gamedata.Loss)(&lost).Add("constant "+name, k.Obsolete)
				}
			}
			if why := a.Recovery().Diverged(); why != "" {
				r.Warning = "its replay diverges " + why
			} else if aliased := a.Encoder().CheckAliases(); aliased != nil {
				r.Warning = aliased.Error()
			}
		}
	}
	if err == nil && len(lost) > 0 {
		r.Lost, err = lost, fmt.Errorf("this build has no place for %s", lost)
	}
	if r.OK = err == nil; !r.OK {
		r.Error = err.Error()
	}
	return r
}
