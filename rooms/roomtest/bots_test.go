package roomtest_test

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

// hunt is a game in which members add to one number, and whoever makes it 10 ends the round.
type hunt struct{ state huntState }

var huntRoutes = []rooms.Route{rooms.OnJoin((*hunt).Join), rooms.OnInput((*hunt).Input)}

type huntState struct {
	N     int
	Ticks int
	Won   map[rooms.MemberID]int
}

func huntKind() rooms.Kind {
	return rooms.Kind{
		Name: "hunt", TickRate: 10, Durability: rooms.Checkpoint(time.Second),
		New: func() rooms.Handler { return &hunt{huntState{Won: map[rooms.MemberID]int{}}} }, Routes: huntRoutes,
	}
}

func (h *hunt) State() any                                           { return &h.state }
func (h *hunt) Shared() rooms.View                                   { return &h.state }
func (h *hunt) Join(r rooms.Room, m rooms.Member, data []byte) error { return nil }
func (h *hunt) Leave(r rooms.Room, m rooms.Member, why rooms.Reason) {}
func (h *hunt) Tick(r rooms.Room, dt time.Duration)                  { h.state.Ticks++ }

func (h *hunt) Input(r rooms.Room, m rooms.Member, data []byte) error {
	if string(data) == "out" {
		r.Kick(m, "as it wished")
		return nil
	}
	if h.state.N++; h.state.N == 10 {
		h.state.N = 0
		h.state.Won[m.ID()]++
		r.All().Send([]byte("round"))
	}
	return nil
}

func TestBotsPlayWhileTimePasses(t *testing.T) {
	play := func(me *roomtest.Player) {
		for seen := (huntState{}); ; {
			before := seen.Ticks
			me.Await(&seen, func() bool { return seen.Ticks > before })
			me.Input("add")
			me.Sleep(time.Second)
		}
	}
	var first huntState
	for i := range 3 { // it goes the same way each time
		rt := roomtest.New(t, huntKind())
		for range 4 {
			rt.Go(func() { play(rt.Join("bot", nil)) })
		}
		ann := rt.Join("ann", nil)
		rt.Advance(5 * time.Second)
		rt.Crash()
		rt.Advance(25 * time.Second)
		var seen huntState
		ann.Sees(&seen)
		if i == 0 {
			first = seen
		}
		inputs := seen.N
		for _, won := range seen.Won {
			inputs += 10 * won
		}
		if inputs < 80 || inputs%4 != 0 || !reflect.DeepEqual(seen, first) {
			t.Errorf("of four bots with an input a second ann sees %+v, and %+v at first", seen, first)
		}
	}
}

func TestWaitsOfATestLetTimePass(t *testing.T) {
	rt := roomtest.New(t, huntKind())
	ann := rt.Join("ann", nil)
	rt.Go(func() {
		for bot := rt.Join("bot", nil); ; bot.Sleep(time.Minute) {
			bot.Input("add")
		}
	})
	began := rt.Now()
	var seen huntState
	ann.Await(&seen, func() bool { return seen.N == 5 })
	if took := rt.Now().Sub(began); took < 4*time.Minute || took > 4*time.Minute+time.Second {
		t.Errorf("five inputs took %s", took)
	}
	if m := ann.Receive(); string(m) != "round" {
		t.Errorf("ann got %q", m)
	}
	if ann.Sleep(time.Hour); rt.Now().Sub(began) < time.Hour {
		t.Error("no time has passed")
	}
}

func TestBotsAsk(t *testing.T) {
	rt := roomtest.New(t, rooms.Kind{Name: "shop", New: func() rooms.Handler { return &shop{} }, Routes: shopRoutes})
	got := []string{}
	rt.Go(func() {
		bot := rt.Join("bot", nil)
		bot.Input("one more")
		for range 2 {
			answer, err := bot.Ask("buy")
			got = append(got, fmt.Sprint(string(answer), err))
		}
	})
	if want := []string{`{"Left":0}<nil>`, "refused: sold out"}; !slices.Equal(got, want) {
		t.Errorf("the bot got %q, want %q", got, want)
	}
}

func TestBotsEndWithTheirMembership(t *testing.T) {
	ended := 0
	t.Run("room", func(t *testing.T) {
		rt := roomtest.New(t, huntKind())
		for _, input := range []string{"out", "add"} {
			rt.Go(func() {
				defer func() { ended++ }()
				bot := rt.Join("bot", nil)
				for {
					bot.Input(input)
					bot.Input("add") // ends it if it is out
					bot.Sleep(time.Second)
				}
			})
		}
		rt.Advance(time.Minute)
		if ended != 1 || rt.Len() != 1 {
			t.Errorf("%d bots have ended, %d are members", ended, rt.Len())
		}
	})
	if ended != 2 {
		t.Error("a bot outlives its test")
	}
}
