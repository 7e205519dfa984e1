package history_test

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/internal/base/cluster/history"
)

func newLog() *history.Log { return history.New(prometheus.NewRegistry()) }

func TestEventsComeBackAsTheyWere(t *testing.T) {
	l := newLog()
	at := time.Now().UTC().Truncate(time.Microsecond)
	drain := history.Event{Time: at, What: history.Drain, Node: "host-1", Operator: "ann", Text: "began"}
	joined := history.Event{Time: at, What: history.Joined, Room: "arena/reef", Member: 1<<53 - 1, User: "Zoë\x00\n\"", Conn: "c1"}
	l.Add(joined)
	l.Add(drain)
	l.Add(history.Event{What: history.Left, Room: "arena/reef", User: "bob", Text: strings.Repeat("é", 200)})
	for _, c := range []struct {
		filter history.Filter
		want   []history.Event
	}{
		{history.Filter{}, []history.Event{drain}},
		{history.Filter{Players: true, User: joined.User}, []history.Event{joined}},
		{history.Filter{Players: true, Conn: "c1"}, []history.Event{joined}},
		{history.Filter{Players: true, Node: "host-1"}, []history.Event{drain}},
		{history.Filter{Players: true, Room: "arena/ree"}, nil},
		{history.Filter{Since: at.Add(time.Second)}, nil},
	} {
		if got := l.Find(c.filter); fmt.Sprint(got.Events) != fmt.Sprint(c.want) || !got.From.IsZero() {
			t.Errorf("%+v: got %v, want %v", c.filter, got, c.want)
		}
	}
	got := l.Find(history.Filter{Players: true, User: "bob"}).Events
	if len(got) != 1 || got[0].Text != strings.Repeat("é", 127) || time.Since(got[0].Time) > time.Minute {
		t.Errorf("bob's: %+v", got)
	}
	var none *history.Log
	none.Add(drain)
	if got := none.Find(history.Filter{}); got.Events != nil {
		t.Errorf("no log has %v", got)
	}
}

// Players who come and go at any rate push out each other's events, but none of the cluster's.
func TestPlayersPushOutOnlyPlayers(t *testing.T) {
	l := newLog()
	l.Add(history.Event{What: history.NodeLost, Node: "host-1"})
	const users = 200_000
	var all sync.WaitGroup
	for g := range 4 {
		all.Go(func() {
			for i := g; i < users; i += 4 {
				l.Add(history.Event{What: history.Joined, Room: "arena/reef", Member: uint64(i), User: fmt.Sprintf("user-%06d", i), Text: rand.Text() + rand.Text()})
			}
		})
	}
	all.Wait()
	l.Add(history.Event{What: history.Left, User: "last"})
	got := l.Find(history.Filter{Players: true})
	if n := len(got.Events); n < history.PlayersBytes/100 || n >= users || got.Events[0].Node != "host-1" || got.Events[n-1].User != "last" {
		t.Errorf("kept %d, from %+v to %+v", n, got.Events[0], got.Events[n-1])
	}
	if got.From.IsZero() {
		t.Error("does not say that some are missing")
	}
	if got := l.Find(history.Filter{Players: true, Most: 2}); len(got.Events) != 3 || got.Events[2].User != "last" {
		t.Errorf("the newest two of each: %v", got.Events)
	}
}

func TestOldEventsGo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLog()
		l.Add(history.Event{What: history.NodeLost, Node: "host-1"})
		time.Sleep(history.Keep / 2)
		l.Add(history.Event{What: history.NodeLost, Node: "host-2"})
		time.Sleep(history.Keep/2 + time.Second)
		if got := l.Find(history.Filter{}); len(got.Events) != 1 || got.Events[0].Node != "host-2" || !got.From.IsZero() {
			t.Errorf("after a day: %+v", got)
		}
	})
}

func TestAddAllocatesNothing(t *testing.T) {
	l := newLog()
	e := history.Event{What: history.Joined, Room: "arena/reef", User: "alice", Conn: "0123456789abc", Text: strings.Repeat("x", 300)}
	for range history.PlayersBytes / 300 {
		l.Add(e)
	}
	if n := testing.AllocsPerRun(10_000, func() { l.Add(e) }); n > 0 {
		t.Errorf("%v allocations for each event", n)
	}
}

func BenchmarkAdd(b *testing.B) {
	l := newLog()
	e := history.Event{What: history.Joined, Room: "arena/reef", User: "alice", Conn: "0123456789abc"}
	b.ReportAllocs()
	for b.Loop() {
		l.Add(e)
	}
}

// After a burst, events are kept again, also when the clock was set back meanwhile.
func TestBurstsEndWhateverTheClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLog()
		for range 100 {
			l.Add(history.Event{What: history.RoomFailed, Time: time.Now().Add(time.Hour)})
		}
		time.Sleep(time.Minute)
		l.Add(history.Event{What: history.RoomFailed, Text: "again"})
		if n := len(l.Find(history.Filter{}).Events); n != 51 {
			t.Errorf("%d events, want 51", n)
		}
	})
}

// A build that breaks thousands of rooms leaves what else has happened.
func TestBurstsAreCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLog()
		l.Add(history.Event{What: history.NodeLost, Node: "host-1"})
		for range 10_000 {
			l.Add(history.Event{What: history.RoomFailed, Text: "the code of arena/reef failed"})
		}
		time.Sleep(time.Minute)
		l.Add(history.Event{What: history.RoomFailed, Text: "again"})
		got := l.Find(history.Filter{}).Events
		if n := len(got); n != 52 || got[0].Node != "host-1" || got[n-1].Text != "again (and 9950 similar earlier events)" {
			t.Errorf("kept %d, the last: %+v", n, got[n-1])
		}
	})
}

func TestTheNextProcessKnowsTheHistory(t *testing.T) {
	l, next := newLog(), newLog()
	for i := range 3000 {
		l.Add(history.Event{What: history.Joined, User: fmt.Sprint("user-", i), Room: "arena/reef"})
	}
	l.Add(history.Event{What: history.Drain, Text: "drains"})
	var file bytes.Buffer
	if err := l.Save(&file); err != nil {
		t.Fatal(err)
	}
	whole := file.Bytes()
	if err := next.Load(&file); err != nil {
		t.Fatal(err)
	}
	all := history.Filter{Players: true}
	if got, want := next.Find(all), l.Find(all); fmt.Sprint(got.Events) != fmt.Sprint(want.Events) || len(got.Events) != 3001 {
		t.Errorf("the next process has %d events, want %d", len(got.Events), len(want.Events))
	}
	next.Add(history.Event{What: history.Drain, Text: "serves again"})
	if got := next.Find(history.Filter{}).Events; len(got) != 2 || got[1].Text != "serves again" {
		t.Errorf("goes on with %v", got)
	}
	if err := newLog().Load(bytes.NewReader(whole[:len(whole)/2])); err == nil {
		t.Error("half of it is taken for all")
	}
}

func TestGapsAreToldAlsoByTheNextProcess(t *testing.T) {
	l, next := newLog(), newLog()
	for range 200 {
		l.Add(history.Event{What: history.Order, Text: "ban"})
	}
	var file bytes.Buffer
	if err := errors.Join(l.Save(&file), next.Load(&file)); err != nil {
		t.Fatal(err)
	}
	for i, l := range []*history.Log{l, next} {
		if got := l.Find(history.Filter{}); got.From.IsZero() {
			t.Errorf("process %d has %d events of 200, and says that those are all", i+1, len(got.Events))
		}
	}
}
