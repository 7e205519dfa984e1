//go:build linux

package poll

import (
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"
	"golang.org/x/sys/unix"

	"github.com/limpet-games/limpet/internal/base/sys/timer"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

type socket struct {
	near, far int
	got       chan string
	roused    chan struct{}
}

// each makes handlers that get one socket at a time, once the loop is done.
func each(arrived func(s *socket, ended bool), woken func(*socket)) Handlers[*socket] {
	var all []Event[*socket]
	return Handlers[*socket]{
		Arrived: func(events []Event[*socket], _ time.Time) { all = append(all, events...) },
		Woken:   woken,
		Done: func() {
			for _, ev := range all {
				arrived(ev.Socket, ev.Ended)
			}
			all = nil
		},
	}
}

func sockets(t *testing.T, n int) []*socket {
	t.Helper()
	var all []*socket
	for range n {
		p, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { unix.Close(p[0]); unix.Close(p[1]) })
		all = append(all, &socket{near: p[0], far: p[1], got: make(chan string, 100), roused: make(chan struct{}, 100)})
	}
	return all
}

// run runs a loop whose sockets tell what has come.
func run(t *testing.T) *Loop[*socket] {
	t.Helper()
	l, err := New[*socket]()
	if err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	wg.Go(func() {
		defer l.Free()
		err := l.Run(nil, each(func(s *socket, ended bool) {
			var b [64]byte
			n, _ := unix.Read(s.near, b[:])
			text := string(b[:max(0, n)])
			if ended {
				text += " ended"
			}
			s.got <- text
		}, func(s *socket) {
			if l.Remove(s.near, s) {
				s.roused <- struct{}{}
			}
		}))
		if err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(func() { l.Close(); wg.Wait() })
	return l
}

func await[T any](t *testing.T, c chan T) (v T) {
	t.Helper()
	select {
	case v = <-c:
	case <-time.After(20 * time.Second):
		t.Fatal("nothing within 20 s")
	}
	return v
}

func TestLoopTellsWhatArrives(t *testing.T) {
	l := run(t)
	all := sockets(t, 600) // more than a batch
	for _, s := range all {
		if !l.Add(s.near, s) {
			t.Fatal("not added")
		}
	}
	for _, text := range []string{"one", "two"} {
		for _, s := range all {
			unix.Write(s.far, []byte(text))
		}
		for _, s := range all {
			if got := await(t, s.got); got != text {
				t.Fatalf("got %q, want %q", got, text)
			}
		}
	}
	unix.Shutdown(all[7].far, unix.SHUT_WR)
	if got := await(t, all[7].got); got != " ended" {
		t.Errorf("got %q of a socket that ended", got)
	}
	if l.Len() != len(all) {
		t.Errorf("%d watched", l.Len())
	}
}

func TestLoopTellsWhatWasThereBefore(t *testing.T) {
	l := run(t)
	s := sockets(t, 1)[0]
	unix.Write(s.far, []byte("early"))
	l.Add(s.near, s)
	if got := await(t, s.got); got != "early" {
		t.Errorf("got %q", got)
	}
}

func TestLoopHandsOverWhomItWatches(t *testing.T) {
	l := run(t)
	all := sockets(t, 3)
	l.Add(all[0].near, all[0])
	l.Add(all[1].near, all[1])
	l.Wake(all[2].near, all[2]) // not watched: nothing happens
	l.Wake(all[0].near, all[0])
	l.Wake(all[0].near, all[0])
	l.Wake(all[1].near, all[1])
	await(t, all[0].roused)
	await(t, all[1].roused)
	if l.Len() != 0 || len(all[0].roused) != 0 {
		t.Errorf("%d watched, roused again %d times", l.Len(), len(all[0].roused))
	}
	unix.Write(all[0].far, []byte("unheard"))
	l.Add(all[2].near, all[2])
	unix.Write(all[2].far, []byte("heard"))
	await(t, all[2].got)
	if len(all[0].got) != 0 {
		t.Error("told of a socket that is not watched")
	}
}

func TestClosedLoopTakesNothing(t *testing.T) {
	l := run(t)
	l.Close()
	l.Close()
	s := sockets(t, 1)[0]
	if l.Add(s.near, s) {
		t.Error("taken after Close")
	}
}

func TestAgainReportsWhatIsWatched(t *testing.T) {
	l := run(t)
	s := sockets(t, 2)
	if !l.Add(s[0].near, s[0]) {
		t.Fatal("not watched")
	}
	l.Again(s[0].near, s[0])
	l.Again(s[1].near, s[1]) // not watched
	if got := await(t, s[0].got); got != "" {
		t.Errorf("read %q", got)
	}
	l.Wake(s[0].near, s[0])
	await(t, s[0].roused)
	l.Again(s[0].near, s[0])
	if len(s[0].got)+len(s[1].got) > 0 {
		t.Error("told of a socket that it does not watch")
	}
}

func TestOnlyManyBusySocketsGetAPace(t *testing.T) {
	var p pace
	now := time.Now()
	for _, step := range []struct {
		what              string
		sockets, eventsMS int
		want              bool
	}{
		{"many that are quiet", 10_000, 5, false},
		{"two that play ping-pong", 2, 50, false},
		{"many that are busy", 1000, 20, true},
		{"then less so", 1000, 5, true},
		{"then quiet", 1000, 0, false},
	} {
		for range 1000 {
			now = now.Add(time.Millisecond)
			p.count(now, step.eventsMS, func() int { return step.sockets })
		}
		if p.on != step.want {
			t.Errorf("%s: a pace: %v", step.what, p.on)
		}
	}
}

// What arrives while a loop has a pace, or as that ends, is not missed.
func TestLoopIsWokenAgainAfterItsPace(t *testing.T) {
	l, err := New[*socket]()
	if err != nil {
		t.Fatal(err)
	}
	s, paced := sockets(t, 1)[0], make(chan bool, 1)
	l.Add(s.near, s)
	r := &runner[*socket]{Loop: l, next: (*timer.Clock)(nil).New(), pace: pace{on: true, from: time.Now().Add(time.Hour)}}
	looks := 0
	r.Handlers = each(func(*socket, bool) {
		unix.Read(s.near, make([]byte, 8))
		paced <- r.pace.on
		if looks++; looks%3 == 0 {
			r.pace.on = !r.pace.on
		}
	}, nil)
	ended := make(chan error, 1)
	go func() { ended <- r.run() }()
	for i := range 30 {
		unix.Write(s.far, []byte("x"))
		if got := await(t, paced); got != (i/3%2 == 0) {
			t.Errorf("message %d came at a pace: %v", i, got)
		}
	}
	l.Close()
	if err := await(t, ended); err != nil {
		t.Error(err)
	}
	l.Free()
}
