package roomtest_test

import (
	"context"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

type ball struct{ X int }

func (b ball) At() (x, y float64) { return float64(b.X), 0 }

// cupFinal is a locked match. Each input is a goal, and "end" also closes the room.
type cupFinal struct {
	rooms.Base
	Goals int
	Plan  rooms.Own[string]
	Balls rooms.Near[int, ball]
}

func (g *cupFinal) State() any                             { return g }
func (g *cupFinal) Shared() rooms.View                     { return g }
func (g *cupFinal) Eye(rooms.Member) (x, y, reach float64) { return 0, 0, 1 }

func (g *cupFinal) Join(r rooms.Room, m rooms.Member, _ []byte) error {
	g.Plan = rooms.Own[string]{m.ID(): "secret", 0: "the computer's"}
	r.SetLocked(true)
	return nil
}

func (g *cupFinal) Input(r rooms.Room, m rooms.Member, data []byte) error {
	g.Goals++
	g.Balls = rooms.Near[int, ball]{g.Goals / 7: {1000 + g.Goals}}
	r.AllBut(m).Send(fmt.Append(nil, "goal ", g.Goals))
	r.Only(m).Send([]byte("well done"))
	if string(data) == "end" {
		r.Close("ann wins")
	}
	return nil
}

func finalKind(d rooms.Durability, delay time.Duration) rooms.Kind {
	return rooms.Kind{
		Name: "final", New: func() rooms.Handler { return new(cupFinal) }, Durability: d, MaxMembers: 1,
		MaxSpectators: 2, SpectatorDelay: delay, SpectatorReach: math.Inf(1),
		Routes: []rooms.Route{rooms.OnSpectate(func(*cupFinal, rooms.Room, rooms.Member, []byte) error { return nil }), rooms.OnInput((*cupFinal).Input), rooms.OnJoin((*cupFinal).Join)},
	}
}

func wantWatched(t *testing.T, fan *roomtest.Player, goals int, messages string) {
	t.Helper()
	var v cupFinal
	if fan.Sees(&v); v.Goals != goals || len(v.Plan) > 0 || goals > 0 && (len(v.Balls) != 1 || v.Balls[goals/7].X != 1000+goals) {
		t.Errorf("the spectator sees %+v, want %d goals", v, goals)
	}
	if got := fmt.Sprint(fan.Messages()); got != messages {
		t.Errorf("the spectator got %s, want %s", got, messages)
	}
}

func TestSpectatorSeesEverythingPublicAfterTheDelay(t *testing.T) {
	for _, d := range []rooms.Durability{rooms.None(), rooms.Checkpoint(time.Second), rooms.Journal()} {
		for _, delay := range []time.Duration{0, time.Minute} {
			t.Run(fmt.Sprint(d.Interval(), delay), func(t *testing.T) {
				w := roomtest.NewWorld(t, finalKind(d, delay))
				ann := w.Join("final/f", "ann", nil)
				rt := ann.Room()
				w.Advance(time.Hour)
				fan := rt.Spectate("fan", nil)
				pass := func(goals int) {
					t.Helper()
					if delay > 0 {
						w.Advance(delay - time.Millisecond)
						wantWatched(t, fan, goals-1, "[]")
						if code, _ := fan.Ended(); code != "" {
							t.Errorf("the spectator has left early: %s", code)
						}
						w.Advance(time.Millisecond)
					}
					wantWatched(t, fan, goals, fmt.Sprintf("[goal %d]", goals))
				}
				ann.Input("goal")
				pass(1)

				fan.Drop()
				ann.Input("goal")
				fan.BackAfter(delay + time.Second)
				wantWatched(t, fan, 2, "[goal 2]")

				ann.Input("end")
				if code, _ := ann.Ended(); code != "room_closed" {
					t.Errorf("the player's membership: %q", code)
				}
				if _, err := rt.TrySpectate("late", nil, nil); err == nil || strings.Contains(err.Error(), "wins") {
					t.Errorf("spectating a closed room: %v", err)
				}
				pass(3)
				if code, reason := fan.Ended(); code != "room_closed" || reason != "ann wins" || fan.Resyncs() > 0 {
					t.Errorf("the spectator left with %s, %q, after %d resyncs", code, reason, fan.Resyncs())
				}
				if len(w.Rooms("final")) > 0 {
					t.Error("the room has kept its name")
				}
			})
		}
	}
}

func TestLateSpectatorGetsTheDelayedState(t *testing.T) {
	rt := roomtest.New(t, finalKind(rooms.Journal(), 10*time.Second))
	ann, early := rt.Join("ann", nil), rt.Spectate("early", nil)
	for goals := 1; goals <= 700; goals++ { // beyond the next keyframe
		ann.Input("goal")
		if rt.Advance(100 * time.Millisecond); goals < 100 {
			continue
		}
		late := rt.Spectate("late", nil)
		wantWatched(t, late, goals-99, "[]")
		wantWatched(t, early, goals-99, fmt.Sprintf("[goal %d]", goals-99))
		late.Leave()
	}
	rt.Crash()
	rt.Advance(10*time.Second - time.Millisecond)
	wantWatched(t, early, 601, "[]")
	rt.Advance(time.Millisecond)
	if wantWatched(t, early, 700, "[]"); early.Resyncs() != 1 || rt.Len() != 1 {
		t.Errorf("after a crash: %d resyncs, %d members", early.Resyncs(), rt.Len())
	}
}

func TestSpectatorsAreRejected(t *testing.T) {
	kind := finalKind(rooms.None(), 0)
	kind.SpectatorReach = 0
	admit := func(_ context.Context, a rooms.Applicant) ([]byte, error) {
		if a.Spectator && a.User == "ann" {
			return nil, rooms.Refuse("no peeking")
		}
		return nil, nil
	}
	kind.Routes[len(kind.Routes)-1] = rooms.OnAdmit(admit, // in place of OnJoin
		func(f *cupFinal, r rooms.Room, m rooms.Member, data, _ []byte) error { return f.Join(r, m, data) })
	rt := roomtest.New(t, kind)
	try := func(user, want string) {
		t.Helper()
		if _, err := rt.TrySpectate(user, nil, nil); !strings.HasPrefix(fmt.Sprint(err), want) {
			t.Errorf("%s spectates: %v, want %s", user, err, want)
		}
	}
	try("ann", "refused: no peeking")
	fan := rt.Spectate("fan", nil)
	try("bob", "<nil>")
	try("cyd", "room_full")
	rt.Join("ann", nil).Input("goal")
	var v cupFinal
	if fan.Sees(&v); v.Goals != 1 || len(v.Balls) > 0 {
		t.Errorf("without a reach, the spectator sees %+v", v)
	}
	fan.Leave()
	try("cyd", "<nil>")

	kind.PerUser = true
	rt = roomtest.New(t, kind)
	try("bob", "unauthorized")
	kind.MaxSpectators = 0
	rt = roomtest.New(t, kind)
	try("test", "refused")
}

func TestSpectatorOfAnUnloadedRoomDoesNotWaitAgain(t *testing.T) {
	for _, d := range []rooms.Durability{rooms.Checkpoint(time.Second), rooms.Journal()} {
		w := roomtest.NewWorld(t, finalKind(d, time.Minute))
		ann := w.Join("final/a", "ann", nil)
		ann.Input("goal")
		ann.Leave()
		w.Advance(80 * time.Second) // 50 s since it was saved
		fan := w.Room("final/a").Spectate("fan", nil)
		w.Advance(10 * time.Second)
		wantWatched(t, fan, 1, "[]")
	}
}
