package host

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/state/loss"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/copies"
	"github.com/limpet-games/limpet/rooms/internal/engine"
	"github.com/limpet-games/limpet/rooms/internal/reseal"
	"github.com/limpet-games/limpet/rooms/internal/retention"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

const (
	rehearsePage   = 128              // rooms loaded per call
	offlineTimeout = 30 * time.Second // per store call
)

// rehearsal is the result for one room. With --json, each is printed as a line.
//
// Lost names the data that the build has no place for, as Kind.Obsolete accepts it:
//
//   - "State.Players.Gold" is a field. The path has the saved names, without map keys and indexes.
//   - "State.Slots[3:]" is the end of an array that has become shorter.
//   - "State.Pet.(mygame/game.Dog)" is a value in an interface, whose type the build lacks.
//   - "State" is the whole state, if the handler has no State method or the durability is None, or if Upgrade never decodes it.
//   - "message Credit" is a message that has no route.
//   - "task survey" is a pending task that has no function.
//   - "alarms" are lost if the handler has no Timer method.
type rehearsal struct {
	Room    wire.RoomID `json:"room"`
	OK      bool        `json:"ok"`
	Error   string      `json:"error,omitempty"`
	Lost    []string    `json:"lost,omitempty"` // if set, the room loads, but is not OK
	Warning string      `json:"warning,omitempty"`
	Version uint32      `json:"state_version"`
	Bytes   int         `json:"bytes"`
	Entries int         `json:"journal_entries,omitempty"`

	Expiry *loss.Expiry `json:"expiry,omitempty"`
}

// rehearse loads every room of a store into this program, without claiming or writing anything.
func rehearse(program string, args []string, out, errOut io.Writer, kinds map[string]rooms.Kind) int {
	var s storeFlags
	var asJSON, others bool
	f := flags.New(program,
		"Loads every stored room into this program, read-only, and lists those that fail and the stored data that "+
			"the program has no place for. Exits with status 1 if there are any. Also counts the rooms that a shorter KeepFor would delete. "+
			"Without --json, it also fails if the checkpoint keys do not open all bans, copies and other records. "+
			"limpet rehearse --roomd PACKAGE-OR-BINARY uses another program, such as your game.")
	f.Out, f.Err = out, errOut
	s.register(f)
	f.Bool(&asJSON, "json", "print one JSON line per room")
	f.Bool(&others, "other-kinds", "skip rooms of kinds that this program does not serve")
	var forecast retention.Forecast
	f.Duration(&forecast.Default, "keep-rooms", 0, 0, 10*365*24*time.Hour, "the hosts' retention for kinds without KeepFor; 0 is forever")
	if status, ok := f.Parse(args); !ok {
		return status
	}
	if err := s.check(); err != nil {
		return f.Bad(err)
	}
	store, err := s.openStored(context.Background())
	if err != nil {
		return f.Bad(err)
	}
	defer store.Shut()
	if forecast.Running, err = copies.Retention(context.Background(), store); err != nil {
		fmt.Fprintf(errOut, "%s: the running build's retention is unknown: %v\n", program, err)
	}
	expiries := loss.Expiries{}
	all, bad, passed := 0, 0, 0
	var lost loss.Tally
	converted := conversions{store: store}
	err = eachStored(context.Background(), store, func(room wire.RoomID, l snapshot.LoadResult) error {
		k, served := kinds[room.Kind()]
		if !served && others {
			passed++
			return nil
		}
		all++
		r := rehearseRoom(kinds, room, l)
		if err := converted.excuse(k, &r); err != nil {
			return err
		}
		if served {
			r.Expiry = forecast.Of(&k, l, time.Now())
			expiries.Add(string(room), r.Expiry)
		}
		if lost.Add(string(room), r.Lost); r.broken() {
			bad++
		}
		return r.print(out, asJSON)
	})
	var unreadable []error
	if err == nil {
		unreadable, err = unreadableRecords(reseal.New(reseal.Config{Store: store, LostKeys: s.lostKeys}), !asJSON)
	}
	if err != nil {
		fmt.Fprintf(errOut, "%s: %v\n", program, err)
		return 1
	}
	if !asJSON {
		fmt.Fprintf(out, "%d rooms, %d would not load, %d of other kinds skipped\n", all, bad, passed)
		for _, kind := range slices.Sorted(maps.Keys(expiries)) {
			fmt.Fprintf(out, "this build %s\n", expiries[kind])
		}
		if lost.Rooms > 0 {
			fmt.Fprintf(out, "%s\n%s\n", &lost, lost.Advice())
		}
	}
	for _, records := range unreadable {
		fmt.Fprintf(errOut, "%s: with these checkpoint keys, %v\n", program, records)
	}
	// Deploys use --json. No build is to blame for the keys, and a fix must not wait for them.
	wrongKeys := len(unreadable) > 0 && !asJSON
	if bad > 0 || lost.Rooms > 0 || wrongKeys {
		return 1
	}
	return 0
}

// unreadableRecords describes what the keys do not open in the tables, and optionally beside the rooms, which takes long.
func unreadableRecords(seals *reseal.Keeper, besideRooms bool) ([]error, error) {
	found, err := seals.CheckTables(context.Background())
	if err != nil || !besideRooms {
		return found, err
	}
	more, err := seals.CheckRooms(context.Background())
	return append(found, more...), err
}

// broken reports whether the room would not load.
func (r rehearsal) broken() bool { return !r.OK && len(r.Lost) == 0 }

func (r rehearsal) print(out io.Writer, asJSON bool) error {
	if asJSON {
		return json.NewEncoder(out).Encode(r)
	}
	var err error
	if r.broken() {
		_, err = fmt.Fprintf(out, "%s would not load: %s\n", r.Room, r.Error)
	} else if r.Warning != "" {
		_, err = fmt.Fprintf(out, "%s loads, but %s\n", r.Room, r.Warning)
	}
	return err
}

// eachStored calls f once for each open room in a store, except archived rooms.
func eachStored(ctx context.Context, store snapshot.Store, f func(wire.RoomID, snapshot.LoadResult) error) error {
	seen := map[wire.RoomID]bool{}
	for cursor := ""; ; {
		ctx, cancel := context.WithTimeout(ctx, offlineTimeout)
		page, next, err := store.List(ctx, cursor, rehearsePage)
		var ids []wire.RoomID
		for _, e := range page {
			if !e.Closed && !seen[e.Claim.Room] && !snapshot.IsAside(e.Claim.Room) {
				seen[e.Claim.Room] = true
				ids = append(ids, e.Claim.Room)
			}
		}
		var loaded []snapshot.LoadResult
		if err == nil {
			loaded, err = store.Load(ctx, ids)
		}
		cancel()
		if err != nil {
			return err
		}
		for i, l := range loaded {
			if l.Closed || errors.Is(l.Err, snapshot.ErrNoRoom) {
				continue // it ended meanwhile
			}
			if err := f(ids[i], l); err != nil {
				return err
			}
		}
		if cursor = next; cursor == "" {
			return nil
		}
	}
}

func rehearseRoom(kinds map[string]rooms.Kind, room wire.RoomID, l snapshot.LoadResult) rehearsal {
	k, served := kinds[room.Kind()]
	r := rehearsal{Room: room, Bytes: len(l.Data), Entries: len(l.Journal.Entries)}
	if h, err := snapshot.ReadHeader(l.Data); err == nil {
		r.Version = h.StateVersion
	}
	err := l.Err
	if err == nil && !served {
		err = errors.New("its kind is not served by this program")
	}
	var lost actor.Losses
	if err == nil && (k.Durability != rooms.None() || l.Data != nil) {
		var a *actor.Room
		if a, err = engine.LoadStored(kinds, room, l, &lost, nil); err == nil {
			if _, _, err = a.Encode(); err != nil {
				err = fmt.Errorf("its state cannot be saved again: %w", err)
			}
			if err == nil {
				err = a.CheckOlder()
			}
			lost.AddUndeliverable(a, kinds)
			if why := a.Diverged(); why != "" {
				r.Warning = "its replay diverges " + why
			}
		}
	}
	if err == nil && len(lost) > 0 { // also as an error, which is all that the reload of a 0.9.0 server reads
		r.Lost, err = lost, fmt.Errorf("this build has no place for %s", lost)
	}
	if r.OK = err == nil; !r.OK {
		r.Error = err.Error()
	}
	return r
}
