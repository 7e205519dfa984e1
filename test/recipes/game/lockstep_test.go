package game

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

// storedPart returns a part of a log, which must have arrived.
func storedPart(t *testing.T, w *roomtest.World, id string, n int) Part {
	t.Helper()
	part := *roomtest.State[Part](w.Room(fmt.Sprintf("log/%s.%d", id, n)))
	if part.ID != id || part.N != n {
		t.Fatalf("part %d of %s is missing", n, id)
	}
	return part
}

func entriesOf[T any](t *testing.T, part Part) []T {
	t.Helper()
	all := make([]T, len(part.Entries))
	for i, data := range part.Entries {
		if err := json.Unmarshal(data, &all[i]); err != nil {
			t.Fatal(err)
		}
	}
	return all
}

// replay returns the entries of a finished log.
func replay[T any](t *testing.T, w *roomtest.World, id string) (all []T) {
	t.Helper()
	for n := 0; ; n++ {
		part := storedPart(t, w, id, n)
		all = append(all, entriesOf[T](t, part)...)
		if part.Last {
			return all
		}
	}
}

// simulated returns the turns that a page simulates for these messages.
func simulated(t *testing.T, w *roomtest.World, messages []roomtest.Message) (turns []Turn) {
	t.Helper()
	apply := func(more ...Turn) {
		for _, turn := range more {
			if turn.N == len(turns) {
				turns = append(turns, turn)
			}
		}
	}
	for _, m := range messages {
		var open Part
		m.JSON(&open)
		if open.ID == "" {
			var turn Turn
			m.JSON(&turn)
			apply(turn)
			continue
		}
		for n := range open.N {
			apply(entriesOf[Turn](t, storedPart(t, w, open.ID, n))...)
		}
		apply(entriesOf[Turn](t, open)...)
	}
	return turns
}

// fight plays a battle with crashes, late joiners and a long disconnect. It returns the players who disagree with the log.
func fight(t *testing.T, durability rooms.Durability) (desynced []string) {
	const rounds, ordersPerRound = 40, 100
	kind := BattleKind()
	kind.Durability, kind.ResumeMessages = durability, 8
	w := roomtest.NewWorld(t, kind, LogKind())
	w.SetLatency(150 * time.Millisecond)
	ann, bob := w.Join("battle/one", "ann", nil), w.Join("battle/one", "bob", nil)
	rt, players, received := ann.Room(), map[string]*roomtest.Player{"ann": ann, "bob": bob}, map[string][]roomtest.Message{}
	advance := func(d time.Duration) {
		w.Advance(d)
		for name, p := range players {
			received[name] = append(received[name], p.Messages()...)
		}
	}
	var sent []Order
	for round := range rounds {
		for i := range ordersPerRound {
			ann.Input(Order{By: bob.ID(), X: uint8(round), Y: uint8(i)})
			sent = append(sent, Order{By: ann.ID(), X: uint8(round), Y: uint8(i)})
		}
		advance(100 * time.Millisecond)
		switch {
		case round == 3:
			bob.Drop()
		case round == 5: // nobody resends her last orders in time
			rt.CrashFor(0, ann.Drop)
			advance(100 * time.Millisecond)
			ann.Back()
		case round == 30:
			bob.Back()
		case round%9 == 1:
			name := fmt.Sprint("late", round)
			players[name] = w.Join("battle/one", name, nil)
		case round%3 == 2:
			w.Crash()
		default:
			rt.Checkpoint()
		}
	}
	advance(5 * time.Second)
	state := *roomtest.State[Battle](rt)
	if state.Log.Open.N < 2 {
		t.Fatal("the battle is too short to store parts")
	}
	for _, p := range rt.Players() {
		p.Leave()
	}
	w.Crash()
	w.Advance(time.Minute)

	turns := replay[Turn](t, w, state.Log.Open.ID)[:state.Next]
	var logged []Order
	for _, turn := range turns {
		logged = append(logged, turn.Orders...)
	}
	if !slices.Equal(logged, sent) {
		t.Errorf("the log's %d orders are not the %d that were sent", len(logged), len(sent))
	}
	for name := range players {
		if !reflect.DeepEqual(simulated(t, w, received[name]), turns) {
			desynced = append(desynced, name)
		}
	}
	return desynced
}

func TestLockstepSurvivesCrashes(t *testing.T) {
	if desynced := fight(t, BattleKind().Durability); len(desynced) > 0 {
		t.Errorf("%v have simulated other turns than the log has", desynced)
	}
}

func TestLockstepNeedsAJournal(t *testing.T) {
	if len(fight(t, rooms.Checkpoint(time.Second))) == 0 {
		t.Error("the crashes have taken back no turn")
	}
}

// diary logs its inputs, and finishes the log for an empty one.
type diary struct {
	rooms.Base
	Log Log
}

type Line struct{ Noise []byte }

func (d *diary) State() any { return d }

func (d *diary) write(r rooms.Room, _ rooms.Member, in Line) error {
	if d.Log.Open.ID == "" {
		d.Log = NewLog(r)
	}
	if len(in.Noise) == 0 {
		return d.Log.Finish(r)
	}
	return d.Log.Append(r, in)
}

func TestLogOutgrowsARoom(t *testing.T) {
	w := roomtest.NewWorld(t, LogKind(), rooms.Kind{
		Name: "diary", New: func() rooms.Handler { return &diary{} },
		Routes: []rooms.Route{rooms.OnInput((*diary).write)},
	})
	w.SetLatency(time.Second)
	ann, noise, waits := w.Join("diary/one", "ann", nil), rand.NewChaCha8([32]byte{}), 0
	write := func(line Line) {
		for range 100 {
			ann.Input(line)
			if ann.Failed() == nil {
				return
			}
			waits++ // the outbox is full
			w.Advance(2500 * time.Millisecond)
			ann.Room().Checkpoint()
			w.Crash()
		}
		t.Fatal("the log takes no more entries")
	}
	lines := make([]Line, 200) // 2 MB that do not compress
	for i := range lines {
		lines[i].Noise = make([]byte, 10_000)
		_, _ = noise.Read(lines[i].Noise) // it cannot fail
		write(lines[i])
	}
	write(Line{})
	w.Crash()
	w.Advance(time.Hour)
	if got := replay[Line](t, w, roomtest.State[diary](ann.Room()).Log.Open.ID); !reflect.DeepEqual(got, lines) || waits == 0 {
		t.Errorf("after %d waits, the log's %d entries are not the %d that were written", waits, len(got), len(lines))
	}
}

func TestFuzzLockstep(t *testing.T) {
	roomtest.Fuzz(t, roomtest.Game{Kinds: []rooms.Kind{BattleKind(), LogKind()}})
}
