package sim

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// errand is a room whose command "go" starts an alarm, a message and a task, and that counts the calls which end them.
// Every answer is those counts.
type errand struct {
	rooms.Base
	w      *bugs `cbor:"-"`
	counts map[string]int
}

var errandRoutes = []rooms.Route{
	rooms.OnMessage((*errand).Receive),
	rooms.OnReply((*errand).Reply),
	rooms.OnCommand((*errand).Command),
}

func (e *errand) State() any { return &e.counts }

func (e *errand) Command(r rooms.Room, data []byte) ([]byte, error) {
	if string(data) != "go" {
		return json.Marshal(e.counts)
	}
	return nil, errors.Join(rooms.SetAlarm(r, "step", r.Now().Add(200*time.Millisecond)), rooms.Send(r, "errand/"+r.Name(), []byte("x")), rooms.RunTask(r, "fetch", nil))
}

func (e *errand) count(r rooms.Room, method string) {
	e.w.strike(r.Kind()+"/"+r.Name(), method)
	e.counts[method]++
}

func (e *errand) Receive(rooms.Room, string, []byte) ([]byte, error)            { return nil, nil }
func (e *errand) Timer(r rooms.Room, _ string)                                  { e.count(r, "Timer") }
func (e *errand) Reply(r rooms.Room, _ string, _ []byte, _ []byte, _ error)     { e.count(r, "Reply") }
func (e *errand) Done(r rooms.Room, _ rooms.Task, _ []byte, _ *rooms.TaskError) { e.count(r, "Done") }

// bug makes one method of one room fail.
type bug struct {
	method string
	left   int // failures; negative until the bug is fixed
	stalls bool
	struck int
}

// bugs makes a call that nobody repeats panic or stall, once or until it is fixed. In the end the call must have
// succeeded exactly once, in a room that nothing else starts.
type bugs struct {
	s          *simulation
	emptyAfter time.Duration

	mu  sync.Mutex
	all map[string]*bug // by room
}

func newBugs(s *simulation, r random) workload {
	s.mixBuilds()
	return &bugs{s: s, all: map[string]*bug{}, emptyAfter: pick(r, []time.Duration{100 * time.Millisecond, time.Hour})}
}

func (w *bugs) kinds(*process) (kinds []rooms.Kind) {
	for name, d := range map[string]rooms.Durability{"errand": rooms.Checkpoint(time.Second), "journaled-errand": rooms.Journal()} {
		kinds = append(kinds, rooms.Kind{
			Name: name, New: func() rooms.Handler { return &errand{w: w, counts: map[string]int{}} }, Routes: errandRoutes, Durability: d, EmptyAfter: w.emptyAfter,
			Tasks: map[string]rooms.TaskFunc{"fetch": func(context.Context, rooms.Task) ([]byte, error) { return nil, nil }},
		})
	}
	slices.SortFunc(kinds, func(a, b rooms.Kind) int { return cmp.Compare(a.Name, b.Name) })
	return kinds
}

// strike fails if the room's bug is in this method.
func (w *bugs) strike(room, method string) {
	w.mu.Lock()
	b := w.all[room]
	fails := b != nil && b.method == method && b.left != 0
	if fails {
		b.left, b.struck = b.left-1, b.struck+1
	}
	w.mu.Unlock()
	switch {
	case fails && b.stalls:
		time.Sleep(1500 * time.Millisecond)
	case fails:
		panic("a bug in " + method)
	}
}

func (w *bugs) poison(r random) {
	b := &bug{method: pick(r, []string{"Timer", "Reply", "Done"}), left: pick(r, []int{1, -1}), stalls: r.oneIn(3)}
	w.mu.Lock()
	room := fmt.Sprint(pick(r, []string{"errand", "journaled-errand"}), "/e", len(w.all))
	w.all[room] = b
	w.mu.Unlock()
	if !w.s.create(r, room) {
		return
	}
	if res := w.s.retry(r, http.MethodPost, commandPath(room), "go", "go"); !res.ok() && !w.mayBeQuarantined(room, res) {
		w.s.failf(room, "the command was answered %s", res)
	}
	time.Sleep(r.between(time.Second, 8*time.Second))
	w.mu.Lock()
	b.left = 0
	w.mu.Unlock()
	if r.oneIn(2) {
		w.s.call(r, http.MethodPost, "/v1/failed/retry", "", fmt.Sprintf(`{"room":%q}`, room))
	}
	time.Sleep(2 * time.Second)
}

// mayBeQuarantined reports whether a room is broken after three failures. Faults can keep a host from storing one.
func (w *bugs) mayBeQuarantined(room string, res response) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return strings.Contains(res.body, `"room_broken"`) && w.all[room].struck >= 3 && !w.s.nodeFaults.noneSince(w.s.history.start)
}

func (w *bugs) run(ctx context.Context, r random) {
	<-ctx.Done()
	time.Sleep(70 * time.Second) // the backoff after four failures
	for _, room := range slices.Sorted(maps.Keys(w.all)) {
		res := w.s.retry(r, http.MethodPost, commandPath(room), "", "list")
		if res.body != `{"Done":1,"Reply":1,"Timer":1}` && !w.mayBeQuarantined(room, res) {
			w.s.failf(room, "has made the calls %s, want each once; its bug was %+v", res, *w.all[room])
		}
		w.s.count("failed calls", min(1, w.all[room].struck))
	}
}
