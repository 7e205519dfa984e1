// Package shootout is an action game whose outcome depends on how long keys are held, and plays it through a fault.
package shootout

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

const (
	tickRate = 40
	toWin    = 20 // ticks with the trigger down

	lead   = 250 * time.Millisecond  // by which the quick player fires first
	hold   = 700 * time.Millisecond  // of each trigger
	window = 1500 * time.Millisecond // a duel begins at most this long before the fault
)

// The players. The slow one joins first, and wins a tie.
const (
	slow  = "slow"
	quick = "quick"
)

// Kinds returns the game with checkpoints, and with a journal.
func Kinds() []rooms.Kind {
	k := rooms.Kind{Name: "duel", TickRate: tickRate, New: func() rooms.Handler {
		return &game{state: state{Firing: map[string]bool{}, Hits: map[string]int{}}}
	}, Routes: gameRoutes}
	journaled := k
	journaled.Name, journaled.Durability = "duel-journal", rooms.Journal()
	return []rooms.Kind{k, journaled}
}

type state struct {
	Firing map[string]bool
	Hits   map[string]int
	Winner string
}

type game struct {
	rooms.Base
	state state
}

var gameRoutes = []rooms.Route{rooms.OnInput((*game).Input), rooms.OnRequest((*game).Request)}

func (g *game) State() any         { return &g.state }
func (g *game) Shared() rooms.View { return &g.state }

// Input takes a player's name, after "+" to press the trigger or "-" to release it.
func (g *game) Input(_ rooms.Room, _ rooms.Member, in []byte) error {
	g.state.Firing[string(in[1:])] = in[0] == '+'
	return nil
}

// Request returns the winner.
func (g *game) Request(rooms.Room, rooms.Member, []byte) ([]byte, error) {
	return []byte(g.state.Winner), nil
}

func (g *game) Tick(rooms.Room, time.Duration) {
	for _, name := range [...]string{slow, quick} {
		if g.state.Firing[name] && g.state.Winner == "" {
			g.state.Hits[name]++
			if g.state.Hits[name] == toWin {
				g.state.Winner = name
			}
		}
	}
}

// Duel is the memberships of the two players in one room.
type Duel struct{ Slow, Quick *client.Room }

// Join connects two players to a new room. They disconnect when ctx is done.
func Join(ctx context.Context, cfg client.Config, kind, name string) (d Duel, err error) {
	for _, seat := range []**client.Room{&d.Slow, &d.Quick} {
		c, err := client.Dial(ctx, cfg)
		if err != nil {
			return Duel{}, err
		}
		context.AfterFunc(ctx, c.Close)
		if *seat, err = c.Join(ctx, wire.ModeJoinOrCreate, kind, name, nil); err != nil {
			return Duel{}, err
		}
	}
	return d, nil
}

// Result counts duels.
type Result struct {
	Duels     int
	Announced int // had a winner before the fault
	Revoked   int // of those, end with another or none
	Changed   int // of the others, are not won by the quick player
}

func (r Result) String() string {
	return fmt.Sprintf("%d duels: %d of %d announced winners changed, and %d others", r.Duels, r.Revoked, r.Announced, r.Changed)
}

// Play starts each duel at a random moment shortly before it calls fault.
func Play(ctx context.Context, duels []Duel, fault func()) (Result, error) {
	var players sync.WaitGroup
	errs := make([]error, 2*len(duels))
	for i, d := range duels {
		after := rand.N(window)
		players.Go(func() { errs[2*i] = fire(ctx, d.Quick, quick, after) })
		players.Go(func() { errs[2*i+1] = fire(ctx, d.Slow, slow, after+lead) })
	}
	time.Sleep(window)
	var unseen error
	before := make([]state, len(duels))
	for i, d := range duels {
		unseen = errors.Join(unseen, d.Quick.Sees(&before[i]))
	}
	fault()
	players.Wait()
	if err := errors.Join(append(errs, unseen)...); err != nil {
		return Result{}, err
	}
	result := Result{Duels: len(duels)}
	for i, d := range duels {
		winner, err := d.Quick.Request(ctx, nil)
		if err != nil {
			return Result{}, err
		}
		result.add(before[i].Winner, string(winner))
	}
	return result, nil
}

func (r *Result) add(announced, winner string) {
	if announced != "" {
		r.Announced++
	}
	switch {
	case announced != "" && winner != announced:
		r.Revoked++
	case announced == "" && winner != quick:
		r.Changed++
	}
}

// fire holds a player's trigger, and waits until that is durable.
func fire(ctx context.Context, r *client.Room, name string, after time.Duration) error {
	time.Sleep(after)
	if _, err := r.SendLatest("trigger", []byte("+"+name)); err != nil {
		return err
	}
	time.Sleep(hold)
	if _, err := r.SendLatest("trigger", []byte("-"+name)); err != nil {
		return err
	}
	return r.Settle(ctx)
}
