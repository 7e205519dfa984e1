package judge

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/callstats"
	"github.com/limpet-games/limpet/internal/ops/api"
)

const period = 5 * time.Second

// habit is how often one event occurs in a game.
type habit struct {
	event     callstats.EventType
	occasions float64 // per player and period
	share     float64
}

// game is a random game. Its players differ in how active and how clumsy they are, and repeat what has not worked.
type game struct {
	*rand.Rand
	players int
	habits  []habit
	pest    float64 // events of each habit, per period, that one more player causes
}

func newGame(seed int) *game {
	g := &game{Rand: rand.New(rand.NewPCG(uint64(seed), 0))}
	g.players = int(g.between(1, 60))
	for _, e := range []callstats.EventType{callstats.Errors, callstats.Undecodable} {
		g.habits = append(g.habits, habit{e, g.between(0.01, 3), g.between(0.001, 1)})
	}
	g.habits[1].share /= 20 // a fifth of undecodable inputs is a finding with any build
	return g
}

// between returns a number whose logarithm is uniform.
func (g *game) between(low, high float64) float64 { return low * math.Pow(high/low, g.Float64()) }

// play runs a process for d, and passes its counts to read, which may be nil, after each period. It returns the last ones.
func (g *game) play(d time.Duration, read func(time.Duration, []callstats.Count)) []callstats.Count {
	var stats callstats.Stats
	players := max(1, int(float64(g.players)*g.between(0.5, 2))) // rooms move, and players come and go
	for age := period; age <= d; age += period {
		for _, h := range g.habits {
			t := stats.Tally(callstats.Topic{Kind: "reef", Event: h.event})
			for range int(h.occasions*float64(players)*g.ExpFloat64() + g.Float64()) {
				who := int(float64(players) * g.Float64() * g.Float64())
				if g.Float64() >= math.Pow(h.share, 0.8+0.1*float64(who%5)) {
					t.AddOthers(1)
					continue
				}
				for again := true; again; again = g.IntN(3) == 0 {
					t.Add(strconv.Itoa(who), "")
				}
				if g.pest > 0 {
					t.Add("pest", "")
				}
			}
			if g.pest > 0 {
				t.AddOthers(1) // otherwise one player can show that a handler no longer works at all
			}
			for range int(g.pest) {
				t.Add("pest", "")
			}
		}
		if read != nil {
			read(age, stats.Counts())
		}
	}
	return stats.Counts()
}

// rollout plays for some minutes, calls change, and returns the first findings about the next process.
func (g *game) rollout(change func()) (found []Finding) {
	w := NewWatch(NewTable(g.play(time.Duration(g.between(1, 6)*float64(time.Minute)), nil)))
	change()
	g.play(95*time.Second, func(age time.Duration, counts []callstats.Count) {
		w.Add(age, counts)
		if found == nil {
			found = w.Judge()
		}
	})
	return found
}

func TestUnchangedBuildsAreNotHalted(t *testing.T) {
	rollouts := 10_000
	if testing.Short() {
		rollouts = 1000
	}
	halted := 0
	for seed := range rollouts {
		if found := newGame(seed).rollout(func() {}); found != nil {
			halted++
			t.Log(seed, found)
		}
	}
	if halted*1000 > rollouts {
		t.Errorf("%d of %d rollouts were halted, want at most one in a thousand", halted, rollouts)
	}
}

func TestOnePlayerHaltsNoRollout(t *testing.T) {
	for seed := range 200 {
		g := newGame(seed)
		if found := g.rollout(func() { g.pest = g.between(1, 200) }); found != nil {
			t.Error(seed, found)
		}
	}
}

func TestBadBuildsAreHalted(t *testing.T) {
	for seed := range 90 {
		g := newGame(seed)
		g.players = 12 + seed/3
		h := &g.habits[seed%len(g.habits)]
		h.occasions, h.share = max(h.occasions, 0.5), min(h.share, 0.05)
		found := g.rollout(func() { h.share = 1 })
		if len(found) != 1 || found[0].Event != h.event {
			t.Errorf("seed %d: got %v, want a finding about %s", seed, found, h.event)
		}
	}
}

func TestAcceptingOneFindingKeepsTheOthers(t *testing.T) {
	found := []Finding{
		{Topic: callstats.Handler{Kind: "shop", Name: "request", Type: "Sell"}.Topic(callstats.Errors)},
		{Topic: callstats.Handler{Name: "http", Type: "GET /items/{id}"}.Topic(callstats.Errors)},
		New(api.Lost, "shop", ""), New(api.Retired, "shop", ""), New(api.Retired, "shop2", ""),
	}
	all := []string{"errors:http", "errors:shop", "lost:shop", "retired:shop", "retired:shop2"}
	for i, name := range all {
		got := Names(fmt.Errorf("halted: %w", Accepted{name}.Check(found...)))
		if want := slices.Delete(slices.Clone(all), i, i+1); !slices.Equal(got, want) || CheckName(name) != nil {
			t.Errorf("with %s: got %v, want %v", name, got, want)
		}
	}
	for _, name := range []string{"shop", "retired", "retired:", "errors:shop/request-Sell", "failed:shop"} {
		if CheckName(name) == nil {
			t.Errorf("%q is a valid name", name)
		}
	}
}

func TestOneEarlierFailureDoesNotExcuseAll(t *testing.T) {
	topic := callstats.Topic{Kind: "shop", Event: callstats.Errors, Of: "request Buy"}
	w := NewWatch(NewTable([]callstats.Count{{Topic: topic, Events: 1, Others: 500}}))
	w.Add(period, []callstats.Count{{Topic: topic, Events: 20, Repeats: 19}})
	if found := w.Judge(); len(found) != 1 {
		t.Errorf("found %v", found)
	}
}
