package sim

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// desk is a room that answers each request with its last input.
type desk struct{ last string }

var deskRoutes = []rooms.Route{rooms.OnJoin((*desk).Join), rooms.OnInput((*desk).Input), rooms.OnRequest((*desk).Request)}

func (d *desk) State() any { return &d.last }

func (d *desk) Input(_ rooms.Room, _ rooms.Member, data []byte) error {
	d.last = string(data)
	return nil
}

func (d *desk) Request(rooms.Room, rooms.Member, []byte) ([]byte, error) {
	return []byte(d.last), nil
}

func (*desk) Join(rooms.Room, rooms.Member, []byte) error  { return nil }
func (*desk) Leave(rooms.Room, rooms.Member, rooms.Reason) {}

// tabs passes a membership from tab to tab, while the old tab still sends. Only the newest tab may be heard, and the
// token of an earlier one must be refused once the newest has been heard.
type tabs struct {
	s     *simulation
	kind  rooms.Kind
	stays stayChecker
}

const deskRoom = "desk/d1"

func newTabs(s *simulation, r random) workload {
	return &tabs{s: s, kind: rooms.Kind{
		Name: "desk", New: func() rooms.Handler { return &desk{} }, Routes: deskRoutes, Grace: longGrace,
		Durability: pick(r, []rooms.Durability{rooms.Checkpoint(time.Second), rooms.Journal()}),
	}}
}

func (w *tabs) kinds(*process) []rooms.Kind { return []rooms.Kind{w.kind} }

// deskTab is a tab and its latest resume token.
type deskTab struct {
	*tab
	tap   *wiretap
	token atomic.Pointer[[]byte]
}

// open opens a tab that takes the membership from old, or joins if old is nil. The old tab sends an input at that moment.
func (w *tabs) open(p *player, old *deskTab) (t *deskTab, err error) {
	t = &deskTab{}
	tap := &wiretap{received: func(msg []byte) {
		if token := resumeToken(msg); token != nil {
			t.token.Store(&token)
		}
	}}
	if old != nil {
		tap.resume = *old.token.Load()
		tap.resuming = sync.OnceFunc(func() {
			_, _ = old.room.Send([]byte("stale")) // fails if the tab is closed
		})
	}
	t.tap = w.stays.watch(p, tap)
	t.tab, err = p.open(deskRoom, nil, tap, nil)
	return t, err
}

func (w *tabs) run(ctx context.Context, r random) {
	p := w.s.newPlayer("switcher")
	first, err := w.open(p, nil)
	if err != nil {
		w.s.failf(deskRoom, "join: %v", err)
		return
	}
	all := []*deskTab{first} // only the last is open
	defer func() { all[len(all)-1].Close() }()
	for r.pause(ctx, 0, 2*time.Second) {
		old := all[len(all)-1]
		if r.oneIn(8) && !w.resumeLate(r, p, old) {
			return
		}
		t, err := w.open(p, old)
		if hasCode(err, wire.CodeReplaced) && old.over() == nil { // the old tab has reconnected twice, and been heard
			continue
		}
		if err != nil {
			w.s.failf(deskRoom, "resume with the latest token: %v", err)
			return
		}
		if !eventually(retryFor, func() bool { return old.over() != nil || t.over() != nil }) {
			w.s.failf(deskRoom, "two tabs hold one membership")
		}
		if old.over() == nil {
			t.Close()
			continue
		}
		old.Close()
		if all = append(all, t); r.oneIn(2) {
			if err := w.verify(r, p, all); err != nil {
				w.s.failf(deskRoom, "tab %d: %v", len(all), err)
				return
			}
		}
		w.s.count("tabs", 1)
	}
}

// resumeLate breaks the only tab's connection, and lets its next resume arrive after the one that follows. It reports
// whether the tab has kept its membership, as it must.
func (w *tabs) resumeLate(r random, p *player, t *deskTab) bool {
	delay := r.between(500*time.Millisecond, 3*time.Second)
	w.s.notef("%s reconnects, and its first resume is delayed by %v", p.name, delay)
	t.tap.delayResume.Store(int64(delay))
	p.Reset()
	eventually(retryFor, func() bool { return t.tap.delayResume.Load() == 0 })
	time.Sleep(delay + 3*time.Second)
	if err := t.over(); err != nil {
		w.s.failf(deskRoom, "the tab's own late resume has ended its membership: %v", err)
		return false
	}
	w.s.count("late resumes", 1)
	return true
}

// verify checks that the last tab holds the membership, and that an earlier one can't take it back.
func (w *tabs) verify(r random, p *player, all []*deskTab) error {
	ctx, cancel := context.WithTimeout(context.Background(), retryFor)
	defer cancel()
	t, input := all[len(all)-1], fmt.Sprint("tab-", len(all))
	if _, err := t.room.Send([]byte(input)); err != nil {
		return err
	}
	answer, err := t.room.Request(ctx, nil)
	if err != nil || string(answer) != input {
		return fmt.Errorf("has sent %s, but the room's last input is %s (%v)", input, answer, err)
	}
	if err := t.room.Settle(ctx); err != nil || len(all) < 3 {
		return err
	}
	// The token before the latest is still good: its client may not have received the next one.
	thief, err := w.open(p, pick(r, all[:len(all)-2]))
	if err == nil {
		defer thief.Close()
		if thief.room.Status().Epoch < t.room.Status().Epoch { // a superseded instance, which cannot know the newer tokens
			return nil
		}
	}
	if !hasCode(err, wire.CodeReplaced) {
		return fmt.Errorf("the token of an earlier tab was answered: %v", err)
	}
	return nil
}
