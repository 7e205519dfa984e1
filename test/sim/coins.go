package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/fault"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/test/kinds/coins"
	"github.com/limpet-games/limpet/wire"
)

// payments has rooms pass coins to each other in messages; see package coins. In the end the sum must be exact, and
// every message must have had its outcome although nothing but reminders started its sender.
type payments struct {
	s            *simulation
	purses, pots []string
	play         coins.Command
	emptyAfter   time.Duration
	large        bool // 1,000 rooms and a million messages
	poisoned     atomic.Int32
}

func newPayments(s *simulation, r random) workload {
	w := &payments{
		s: s, large: os.Getenv("LIMPET_SIM_LARGE") != "",
		play:       coins.Command{For: 15 * time.Second, Every: pick(r, []time.Duration{300 * time.Millisecond, 2 * time.Second}), Burst: 2},
		emptyAfter: pick(r, []time.Duration{100 * time.Millisecond, 5 * time.Second}),
	}
	purses, pots := 6, 4
	if w.large {
		purses, pots = 1000, 100
		w.play, w.emptyAfter = coins.Command{For: faultTime + 10*time.Second, Every: 2 * time.Second, Burst: 28}, 5*time.Second
	}
	// The player joins the first. A degrading room does not report that it has lost an input without output.
	kinds := slices.DeleteFunc(slices.Clone(coins.PurseKinds), func(kind string) bool { return kind == "degrading-purse" })
	for n := range purses {
		w.purses, kinds = append(w.purses, fmt.Sprint(pick(r, kinds), "/p", n)), coins.PurseKinds
	}
	for n := range pots {
		w.pots = append(w.pots, fmt.Sprint(coins.PotKinds[n%len(coins.PotKinds)], "/q", n))
	}
	return w
}

func (w *payments) kinds(*process) []rooms.Kind { return coins.Kinds(w.emptyAfter) }

func (w *payments) run(ctx context.Context, r random) {
	var wg sync.WaitGroup
	for _, purse := range w.purses {
		r := r.fork()
		wg.Go(func() { w.drive(ctx, r, purse) })
	}
	for _, vault := range w.pots {
		if r := r.fork(); strings.HasPrefix(vault, "vault/") {
			wg.Go(func() { w.reopen(ctx, r, vault) })
		}
	}
	asker := r.fork()
	wg.Go(func() { w.ask(ctx, asker) })
	wg.Wait()
	if !w.s.failed() {
		w.verify(r)
	}
}

// drive makes a purse pay some others.
func (w *payments) drive(ctx context.Context, r random, purse string) {
	play := w.play
	play.Peers = []string{pick(r, w.purses), pick(r, w.purses), pick(r, w.purses), pick(r, w.pots)}
	for r.pause(ctx, 0, 2*time.Second) {
		res := w.command(r, purse, play)
		if res.status == http.StatusNotFound { // or a message creates it first
			kind, name, _ := strings.Cut(purse, "/")
			w.s.retry(r, http.MethodPost, "/api/v1/rooms", "", fmt.Sprintf(`{"kind":%q,"name":%q}`, kind, name))
		} else if sleep(ctx, r.between(play.For/2, 2*play.For)); w.large {
			return
		}
	}
}

func (w *payments) command(r random, room string, c coins.Command) response {
	res := w.s.retry(r, http.MethodPost, commandPath(room), "", string(mustJSON(c)))
	if !res.ok() && res.status != http.StatusNotFound {
		w.s.failf(room, "a command was answered %s", res)
	}
	return res
}

// reopen creates a vault again and again, while messages to it fail because it does not exist.
func (w *payments) reopen(ctx context.Context, r random, vault string) {
	kind, name, _ := strings.Cut(vault, "/")
	for r.pause(ctx, 0, 10*time.Second) {
		w.s.call(r, http.MethodPost, "/api/v1/rooms", "", fmt.Sprintf(`{"kind":%q,"name":%q}`, kind, name))
	}
}

// ask sends requests whose responses wait for another room.
func (w *payments) ask(ctx context.Context, r random) {
	p := w.s.newPlayer("payer")
	t, err := p.open(w.purses[0], nil, nil, nil)
	if err != nil {
		w.s.failf(p.name, "join %s: %v", w.purses[0], err)
		return
	}
	defer t.Close()
	for n := 0; r.pause(ctx, 0, 2*time.Second); n++ {
		request := fmt.Sprint(pick(r, w.purses), " ", n)
		limit, cancel := context.WithTimeout(context.Background(), retryFor)
		got, err := t.room.Request(limit, []byte(request))
		cancel()
		switch {
		case t.over() != nil: // a fault outlasted its grace period
			return
		case hasCode(err, wire.CodeRefused) && w.large:
		case err != nil || string(got) != request:
			w.s.failf(w.purses[0], "the response to %q is %q, %v", request, got, err)
			return
		}
		w.s.count("deferred responses", 1)
	}
}

func (w *payments) poison(r random) {
	pot := fmt.Sprint(pick(r, coins.PotKinds[:2]), "/poisoned-", w.poisoned.Add(1))
	kind, name, _ := strings.Cut(pot, "/")
	body := fmt.Sprintf(`{"kind":%q,"name":%q}`, kind, name)
	w.s.retry(r, http.MethodPost, "/api/v1/rooms", "", body)
	w.s.call(r, http.MethodPost, commandPath(pick(r, w.purses)), "", string(mustJSON(coins.Command{Poison: pot})))
	time.Sleep(time.Second)
}

// verify checks the purses when they have stopped paying.
func (w *payments) verify(r random) {
	time.Sleep(w.play.For + 20*time.Second) // reminders start the rooms that crashed with messages
	if !w.awaitUnloaded() {
		return
	}
	states := w.states(r)
	for id, s := range states {
		if list := s.Undelivered(); len(list) > 0 {
			w.s.failf(id, "was unloaded although these messages have no outcome: %.200s", fmt.Sprint(list))
		}
	}
	// Deferred outcomes wait for timers, and so for their rooms to be loaded. A delayed duplicate may create a pot.
	var problems []string
	for range 4 {
		for _, pot := range w.pots {
			w.command(r, pot, coins.Command{})
		}
		time.Sleep(10 * time.Second)
		states = w.states(r)
		if problems = coins.Check(states); len(problems) == 0 || w.s.failed() {
			break
		}
	}
	for _, text := range problems {
		subject, text, _ := strings.Cut(text, ": ")
		w.s.failf(subject, "%s", text)
	}
	sent := 0
	for _, s := range states {
		sent += s.Sent()
	}
	if w.s.count("room messages", sent); w.large && sent < 1_000_000 {
		w.s.failf("coins", "only %d messages were sent", sent)
	}
}

// awaitUnloaded checks that all rooms unload, which they do only when they have forgotten their senders.
func (w *payments) awaitUnloaded() bool {
	var loaded string
	if eventually(2*time.Minute, func() bool {
		for _, n := range w.s.hosts {
			live, _ := w.s.liveRooms(n)
			if i := slices.IndexFunc(live, func(r liveRoom) bool { return slices.Contains(w.purses, r.Room) || slices.Contains(w.pots, r.Room) }); i >= 0 {
				loaded = live[i].Room
				time.Sleep(2 * time.Second)
				return false
			}
		}
		return true
	}) {
		return true
	}
	w.s.failf(loaded, "stays in memory: %s", w.s.callNode(w.s.hosts[0], http.MethodGet, "/v1/room?room="+loaded, "", "").body)
	return false
}

func (w *payments) states(r random) map[string]coins.State {
	states := map[string]coins.State{}
	for _, id := range w.purses {
		var s coins.State
		if w.s.query(r, id, "{}", &s) {
			states[id] = s
		}
	}
	return states
}

// maxDuplicateDelay is how much later a packet between rooms may be sent again.
const maxDuplicateDelay = 15 * time.Second

// duplicatePackets sends some of the packets between rooms again later, as if a lookup or a link had delayed a retry.
func (s *simulation) duplicatePackets(r random) {
	d, oneIn := duration(r), pick(r, []int{1, 4, 16})
	s.faultf("duplicate one in %d packets between rooms for %v", oneIn, d)
	defer fault.Duplicate(func(resend func()) {
		if rand.N(oneIn) == 0 {
			go func() { // unlike a timer's goroutine, it has the label of the process
				time.Sleep(rand.N(maxDuplicateDelay))
				resend()
			}()
		}
	})()
	time.Sleep(d)
}
