package roomtest_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

// market sells each input to whoever sent it, once that is safe.
type market struct {
	book  struct{ Sold []string }
	stray func() string `cbor:"-"`
}

var marketRoutes = []rooms.Route{rooms.OnJoin((*market).Join), rooms.OnInput((*market).Input)}

func (k *market) State() any                                   { return &k.book }
func (k *market) Join(rooms.Room, rooms.Member, []byte) error  { return nil }
func (k *market) Leave(rooms.Room, rooms.Member, rooms.Reason) {}
func (k *market) Tick(r rooms.Room, dt time.Duration)          { r.All().Send([]byte("tick")) }

func (k *market) Input(r rooms.Room, m rooms.Member, data []byte) error {
	sold := fmt.Sprintf("%s at %d for %d", data, r.Now().UnixMilli(), r.Rand().IntN(100))
	if strings.HasPrefix(string(data), "luck") && k.stray != nil {
		sold += k.stray()
	}
	k.book.Sold = append(k.book.Sold, sold)
	if string(data) == "luck alone" { // no event comes of it
		return nil
	}
	r.Durable(func() { m.Send([]byte("safe: " + sold)) })
	return nil
}

func marketKind(stray func() string) rooms.Kind {
	return rooms.Kind{Name: "market", TickRate: 4, Durability: rooms.Journal(),
		New: func() rooms.Handler { return &market{stray: stray} }, Routes: marketRoutes}
}

func TestNobodyNoticesTheCrashOfAJournaledRoom(t *testing.T) {
	rt := roomtest.New(t, marketKind(nil))
	ann, bob := rt.Join("ann", nil), rt.Join("bob", nil)
	for i := range 20 {
		ann.Input("apple")
		rt.Advance(300 * time.Millisecond)
		bob.Input("pear")
		switch {
		case i%5 == 4:
			rt.Checkpoint()
		case i%3 == 2:
			rt.Crash()
		case i == 12:
			rt.Restart()
		}
	}
	for _, p := range []*roomtest.Player{ann, bob} {
		if p.Resyncs() > 0 {
			t.Errorf("a player was told of %d rewinds", p.Resyncs())
		}
		safe := 0
		for _, m := range p.Messages() {
			if strings.HasPrefix(m.String(), "safe: ") {
				safe++
			}
		}
		if safe != 20 {
			t.Errorf("%d trades are safe, want 20", safe)
		}
	}
}

// failing is a test that notes how it failed.
type failing struct {
	*testing.T
	why string
}

func (f *failing) Fatalf(format string, args ...any) {
	f.why = fmt.Sprintf(format, args...)
	panic(f)
}

func TestJournalNeedsNoDeterministicHandler(t *testing.T) {
	n := 0
	rt := roomtest.New(t, marketKind(func() string { n++; return strings.Repeat("!", n) }))
	ann := rt.Join("ann", nil)
	for _, in := range []string{"luck", "apple", "luck alone"} {
		ann.Input(in)
		before := slices.Clone(rt.Handler().(*market).book.Sold)
		rt.Crash()
		if after := rt.Handler().(*market).book.Sold; !slices.Equal(after, before) || ann.Resyncs() > 0 {
			t.Errorf("a crash has made %q of %q, with %d rewinds", after, before, ann.Resyncs())
		}
	}
}

// till confirms each input once it is durable, after calling its function.
type till struct {
	rooms.Base
	sold int
	also func(rooms.Room) `cbor:"-"`
}

func (k *till) State() any               { return &k.sold }
func (k *till) Timer(rooms.Room, string) {}

func (k *till) Input(r rooms.Room, m rooms.Member, _ []byte) error {
	k.also(r)
	r.Durable(func() {
		k.sold++
		m.Send([]byte("sold"))
	})
	return nil
}

// A checkpoint cannot contain a function of Durable, so that must run first.
func TestUrgentCheckpointLosesNoFunctionOfDurable(t *testing.T) {
	for name, also := range map[string]func(rooms.Room){
		"first task after a replay": func(r rooms.Room) { _ = rooms.RunTask(r, "post", nil) },
		"first alarm":               func(r rooms.Room) { _ = rooms.SetAlarm(r, "restock", r.Now().Add(time.Hour)) },
	} {
		t.Run(name, func(t *testing.T) {
			rt := roomtest.New(t, rooms.Kind{
				Name: "till", Durability: rooms.Journal(), New: func() rooms.Handler { return &till{also: also} }, Routes: []rooms.Route{rooms.OnInput((*till).Input)},
				Tasks: map[string]rooms.TaskFunc{"post": func(context.Context, rooms.Task) ([]byte, error) { return nil, nil }},
			})
			ann := rt.Join("ann", nil)
			rt.Crash()
			ann.Input("buy")
			rt.Crash()
			if sold := rt.Handler().(*till).sold; sold != 1 || ann.Next().String() != "sold" {
				t.Errorf("sold %d, want 1", sold)
			}
		})
	}
}
