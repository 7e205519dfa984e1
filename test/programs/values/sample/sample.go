// Package sample is a game that sends one value of each Go type on every way to its players, and describes those that it receives.
package sample

import (
	"fmt"
	"io"
	"math"
	"net/http"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/host"
)

// Card is a number that Go stores in a byte.
type Card uint8

// Values has a field for each type. Its JSON names are those of the shared state.
type Values struct {
	Flag   bool           `json:"flag"`
	Small  int8           `json:"small"`
	Safe   int            `json:"safe"`
	Odd    int            `json:"odd"`
	Round  uint64         `json:"round"`
	Least  int64          `json:"least"`
	Most   uint64         `json:"most"`
	Seed   uint64         `json:"seed" share:"text"`
	Maybe  *int64         `json:"maybe"`
	Party  []uint64       `json:"party"`
	Ranks  map[uint64]int `json:"ranks"`
	Hand   []Card         `json:"hand"`
	Pair   [2]Card        `json:"pair"`
	Ratio  float32        `json:"ratio"`
	Riches float64        `json:"riches"`
	Name   string         `json:"name"`
	Coins  int            `json:"gold,renamed"` //nolint:staticcheck // renamed is Limpet's option
	Blob   []byte         `json:"blob"`
	Wait   time.Duration  `json:"wait"`
	At     time.Time      `json:"at"`
}

func values() Values {
	return Values{
		Flag: true, Small: -128, Safe: 1<<53 - 1, Odd: 1<<53 + 1, Round: 76561198000000000, Least: math.MinInt64, Most: math.MaxUint64, Seed: 5,
		Maybe: new(int64(math.MaxInt64)), Party: []uint64{1, 76561198000000001}, Ranks: map[uint64]int{76561198000000001: 2},
		Hand: []Card{1, 200}, Pair: [2]Card{3, 4}, Ratio: 0.5, Riches: 1e18, Name: `é" 76561198000000001`, Coins: 7,
		Blob: []byte{1, 2}, Wait: 2 * time.Second, At: time.Unix(1_800_000_000, 0).UTC(),
	}
}

// Lines describes the values in Go, a line for each field, which begins with the way that they came.
func (v Values) Lines(way string) (text string) {
	var maybe any
	if v.Maybe != nil {
		maybe = *v.Maybe
	}
	for name, x := range map[string]any{
		"flag": v.Flag, "small": v.Small, "safe": v.Safe, "odd": v.Odd, "round": v.Round, "least": v.Least, "most": v.Most, "seed": v.Seed,
		"maybe": maybe, "party": v.Party, "ranks": v.Ranks, "hand": v.Hand, "pair": v.Pair, "ratio": v.Ratio, "riches": fmt.Sprintf("%.0f", v.Riches),
		"name": v.Name, "gold": v.Coins, "blob": v.Blob, "wait": v.Wait, "at": v.At.Format(time.RFC3339),
	} {
		text += fmt.Sprintf("%s %s %v\n", way, name, x)
	}
	return text
}

// These types carry the values.
type (
	// Get asks for them, as a response and as a message.
	Get struct{}
	// Told is that message.
	Told struct{ Values Values }
	// Put is an input that sends them back.
	Put struct{ Values Values }
	// Report is a request that does so too. Its response describes all that the room has received.
	Report struct{ Values Values }
	// Echo is a command that sends them, and gets them back.
	Echo struct{ Values Values }
	// Hello is the data of a join.
	Hello struct{ Values *Values }
)

// State is the shared state.
type State struct {
	Values   Values
	Received string `share:"-"`
}

type game struct {
	rooms.Base
	state State
}

func (g *game) State() any         { return &g.state }
func (g *game) Shared() rooms.View { return &g.state }

func (g *game) join(_ rooms.Room, _ rooms.Member, in Hello) error {
	if in.Values != nil {
		g.state.Received += in.Values.Lines("join")
	}
	return nil
}

func (g *game) get(r rooms.Room, m rooms.Member, _ Get) (Values, error) {
	rooms.Tell(r, m, Told{values()})
	return values(), nil
}

func (g *game) put(_ rooms.Room, _ rooms.Member, in Put) error {
	g.state.Received += in.Values.Lines("input")
	return nil
}

func (g *game) report(_ rooms.Room, _ rooms.Member, in Report) (string, error) {
	return g.state.Received + in.Values.Lines("request"), nil
}

func (g *game) echo(_ rooms.Room, in Echo) (Values, error) {
	g.state.Received += in.Values.Lines("command")
	return in.Values, nil
}

// Kind returns the game's only kind.
func Kind() rooms.Kind {
	return rooms.Kind{
		Name: "sample", New: func() rooms.Handler { return &game{state: State{Values: values()}} }, Tells: []any{Told{}},
		Routes: []rooms.Route{
			rooms.OnJoin((*game).join), rooms.OnRequest((*game).get), rooms.OnInput((*game).put), rooms.OnRequest((*game).report),
			rooms.OnCommand((*game).echo),
		},
	}
}

// Relay passes an Echo to the backend API unchanged, and likewise its response.
func Relay(w http.ResponseWriter, r *http.Request) {
	resp, err := host.Backend(r).Post("/api/v1/rooms/sample/"+r.PathValue("room")+"/commands", "application/json", r.Body)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	defer func() { _ = resp.Body.Close() }() // it is in memory
	w.WriteHeader(resp.StatusCode)
	_, _ = io.Copy(w, resp.Body) // the client would notice
}
