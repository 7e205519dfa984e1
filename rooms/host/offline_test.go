package host

import (
	"bytes"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/rehearsal"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/manage/copies"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
	"github.com/limpet-games/limpet/wire"
)

func TestRehearseFindsBansThatTheKeysDoNotOpen(t *testing.T) {
	dir := t.TempDir()
	store, err := sqlitestore.Open(t.Context(), dir, sqlitestore.Config{})
	if err != nil {
		t.Fatal(err)
	}
	keys := dir + "/keys"
	err = store.ChangeTable(t.Context(), "access", 0, 1, map[string][]byte{"row": []byte("{}")})
	if err := errors.Join(err, store.Shut(), os.WriteFile(keys, bytes.Repeat([]byte("1"), 2*snapshot.KeySize), 0o600)); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		flag   string
		status int
		warns  bool
	}{{"--other-kinds", 1, true}, {"--json", 0, true}, {"--insecure-accept-unsealed", 0, false}} {
		var out bytes.Buffer
		status := Command([]string{"rehearse", "--data", dir, "--checkpoint-keys-file", keys, tt.flag}, &out, &out, tallyKind(rooms.Journal()))
		if status != tt.status || strings.Contains(out.String(), "bans and maintenance: 1 unreadable") != tt.warns {
			t.Errorf("%+v: status %d: %s", tt, status, &out)
		}
	}
}

func TestRehearse(t *testing.T) {
	kind := tallyKind(rooms.Journal())
	kind.StateVersion = 2
	dir, room := played(t, kind, 5)
	older, broken, other := kind, kind, kind
	other.Name = "other"
	older.StateVersion = 1
	broken.New = func() rooms.Handler { return &unready{} }
	broken.Routes = []rooms.Route{rooms.OnJoin((*unready).Join), rooms.OnInput((*unready).Input)}
	for _, tt := range []struct {
		name   string
		kind   rooms.Kind
		args   []string
		status int
		says   string
	}{
		{"same build", kind, nil, 0, "1 rooms, 0 would not load"},
		{"start panics", broken, nil, 1, string(room) + " would not load: "},
		{"other kinds", other, nil, 1, "not served"},
		{"other kinds, passed over", other, []string{"--other-kinds"}, 0, "1 of other kinds"},
		{"no store", kind, []string{"--data", dir + "/none"}, 2, "no store in"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var out bytes.Buffer
			status := Command(append([]string{"rehearse", "--data", dir}, tt.args...), &out, &out, tt.kind)
			if status != tt.status || !strings.Contains(out.String(), tt.says) {
				t.Errorf("status %d, want %d: %s", status, tt.status, &out)
			}
		})
	}
}

// keeper is a handler that only has a state.
type keeper[S any] struct {
	rooms.Base
	state S
}

func (k *keeper[S]) State() any { return &k.state }

// forgetter has an Upgrade that reads no field.
type forgetter struct{ keeper[int] }

func (*forgetter) Upgrade(_ uint32, decode func(any) error) error { return decode(new(struct{})) }

func TestRehearseNamesLostData(t *testing.T) {
	kind := tallyKind(rooms.Checkpoint(100 * time.Millisecond))
	dir, _ := played(t, kind, 5)
	renamed, volatile := kind, kind
	renamed.New = func() rooms.Handler { return &keeper[struct{ Moves []string }]{} }
	volatile.Durability = rooms.None()
	upgraded := kind
	upgraded.StateVersion, upgraded.New = 1, func() rooms.Handler { return new(forgetter) }
	renamed.Routes, upgraded.Routes = nil, nil
	meant := renamed
	meant.Obsolete = []string{"State.Got"}
	for _, tt := range []struct {
		kind   rooms.Kind
		flag   string
		status int
		says   string
	}{
		{renamed, "--json=false", 1, `kind tally: "State.Got" has data in 1 room, tally/0, and no place in this build`},
		{renamed, "--json", 1, `"ok":false,"error":"this build has no place for State.Got","lost":["State.Got"]`},
		{upgraded, "--json", 1, `"lost":["State.Got"]`},
		{volatile, "--json", 1, `"lost":["State"]`},
		{meant, "--json", 0, `"ok":true`},
	} {
		var out bytes.Buffer
		if status := Command([]string{"rehearse", tt.flag, "--data", dir}, &out, &out, tt.kind); status != tt.status || !strings.Contains(out.String(), tt.says) {
			t.Errorf("status %d, want %d and %s:\n%s", status, tt.status, tt.says, &out)
		}
	}
}

// A store that another build's hosts use is theirs: it stays as it is.
func TestOfflineLeavesAnOlderStoreAlone(t *testing.T) {
	kind := tallyKind(rooms.Journal())
	dir, room := played(t, kind, 5)
	db, err := sql.Open("sqlite", filepath.Join(dir, sqlitestore.FileName)+"?_pragma=busy_timeout(5000)") // its host is still there
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	if _, err := db.Exec("PRAGMA user_version = 4"); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{{"rehearse", "--data", dir}, {"replay", "--data", dir, string(room)}} {
		var out bytes.Buffer
		if status := Command(args, &out, &out, kind); status != 2 || !strings.Contains(out.String(), "schema version 4") {
			t.Errorf("%s: status %d: %s", args[0], status, &out)
		}
		var have int
		if err := db.QueryRow("PRAGMA user_version").Scan(&have); err != nil || have != 4 {
			t.Errorf("%s left schema version %d, %v", args[0], have, err)
		}
	}
}

// unready can't be rebuilt.
type unready struct{ tally }

func (u *unready) Start(rooms.Room, rooms.Start) { panic("no such map") }

func TestRehearseFindsNewerState(t *testing.T) {
	kind := tallyKind(rooms.Checkpoint(100 * time.Millisecond))
	kind.StateVersion = 2
	dir, _ := played(t, kind, 5)
	kind.StateVersion = 1
	var out bytes.Buffer
	if status := Command([]string{"rehearse", "--json", "--data", dir}, &out, &out, kind); status != 1 {
		t.Errorf("status %d", status)
	}
	var r rehearsal.Room
	if err := json.Unmarshal(out.Bytes(), &r); err != nil || r.OK || r.Version != 2 || !strings.Contains(r.Error, "newer than this build's 1") {
		t.Errorf("%s (%v)", &out, err)
	}
}

func TestReplay(t *testing.T) {
	dir, room := played(t, tallyKind(rooms.Journal()), 5)
	run := func(args ...string) (events []string, last step) {
		var out, errOut bytes.Buffer
		if status := Command(append([]string{"replay", "--data", dir}, args...), &out, &errOut, tallyKind(rooms.Journal())); status != 0 {
			t.Fatalf("status %d: %s", status, &errOut)
		}
		for line := range strings.Lines(out.String()) {
			last = step{}
			if err := json.Unmarshal([]byte(line), &last); err != nil {
				t.Fatal(err)
			}
			events = append(events, last.Event)
		}
		return events, last
	}
	events, last := run(string(room))
	want := []string{"start", "join", "input", "input", "input", "input", "input", "end"}
	if !slices.Equal(slices.DeleteFunc(events, func(s string) bool { return s == "pass" }), want) {
		t.Errorf("events %q, want %q", events, want)
	}
	if got := last.State.(map[string]any)["Got"].([]any); len(got) != 5 || got[4] != "move 5" || last.Seq != 5 {
		t.Errorf("the end is %+v", last)
	}
	_, last = run("--to", "3", string(room))
	if got := last.State.(map[string]any)["Got"].([]any); len(got) != 3 || last.Seq != 3 {
		t.Errorf("the end at message 3 is %+v", last)
	}
}

func TestReplayOfAClosedRoom(t *testing.T) {
	kind := tallyKind(rooms.Journal())
	dir, room := played(t, kind, 1)
	store, err := sqlitestore.Open(t.Context(), dir, sqlitestore.Config{})
	if err != nil {
		t.Fatal(err)
	}
	loaded, err := store.Load(t.Context(), []wire.RoomID{room})
	if err == nil {
		_, err = store.Close(t.Context(), []snapshot.CloseRequest{{Claim: loaded[0].Claim}})
	}
	if err := errors.Join(err, store.Shut()); err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	if status := Command([]string{"replay", "--data", dir, string(room)}, &out, &out, kind); status != 1 || !strings.Contains(out.String(), "is closed") {
		t.Errorf("status %d: %s", status, &out)
	}
}

func TestReplayOfACopy(t *testing.T) {
	kind, ctx := tallyKind(rooms.Journal()), t.Context()
	dir, room := played(t, kind, 5, 3)
	replayed := func(args ...string) string {
		var out bytes.Buffer
		Command(append([]string{"replay", "--data", dir, string(room)}, args...), &out, &out, kind)
		return out.String()
	}
	want := replayed()
	store, err := sqlitestore.Open(ctx, dir, sqlitestore.Config{})
	if err != nil {
		t.Fatal(err)
	}
	loaded, err := snapshot.LoadOne(ctx, store, room)
	if err != nil {
		t.Fatal(err)
	}
	keeper := copies.New(copies.Config{Store: store, Host: idleHost{}})
	running, stop := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() { _ = keeper.Run(running) }) // it returns nil
	change := api.Change{Action: "close"}
	err = keeper.BeforeRemoval(ctx, &change, []snapshot.LoadResult{loaded})
	stop()
	wg.Wait()
	_, closeErr := store.Close(ctx, []snapshot.CloseRequest{{Claim: loaded.Claim}})
	if err := errors.Join(err, closeErr, store.Shut()); err != nil {
		t.Fatal(err)
	}
	if got := replayed("--before", change.ID); got != want {
		t.Errorf("the copy replays as\n%s, want\n%s", got, want)
	}
	if got := replayed("--before", "other"); !strings.Contains(got, snapshot.ErrNoCopy.Error()) {
		t.Errorf("for another change: %s", got)
	}
}

// idleHost is a host without rooms, on an empty store.
type idleHost struct{ copies.Host }

func (idleHost) Now() time.Time     { return time.Now() }
func (idleHost) Author() uint64     { return 0 }
func (idleHost) OtherBuilds() bool  { return false }
func (idleHost) StoreFill() float64 { return 0 }

func TestReplayToAMessage(t *testing.T) {
	journaled, room := played(t, tallyKind(rooms.Journal()), 5, 3)
	for _, tt := range []struct {
		to     string
		status int
		says   string
	}{
		{"4", 1, "begins after message 5, --to asks for 4"},
		{"5", 0, `"event":"end"`},
		{"7", 0, `"event":"end"`},
		{"8", 0, `"event":"end"`},
		{"9", 1, "ends after message 8, --to asks for 9"},
	} {
		var out, errOut bytes.Buffer
		status := Command([]string{"replay", "--data", journaled, "--to", tt.to, string(room)}, &out, &errOut, tallyKind(rooms.Journal()))
		if status != tt.status || !strings.Contains(out.String()+errOut.String(), tt.says) {
			t.Errorf("to %s: status %d: %s%s", tt.to, status, &out, &errOut)
		}
		if ended := strings.Contains(out.String(), `"event":"end"`); ended != (tt.status == 0) {
			t.Errorf("to %s: shows an end: %v", tt.to, ended)
		}
		if want := fmt.Sprintf(`"seq":%s,`, tt.to); tt.status == 0 && !strings.Contains(out.String(), want) {
			t.Errorf("to %s: the end is elsewhere: %s", tt.to, &out)
		}
	}
}

// A room without a journal is at its checkpoint, and nowhere else.
func TestReplayOfACheckpointAlone(t *testing.T) {
	kind := tallyKind(rooms.Checkpoint(100 * time.Millisecond))
	dir, room := played(t, kind, 5)
	for to, says := range map[string]string{
		"4": "begins after message 5", "5": `"event":"end"`, "6": "ends after message 5",
	} {
		var out bytes.Buffer
		if status := Command([]string{"replay", "--data", dir, "--to", to, string(room)}, &out, &out, kind); (status == 0) != (to == "5") || !strings.Contains(out.String(), says) {
			t.Errorf("to %s: status %d: %s", to, status, &out)
		}
	}
}

func TestReplayShowsStatesAndTicks(t *testing.T) {
	kind := tallyKind(rooms.Journal())
	kind.TickRate = 50
	dir, room := played(t, kind, 5)
	run := func(flags ...string) string {
		var out bytes.Buffer
		if status := Command(append(append([]string{"replay", "--data", dir}, flags...), string(room)), &out, &out, kind); status != 0 {
			t.Fatalf("status %d: %s", status, &out)
		}
		return out.String()
	}
	const state, tick = `"state":{`, `"event":"tick"`
	if out := run("--ticks"); !strings.Contains(out, tick) {
		t.Errorf("--ticks: %s", out)
	}
	if out := run(); strings.Count(out, state) != 1 || strings.Contains(out, tick) {
		t.Errorf("without flags: %s", out)
	}
	out := run("--state")
	if lines := strings.Count(out, "\n"); strings.Count(out, state) != lines || strings.Contains(out, tick) {
		t.Errorf("--state: %s", out)
	}
}
