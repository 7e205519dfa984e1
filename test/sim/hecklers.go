package sim

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/ops/guest"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/test/support/simnet"
	"github.com/limpet-games/limpet/wire"
)

// maxHeckledPanics returns how often one guest may restart a room in a time, by the rule of the manual.
func maxHeckledPanics(d time.Duration) (n int) {
	for wait := time.Second; d >= 0; wait = min(2*wait, maxCooldown) {
		n, d = n+1, d-wait
	}
	return n
}

const auditoriumTickRate = 10

// auditorium counts cheers. It panics on a rude one after it has counted that.
type auditorium struct {
	rooms.Base
	w       *hecklers `cbor:"-"`
	process *process  `cbor:"-"`
	cheers  int
}

// cheer is the input and the request of an auditorium. Rude is 0, or makes the handler panic.
type cheer struct{ Rude int }

func cheerOf(rude int) []byte { return fmt.Appendf(nil, `{"type":"cheer","Rude":%d}`, rude) }

func (h *auditorium) State() any { return &h.cheers }

func (h *auditorium) Command(rooms.Room, []byte) ([]byte, error) { return json.Marshal(h.cheers) }

func (h *auditorium) fail(r rooms.Room) {
	h.cheers++
	h.w.update(r.Kind()+"/"+r.Name(), func(l *showLog) {
		l.panics[h.process]++
		if l.vanishing != nil {
			h.w.s.net.Pause(l.vanishing.IP()) // or its gateway would learn of it with the next write
			l.vanishing.PowerOff()
		}
	})
	panic("a heckler")
}

func (h *auditorium) Tick(r rooms.Room, _ time.Duration) {
	h.w.update(r.Kind()+"/"+r.Name(), func(l *showLog) {
		if !l.ticked.IsZero() {
			l.paused += max(0, time.Since(l.ticked)-time.Second/auditoriumTickRate)
		}
		l.ticked = time.Now()
	})
}

func (h *auditorium) Join(r rooms.Room, _ rooms.Member, data []byte) error {
	if len(data) > 0 {
		h.fail(r)
	}
	return nil
}

func (h *auditorium) input(r rooms.Room, _ rooms.Member, in cheer) error {
	if in.Rude != 0 {
		h.fail(r)
	}
	h.cheers++
	return nil
}

func (h *auditorium) request(r rooms.Room, m rooms.Member, in cheer) (bool, error) {
	return true, h.input(r, m, in)
}

// hecklers checks G20. It has one player repeat an action on which the room panics, while others behind the same address
// use the same handler. They lose nothing, no half-made change stays, and her cooldowns pace the panics.
type hecklers struct {
	s     *simulation
	shows atomic.Int32

	mu   sync.Mutex
	logs map[string]*showLog // by room
}

// showLog is what a room's instances have seen.
type showLog struct {
	panics    map[*process]int
	guests    int // that hecklers have used
	ticked    time.Time
	paused    time.Duration   // the sum of the delays of ticks
	vanishing *simnet.Process // loses power at the next panic; may be nil
	machines  []string        // the addresses that vanishing has had
}

func newHecklers(s *simulation, _ random) workload {
	return &hecklers{s: s, logs: map[string]*showLog{}}
}

var auditoriumKinds = []string{"auditorium", "journaled-auditorium"}

func (w *hecklers) kinds(p *process) (kinds []rooms.Kind) {
	for i, d := range []rooms.Durability{rooms.Checkpoint(time.Second), rooms.Journal()} {
		kinds = append(kinds, rooms.Kind{
			Name: auditoriumKinds[i], Durability: d, MaxMembers: 1000, Grace: 10 * time.Minute,
			TickRate: auditoriumTickRate,
			New:      func() rooms.Handler { return &auditorium{w: w, process: p} },
			Routes:   []rooms.Route{rooms.OnInput((*auditorium).input), rooms.OnRequest((*auditorium).request), rooms.OnCommand((*auditorium).Command), rooms.OnJoin((*auditorium).Join)},
		})
	}
	return kinds
}

// update calls f with a room's log.
func (w *hecklers) update(room string, f func(*showLog)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.logs[room] == nil {
		w.logs[room] = &showLog{panics: map[*process]int{}}
	}
	f(w.logs[room])
}

// heckling describes one show.
type heckling struct {
	kind     string
	audience int
	lasts    time.Duration // at most a minute
	watches  time.Duration // between the cheers of the most active player
	action   string        // "input", "request" or "join"
	returns  bool          // she is a new guest every second
	varies   bool          // no two of her actions have the same data
	vanishes bool          // her machine goes silent after each panic, so that the room would wait for her inputs

	accomplices int  // who do the same at the same time
	latecomer   bool // one of the others arrives halfway through
}

func (w *hecklers) run(ctx context.Context, _ random) { <-ctx.Done() }

func (w *hecklers) poison(r random) {
	w.show(r, heckling{
		kind: pick(r, auditoriumKinds), audience: 3, lasts: 8 * time.Second, watches: 200 * time.Millisecond,
		action: pick(r, []string{"input", "request", "join"}), returns: r.oneIn(2), varies: r.oneIn(2),
	})
}

// show fills a new room, lets the heckler in, and checks the outcome. It returns the longest total wait of another player
// for responses, plus that for ticks.
func (w *hecklers) show(r random, h heckling) (waited time.Duration, panics int) {
	n, began := w.shows.Add(1), time.Now()
	room, router := fmt.Sprint(h.kind, "/a", n), w.s.net.Process(fmt.Sprintf("10.1.%d.%d", 220+n/250, n%250+1))
	var seated, done sync.WaitGroup
	ctx, end := context.WithCancel(context.Background())
	defer end()
	patrons := make([]patron, h.audience)
	for i := range patrons {
		patrons[i] = patron{player: &player{Process: router, s: w.s, name: fmt.Sprintf("patron-%d-%d", n, i)}, every: 10 * time.Second}
		if i == 0 { // she notices even a short pause
			patrons[i].every = h.watches
		}
		if i == 1 && h.latecomer {
			done.Go(func() {
				sleep(ctx, h.lasts/2)
				patrons[i].attend(ctx, room, func() {})
			})
			continue
		}
		seated.Add(1)
		done.Go(func() { patrons[i].attend(ctx, room, seated.Done) })
	}
	seated.Wait()
	time.Sleep(2 * time.Second)
	var mob sync.WaitGroup
	for range 1 + h.accomplices {
		mob.Go(func() { w.heckle(router, room, h) })
	}
	mob.Wait()
	end()
	done.Wait()

	cheers := 0
	for _, f := range patrons {
		cheers, waited = cheers+f.cheers, max(waited, f.waited)
	}
	if res := w.s.retry(r, http.MethodPost, commandPath(room), "", "count"); res.body != fmt.Sprint(cheers) {
		w.s.failf(room, "has counted %s, want %d cheers (%+v)", res, cheers, h)
	}
	onOneHost, guests := 0, 0
	w.update(room, func(l *showLog) {
		for _, ip := range l.machines {
			w.s.net.Resume(ip)
		}
		waited, guests = waited+l.paused, l.guests
		for _, n := range l.panics {
			panics, onOneHost = panics+n, max(onOneHost, n)
		}
	})
	if onOneHost > guests*maxHeckledPanics(h.lasts) && w.s.nodeFaults.noneSince(began) {
		w.s.failf(room, "%d guests have made it panic %d times (%+v)", guests, onOneHost, h)
	}
	w.s.call(r, http.MethodDelete, roomPath(room), "", "") // only to save its ticks
	w.s.count("panics of hecklers", panics)
	return waited, panics
}

// heckle tries a rude action ten times a second. She does not wait for the outcome, and closes her tabs without leaving.
func (w *hecklers) heckle(router *simnet.Process, room string, h heckling) {
	ctx, cancel := context.WithTimeout(context.Background(), h.lasts)
	defer cancel()
	var pending sync.WaitGroup
	defer pending.Wait()
	for rude := 1; ctx.Err() == nil; {
		p := &player{Process: router, s: w.s, name: "heckler", guest: guest.NewSecret()}
		w.update(room, func(l *showLog) { l.guests++ })
		if h.vanishes {
			w.update(room, func(l *showLog) {
				if l.vanishing == nil || l.vanishing.Dead() {
					l.vanishing = w.s.net.Process(fmt.Sprint("10.1.219.", 1+len(l.machines)))
					l.machines = append(l.machines, l.vanishing.IP())
				}
				p.Process = l.vanishing
			})
		}
		var data []byte
		if h.action == "join" {
			data = cheerOf(rude)
		}
		t, err := p.open(room, data, nil, nil)
		if err != nil {
			if h.varies {
				rude++
			}
			sleep(ctx, time.Second)
			continue
		}
		for i := 0; ctx.Err() == nil && !p.Dead() && (!h.returns || i < 10); i++ {
			data := cheerOf(rude)
			if h.action == "request" {
				pending.Go(func() {
					if _, err := t.room.Request(ctx, data); err == nil {
						w.s.failf(room, "a request that panics has succeeded")
					}
				})
			} else if _, err := t.room.Send(data); err != nil {
				w.s.notef("the heckler of %s cannot send: %v", room, err)
			}
			if h.varies {
				rude++
			}
			sleep(ctx, 100*time.Millisecond)
		}
		if p.Dead() {
			sleep(ctx, 2*time.Second) // so that the pauses would not overlap
		}
		t.Close()
	}
}

// noticeableWait is the time from which the whole duration of a request counts as a wait.
const noticeableWait = 20 * time.Millisecond

// patron is a well-behaved member of an auditorium.
type patron struct {
	*player
	every  time.Duration
	cheers int
	waited time.Duration
}

// attend joins a room, and cheers with inputs and requests until ctx is done.
func (f *patron) attend(ctx context.Context, room string, seated func()) {
	t, err := f.open(room, nil, nil, func(_ *client.Room, e client.Event) {
		if failed, ok := e.(*client.Failed); ok && failed.Code == wire.CodeInputFailed {
			f.s.failf(f.name, "has lost input %d: %s", failed.N, failed.Text)
		}
	})
	seated()
	if err != nil {
		f.s.failf(f.name, "cannot join: %v", err)
		return
	}
	defer t.Close()
	patience, cancel := context.WithTimeout(context.Background(), time.Minute+2*retryFor)
	defer cancel()
	for err == nil && ctx.Err() == nil {
		err = f.cheer(patience, t.room)
		sleep(ctx, f.every)
	}
	if err == nil {
		err = t.room.Settle(patience)
	}
	if err != nil {
		f.s.failf(f.name, "cannot play on in %s: %v", room, err)
	}
}

func (f *patron) cheer(ctx context.Context, r *client.Room) error {
	began := time.Now()
	if _, err := r.Send(cheerOf(0)); err != nil {
		return err
	}
	_, err := r.Request(ctx, cheerOf(0))
	f.cheers += 2
	if took := time.Since(began); took > noticeableWait {
		f.waited += took
	}
	return err
}
