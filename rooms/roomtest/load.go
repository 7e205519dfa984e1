package roomtest

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/base/state/document"
	"github.com/limpet-games/limpet/internal/base/sys/textfile"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/game"
	"github.com/limpet-games/limpet/wire"
)

// Load is like [New], but continues a room that this build or an earlier one has saved. file holds what
// "limpet data export KIND/ROOM" has printed.
//
// The room is loaded as on a host: Upgrade converts an older state, and Start gets [rooms.Restored]. The test fails if
// the state does not fit the kind, or has data that the kind has no place for and does not declare obsolete.
//
// The clock starts at the time of the export. The room has its name, labels, timers and alarms. Its members are
// disconnected, and leave when their grace period ends. Messages, tasks and transfers in progress are not exported.
func Load(t T, kind rooms.Kind, file string) *Room {
	t.Helper()
	all := mustReadExports(t, file)
	if len(all) != 1 {
		t.Fatalf("%s has %d rooms: export a single one, or use LoadWorld", file, len(all))
	}
	if all[0].id.Kind() != kind.Name {
		t.Fatalf("%s has the room %s, which is not of the kind %s", file, all[0].id, kind.Name)
	}
	w := newWorld(t)
	w.startClock(all)
	return w.addExported(checkKind(t, kind), all[0]).startExported()
}

// LoadWorld is like [NewWorld], but begins with the rooms in a file; see [Load]. The file may hold several exports of
// rooms or whole kinds, one after another. The clock starts at the time of the latest.
func LoadWorld(t T, file string, kinds ...rooms.Kind) *World {
	t.Helper()
	all := mustReadExports(t, file)
	w := newWorld(t)
	w.startClock(all)
	w.addKinds(kinds)
	for _, e := range all {
		kind, known := w.kinds[e.id.Kind()]
		if !known {
			t.Fatalf("%s has the room %s, but the test has no kind %s", file, e.id, e.id.Kind())
		}
		w.addExported(kind, e)
	}
	w.net.paused++ // until all are there to get each other's messages
	for _, rt := range slices.Clone(w.rooms) {
		rt.startExported()
	}
	w.net.paused--
	w.openGlobalRooms(kinds)
	w.deliver()
	return w
}

// export is a room in a file.
type export struct {
	game.Export
	id   wire.RoomID
	file string
}

// startClock sets the clock to the time of the latest export, if any has one.
func (w *World) startClock(all []export) {
	latest := slices.MaxFunc(all, func(a, b export) int { return a.Runtime.Time.Compare(b.Runtime.Time) })
	w.now = cmp.Or(latest.Runtime.Time, w.now)
}

// addExported adds a room that has not started yet.
func (w *World) addExported(kind rooms.Kind, e export) *Room {
	w.t.Helper()
	if kind.Durability.Interval() == 0 {
		w.t.Fatalf("%s: kind %s loads no rooms: its durability is None", e.file, kind.Name)
	}
	rt := w.add(kind, e.id.Name())
	rt.wanted = true
	rt.begin()
	body, lost, err := e.Checkpoint(&kind, rt.seed())
	if err != nil {
		rt.fail(fmt.Errorf("%s: load %s: %w", e.file, e.id, err))
	}
	if len(lost) > 0 {
		w.t.Fatalf("%s: this build has no place for %s of %s, so its deploy would be refused: "+
			"keep that data, convert it in Upgrade, or list it in Kind.Obsolete", e.file, lost, e.id)
	}
	w.loadTable(kind, body)
	rt.saved, rt.savedAt = body, cmp.Or(e.Runtime.Time, w.now)
	return rt
}

func (rt *Room) startExported() *Room {
	rt.t.Helper()
	if err := rt.startWith(nil); err != nil {
		rt.fail(err)
	}
	return rt
}

const maxExportFile = 1 << 30

// mustReadExports returns at least one room.
func mustReadExports(t T, file string) (all []export) {
	t.Helper()
	text, err := textfile.Read(file, maxExportFile)
	if err != nil {
		t.Fatalf("%v", err)
	}
	seen := map[wire.RoomID]bool{}
	for values := json.NewDecoder(bytes.NewReader(text)); ; {
		e, err := nextExport(values)
		switch {
		case errors.Is(err, io.EOF) && len(all) > 0:
			return all
		case errors.Is(err, io.EOF):
			t.Fatalf("%s is empty: %s", file, howToExport)
		case err != nil:
			t.Fatalf("%s: %v: %s", file, err, howToExport)
		case seen[e.id]:
			t.Fatalf("%s has the room %s twice", file, e.id)
		}
		e.file, seen[e.id] = file, true
		all = append(all, e)
	}
}

const howToExport = `write the file with "limpet data export KIND/ROOM", and add "--from FILE" to take the room from a backup`

// nextExport reads an api.Exported.
func nextExport(values *json.Decoder) (e export, err error) {
	var in struct {
		Room    string             `json:"room"`
		Field   string             `json:"field"`
		Version *uint32            `json:"state_version"`
		Saved   time.Time          `json:"saved"`
		Runtime checkpoint.Runtime `json:"runtime"` // missing before release 0.14
		State   json.RawMessage    `json:"state"`
	}
	switch err := values.Decode(&in); {
	case errors.Is(err, io.EOF):
		return e, err
	case err != nil:
		return e, fmt.Errorf("not an export (%w)", err)
	case in.Room == "" || in.Version == nil || in.State == nil:
		return e, errors.New(`not an export, which has "room", "state_version" and "state"`)
	case in.Field != "":
		return e, fmt.Errorf("it has only the field %s of %s", in.Field, in.Room)
	}
	if e.id, err = wire.ParseRoom(in.Room); err != nil {
		return e, err
	}
	e.Version, e.Runtime = *in.Version, in.Runtime
	e.Runtime.Time = cmp.Or(in.Runtime.Time, in.Saved).UTC()
	e.State, err = document.Parse(in.State)
	return e, err
}
