package sim

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// job is a room that runs a task for each command "post PAYLOAD". "close PAYLOAD" also closes it, and "close" only
// does that. Every answer tells how often Done was called for each payload.
type job struct {
	state struct {
		Done   map[string]int
		Closed bool
	}
	stopped *sync.Map `cbor:"-"` // the closed rooms for which Stop was called
}

// usedLabel tells a room from a later, empty one that a delayed request has created under its name.
const usedLabel = "used"

func (j *job) State() any { return &j.state }

func (j *job) Stop(r rooms.Room) {
	if j.state.Closed {
		j.stopped.Store(r.Kind()+"/"+r.Name(), true)
	}
}

func (j *job) Command(r rooms.Room, data []byte) ([]byte, error) {
	verb, payload, _ := strings.Cut(string(data), " ")
	r.SetLabels(map[string]string{usedLabel: "yes"})
	if payload != "" {
		if err := rooms.RunTask(r, "report", []byte(payload)); err != nil {
			return nil, err
		}
	}
	if verb == "close" {
		j.state.Closed = true
		r.Close("over")
	}
	return json.Marshal(j.state.Done)
}

func (j *job) Done(_ rooms.Room, t rooms.Task, _ []byte, _ *rooms.TaskError) {
	j.state.Done[string(t.Payload)]++
}

func (*job) Join(rooms.Room, rooms.Member, []byte) error  { return nil }
func (*job) Input(rooms.Room, rooms.Member, []byte) error { return nil }
func (*job) Leave(rooms.Room, rooms.Member, rooms.Reason) {}

// tasks has rooms post to a service that counts keys, and then stay, unload or close. Every confirmed task must reach
// the service under one key, and no task that was refused or undone may.
type tasks struct {
	s       *simulation
	stopped sync.Map // see job

	mu      sync.Mutex
	reports map[string]*report // by payload
	keys    map[string]string  // payloads by key
}

// report is one task, as the service and the backend know it.
type report struct {
	room     string
	failures int // how many more attempts the service fails
	key      string
	accepted bool

	closes, confirmed, undone bool // the command that asked for it
}

func newTasks(s *simulation, _ random) workload {
	return &tasks{s: s, reports: map[string]*report{}, keys: map[string]string{}}
}

func (w *tasks) kinds(p *process) []rooms.Kind {
	k := rooms.Kind{
		Name: "job", New: w.newJob, EmptyAfter: 300 * time.Millisecond,
		Routes: []rooms.Route{rooms.OnJoin((*job).Join), rooms.OnInput((*job).Input), rooms.OnCommand((*job).Command)},
		Tasks: map[string]rooms.TaskFunc{"report": func(ctx context.Context, t rooms.Task) ([]byte, error) {
			if string(t.Payload) == hangs && t.Again {
				<-ctx.Done()
			}
			sleep(ctx, 20*time.Millisecond)
			if p.Dead() || w.s.net.Paused(p.IP()) || ctx.Err() != nil || string(t.Payload) == hangs {
				return nil, errors.New("the service can't be reached")
			}
			return nil, w.serve(p.node.name, t)
		}},
	}
	journaled := k
	k.Durability = rooms.Checkpoint(time.Second)
	journaled.Name, journaled.Durability = "journaled-job", rooms.Journal()
	degrading := k
	degrading.Name, degrading.Durability, degrading.EmptyAfter = "degrading-job", rooms.Journal().Degrading(), 4*time.Second
	return []rooms.Kind{k, journaled, degrading}
}

func (w *tasks) newJob() rooms.Handler {
	j := &job{stopped: &w.stopped}
	j.state.Done = map[string]int{}
	return j
}

// serve is the service.
func (w *tasks) serve(from string, t rooms.Task) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	payload := string(t.Payload)
	rep := w.reports[payload]
	w.s.notef("the service gets %s of %s from %s with key %s, and fails %d more times", payload, t.Room, from, t.Key, rep.failures)
	if other, used := w.keys[t.Key]; used && other != payload {
		w.s.failf(t.Room, "tasks %s and %s have the same key", other, payload)
	}
	if rep.key != "" && rep.key != t.Key {
		w.s.failf(t.Room, "task %s has two keys", payload)
	}
	rep.key, w.keys[t.Key] = t.Key, payload
	if rep.failures > 0 {
		rep.failures--
		return errors.New("503 Service Unavailable")
	}
	rep.accepted = true
	return nil
}

func (w *tasks) run(ctx context.Context, r random) {
	var wg sync.WaitGroup
	var open sync.Map // rooms that were not closed
	for backend := range 2 {
		r := r.fork()
		wg.Go(func() {
			for n := 0; r.pause(ctx, 0, 3*time.Second); n++ {
				room := fmt.Sprintf("%s/b%d-%d", pick(r, []string{"job", "job", "journaled-job", "journaled-job", "degrading-job"}), backend, n)
				if w.s.create(r, room) && w.use(r, room) {
					open.Store(room, true)
				}
			}
		})
	}
	wg.Wait()
	if !w.verify() {
		return
	}
	if r.oneIn(4) && !w.s.realTime {
		w.verifyNotDegraded(r)
	}
	if r.oneIn(8) && !w.s.realTime {
		w.verifyPrompt(r)
	}
	// Only now are the rooms asked, as that would load one whose tasks are stranded.
	for room := range open.Range {
		w.verifyDone(r, room.(string))
	}
	for _, rep := range w.reports {
		if !rep.closes || !rep.confirmed {
			continue
		}
		// A host that was paused may have created a new room of that name since, for an attempt that had timed out.
		res := w.s.retry(r, http.MethodGet, roomPath(rep.room), "", "")
		if res.status != http.StatusNotFound && (!res.ok() || strings.Contains(res.body, usedLabel)) {
			w.s.failf(rep.room, "its close was confirmed, but a read is answered %s", res)
		}
		if _, ok := w.stopped.Load(rep.room); !ok {
			w.s.failf(rep.room, "closed without a call of Stop")
		}
	}
}

// verifyNotDegraded checks that a room keeps its journal while the store is only a little slow, although each of its tasks
// waits for a write of its reminder.
func (w *tasks) verifyNotDegraded(r random) {
	const room, latency = "degrading-job/steady", int64(10 * time.Millisecond)
	time.Sleep(settleTime)
	if !w.s.create(r, room) {
		return
	}
	w.s.store.latency.Add(latency)
	defer w.s.store.latency.Add(-latency)
	before := w.degradations()
	for range 3 {
		payload, rep := w.newReport(room, 0)
		w.settle(rep, w.s.retry(r, http.MethodPost, commandPath(room), payload, "post "+payload))
		time.Sleep(3 * time.Second)
	}
	if after := w.degradations(); after != before {
		w.s.failf(room, "dropped its journal without a store outage:\n%s", after)
	}
}

// degradations returns the hosts' metrics that count rooms which dropped their journal.
func (w *tasks) degradations() (lines string) {
	for _, n := range w.s.hosts {
		for line := range strings.Lines(w.s.callNode(n, http.MethodGet, "/metrics", "", "").body) {
			if strings.HasPrefix(line, `limpet_journal_degraded_total{kind="degrading-job"}`) {
				lines += line
			}
		}
	}
	return lines
}

// hangs is the payload of a task for another service, which fails the first attempt and never answers the others.
const hangs = "hangs"

// verifyPrompt checks that a closed room's task is retried on time while more tasks hang than a host starts at once.
func (w *tasks) verifyPrompt(r random) {
	for n := range 80 * len(w.s.hosts) {
		if room := fmt.Sprint("job/hanging-", n); w.s.createBy(r, room, 1) {
			w.s.retry(r, http.MethodPost, commandPath(room), hangs, "close "+hangs)
		}
	}
	time.Sleep(3 * time.Second)
	for n := range 3 {
		room := fmt.Sprint("job/prompt-", n)
		if !w.s.create(r, room) {
			return
		}
		payload, rep := w.newReport(room, 1)
		w.settle(rep, w.s.retry(r, http.MethodPost, commandPath(room), payload, "close "+payload))
		accepted := func() bool {
			w.mu.Lock()
			defer w.mu.Unlock()
			return rep.accepted
		}
		if !eventually(5*time.Second, accepted) {
			w.s.failf(room, "%s is not retried within 5 s while another service hangs", payload)
		}
	}
}

// use posts some tasks in a new room, and reports whether it left the room open.
func (w *tasks) use(r random, room string) bool {
	for range r.IntN(3) {
		payload, rep := w.newReport(room, r.IntN(3))
		res := w.s.call(r, http.MethodPost, commandPath(room), payload, "post "+payload)
		if res.unknown() {
			res = w.s.retry(r, http.MethodPost, commandPath(room), payload, "post "+payload)
		}
		w.settle(rep, res)
		time.Sleep(r.between(0, time.Second))
	}
	if r.oneIn(3) {
		return true
	}
	payload, rep := w.newReport(room, r.IntN(3))
	rep.closes = true
	if r.oneIn(2) {
		first := w.s.retry(r, http.MethodPost, commandPath(room), payload, "close "+payload)
		if w.s.lostKey(room, first) { // so an earlier attempt has closed it
			first.status = http.StatusOK
		}
		w.settle(rep, first)
		time.Sleep(r.between(0, 2*time.Second))
		if again := w.s.retry(r, http.MethodPost, commandPath(room), payload, "close "+payload); again != first && !w.s.lostKey(room, again) {
			w.s.failf(room, "the command that closed it was answered %s, and with the same key %s", first, again)
		}
		return false
	}
	res := w.s.call(r, http.MethodPost, commandPath(room), "", "close "+payload)
	if res.unknown() { // a second close shows whether the first took effect
		switch second := w.s.retry(r, http.MethodPost, commandPath(room), "close again", "close"); {
		case second.ok():
			res.status = http.StatusServiceUnavailable
		case w.s.lostKey(room, second): // either may have closed it
			return false
		case second.status == http.StatusNotFound:
			res.status = http.StatusOK
		}
	}
	w.settle(rep, res)
	return false
}

func (w *tasks) newReport(room string, failures int) (string, *report) {
	w.mu.Lock()
	defer w.mu.Unlock()
	payload, rep := fmt.Sprint("task-", len(w.reports)), &report{room: room, failures: failures}
	w.reports[payload] = rep
	return payload, rep
}

// settle records what became of the command that asked for a task.
func (w *tasks) settle(rep *report, res response) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if rep.confirmed, rep.undone = res.ok(), res.notDone(); !rep.confirmed && !rep.undone {
		w.s.failf(rep.room, "a command was answered %s", res)
	}
}

func (w *tasks) verify() bool {
	eventually(10*time.Minute, func() bool { // a task's backoff grows with its age
		w.mu.Lock()
		defer w.mu.Unlock()
		for _, rep := range w.reports {
			if rep.confirmed && !rep.accepted {
				return false
			}
		}
		return true
	})
	w.mu.Lock()
	defer w.mu.Unlock()
	for payload, rep := range w.reports {
		if rep.confirmed && !rep.accepted {
			w.s.failf(rep.room, "%s was confirmed, but the service has not accepted it after ten minutes", payload)
		}
		if rep.undone && rep.key != "" {
			w.s.failf(rep.room, "%s was run although its command had no effect", payload)
		}
	}
	w.s.count("tasks", len(w.keys))
	return !w.s.failed()
}

// verifyDone checks that an open room has had the result of each of its tasks once.
func (w *tasks) verifyDone(r random, room string) {
	var wrong string
	eventually(time.Minute, func() bool {
		var done map[string]int
		answered := w.s.query(r, room, "done", &done)
		w.mu.Lock()
		defer w.mu.Unlock()
		wrong = ""
		for payload, rep := range w.reports {
			if rep.room == room && rep.confirmed && done[payload] != 1 {
				wrong = fmt.Sprintf("Done was called %d times for %s", done[payload], payload)
			}
		}
		return wrong == "" || !answered
	})
	if wrong != "" {
		w.s.failf(room, "%s", wrong)
	}
}
