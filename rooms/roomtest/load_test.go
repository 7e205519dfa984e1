package roomtest_test

import (
	"os"
	"path/filepath"
	"reflect"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

type vineyardState struct {
	Gold   uint64
	Plots  [3]int
	Rows   []struct{ Kind string }
	Season string
	Owners map[rooms.MemberID]string
}

// vineyard is in its second state version. The first counted Copper.
type vineyard struct {
	rooms.Base
	state vineyardState
	calls []string `cbor:"-"`
}

func (o *vineyard) State() any { return &o.state }

func (o *vineyard) Start(_ rooms.Room, s rooms.Start) {
	if s.Why == rooms.Restored {
		o.calls = append(o.calls, "restored after "+s.Age.String())
	}
}

func (o *vineyard) Timer(_ rooms.Room, name string) { o.calls = append(o.calls, name) }

func (o *vineyard) Leave(_ rooms.Room, m rooms.Member, _ rooms.Reason) {
	o.calls = append(o.calls, m.User()+" left")
}

func (o *vineyard) Upgrade(_ uint32, decode func(any) error) error {
	var old struct{ Copper uint64 }
	err := decode(&old)
	o.state.Gold = old.Copper / 100
	return err
}

func vineyardKind(obsolete ...string) rooms.Kind {
	return rooms.Kind{
		Name: "vineyard", StateVersion: 1, OneWay: true, Obsolete: obsolete, Grace: 30 * time.Second,
		New: func() rooms.Handler { return &vineyard{state: vineyardState{Season: "spring"}} },
	}
}

func exportFile(t *testing.T, text string) string {
	file := filepath.Join(t.TempDir(), "export.json")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestLoadContinuesARoom(t *testing.T) {
	rt := roomtest.Load(t, vineyardKind(), exportFile(t, "\ufeff"+`{"room": "vineyard/north", "state_version": 1,
		"runtime": {"time": "2027-03-01T12:00:00Z", "members": {"9007199254740": "ann"}, "labels": {"mode": "calm"},
			"timers": {"water": "2027-03-01T12:00:10Z"}, "alarms": {"harvest": "2027-03-02T00:00:00Z"}},
		"state": {"gold": "76561198000000001", "Plots": [1, 2], "Rows": [{"Kind": "pear", "Age": 0}], "Owners": {"7": "ann"}, "Unused": ""}}`))
	want := vineyardState{Gold: 76561198000000001, Plots: [3]int{1, 2}, Rows: []struct{ Kind string }{{"pear"}}, Season: "spring",
		Owners: map[rooms.MemberID]string{7: "ann"}}
	if got := roomtest.State[vineyardState](rt); !reflect.DeepEqual(*got, want) {
		t.Errorf("the state is %+v", got)
	}
	if at := rt.Now().Format(time.RFC3339); rt.ID() != "vineyard/north" || at != "2027-03-01T12:00:00Z" || rt.Labels()["mode"] != "calm" {
		t.Errorf("room %s at %s, with labels %v", rt.ID(), at, rt.Labels())
	}
	rt.Join("bob", nil)
	rt.Advance(12 * time.Hour)
	if got := rt.Handler().(*vineyard).calls; !reflect.DeepEqual(got, []string{"restored after 0s", "water", "ann left", "harvest"}) {
		t.Errorf("the handler got %q", got)
	}
	rt.Crash()
	if got := roomtest.State[vineyardState](rt); got.Gold != want.Gold {
		t.Errorf("after a crash, the state is %+v", got)
	}
}

// A host gives a row's new field the value that New gives the same row.
func TestLoadFillsInNewFields(t *testing.T) {
	type press struct {
		Name  string `share:"key"`
		Used  int
		Price int
	}
	type cellar struct {
		Coins   int `json:"Gold,renamed"` //nolint:staticcheck // renamed is Limpet's option
		Presses []press
		Vats    map[string]*press
		Spare   *press
	}
	k := rooms.Kind{Name: "cellar", New: func() rooms.Handler {
		return &stateOnly[cellar]{state: cellar{
			Presses: []press{{"old", 0, 5}, {"new", 0, 9}}, Vats: map[string]*press{"oak": {Price: 3}}, Spare: &press{Price: 4},
		}}
	}}
	rt := roomtest.Load(t, k, exportFile(t, `{"room": "cellar/a", "state_version": 0, "state": {"Gold": 8,
		"Presses": [{"Name": "new", "Used": 1}, {"Name": "own"}], "Vats": {"oak": {"Used": 2}}, "Spare": {"Used": 6}}}`))
	want := cellar{8, []press{{"new", 1, 9}, {"own", 0, 0}}, map[string]*press{"oak": {"", 2, 3}}, &press{"", 6, 4}}
	if got := roomtest.State[cellar](rt); !reflect.DeepEqual(*got, want) {
		t.Errorf("the state is %+v", got)
	}
}

type stateOnly[T any] struct {
	rooms.Base
	state T
}

func (s *stateOnly[T]) State() any { return &s.state }

func TestLoadWorldUpgradesEachRoom(t *testing.T) {
	w := roomtest.LoadWorld(t, exportFile(t, `
{"room":"vineyard/old","state_version":0,"saved":"2027-03-01T04:00:00Z","state":{"Copper":700}}
{"room":"vineyard/new","state_version":1,"saved":"2027-03-01T12:00:00Z","state":{"Gold":3}}`), vineyardKind())
	old := w.Room("vineyard/old").Handler().(*vineyard)
	if old.state.Gold != 7 || old.calls[0] != "restored after 8h0m0s" {
		t.Errorf("the older room is %+v", old)
	}
	w.Advance(time.Hour)
	if rt := w.Room("vineyard/new"); rt.Loaded() || roomtest.State[vineyardState](w.Join(rt.ID(), "ann", nil).Room()).Gold != 3 {
		t.Error("the newer room was not unloaded and loaded again")
	}
}

func TestLoadRefusesWhatAHostWould(t *testing.T) {
	const head = `{"room":"vineyard/a","state_version":`
	for text, want := range map[string]string{
		head + `1,"state":{"Rows":[{"Age":3}]}}`:                 "no place for State.Rows.Age",
		head + `1,"state":{"Plots":[1,2,3,4]}}`:                  "no place for State.Plots[3:]",
		head + `1,"state":{"Pests":5}}`:                          "", // obsolete
		head + `0,"state":{"Copper":1,"Tin":1}}`:                 "no place for State.Tin",
		head + `1,"state":{"Gold":"12"}}`:                        "increase StateVersion",
		head + `2,"state":{}}`:                                   "newer than this build's",
		head + `1,"field":"Gold","state":5}`:                     "only the field Gold",
		head + `1,"state":{}}` + head + `1,"state":{}}`:          "vineyard/a twice",
		head + `1,"state":{"Gold":`:                              "not an export",
		`{"room":"barn/a","state_version":0,"state":{"Cows":1}}`: "not of the kind vineyard",
		`{"Gold":1}`:          "limpet data export",
		"SQLite format 3\x00": "--from FILE",
		"":                    "is empty",
	} {
		file := exportFile(t, text)
		wantFinding(t, record(t, func(t roomtest.T) { roomtest.Load(t, vineyardKind("State.Pests"), file) }), want)
	}
}

func TestLoadKeepsSeatsAndDoor(t *testing.T) {
	rt := roomtest.Load(t, vineyardKind(), exportFile(t, `{"room": "vineyard/final", "state_version": 1,
		"runtime": {"private": true, "seats": 2, "tickets": true}, "state": {}}`))
	if _, err := rt.TryJoin("stranger", nil); err == nil || rt.MaxMembers() != 2 {
		t.Errorf("the room has %d seats, and answers a stranger with %v", rt.MaxMembers(), err)
	}
}
