package sim

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// fuse is a journaled room. The command "good" sets a timer that is counted, and "bad N" one on which the room panics.
// Every answer is the count.
type fuse struct {
	state struct {
		Command string
		Count   int
	}
	w       *panics   `cbor:"-"`
	process *process  `cbor:"-"`
	started time.Time `cbor:"-"`
}

var fuseRoutes = []rooms.Route{rooms.OnJoin((*fuse).Join), rooms.OnInput((*fuse).Input), rooms.OnCommand((*fuse).Command)}

func (f *fuse) State() any { return &f.state }

func (f *fuse) Start(r rooms.Room, _ rooms.Start) {
	f.started = time.Now()
	f.w.started(r.Name(), f.process)
}

func (f *fuse) Command(r rooms.Room, data []byte) ([]byte, error) {
	if string(data) != "count" {
		f.state.Command = fmt.Sprintf("%s at %d", data, r.Now().UnixMilli()) // one that a crash has undone may come again
		r.SetTimer("fuse", 20*time.Millisecond)
	}
	return mustJSON(f.state.Count), nil
}

func (f *fuse) Timer(r rooms.Room, _ string) {
	if strings.HasPrefix(f.state.Command, "bad") {
		f.w.panicked(r.Name(), f.state.Command, f.process, f.started.Equal(time.Now()))
		panic(f.state.Command)
	}
	f.state.Count++
}

func (*fuse) Join(rooms.Room, rooms.Member, []byte) error  { return nil }
func (*fuse) Input(rooms.Room, rooms.Member, []byte) error { return nil }
func (*fuse) Leave(rooms.Room, rooms.Member, rooms.Reason) {}

// panics makes timers of journaled rooms panic. Once a room has restarted, no host may make that call again before its
// retry is due, and the calls that succeeded must stay.
type panics struct {
	s          *simulation
	rooms      atomic.Int32
	emptyAfter time.Duration // if it is short, the timers are overdue when their rooms start

	mu   sync.Mutex
	last map[string]*panicked // by the room's name
}

type panicked struct {
	command string
	process *process
	at      time.Time
	atStart bool // then the next start leaves the call out, and stores that with its first checkpoint
	stored  bool // its host has restarted the room, and so must have stored the failure
	retry   bool // the same call has panicked before
	count   int  // of the room's panics, this one included
}

func newPanics(s *simulation, r random) workload {
	return &panics{s: s, last: map[string]*panicked{}, emptyAfter: pick(r, []time.Duration{5 * time.Millisecond, 5 * time.Second})}
}

func (w *panics) kinds(p *process) []rooms.Kind {
	return []rooms.Kind{{
		Name: "fuse", New: func() rooms.Handler { return &fuse{w: w, process: p} }, Routes: fuseRoutes,
		Durability: rooms.Journal(), EmptyAfter: w.emptyAfter,
	}}
}

func (w *panics) panicked(name, command string, p *process, atStart bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if p.Dead() {
		return
	}
	count, retry := 1, false
	if last := w.last[name]; last != nil {
		// A room that has failed in a retry restarts first, and then stores that.
		known := last.stored && (!last.retry || w.s.delayFaults.noneSince(last.at))
		due := time.Since(last.at) >= 900*time.Millisecond || p.buildName != last.process.buildName // another build retries at once
		if last.command == command && known && !due {
			w.s.failf("fuse/"+name, "panics again for %q, on %s", command, p.node.name)
		}
		count, retry = count+last.count, last.command == command
	}
	w.last[name] = &panicked{command: command, process: p, at: time.Now(), atStart: atStart, count: count, retry: retry}
	w.s.count("panics", 1)
}

// mayBeQuarantined reports whether a room has panicked three times. The workload asks for two panics, but one that
// comes before its command is stored undoes the command, and the retry panics again.
func (w *panics) mayBeQuarantined(name string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.last[name] != nil && w.last[name].count >= 3
}

func (w *panics) started(name string, p *process) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if last := w.last[name]; last != nil && last.process == p && !last.atStart && !p.Dead() && p.storeErrors.noneSince(last.at) {
		last.stored = true
	}
}

func (w *panics) run(ctx context.Context, _ random) { <-ctx.Done() }

func (w *panics) poison(r random) {
	name := fmt.Sprint("f", w.rooms.Add(1))
	room := "fuse/" + name
	if !w.s.create(r, room) {
		return
	}
	count := 0
	for n, command := range []string{"good", "bad 1", "good", "bad 2", "good"} {
		res := w.s.retry(r, http.MethodPost, commandPath(room), fmt.Sprint("command-", n), command)
		if res.ok() {
			time.Sleep(r.between(30*time.Millisecond, 300*time.Millisecond))
			res = w.s.retry(r, http.MethodPost, commandPath(room), "", "count")
		}
		if strings.Contains(res.body, `"room_broken"`) && w.mayBeQuarantined(name) {
			return
		}
		var got int
		if _, err := fmt.Sscan(res.body, &got); !res.ok() || err != nil {
			w.s.failf(room, "after %q a command was answered %s", command, res)
			return
		}
		if got < count {
			w.s.failf(room, "had counted %d timers, and after %q only %d", count, command, got)
		}
		count = got
	}
}
