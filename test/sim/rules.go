package sim

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// markets are the rooms of changedRules. The last one gets no payments and has no players, so that after a crash it may
// stay in the store while builds change.
var markets = []string{"market/small", "market/large", "ticking-market/small", "ticking-market/large", "market/large-and-quiet"}

// changedRules runs builds with other prices, limits, delays and random draws. What one has confirmed, no other may
// decide again (G15).
//
// The decisions of all instances of a room, replays included, form a tree, in which each leads from one state to the next.
// The room's history is the path to its final state. Every decision that has left the room must be on that path.
type changedRules struct {
	s          *simulation
	emptyAfter time.Duration
	tickRate   int // only above 10 do ticks lie between the writes of a journal, but that costs more

	mu        sync.Mutex
	decisions map[uint64]decision // by After
	confirmed []confirmedDecision
	refused   map[string]bool // by the order's ID
}

type confirmedDecision struct {
	decision
	by string
	at time.Duration
}

func newChangedRules(s *simulation, r random) workload {
	s.mixBuilds()
	return &changedRules{
		s: s, emptyAfter: pick(r, []time.Duration{2 * time.Second, time.Hour, time.Hour}),
		tickRate:  pick(r, []int{3, 3, 30}),
		decisions: map[uint64]decision{}, refused: map[string]bool{},
	}
}

func (*changedRules) needsRollouts() {}

func (w *changedRules) kinds(p *process) []rooms.Kind {
	newMarket := func() *market {
		return &market{w: w, rules: marketRulesOf[p.build], books: marketBooks{Orders: map[string]bool{}, Shelves: map[int]marketRow{}}}
	}
	k := rooms.Kind{
		Name: "market", New: func() rooms.Handler { return newMarket() },
		Durability: rooms.Journal(), EmptyAfter: w.emptyAfter, Grace: longGrace,
		Routes: []rooms.Route{
			rooms.OnMessage(anyMarket.receive), rooms.OnReply(anyMarket.settle),
			rooms.OnCommand(anyMarket.Command), rooms.OnRequest(anyMarket.Request), rooms.OnJoin(anyMarket.Join),
		},
		Tasks: map[string]rooms.TaskFunc{"invoice": func(_ context.Context, t rooms.Task) ([]byte, error) {
			w.confirmJSON(t.Payload, "a task")
			return nil, nil
		}},
	}
	ticking := k
	ticking.Name, ticking.TickRate = "ticking-market", w.tickRate
	ticking.New = func() rooms.Handler { return tickingMarket{newMarket()} }
	return []rooms.Kind{k, ticking}
}

func (w *changedRules) made(d decision) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.decisions[d.After] = d
}

// confirm records that a decision has left its room.
func (w *changedRules) confirm(d decision, by string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.confirmed = append(w.confirmed, confirmedDecision{d, by, w.s.now()})
}

func (w *changedRules) confirmJSON(data []byte, by string) {
	var d decision
	if err := json.Unmarshal(data, &d); err != nil {
		w.s.failf("market", "%s has %q: %v", by, data, err)
		return
	}
	w.confirm(d, by)
}

func (w *changedRules) confirmRefusal(o marketOrder) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.refused[o.ID] = true
}

func (w *changedRules) run(ctx context.Context, r random) {
	for _, room := range markets {
		if !w.s.create(r, room) {
			return
		}
	}
	var wg sync.WaitGroup
	for i, room := range markets {
		r, maxPause := r.fork(), 3*time.Second
		if i == len(markets)-1 {
			maxPause = 20 * time.Second
		}
		wg.Go(func() { w.command(ctx, r, room, maxPause) })
	}
	customer := w.s.newPlayer("customer")
	for n := 0; r.pause(ctx, 0, time.Second) && !w.s.failed(); n++ {
		w.visit(ctx, r, customer, n)
	}
	wg.Wait()
	if !w.s.failed() {
		w.verify(r)
	}
}

func pickBusyMarket(r random) string { return pick(r, markets[:len(markets)-1]) }

func newMarketOrder(r random, id string) marketOrder {
	return marketOrder{ID: id, Verb: pick(r, []string{"pay", "pay", "buy", "gamble", "order"}), To: pickBusyMarket(r), Amount: 1 + r.IntN(55)}
}

// command sends a room orders, and repeats some of their keys, possibly to another build.
func (w *changedRules) command(ctx context.Context, r random, room string, maxPause time.Duration) {
	for n := 0; ctx.Err() == nil; n++ {
		o := newMarketOrder(r, fmt.Sprint(room, "-", n))
		send := func() response { return w.s.retry(r, http.MethodPost, commandPath(room), o.ID, string(mustJSON(o))) }
		res := send()
		switch {
		case res.ok():
			w.confirmJSON([]byte(res.body), "the response to a command")
		case res.status == http.StatusUnprocessableEntity:
			w.confirmRefusal(o)
		default:
			w.s.failf(room, "%+v was answered %s", o, res)
			return
		}
		if r.pause(ctx, 0, maxPause) && r.oneIn(3) {
			if again := send(); again != res {
				w.s.failf(room, "%+v was answered %s, and then %s", o, res, again)
			}
		}
	}
}

// visit joins a market, which some builds refuse, and sends it requests.
func (w *changedRules) visit(ctx context.Context, r random, p *player, visit int) {
	room := pickBusyMarket(r)
	t, err := p.open(room, fmt.Append(nil, r.IntN(builds)), nil, func(_ *client.Room, e client.Event) {
		if m, ok := e.(*client.Message); ok {
			w.confirmJSON(m.Payload, "a message to a member")
		}
	})
	if err != nil {
		if !hasCode(err, wire.CodeRefused) {
			w.s.failf(room, "join: %v", err)
		}
		return
	}
	defer t.Close()
	patience, cancel := context.WithTimeout(context.Background(), retryFor)
	defer cancel()
	for n := 0; n < 10 && r.pause(ctx, 0, 2*time.Second); n++ {
		o := newMarketOrder(r, fmt.Sprint("visit-", visit, "-", n))
		data, err := t.room.Request(patience, mustJSON(o))
		switch {
		case err == nil:
			w.confirmJSON(data, "the response to a request")
		case hasCode(err, wire.CodeRefused) && t.over() == nil:
			w.confirmRefusal(o)
		default:
			w.s.failf(room, "the request %+v has failed: %v", o, err)
			return
		}
	}
	if err := t.room.Leave(patience); err != nil {
		w.s.notef("%s leaves %s: %v", p.name, room, err)
	}
}

func (w *changedRules) verify(r random) {
	for _, room := range markets {
		var report marketReport
		settled := func() bool {
			return !w.s.query(r, room, "close", &report) || (report.Unsettled == 0 && report.Orders == 0)
		}
		if !eventually(time.Minute, settled) {
			w.s.failf(room, "has %d payments without an outcome, and %d orders whose timers have not fired", report.Unsettled, report.Orders)
		}
	}
	balance := 0
	for _, room := range markets {
		var report marketReport
		if !w.s.query(r, room, "close", &report) {
			return
		}
		balance += report.Balance
		w.verifyHistory(room, report.Digest)
	}
	if balance != 0 {
		w.s.failf("market", "payments have changed the sum of all gold by %d", balance)
	}
}

// verifyHistory checks the path that has led a room to its final state.
func (w *changedRules) verifyHistory(room string, final uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	history, draws, orders := map[decision]bool{}, map[uint64]bool{}, map[string]bool{}
	for d := w.decisions[final]; d.Before != 0; d = w.decisions[d.Before] {
		_, hadState := w.decisions[d.Before]
		switch {
		case !hadState:
			d.Flaw = "it began with a state that no call has left"
		case draws[d.Draw]:
			d.Flaw = "its random number was drawn again"
		case orders[d.Order]:
			d.Flaw = "it was carried out twice"
		case w.refused[d.Order]:
			d.Flaw = "its sender was refused"
		}
		if d.Flaw != "" {
			w.s.failf(room, "its history has %q (%s), but %s", d.What, d.Order, d.Flaw)
			return
		}
		history[d], draws[d.Draw], orders[d.Order] = true, true, d.Order != ""
	}
	for _, c := range w.confirmed {
		if c.Room != room {
			continue
		}
		if !history[c.decision] {
			w.s.failf(room, "its history lacks %q (%s), which %s confirmed at %.3f", c.What, c.Order, c.by, c.at.Seconds())
			return
		}
		w.s.count("confirmed decisions", 1)
	}
}
