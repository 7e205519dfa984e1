package actor

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/command"
	"github.com/limpet-games/limpet/rooms/internal/actor/game"
	"github.com/limpet-games/limpet/rooms/internal/actor/journal"
	"github.com/limpet-games/limpet/test/support/oldlead"
	"github.com/limpet-games/limpet/wire"
)

// till is a build of a shop. Each command or tick costs the price.
type till struct {
	rooms.Base
	price   int
	then    func(*till, rooms.Room)
	stopped bool
	state   struct {
		Spent, Shipped int
		Stock          map[int]stockRow
	}
}

type stockRow struct {
	Name         string
	Count, Price int
}

func (s *till) State() any      { return &s.state }
func (s *till) Stop(rooms.Room) { s.stopped = true }

func (s *till) Command(r rooms.Room, _ []byte) ([]byte, error) {
	s.state.Spent += s.price
	if s.then != nil {
		s.then(s, r)
	}
	return []byte(strconv.Itoa(s.state.Spent)), nil
}

func (s *till) stock(rows int) *till {
	s.state.Stock = map[int]stockRow{}
	for i := range rows {
		s.state.Stock[2*i] = stockRow{Name: fmt.Sprint("item ", i)}
	}
	return s
}

type tickingTill struct{ *till }

func (s tickingTill) Tick(r rooms.Room, _ time.Duration) { _, _ = s.Command(r, nil) }

// anyTill is a till with or without ticks.
type anyTill interface {
	rooms.Handler
	Command(rooms.Room, []byte) ([]byte, error)
}

var tillRoutes = []rooms.Route{rooms.OnCommand(anyTill.Command)}

func runBy(h rooms.Handler) func(*Config) {
	return func(c *Config) { c.Kind.New, c.Kind.Routes = func() rooms.Handler { return h }, tillRoutes }
}

// buy gives a command, and stores its entries without telling the room.
func (j *journaled) buy(key byte) {
	j.Command(j.now, command.Command{ID: wire.Instance{key}, Keyed: true})
	j.Flush(j.now)
	_, more := j.Entries()
	j.entries = append(j.entries, more...)
}

// crash starts the stored room with another build.
func (j *journaled) crash(build func() rooms.Handler, change func(*Config)) *stage {
	j.t.Helper()
	return j.again(j.body, j.s, func(c *Config) {
		c.Kind.New, c.Kind.Routes = build, tillRoutes
		c.Build, c.Journal, c.JournalBase = "v2", j.entries, j.base
		if change != nil {
			change(c)
		}
	})
}

func priced(price int, then func(*till, rooms.Room)) func() rooms.Handler {
	return func() rooms.Handler { return &till{price: price, then: then} }
}

func TestAnotherBuildRecoversStateAndResponses(t *testing.T) {
	restock := func(s *till, r rooms.Room) {
		s.state.Stock[r.Rand().IntN(40_000)] = stockRow{"new", 1, s.price}
		_ = rooms.Send(r, "k/bank", []byte("paid"))
	}
	for _, rows := range []int{0, 500, 20_000} {
		was := (&till{price: 80, then: restock}).stock(rows)
		j := openJournaled(t, new(script), runBy(was))
		for key := range byte(20) {
			j.buy(key + 1)
			if key%7 == 0 {
				j.saves() // the store may lose these
			}
		}
		next := j.crash(priced(120, func(*till, rooms.Room) { t.Error("the handler was called") }), nil)
		if same, err := sameStates(j.Room, next.Room); !same || next.Recovery().Diverged() != "" || next.issued() != "20 to k/bank" {
			t.Errorf("%d rows: same state %t, %v; diverged %q; issued %q", rows, same, err, next.Recovery().Diverged(), next.issued())
		}
		if a, _ := next.Command(j.now, command.Command{ID: wire.Instance{2}, Keyed: true}); string(a.Data) != "160" {
			t.Errorf("%d rows: the retry gets %+v", rows, a)
		}
		if each := len(bytes.Join(j.entries, nil)) / 20; each > 500 {
			t.Errorf("%d rows: %d bytes per command", rows, each)
		}
	}
}

func TestFunctionOfDurableIsSavedWithItsEvent(t *testing.T) {
	ship := func(s *till, r rooms.Room) { r.Durable(func() { r.Durable(func() { s.state.Shipped++ }) }) }
	j := openJournaled(t, new(script), runBy(&till{price: 80, then: ship}))
	j.buy(1)
	j.buy(2)
	last := j.crash(priced(1, nil), nil)
	if got := last.Game().Handler.(*till).state; got.Spent != 160 || got.Shipped != 2 || last.Recovery().Diverged() != "" {
		t.Errorf("%+v; diverged %q", got, last.Recovery().Diverged())
	}
}

func TestPanicInAFunctionOfDurableCostsItsAction(t *testing.T) {
	j := openJournaled(t, new(script), runBy(&till{then: func(_ *till, r rooms.Room) { r.Durable(func() { panic("bug") }) }}))
	j.Command(j.now, command.Command{ID: wire.Instance{1}, Keyed: true})
	command, _ := j.Calls().Poisoned()
	j.Flush(j.now)
	if p, blamed := j.Calls().Poisoned(); j.Failure() == nil || !blamed || p != command || !j.Calls().InAction() {
		t.Errorf("the failure %v is blamed on %v, want %v", j.Failure(), p, command)
	}
}

func TestRecoveredCloseStillCallsStop(t *testing.T) {
	j := openJournaled(t, new(script), runBy(&till{then: func(_ *till, r rooms.Room) { r.Close("sold out") }, price: 80}))
	j.Command(j.now, command.Command{})
	j.StopClosed(j.now) // as when the entries wait for a reminder
	j.keep()
	next := j.crash(priced(0, nil), nil)
	if spent := next.Game().Handler.(*till).state.Spent; spent != 80 || next.Recovery().Diverged() != "" {
		t.Errorf("spent %d; diverged %q", spent, next.Recovery().Diverged())
	}
	next.StopClosed(j.now)
	if _, text, _ := next.Ended(); text != "sold out" || !next.Game().Handler.(*till).stopped || !next.Urgent() {
		t.Errorf("ended with %q, stopped %t", text, next.Game().Handler.(*till).stopped)
	}
}

func TestTicksWaitForTheirResult(t *testing.T) {
	for name, then := range map[string]func(*till, rooms.Room){
		"":         func(_ *till, r rooms.Room) { r.All().Latest(1, nil) },
		"message":  func(_ *till, r rooms.Room) { r.All().Send(nil) },
		"kick":     func(_ *till, r rooms.Room) { r.Kick(r.Member(1), "") },
		"lead":     func(_ *till, r rooms.Room) { _, _ = oldlead.Start(r, match, r.Member(1)) },
		"transfer": func(_ *till, r rooms.Room) { _ = rooms.Transfer(r, match, r.Member(1)) },
		"durable":  func(_ *till, r rooms.Room) { r.Durable(func() {}) },
	} {
		s := &till{price: 1}
		j := openJournaled(t, new(script), runBy(tickingTill{s}))
		j.joins(j.a, 1)
		tick := func() {
			j.now, _ = j.NextTick()
			j.Tick(j.now)
		}
		tick()
		j.keep()
		stored := j.Commit().LastEntry()
		s.then = then
		tick()
		if j.Commit().Depends() <= stored {
			t.Errorf("%q: output does not wait", name)
		}
		if out := j.requests(j.now); len(out.seats)+len(out.targets) > 0 {
			t.Errorf("%q: another room is asked before the result is stored", name)
		}
		j.keep()
		next := j.crash(func() rooms.Handler { return tickingTill{new(till)} }, nil)
		if got := next.Game().Handler.(tickingTill).state.Spent; got != 2 {
			t.Errorf("%q: %d of 2 ticks count", name, got)
		}
	}
}

func TestShownReplayIsComparedWithTheResults(t *testing.T) {
	for _, rows := range []int{0, 1000} {
		j := openJournaled(t, new(script), runBy((&till{price: 80}).stock(rows)))
		j.buy(1)
		for price, want := range map[int]string{80: "", 120: "(command): this build reaches another state"} {
			events := 0
			next := j.crash(priced(price, nil), func(c *Config) { c.Offline, c.Trace = true, func(journal.Entry, *Room) { events++ } })
			if got := next.Recovery().Diverged(); events != 1 || !strings.HasSuffix(got, want) || (got == "") != (want == "") {
				t.Errorf("%d rows at %d: %d events, diverged %q", rows, price, events, got)
			}
		}
	}
}

func TestChangedCheckpointNeedsAmendedResults(t *testing.T) {
	pay := func(_ *till, r rooms.Room) { _ = rooms.Send(r, "k/bank", []byte("paid")) }
	floor := start.Add(time.Hour)
	for _, amends := range []bool{true, false} {
		j := openJournaled(t, new(script), runBy(&till{price: 80, then: pay}))
		j.buy(1)
		j.checkpoint()
		j.buy(2)
		body, entries, err := journal.Amend(j.body, j.entries, func(b []byte) ([]byte, error) { return checkpoint.RaiseMessageFloor(b, floor) })
		if err != nil {
			t.Fatal(err)
		}
		j.body = body
		if amends {
			j.entries = entries
		}
		j.stage = j.crash(priced(80, pay), nil)
		if unusable := strings.Contains(j.Recovery().Diverged(), "unusable"); unusable == amends {
			t.Errorf("amended %t: diverged %q", amends, j.Recovery().Diverged())
		}
		j.buy(3)
		last := j.crash(priced(1, nil), nil)
		if spent, got := last.Game().Handler.(*till).state.Spent, last.contents().Messages.Floor; spent != 240 || got != floor.UnixMilli() {
			t.Errorf("amended %t: spent %d, floor %d", amends, spent, got)
		}
	}
}

// BenchmarkResult measures a write that changes one row, beside a whole encoding of the state.
func BenchmarkResult(b *testing.B) {
	for _, rows := range []int{5, 500, 30_000} {
		s := (&till{price: 1, then: func(s *till, r rooms.Room) {
			s.state.Stock[2*r.Rand().IntN(rows)] = stockRow{"sold", s.state.Spent, 1}
		}}).stock(rows)
		st := open(b, new(script), func(c *Config) { runBy(s)(c); c.Kind.Durability, c.Build = rooms.Journal(), "v1" })
		st.appends()
		b.Run(fmt.Sprint(rows, " rows/write"), func(b *testing.B) {
			size := 0
			for b.Loop() {
				st.Command(st.now, command.Command{})
				for _, e := range st.appends() {
					size += len(e)
				}
			}
			b.ReportMetric(float64(size)/float64(b.N), "bytes")
		})
		b.Run(fmt.Sprint(rows, " rows/state"), func(b *testing.B) {
			var state game.State
			for b.Loop() {
				state, _ = st.calls.Game.Encode()
			}
			b.ReportMetric(float64(len(state.Bytes())), "bytes")
		})
	}
}

func sameStates(a, b *Room) (bool, error) {
	x, errA := a.Game().Encode()
	y, errB := b.Game().Encode()
	return bytes.Equal(x.Bytes(), y.Bytes()), errors.Join(errA, errB)
}
