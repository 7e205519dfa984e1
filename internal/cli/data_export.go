package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/maphash"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/query"
	"github.com/limpet-games/limpet/internal/sys/display"
	"github.com/limpet-games/limpet/internal/sys/retry"
	"github.com/limpet-games/limpet/wire"
)

const (
	progressInterval = 2 * time.Second
	scanAttempts     = 5 // per page, so that a long scan survives a restart
)

// scan calls visit once for each stored room that an order selects. It fails at the end if some rooms could not be read.
func (d *dataCommand) scan(ctx context.Context, o api.ScanOrder, visit func([]api.Exported) error) error {
	filter, err := query.ParseFilter(o.Where)
	if err == nil {
		err = filter.CheckZone(time.Local)
	}
	if err != nil {
		return err
	}
	var scanned, found int
	var unknown, failed []string
	seen := newNameSet() // Redis may list a room twice
	for told := time.Now(); ; {
		page, err := readPage(ctx, o.After, func() (api.ScanPage, error) { return admin.ScanStates.Call(ctx, &d.Client, o) })
		if err != nil && o.After != "" {
			return fmt.Errorf("incomplete after %s: %w", counted(scanned, "room"), err)
		} else if err != nil {
			return err
		}
		page.Rooms = slices.DeleteFunc(page.Rooms, func(r api.Exported) bool { return !seen.add(r.Room) })
		if err := visit(page.Rooms); err != nil {
			return err
		}
		for _, f := range page.Failed {
			d.notef("%s: %s", f.Room, f.Error)
			failed = append(failed, f.Room)
		}
		if o.After == "" {
			unknown = page.Unknown
		}
		unknown = slices.DeleteFunc(unknown, func(name string) bool { return !slices.Contains(page.Unknown, name) })
		scanned, found = scanned+page.Scanned, found+len(page.Rooms)
		if o.After = page.Next; o.After == "" {
			break
		}
		if time.Since(told) >= progressInterval {
			told = time.Now()
			d.notef("%s read, %d selected", counted(scanned, "room"), found)
		}
	}
	if len(unknown) > 0 && scanned > len(failed) {
		d.notef("no room has %s; limpet data export %s shows the fields", strings.Join(unknown, " or "), o.Kind)
	}
	if d.notef("%d of %s", found, counted(scanned, "stored room")); len(failed) > 0 {
		return &skippedError{failed}
	}
	return nil
}

// nameSet holds the hashes of names, in a quarter of the memory that a map needs while it grows.
type nameSet struct {
	seed    maphash.Seed
	buckets [4096][]uint64 // each sorted
}

func newNameSet() *nameSet { return &nameSet{seed: maphash.MakeSeed()} }

// has reports whether name was added.
func (s *nameSet) has(name string) bool {
	h := maphash.String(s.seed, name)
	_, found := slices.BinarySearch(s.buckets[h%uint64(len(s.buckets))], h)
	return found
}

// add reports whether name is new.
func (s *nameSet) add(name string) bool {
	h := maphash.String(s.seed, name)
	bucket := &s.buckets[h%uint64(len(s.buckets))]
	i, found := slices.BinarySearch(*bucket, h)
	if !found {
		*bucket = slices.Insert(*bucket, i, h)
	}
	return !found
}

// skippedError ends a scan that was complete but for some rooms.
type skippedError struct{ rooms []string }

func (e *skippedError) Error() string { return counted(len(e.rooms), "room") + " could not be read" }

// printLines prints rooms as JSON lines.
func (d *dataCommand) printLines(rooms []api.Exported) error {
	var lines bytes.Buffer
	bases := newBaseWriter(d.std.Out)
	for e, i := json.NewEncoder(&lines), 0; i < len(rooms); i++ {
		if err := e.Encode(bases.file(rooms[i])); err != nil {
			return err
		}
	}
	_, err := terminalJSON{d.std.Out}.Write(lines.Bytes())
	return err
}

// printFound prints the results of a search.
func (d *dataCommand) printFound(rooms []api.Exported) error {
	if d.json {
		return d.printLines(rooms)
	}
	for _, r := range rooms {
		if _, err := fmt.Fprintln(d.std.Out, strings.TrimSpace(r.Room+"  "+display.Printable(r.Found))); err != nil {
			return err
		}
	}
	return nil
}

func (d *dataCommand) find(ctx context.Context, operands []string) error {
	o := api.ScanOrder{Kind: operands[0], Where: strings.Join(operands[1:], " ")}
	if err := wire.CheckKind(o.Kind); err != nil {
		return err
	}
	return d.scan(ctx, o, d.printFound)
}

func (d *dataCommand) export(ctx context.Context, operands []string) error {
	kind, room, err := d.selection(operands[0])
	switch {
	case err != nil:
		return err
	case room == "" && d.from != "":
		return errors.New("--from requires KIND/ROOM")
	case room == "":
		return d.scan(ctx, api.ScanOrder{Kind: kind, Where: d.where, Field: d.field, States: true}, d.printLines)
	}
	from, err := d.openSource(ctx, kind)
	if err != nil {
		return err
	}
	defer from.close()
	state, err := from.get(ctx, room, d.field)
	if err != nil {
		return err
	}
	d.noteLost(state.Exported)
	return PrintJSON(d.std.Out, newBaseWriter(d.std.Out).file(state.Exported))
}

func (d *dataCommand) noteLost(s api.Exported) {
	if len(s.Lost) > 0 {
		d.notef("%s: left out, because the game's build has no place for it: %s", s.Room, strings.Join(s.Lost, ", "))
	}
}

// readPage reads the page after a cursor. It retries all but the first, so that a long scan outlasts a failover.
func readPage[P any](ctx context.Context, after string, read func() (P, error)) (P, error) {
	for attempt := 1; ; attempt++ {
		page, err := read()
		mayRetry := after != "" && attempt < scanAttempts
		if err == nil || !mayRetry || !retry.Sleep(ctx, time.Second) {
			return page, err
		}
	}
}
