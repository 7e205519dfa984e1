// Command game is the game whose data ../freeze has each release store, and which the tests run on that data. A file
// since_N.go uses what release 0.N has added, and is left out for earlier ones. Releases until 0.13 call
// methods instead of routes, which they get from testdata.
package main

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/host"
)

// build is "first" in the build that the frozen deploy has replaced.
var build = "second"

// What the other files add to.
var (
	kinds = map[string]*rooms.Kind{
		"purse": {New: func() rooms.Handler { return &purse{} }, Durability: rooms.Journal()},
		"chest": {New: func() rooms.Handler { return &purse{} }}, // checkpointed before 0.14.0, and journaled since
		"field": {New: func() rooms.Handler { return &field{} }},
		"relic": {New: func() rooms.Handler { return &purse{} }, StateVersion: 1},
	}
	libraryKinds []rooms.Kind
	commands     = map[string]func(args []string) error{"play": play}
	beforeHost   = func() {}
	addRoutes    = func(*rooms.Kind) {}
	actions      = map[string]func(*purse, rooms.Room, rooms.Member) error{
		"coin":  (*purse).earn,
		"fill":  (*purse).fill,
		"gem":   func(p *purse, _ rooms.Room, _ rooms.Member) error { p.state.Gems++; return nil },
		"close": func(_ *purse, r rooms.Room, _ rooms.Member) error { r.Close("over"); return nil },
	}
)

func main() {
	if len(os.Args) > 1 && commands[os.Args[1]] != nil {
		if err := commands[os.Args[1]](os.Args[2:]); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	beforeHost()
	if build != "first" {
		kinds["relic"] = &rooms.Kind{New: func() rooms.Handler { return &relic{} }, StateVersion: 2}
	}
	all := libraryKinds
	for name, k := range kinds {
		k.Name, k.EmptyAfter = name, 500*time.Millisecond
		addRoutes(k)
		all = append(all, *k)
	}
	host.Main(all...)
}

type holdings struct {
	Gold  int
	Gems  int
	Rolls []uint32 // a replay must draw the same numbers
	Times []int64  // and see the same times
	Tiles []string // enough of them make a room save deltas
}

// purse takes the name of an action as its input, or "look".
type purse struct{ state holdings }

func (p *purse) State() any                                   { return &p.state }
func (p *purse) Leave(rooms.Room, rooms.Member, rooms.Reason) {}

func (p *purse) input(r rooms.Room, m rooms.Member, input []byte) {
	if string(input) == "look" {
		seen, _ := json.Marshal(p.state) // it has only integers and strings
		m.Send(seen)
	} else if err := actions[string(input)](p, r, m); err != nil {
		panic(err)
	}
}

func (p *purse) earn(r rooms.Room, _ rooms.Member) error {
	p.state.Gold++
	p.state.Rolls = append(p.state.Rolls, r.Rand().Uint32())
	p.state.Times = append(p.state.Times, r.Now().UnixMilli())
	return nil
}

func (p *purse) fill(rooms.Room, rooms.Member) error {
	for i := range 100 {
		p.state.Tiles = append(p.state.Tiles, fmt.Sprint(strings.Repeat("grass ", 10), i))
	}
	return nil
}

// Timer is work that is still pending in the frozen data.
func (p *purse) Timer(r rooms.Room, _ string) {
	if err := finish(r.Name()); err != nil {
		panic(err)
	}
}

// finish fails while data is being frozen. In a test, it leaves a file in the directory $FINISHED.
func finish(room string) error {
	dir := os.Getenv("FINISHED")
	if dir == "" {
		return fmt.Errorf("the work of %s must wait for a test", room)
	}
	return os.WriteFile(dir+"/"+strings.TrimPrefix(room, "purse/"), nil, 0o600)
}

// field is a purse that ticks.
type field struct{ purse }

func (*field) Tick(rooms.Room, time.Duration) {}

// relic is a purse with a second state version, whose deploy is never confirmed. Version 1 has no gems.
type relic struct{ purse }

func (r *relic) Upgrade(_ uint32, decode func(any) error) error { return decode(&r.state) }

func (r *relic) Downgrade(uint32) (any, error) {
	old := r.state
	old.Gems = 0
	return &old, nil
}
