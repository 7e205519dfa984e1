package host

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/base/state/loss"
	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/rehearsal"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/manage/copies"
	"github.com/limpet-games/limpet/rooms/internal/manage/deploycheck"
	"github.com/limpet-games/limpet/rooms/internal/manage/rekey"
	"github.com/limpet-games/limpet/rooms/internal/manage/retention"
	"github.com/limpet-games/limpet/snapshot"
)

// rehearse loads every room of a store into this program, without claiming or writing anything.
func rehearse(program string, args []string, out, errOut io.Writer, kinds map[string]rooms.Kind) int {
	var s storeFlags
	var asJSON, others, onlyChanged bool
	f := flags.New(program,
		"Loads every stored room into this program, read-only, and lists those that fail and the stored data that "+
			"the program has no place for. Exits with status 1 if there are any. Also counts the rooms that a shorter KeepFor would delete. "+
			"Without --json, it also fails if the checkpoint keys do not open all bans, copies and other records. "+
			"limpet rehearse --roomd PACKAGE-OR-BINARY uses another program, such as your game.")
	f.Out, f.Err = out, errOut
	s.register(f)
	f.Bool(&asJSON, "json", "print one JSON line per room")
	f.Bool(&others, "other-kinds", "skip rooms of kinds that this program does not serve")
	f.Bool(&onlyChanged, "only-changed", "if this build has run before, load only the rooms that have been in use since")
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
	all, bad := 0, 0
	var lost loss.Tally
	loader := deploycheck.Loader{Store: store, Kinds: kinds, Forecast: forecast, SkipsOthers: others}
	if onlyChanged {
		own := version.Identity{Name: version.Build(), Executable: version.Executable()}
		loader.Past, _ = copies.PastOf(context.Background(), store, own, slices.Collect(maps.Keys(kinds))) // or else it loads all
	}
	err = loader.Each(context.Background(), func(r rehearsal.Room) error {
		all++
		expiries.Add(string(r.Room), r.Expiry)
		if lost.Add(string(r.Room), r.Lost); r.Broken() {
			bad++
		}
		return printRehearsed(out, r, asJSON)
	})
	var unreadable []error
	if err == nil {
		unreadable, err = unreadableRecords(rekey.New(rekey.Config{Store: store, LostKeys: s.lostKeys}), !asJSON)
	}
	if err != nil {
		fmt.Fprintf(errOut, "%s: %v\n", program, err)
		if asJSON && bad+lost.Rooms > 0 { // with status 1, a deploy would take the results so far for all
			return flags.ExitUsage
		}
		return 1
	}
	if !asJSON {
		fmt.Fprintf(out, "%d rooms, %d would not load, %d of other kinds skipped\n", all, bad, loader.Skipped)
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
func unreadableRecords(seals *rekey.Keeper, besideRooms bool) ([]error, error) {
	found, err := seals.CheckTables(context.Background())
	if err != nil || !besideRooms {
		return found, err
	}
	more, err := seals.CheckRooms(context.Background())
	return append(found, more...), err
}

func printRehearsed(out io.Writer, r rehearsal.Room, asJSON bool) error {
	if asJSON {
		return json.NewEncoder(out).Encode(r)
	}
	var err error
	if r.Broken() {
		_, err = fmt.Fprintf(out, "%s would not load: %s\n", r.Room, r.Error)
	} else if r.Warning != "" {
		_, err = fmt.Fprintf(out, "%s loads, but %s\n", r.Room, r.Warning)
	}
	return err
}

// rehearseEmbedded implements roomd.Rehearse.
func rehearseEmbedded(ctx context.Context, store snapshot.Store, out io.Writer, kinds ...rooms.Kind) error {
	byName, err := kindsByName(kinds)
	if err != nil {
		return err
	}
	loader := deploycheck.Loader{Store: store, Kinds: byName}
	if loader.Forecast.Running, err = copies.Retention(ctx, store); err != nil {
		return err
	}
	return loader.Each(ctx, func(r rehearsal.Room) error { return printRehearsed(out, r, true) })
}
