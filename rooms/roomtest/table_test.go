package roomtest_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

type Tariff struct {
	WinGold int `json:",omitempty"`
	Fares   map[string]int
	Odds    float64 `share:"-"`
}

func (t Tariff) Check() error {
	if t.WinGold < 0 {
		return errors.New("a win cannot cost gold")
	}
	return nil
}

var tariffs = rooms.NewTable("tariffs", func() Tariff { return Tariff{WinGold: 25, Fares: map[string]int{"bus": 2}, Odds: 0.5} })

// TakeFare makes a farebox read the table in one of several ways.
type TakeFare struct{ How string }

type farebox struct {
	rooms.Base
	AtStart, Won, Admitted int
	Tasked                 string
	Kept                   Tariff
}

func (g *farebox) State() any                        { return g }
func (g *farebox) Start(r rooms.Room, _ rooms.Start) { g.AtStart = tariffs.Get(r).WinGold }

func (g *farebox) Done(_ rooms.Room, _ rooms.Task, answer []byte, _ *rooms.TaskError) {
	g.Tasked = string(answer)
}

func (g *farebox) join(_ rooms.Room, _ rooms.Member, _ struct{}, gold int) error {
	g.Admitted = gold
	return nil
}

func (g *farebox) take(r rooms.Room, _ rooms.Member, in TakeFare) error {
	switch g.Won = tariffs.Get(r).WinGold; in.How {
	case "by changing it":
		tariffs.Get(r).Fares["bus"]++
	case "by keeping it":
		g.Kept = tariffs.Get(r)
	case "by copying it":
		g.Kept = tariffs.Copy(r)
		g.Kept.Fares["bus"]++
	case "in a task":
		return rooms.RunTask(r, "read", nil)
	}
	return nil
}

func fareboxKind() rooms.Kind {
	admit := func(ctx context.Context, _ rooms.Applicant) (int, error) {
		return tariffs.FromContext(ctx).WinGold, nil
	}
	read := func(ctx context.Context, _ rooms.Task) ([]byte, error) {
		return fmt.Append(nil, tariffs.FromContext(ctx).WinGold), nil
	}
	return rooms.Kind{
		Name: "farebox", New: func() rooms.Handler { return &farebox{} }, Tasks: map[string]rooms.TaskFunc{"read": read},
		Routes: []rooms.Route{rooms.OnAdmit(admit, (*farebox).join), rooms.OnInput((*farebox).take)},
	}
}

func TestTableReachesRoomsAdmissionsAndTasks(t *testing.T) {
	w := roomtest.NewWorld(t, fareboxKind(), tariffs.Kind())
	for name, rt := range map[string]*roomtest.Room{"lone": roomtest.New(t, fareboxKind()), "world": w.Room("farebox/a")} {
		rt.SetTable(tariffs, func(v *Tariff) { v.WinGold = 40 })
		rt.Join("ann", nil).Input(TakeFare{"in a task"})
		if g := roomtest.State[farebox](rt); g.AtStart != 25 || g.Won != 40 || g.Admitted != 40 || g.Tasked != "40" {
			t.Errorf("%s: got %+v, want 25 at the start and 40 since", name, g)
		}
	}
	w.Crash()
	if got := roomtest.State[farebox](w.Room("farebox/a")).AtStart; got != 40 || tariffs.FromContext(w.Context()).WinGold != 40 {
		t.Errorf("after a crash, the room has started with %d", got)
	}
}

func TestTableCopyIsTheRoomsOwn(t *testing.T) {
	rt := roomtest.New(t, fareboxKind())
	rt.SetTable(tariffs, func(v *Tariff) { v.WinGold = 0 })
	ann := rt.Join("ann", nil)
	ann.Input(TakeFare{"by copying it"})
	ann.Input(TakeFare{"by copying it"})
	if g := roomtest.State[farebox](rt); g.Won != 0 || g.Kept.WinGold != 0 || g.Kept.Fares["bus"] != 3 {
		t.Errorf("got %+v, want no gold and a fare of 3", g)
	}
}

func TestTableIsPublicOnlyIfTheGameSaysSo(t *testing.T) {
	private := roomtest.NewWorld(t, tariffs.Kind()).Room("tariffs/live")
	_, joined := private.TryJoin("ann", nil)
	if _, watched := private.TrySpectate("ann", nil, nil); joined == nil || watched == nil {
		t.Errorf("a private table's join: %v; its spectator: %v", joined, watched)
	}
	w := roomtest.NewWorld(t, tariffs.PublicKind())
	page := w.Room("tariffs/live").Spectate("ann", nil)
	w.SetTable(tariffs, func(v *Tariff) { v.Fares = map[string]int{"tram": 3} })
	w.Advance(time.Second)
	var seen Tariff
	if page.Sees(&seen); fmt.Sprint(seen) != "{25 map[tram:3] 0}" {
		t.Errorf("the page sees %+v", seen)
	}
}

func TestTableFromAnExport(t *testing.T) {
	file := filepath.Join(t.TempDir(), "tariffs.json")
	if err := os.WriteFile(file, []byte(`{"room":"tariffs/live","state_version":0,"state":{"WinGold":7}}`), 0o600); err != nil {
		t.Fatal(err)
	}
	w := roomtest.LoadWorld(t, file, fareboxKind(), tariffs.Kind())
	if got, _ := json.Marshal(tariffs.FromContext(w.Context())); string(got) != `{"WinGold":7,"Fares":{"bus":2},"Odds":0.5}` {
		t.Errorf("got %s", got)
	}
}

type miscalledTariff struct{ Gold int }

func (miscalledTariff) Check() bool { return true }

func TestTableMistakesFailTheTest(t *testing.T) {
	take := func(how string) func(roomtest.T) {
		return func(t roomtest.T) { roomtest.New(t, fareboxKind()).Join("ann", nil).Input(TakeFare{how}) }
	}
	serve := func(k rooms.Kind) func(roomtest.T) { return func(t roomtest.T) { roomtest.NewWorld(t, k) } }
	journaled := tariffs.Kind()
	journaled.Durability = rooms.Journal()
	for want, run := range map[string]func(roomtest.T){
		"has changed Fares of table tariffs":                           take("by changing it"),
		"keeps a map, slice or pointer of table tariffs in State.Kept": take("by keeping it"),
		"refuses the change of WinGold: a win cannot cost gold": func(t roomtest.T) {
			roomtest.New(t, fareboxKind()).SetTable(tariffs, func(v *Tariff) { v.WinGold = -1 })
		},
		"table tariffs is not served": func(t roomtest.T) { roomtest.NewWorld(t, fareboxKind()).Room("farebox/a") },
		"defaults fail its Check":     serve(rooms.NewTable("t", func() Tariff { return Tariff{WinGold: -1} }).Kind()),
		"want Check() error":          serve(rooms.NewTable("t", func() (v miscalledTariff) { return v }).Kind()),
		"want a struct":               serve(rooms.NewTable("t", func() []int { return nil }).Kind()),
		"cannot be edited":            serve(rooms.NewTable("t", func() (v struct{ Shown, hidden int }) { return v }).Kind()),
		"change only Obsolete":        serve(journaled),
	} {
		wantReport(t, want, run)
	}
}

func TestTableUnderFuzz(t *testing.T) {
	game := roomtest.Game{Kinds: []rooms.Kind{fareboxKind(), tariffs.PublicKind()}}
	game.Setup = func(w *roomtest.World) { w.SetTable(tariffs, func(v *Tariff) { v.WinGold = 40 }) }
	game.Always = func(w *roomtest.World) error {
		for _, rt := range w.Rooms("farebox") {
			if got := roomtest.State[farebox](rt).AtStart; got != 40 {
				return fmt.Errorf("%s has started with %d", rt.ID(), got)
			}
		}
		return nil
	}
	roomtest.Fuzz(t, game)

	t.Chdir(t.TempDir()) // for the script that fails
	game.Words = []string{"by changing it"}
	if got := record(t, func(t roomtest.T) { roomtest.Fuzz(t, game) }).failure; !strings.Contains(got, "has changed Fares") {
		t.Errorf("Fuzz has reported %s", got)
	}
}
