package sim

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// sign is how a booth presents itself in lists.
type sign struct {
	Revision        int
	Color           string
	Locked, Private bool
}

var signColors = []string{"red", "blue"}

func (s sign) labels() map[string]string {
	return map[string]string{"revision": fmt.Sprint(s.Revision), "color": s.Color}
}

// booth is a room whose commands are signs. It responds with a number that is unique to its handler.
type booth struct {
	rooms.Base
	instance int64 `cbor:"-"`
	revision int
}

func (b *booth) State() any { return &b.revision }

func (b *booth) Start(r rooms.Room, start rooms.Start) {
	if start.Why == rooms.Created {
		r.SetPrivate(true) // until it has a sign
	}
}

func (b *booth) Command(r rooms.Room, data []byte) ([]byte, error) {
	var s sign
	if err := json.Unmarshal(data, &s); err != nil {
		return nil, err
	}
	if s.Revision >= b.revision {
		b.revision = s.Revision
		r.SetLabels(s.labels())
		r.SetLocked(s.Locked)
		r.SetPrivate(s.Private)
	}
	return fmt.Append(nil, b.instance), nil
}

const (
	booths = 5
	// watchLag is how far a watched page may be behind without a fault. Gateways refresh it every second.
	watchLag = 1500 * time.Millisecond
)

// lists has rooms change their labels, lock and hide, while players list and watch them. A listHistory checks the pages.
type lists struct {
	s         *simulation
	instances atomic.Int64

	mu   sync.Mutex
	seen listHistory
}

func newLists(s *simulation, _ random) workload {
	return &lists{s: s, seen: listHistory{hosts: len(s.hosts), signs: map[wire.RoomID][]postedSign{}}}
}

func (w *lists) kinds(*process) []rooms.Kind {
	return []rooms.Kind{{Name: "booth", Grace: longGrace, New: func() rooms.Handler { return &booth{instance: w.instances.Add(1)} }, Routes: []rooms.Route{rooms.OnCommand((*booth).Command)}}}
}

func (w *lists) run(ctx context.Context, r random) {
	var wg sync.WaitGroup
	for i := range booths {
		p, r := w.s.newPlayer(fmt.Sprint("booth-keeper-", i)), r.fork()
		wg.Go(func() { w.keep(ctx, r, p, fmt.Sprint("booth/b", i)) })
	}
	for i, use := range []func(context.Context, random, *client.Client){w.browse, w.watch, w.watch} {
		p, r := w.s.newSparedPlayer(fmt.Sprint("browser-", i)), r.fork()
		wg.Go(func() {
			c, err := client.Dial(ctx, client.Config{URLs: w.s.gatewayURLs(), Token: playerToken(p.name), NetDial: p.dial})
			if err != nil {
				w.s.failf(p.name, "connect: %v", err)
				return
			}
			defer c.Close()
			use(ctx, r, c)
		})
	}
	wg.Wait()
	w.seen.verify(w.s.history)
}

// keep is the only member of a room, and changes its sign.
func (w *lists) keep(ctx context.Context, r random, p *player, room string) {
	t, err := p.open(room, nil, nil, nil)
	if err != nil {
		w.s.failf(room, "join: %v", err)
		return
	}
	defer t.Close()
	var all []postedSign
	for last := false; !last; r.pause(ctx, 0, 12*time.Second) {
		last = ctx.Err() != nil
		next := postedSign{sign: sign{len(all), pick(r, signColors), r.oneIn(6), r.oneIn(6)}, sent: w.s.now()}
		if !w.s.query(r, room, string(mustJSON(next.sign)), &next.instance) {
			last = true
		}
		next.confirmed = w.s.now()
		all = append(all, next)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.seen.signs[wire.RoomID(room)] = all
}

func boothQuery(r random) client.Query {
	q := client.Query{Most: pick(r, []uint16{1, 2, booths, booths})}
	if r.oneIn(2) {
		q.Filter.Labels = map[string]string{"color": pick(r, signColors)}
	}
	return q
}

// record adds a page that shows the rooms as they were between since and now.
func (w *lists) record(p seenPage, since time.Time) {
	p.from, p.to, p.calm = since.Sub(w.s.history.start), w.s.now(), w.s.delayFaults.noneSince(since)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.seen.pages = append(w.seen.pages, p)
}

// refused checks the error of a request for a list.
func (w *lists) refused(ctx context.Context, began time.Time, err error) {
	if ctx.Err() == nil && w.s.delayFaults.noneSince(began) {
		w.s.failf("booth", "without a fault: %v", err)
	}
}

// browse pages through lists.
func (w *lists) browse(ctx context.Context, r random, c *client.Client) {
	for q := boothQuery(r); r.pause(ctx, 200*time.Millisecond, time.Second); {
		began := time.Now()
		page, err := c.Browse(ctx, "booth", q)
		if err != nil {
			w.refused(ctx, began, err)
			continue
		}
		w.record(seenPage{Page: page, query: q}, began)
		q.After = page.Next
		if page.Next == "" {
			q = boothQuery(r)
		}
	}
}

// watch watches one page after another, and looks at it every second.
func (w *lists) watch(ctx context.Context, r random, c *client.Client) {
	for r.pause(ctx, 200*time.Millisecond, time.Second) {
		q, began := boothQuery(r), time.Now()
		watching, stop := context.WithTimeout(ctx, r.between(5*time.Second, time.Minute))
		var shown atomic.Pointer[client.Page]
		var wg sync.WaitGroup
		wg.Go(func() {
			for ; watching.Err() == nil; sleep(watching, time.Second) {
				switch page, since := shown.Load(), time.Now().Add(-watchLag); {
				case page != nil:
					w.record(seenPage{Page: *page, query: q, watched: true}, since)
				case began.Before(since):
					w.refused(watching, began, fmt.Errorf("a watch has no page after %v", watchLag))
				}
			}
		})
		w.refused(watching, began, c.Watch(watching, "booth", q, func(p client.Page) { shown.Store(&p) }))
		stop()
		wg.Wait()
	}
}
