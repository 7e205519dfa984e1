package sim

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/snapshot"
)

// operator breaks shops in the middle of their work, and repairs them as the runbook says. A shop that is archived and
// unarchived must finish that work exactly once, although nothing but the repair starts it.
type operator struct {
	s      *simulation
	served []rooms.Kind
	broken sync.Map // the rooms whose Start panics
	doomed sync.Map // the rooms in which an order to panic has its effect

	mu   sync.Mutex
	keys map[string][]string // of the tasks that the service has seen, by room
}

// bugInStart is what a broken shop panics with.
const bugInStart = "a bug in Start"

// shop is a room with all three kinds of unfinished work: an alarm, a task and messages.
type shop struct {
	rooms.Base
	w     *operator `cbor:"-"`
	state shopState
}

var shopRoutes = []rooms.Route{rooms.OnMessage((*shop).Receive), rooms.OnReply((*shop).Reply), rooms.OnCommand((*shop).Command)}

type shopState struct {
	Rung, Done []time.Time
	Paid       []time.Time // when each payment was confirmed
	Failed     int         // payments
	Received   int
}

// order is a shop's command. The empty one returns its state.
type order struct {
	Alarm    time.Duration `json:",omitzero"`
	Task     bool          `json:",omitzero"`
	Payee    string        `json:",omitzero"`
	Payments int           `json:",omitzero"`
	Panic    bool          `json:",omitzero"`
}

func (h *shop) State() any { return &h.state }

func (h *shop) Start(r rooms.Room, _ rooms.Start) {
	if h.w.isBroken(r.Kind() + "/" + r.Name()) {
		panic(bugInStart)
	}
}

func (h *shop) Command(r rooms.Room, data []byte) ([]byte, error) {
	var o order
	err := json.Unmarshal(data, &o)
	if _, doomed := h.w.doomed.Load(r.Kind() + "/" + r.Name()); o.Panic && doomed {
		panic("a bug in Command")
	}
	if o.Alarm > 0 {
		err = errors.Join(err, rooms.SetAlarm(r, "ring", r.Now().Add(o.Alarm)))
	}
	if o.Task {
		err = errors.Join(err, rooms.RunTask(r, "report", nil))
	}
	for range o.Payments {
		err = errors.Join(err, rooms.Send(r, o.Payee, []byte("coin")))
	}
	return mustJSON(h.state), err
}

func (h *shop) Timer(r rooms.Room, _ string) { h.state.Rung = append(h.state.Rung, r.Now()) }

func (h *shop) Done(r rooms.Room, _ rooms.Task, _ []byte, _ *rooms.TaskError) {
	h.state.Done = append(h.state.Done, r.Now())
}

func (h *shop) Receive(rooms.Room, string, []byte) ([]byte, error) {
	h.state.Received++
	return []byte("thanks"), nil
}

func (h *shop) Reply(r rooms.Room, _ string, _ []byte, _ []byte, err error) {
	if err != nil {
		h.state.Failed++
	} else {
		h.state.Paid = append(h.state.Paid, r.Now())
	}
}

func newOperator(s *simulation, r random) workload {
	w := &operator{s: s, keys: map[string][]string{}}
	for i, d := range []rooms.Durability{rooms.Checkpoint(2 * time.Second), rooms.Journal()} {
		w.served = append(w.served, rooms.Kind{
			Name: []string{"shop", "journaled-shop"}[i], New: func() rooms.Handler { return &shop{w: w} }, Routes: shopRoutes,
			Durability: d, CreatedBy: rooms.Backend, EmptyAfter: pick(r, []time.Duration{100 * time.Millisecond, 3 * time.Second}),
			Tasks: map[string]rooms.TaskFunc{"report": w.report},
		})
	}
	return w
}

func (w *operator) kinds(*process) []rooms.Kind { return w.served }

func (w *operator) isBroken(room string) bool {
	_, is := w.broken.Load(room)
	return is
}

// report is the service for tasks. It fails each task's first attempt.
func (w *operator) report(_ context.Context, t rooms.Task) ([]byte, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if slices.Contains(w.keys[t.Room], t.Key) {
		return nil, nil
	}
	w.keys[t.Room] = append(w.keys[t.Room], t.Key)
	return nil, errors.New("503 Service Unavailable")
}

// incident is one broken room and its repair.
type incident struct {
	payer, payee string
	order        order
	room         string // the one of the two that breaks
	deleted      bool   // in place of being unarchived
}

// run has one incident at a time.
func (w *operator) run(ctx context.Context, r random) {
	var repaired []incident
	var wg sync.WaitGroup
	var mu sync.Mutex
	for n := 0; r.pause(ctx, 0, time.Second) && !w.s.failed(); n++ {
		in := incident{payer: fmt.Sprint(pick(r, w.served).Name, "/payer", n), payee: fmt.Sprint(pick(r, w.served).Name, "/payee", n)}
		in.order = order{Payee: in.payee, Payments: r.IntN(3), Task: r.oneIn(2), Alarm: pick(r, []time.Duration{0, r.between(time.Second, 20*time.Second)})}
		in.room, in.deleted = pick(r, []string{in.payer, in.payer, in.payee}), r.oneIn(6)
		if !w.s.createBy(r, in.payer, 1) || !w.s.createBy(r, in.payee, 1) {
			break
		}
		began := time.Now()
		problem := w.handle(r, in)
		wg.Go(func() {
			// Hosts do not repeat an operator's commands after a rollback.
			w.s.awaitRollbacks()
			mu.Lock()
			defer mu.Unlock()
			switch {
			case !w.s.rollbacks.noneSince(began):
			case problem != nil:
				w.s.failf(in.room, "%v", problem)
			default:
				repaired = append(repaired, in)
			}
		})
	}
	wg.Wait()
	time.Sleep(time.Minute) // for the last alarms, and the longest backoffs
	for _, in := range repaired {
		w.verify(r, in)
	}
}

// handle makes a room break while it has work, and repairs it.
func (w *operator) handle(r random, in incident) error {
	if res := w.s.retry(r, http.MethodPost, commandPath(in.payer), "order", string(mustJSON(in.order))); !res.ok() {
		return fmt.Errorf("the order was answered %s", res)
	}
	time.Sleep(pick(r, []time.Duration{0, r.between(0, 20*time.Millisecond), r.between(0, time.Second)}))
	w.broken.Store(in.room, true)
	defer w.broken.Delete(in.room)
	if in.room == in.payee { // the payer loses the outcomes that it has not stored
		w.crash(r, in.payer)
	}
	archive, err := w.archive(r, in.room)
	if err != nil {
		return err
	}
	w.broken.Delete(in.room)
	time.Sleep(pick(r, []time.Duration{0, r.between(0, 8*time.Second)}))
	if in.deleted {
		return w.close(r, archive)
	}
	if in.room == in.payer && r.oneIn(3) { // the name starts afresh
		w.s.call(r, http.MethodPost, "/api/v1/rooms", "", fmt.Sprintf(`{"kind":%q,"name":%q}`, kindOf(in.room), nameOf(in.room)))
		time.Sleep(r.between(0, 4*time.Second))
	}
	return w.unarchive(r, in.room, archive)
}

func kindOf(room string) string { return room[:strings.Index(room, "/")] }
func nameOf(room string) string { return room[strings.Index(room, "/")+1:] }

// crash makes a room lose its memory, once. Its Start is not affected, because failed starts would quarantine it.
func (w *operator) crash(r random, room string) {
	w.doomed.Store(room, true)
	defer w.doomed.Delete(room)
	w.s.call(r, http.MethodPost, commandPath(room), "", string(mustJSON(order{Panic: true})))
}

// command sends an operator's command until its outcome is final.
func (w *operator) command(r random, path, room string) response {
	for {
		res := w.s.retry(r, http.MethodPost, path, "", fmt.Sprintf(`{"room":%q}`, room))
		if res.status != http.StatusBadGateway && !strings.Contains(res.body, `"busy"`) {
			return res
		}
		time.Sleep(time.Second)
	}
}

// archive archives a broken room, and returns the name of the archive.
func (w *operator) archive(r random, room string) (string, error) {
	var res response
	eventually(retryFor, func() bool {
		w.crash(r, room)
		res = w.command(r, "/v1/set-aside", room)
		return res.status != http.StatusBadRequest // it is still live
	})
	var list struct{ Rooms []snapshot.Kept }
	var listed response
	eventually(retryFor, func() bool {
		listed = w.s.call(r, http.MethodGet, "/v1/aside", "", "")
		return listed.ok()
	})
	if err := json.Unmarshal([]byte(listed.body), &list); err != nil {
		return "", fmt.Errorf("list archives: %w", err)
	}
	// An attempt without a response may have archived it, so that the next one found no room.
	for _, k := range slices.Backward(list.Rooms) {
		if string(k.Room) == room && (res.ok() || res.status == http.StatusNotFound) {
			return string(k.As), nil
		}
	}
	return "", fmt.Errorf("set-aside was answered %s, and the archives are %s", res, listed)
}

func (w *operator) close(r random, room string) error {
	if res := w.command(r, "/v1/close", room); !res.ok() && res.status != http.StatusNotFound {
		return fmt.Errorf("close %s was answered %s", room, res)
	}
	return nil
}

// unarchive unarchives a room, after closing any new room of its name.
func (w *operator) unarchive(r random, room, archive string) error {
	res := w.command(r, "/v1/put-back", archive)
	for range 10 {
		if res.status != http.StatusConflict {
			break
		}
		// A close that is still in flight would hit the unarchived room.
		if !w.s.call(r, http.MethodPost, "/v1/close", "", fmt.Sprintf(`{"room":%q}`, room)).ok() {
			w.s.awaitCalm()
		}
		res = w.command(r, "/v1/put-back", archive)
	}
	if !res.ok() && res.status != http.StatusNotFound {
		return fmt.Errorf("put-back was answered %s", res)
	}
	return nil
}

// verify checks the rooms of an incident.
func (w *operator) verify(r random, in incident) {
	var payer, payee shopState
	asked, o := time.Now(), in.order
	hasPayer, hasPayee := !in.deleted || in.room != in.payer, !in.deleted || in.room != in.payee
	if hasPayer && !w.s.query(r, in.payer, "{}", &payer) || hasPayee && !w.s.query(r, in.payee, "{}", &payee) {
		return
	}
	if w.s.count("repairs", 1); !hasPayer {
		return
	}
	want := func(what string, got []time.Time, n int) {
		if len(got) != n || slices.ContainsFunc(got, func(at time.Time) bool { return !at.Before(asked.Add(-time.Second)) }) {
			w.s.failf(in.payer, "has had %s at %v, want %d before the query at %v", what, got, n, asked)
		}
	}
	tasks := map[bool]int{true: 1}[o.Task]
	want("its alarm", payer.Rung, int(min(o.Alarm, 1)))
	want("its task's result", payer.Done, tasks)
	want("a reply", payer.Paid, o.Payments-payer.Failed)
	if hasPayee && payee.Received != len(payer.Paid) || in.room == in.payer && payer.Failed > 0 {
		w.s.failf(in.room, "of %d payments %d were confirmed, %d failed, and %d arrived", o.Payments, len(payer.Paid), payer.Failed, payee.Received)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if keys := w.keys[in.payer]; len(keys) != tasks {
		w.s.failf(in.payer, "has run %d tasks under the keys %v", tasks, keys)
	}
}
