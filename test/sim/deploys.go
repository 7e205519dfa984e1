package sim

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// builds is the number of builds that a workload with several has.
const builds = 3

// mixBuilds gives each host a random build whenever it starts, so that restarts roll forward and back.
func (s *simulation) mixBuilds() {
	r := newRandom(s.Seed, "builds")
	s.nextBuild = func() int { return r.IntN(builds) }
}

// remittance is a message between the rooms of the workload deploys.
type remittance struct {
	ID   string // empty for an audit record
	Memo string `json:",omitempty"` // differs between builds
}

// payer is a journaled room. The command "now ID" makes a payment and runs a task, and "timer ID" and "alarm ID" pay
// later. Any other lists the replies. Its builds send a message more or fewer, in another order and with other
// contents, and have other delays.
type payer struct {
	rooms.Base
	build   int `cbor:"-"`
	replies map[string]int
}

func (p *payer) State() any { return &p.replies }

func (p *payer) Command(r rooms.Room, data []byte) ([]byte, error) {
	delay := []time.Duration{300, 50, 900}[p.build] * time.Millisecond
	switch verb, id, _ := strings.Cut(string(data), " "); verb {
	case "now":
		p.pay(r, id)
		return nil, rooms.RunTask(r, "report", fmt.Append(nil, id, " by build ", p.build/2))
	case "timer":
		r.SetTimer(id, delay)
		return nil, nil
	case "alarm":
		return nil, rooms.SetAlarm(r, id, r.Now().Add(delay))
	}
	return json.Marshal(p.replies)
}

func (p *payer) Timer(r rooms.Room, id string) { p.pay(r, id) }

func (p *payer) pay(r rooms.Room, id string) {
	all := [builds][]remittance{{{ID: id}}, {{}, {ID: id}}, {{ID: id, Memo: "new"}, {}}}
	for _, m := range all[p.build] {
		if err := rooms.Send(r, "payee/"+r.Name(), m); err != nil {
			panic(err)
		}
	}
}

func (p *payer) replied(_ rooms.Room, _ string, m remittance, _ string, err error) {
	if err == nil {
		p.replies[m.ID]++
	}
}

// payee is a journaled room that counts payments. One build defers its replies.
type payee struct {
	rooms.Base
	build    int `cbor:"-"`
	received map[string]int
}

func (p *payee) State() any                                 { return &p.received }
func (p *payee) Command(rooms.Room, []byte) ([]byte, error) { return json.Marshal(p.received) }
func (p *payee) Timer(r rooms.Room, id string) {
	_ = rooms.Respond(r, rooms.ResponseID(id), "paid", nil)
}

func (p *payee) receive(r rooms.Room, _ string, m remittance) (string, error) {
	if p.received[m.ID]++; p.build == 1 && m.ID != "" {
		r.SetTimer(string(rooms.Defer(r)), 700*time.Millisecond)
	}
	return "paid", nil
}

// deploys runs several builds of a game side by side, which replay each other's journals. Each confirmed payment must
// arrive once and have one reply, and its task must have one key.
type deploys struct {
	s *simulation

	mu   sync.Mutex
	keys map[string]map[string]bool // of tasks, by payment
}

func newDeploys(s *simulation, _ random) workload {
	s.mixBuilds()
	return &deploys{s: s, keys: map[string]map[string]bool{}}
}

func (w *deploys) kinds(p *process) []rooms.Kind {
	return []rooms.Kind{{
		Name: "payer", New: func() rooms.Handler { return &payer{build: p.build, replies: map[string]int{}} },
		Durability: rooms.Journal(), EmptyAfter: time.Hour, Routes: []rooms.Route{rooms.OnReply((*payer).replied), rooms.OnCommand((*payer).Command)},
		Tasks: map[string]rooms.TaskFunc{"report": func(_ context.Context, t rooms.Task) ([]byte, error) {
			w.reported(t)
			return nil, nil
		}},
	}, {
		Name: "payee", New: func() rooms.Handler { return &payee{build: p.build, received: map[string]int{}} },
		Durability: rooms.Journal(), EmptyAfter: time.Hour, Routes: []rooms.Route{rooms.OnMessage((*payee).receive), rooms.OnCommand((*payee).Command)},
	}}
}

func (w *deploys) reported(t rooms.Task) {
	w.mu.Lock()
	defer w.mu.Unlock()
	id, _, _ := strings.Cut(string(t.Payload), " ")
	if w.keys[id] == nil {
		w.keys[id] = map[string]bool{}
	}
	w.keys[id][t.Key] = true
}

func (w *deploys) run(ctx context.Context, r random) {
	var wg sync.WaitGroup
	for n := range 3 {
		r := r.fork()
		wg.Go(func() { w.use(ctx, r, fmt.Sprint("p", n)) })
	}
	wg.Wait()
}

func (w *deploys) use(ctx context.Context, r random, name string) {
	from, to := "payer/"+name, "payee/"+name
	if !w.s.create(r, from) || !w.s.create(r, to) {
		return
	}
	var ids []string
	for r.pause(ctx, 0, 2*time.Second) {
		verb := pick(r, []string{"now", "timer", "alarm"})
		id := fmt.Sprint(verb, "-", name, "-", len(ids))
		if res := w.s.retry(r, http.MethodPost, commandPath(from), id, verb+" "+id); !res.ok() {
			w.s.failf(from, "payment %s was answered %s", id, res)
			return
		}
		ids = append(ids, id)
	}
	var received, replies map[string]int
	for range 4 { // timers wait for their rooms to be loaded
		if !w.s.query(r, to, "list", &received) || !w.s.query(r, from, "list", &replies) {
			return
		}
		time.Sleep(4 * time.Second)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, id := range ids {
		if received[id] != 1 || replies[id] != 1 {
			w.s.failf(from, "payment %s has arrived %d times, and has %d replies", id, received[id], replies[id])
		}
		if strings.HasPrefix(id, "now") && len(w.keys[id]) != 1 {
			w.s.failf(from, "the task for %s has %d keys", id, len(w.keys[id]))
		}
	}
	w.s.count("payments across builds", len(ids))
}
