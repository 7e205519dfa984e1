package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// forwards has players pay through rooms.Forward: directly, in chains, and through brokers that close at once. Each request
// must get its own outcome, without the reply's hidden field. Each payment must either arrive or return, once.
type forwards struct {
	s          *simulation
	emptyAfter time.Duration
}

var tellers = []string{"teller/a", "teller/b", "fast-teller/c", "fast-teller/d"}

func newForwards(s *simulation, r random) workload {
	return &forwards{s, pick(r, []time.Duration{100 * time.Millisecond, time.Hour})}
}

type (
	// Remit is a request and a message. It goes through the rooms of Path, of which the last takes or refuses it.
	Remit struct {
		ID     string
		Path   []string
		Refuse bool
	}
	// remitted is the reply to a Remit.
	remitted struct {
		ID  string
		PIN int `share:"-"`
	}
	// slip is the response to a Remit.
	slip struct{ ID string }
)

// teller is the handler of all of the workload's rooms. It counts by the ID of a Remit.
type teller struct {
	rooms.Base
	state struct{ Paid, Returned, Received map[string]int }
}

type fastTeller struct{ *teller }

func (fastTeller) Tick(rooms.Room, time.Duration) {}

func newTeller() *teller {
	t := new(teller)
	t.state.Paid, t.state.Returned, t.state.Received = map[string]int{}, map[string]int{}, map[string]int{}
	return t
}

func (t *teller) State() any    { return &t.state }
func (t *teller) self() *teller { return t }

type anyTeller interface {
	rooms.Handler
	self() *teller
}

func passRemit[Out any](h anyTeller, r rooms.Room, in Remit) (Out, error) {
	h.self().state.Paid[in.ID]++
	return rooms.Forward[Out](r, in.Path[0], Remit{in.ID, in.Path[1:], in.Refuse})
}

func takeRemit(h anyTeller, r rooms.Room, _ string, in Remit) (remitted, error) {
	switch {
	case len(in.Path) > 0:
		if r.Kind() == "broker" {
			defer r.Close("passed on")
		}
		return passRemit[remitted](h, r, in)
	case in.Refuse:
		return remitted{}, rooms.Refuse(in.ID)
	}
	h.self().state.Received[in.ID]++
	return remitted{in.ID, 1234}, nil
}

func (w *forwards) kinds(*process) []rooms.Kind {
	routes := []rooms.Route{
		rooms.OnMessage(takeRemit),
		rooms.OnRequest(func(h anyTeller, r rooms.Room, _ rooms.Member, in Remit) (slip, error) {
			return passRemit[slip](h, r, in)
		}),
		rooms.OnFailure(func(h anyTeller, _ rooms.Room, _ string, sent Remit, _ error) { h.self().state.Returned[sent.ID]++ }),
		rooms.OnCommand(func(h anyTeller, _ rooms.Room, _ Audit) (any, error) { return h.self().state, nil }),
	}
	plain, fast := func() rooms.Handler { return newTeller() }, func() rooms.Handler { return fastTeller{newTeller()} }
	return []rooms.Kind{
		{Name: "teller", New: plain, Routes: routes, EmptyAfter: w.emptyAfter},
		{Name: "fast-teller", New: fast, Routes: routes, EmptyAfter: w.emptyAfter, TickRate: 5},
		{Name: "broker", New: plain, Routes: routes[:1], CreatedBy: rooms.Rooms},
	}
}

// sentRemit is a Remit that a player has sent.
type sentRemit struct {
	Remit
	from     string
	answered bool
}

// refusal returns the text with which m must be refused, or "".
func (m *sentRemit) refusal() string {
	switch {
	case m.Path[len(m.Path)-1] == "teller/none":
		return "no such teller"
	case m.Refuse:
		return m.ID
	}
	return ""
}

func (w *forwards) run(ctx context.Context, r random) {
	for _, room := range tellers {
		if !w.s.create(r, room) {
			return
		}
	}
	var wg sync.WaitGroup
	sent := make([][]sentRemit, len(tellers))
	for i, room := range tellers {
		r, p := r.fork(), w.s.newPlayer(fmt.Sprint("remitter-", i))
		wg.Go(func() {
			for ctx.Err() == nil && !w.s.failed() {
				sent[i] = w.visit(ctx, r, p, room, sent[i])
			}
		})
	}
	wg.Wait()
	w.s.awaitCalm()
	time.Sleep(time.Minute)
	books := map[string]*teller{}
	for _, room := range tellers {
		books[room] = new(teller)
		if !w.s.query(r, room, `{"type":"Audit"}`, &books[room].state) {
			return
		}
	}
	for _, list := range sent {
		for _, m := range list {
			w.verify(&m, books)
		}
	}
}

// visit appends the requests of one membership to sent. The player may leave without waiting for the last response.
func (w *forwards) visit(ctx context.Context, r random, p *player, room string, sent []sentRemit) []sentRemit {
	t, err := p.open(room, nil, nil, nil)
	if err != nil {
		w.s.failf(p.name, "join %s: %v", room, err)
		return sent
	}
	defer t.Close()
	for answered := true; answered && r.pause(ctx, 0, 2*time.Second); {
		m := sentRemit{Remit: Remit{ID: fmt.Sprint(p.name, "-", len(sent)), Refuse: r.oneIn(4)}, from: room}
		others := slices.DeleteFunc(slices.Clone(tellers), func(id string) bool { return id == room })
		m.Path = pick(r, [][]string{nil, {pick(r, others)}, {"broker/" + m.ID}})
		m.Path = append(m.Path, pick(r, append(others, "teller/none")))
		m.answered = w.request(r, t, &m)
		sent, answered = append(sent, m), m.answered
	}
	limit, cancel := context.WithTimeout(context.Background(), retryFor)
	defer cancel()
	_ = t.room.Leave(limit) // its membership may have ended
	return sent
}

// request sends m, checks its response, and reports whether there was one.
func (w *forwards) request(r random, t *tab, m *sentRemit) bool {
	patience := retryFor
	if r.oneIn(10) {
		patience = time.Millisecond
	}
	limit, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	data, _ := rooms.Encode(m.Remit) // it has only strings
	got, err := t.room.Request(limit, data)
	refusal, _ := errors.AsType[*wire.Error](err)
	switch {
	case t.over() != nil, patience < retryFor && errors.Is(err, context.DeadlineExceeded):
		return false
	case m.refusal() == "" && err == nil && string(got) == string(mustJSON(slip{m.ID})):
	case m.refusal() != "" && hasCode(err, wire.CodeRefused) && refusal.Text == m.refusal():
	default:
		w.s.failf(m.from, "the response to %+v is %q, %v", m.Remit, got, err)
		return false
	}
	return true
}

func (w *forwards) verify(m *sentRemit, books map[string]*teller) {
	paid, returned, received := books[m.from].state.Paid[m.ID], books[m.from].state.Returned[m.ID], 0
	for _, t := range books {
		received += t.state.Received[m.ID]
	}
	wantReturned := 0
	if m.refusal() != "" {
		wantReturned = paid
	}
	if paid > 1 || paid == 0 && m.answered || returned != wantReturned || received != paid-returned {
		w.s.failf(m.from, "%+v was paid %d times, has returned %d times, and was received %d times", *m, paid, returned, received)
	}
	w.s.count("forwarded requests", paid)
}
