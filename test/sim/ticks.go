package sim

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// chainLink is a message of a chain room.
type chainLink struct {
	From, To uint64 // the room's hash before and after an event
	Safe     string // or else an input that has become durable
}

// chain is a room that hashes all its events, and tells its members of each. If it ever runs them in another order than
// members have heard of, their chains break. It always has a task that has not succeeded.
type chain struct {
	hash   uint64
	ticked func(room string) `cbor:"-"`
}

var chainRoutes = []rooms.Route{rooms.OnJoin((*chain).Join), rooms.OnInput((*chain).Input)}

func (c *chain) State() any { return &c.hash }

func (c *chain) Start(r rooms.Room, why rooms.Start) {
	if why.Why == rooms.Created {
		if err := rooms.RunTask(r, "fail", nil); err != nil {
			panic(err)
		}
	}
}

func (c *chain) add(r rooms.Room, event string) {
	from := c.hash
	c.hash = xxhash.Sum64String(fmt.Sprint(from, event))
	r.All().Send(mustJSON(chainLink{From: from, To: c.hash}))
}

func (c *chain) Tick(r rooms.Room, _ time.Duration) {
	c.ticked(r.Kind() + "/" + r.Name())
	c.add(r, "tick")
}

func (c *chain) Input(r rooms.Room, _ rooms.Member, data []byte) error {
	c.add(r, "input")
	safe := mustJSON(chainLink{Safe: string(data)})
	r.Durable(func() { r.All().Send(safe) })
	return nil
}

func (c *chain) Dropped(r rooms.Room, _ rooms.Member) { c.add(r, "dropped") }
func (c *chain) Back(r rooms.Room, _ rooms.Member)    { c.add(r, "back") }

func (*chain) Join(rooms.Room, rooms.Member, []byte) error  { return nil }
func (*chain) Leave(rooms.Room, rooms.Member, rooms.Reason) {}

// ticks has players listen to rooms that mostly just tick. It checks that a journaled room never takes back a message,
// that Durable calls back, and that two copies of a room don't run at once.
type ticks struct {
	s *simulation

	mu     sync.Mutex
	newest map[string]*roomCopy
}

// roomCopy is one life of a room on one host.
type roomCopy struct {
	process *process
	began   time.Time // its first tick
}

func newTicks(s *simulation, _ random) workload { return &ticks{s: s, newest: map[string]*roomCopy{}} }

func (w *ticks) kinds(p *process) []rooms.Kind {
	k := rooms.Kind{
		Name: "chain", TickRate: 4, Grace: longGrace,
		New: func() rooms.Handler {
			c := &roomCopy{process: p}
			return &chain{ticked: func(room string) { w.ticked(room, c) }}
		}, Routes: chainRoutes,
		Tasks: map[string]rooms.TaskFunc{"fail": func(context.Context, rooms.Task) ([]byte, error) {
			return nil, errors.New("not yet")
		}},
	}
	journaled := k
	journaled.Name, journaled.Durability = "journaled-chain", rooms.Journal()
	journaled.TickRate = 20 // so that it runs several ticks on one promise
	return []rooms.Kind{k, journaled, w.pacedKind(), w.meleeKind()}
}

// ticked checks that a copy may run. A superseded one may only while nothing can tell it so: its host has lost both the
// store and the other nodes, or the store has lost its claim. A host that rejoins the others is told at once; one that
// has only lost some of their messages may have to wait for the directory's anti-entropy.
func (w *ticks) ticked(room string, c *roomCopy) {
	if w.s.realTime { // any host may seem cut off
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	now := time.Now()
	if c.began.IsZero() {
		c.began = now
	}
	if w.supersedes(room, c, w.newest[room]) {
		w.newest[room] = c
	}
	switch newest := w.newest[room]; {
	case newest == c || newest == nil || c.process.Dead() || newest.began.Equal(now) || !w.s.rollbacks.noneSince(now):
	case c.process.storeErrors.noneSince(now):
		w.s.failf(room, "runs on %s, which has had no error of the store, and on %s", c.process.node.name, newest.process.node.name)
	case w.s.nodeFaults.noneSince(newest.began), w.s.nodeFaults.noneSince(now) && w.s.nodeFaults.endedWith(c.process.rejoined.Load()):
		w.s.failf(room, "runs on %s and on %s, which reach each other", c.process.node.name, newest.process.node.name)
	}
}

// supersedes reports whether c is newer than another instance, which may be nil. The store decides between hosts: one that
// was paused after its claim starts its instance after a newer one has started elsewhere.
func (w *ticks) supersedes(room string, c, other *roomCopy) bool {
	if c == other || c.process.Dead() || other != nil && other.process == c.process && other.began.After(c.began) {
		return false
	}
	stored, _ := w.s.store.Room(wire.RoomID(room))
	return strings.HasPrefix(string(stored.Holder), c.process.node.name+"#")
}

func (w *ticks) run(ctx context.Context, r random) {
	var wg sync.WaitGroup
	for _, kind := range []string{"chain", "journaled-chain"} {
		p, r := w.s.newPlayer(kind+"-listener"), r.fork()
		wg.Go(func() { w.listen(ctx, r, p, kind+"/c1", kind != "chain") })
	}
	for _, name := range []string{"p1", "p2"} {
		p, r := w.s.newPlayer("paced-"+name), r.fork()
		wg.Go(func() { w.steer(ctx, r, p, "paced/"+name) })
	}
	w.fight(ctx, r)
	wg.Wait()
}

func (w *ticks) listen(ctx context.Context, r random, p *player, room string, journaled bool) {
	var last uint64
	var safe atomic.Value // the last input that was called so
	t, err := p.open(room, nil, nil, func(_ *client.Room, e client.Event) {
		switch e := e.(type) {
		case *client.Rewound:
			if last = 0; journaled {
				w.s.failf(room, "was rewound")
			}
			safe.Store("lost") // the full state replaces what was sent before the player came back
		case *client.Gap:
			last = 0
			safe.Store("lost")
		case *client.Message:
			var link chainLink
			if err := json.Unmarshal(e.Payload, &link); err != nil || link.Safe != "" {
				safe.Store(link.Safe)
				return
			}
			if last != 0 && link.From != last {
				w.s.failf(room, "message %d does not follow from the one before", e.Seq)
			}
			last = link.To
			w.s.count("chained messages", 1)
		}
	})
	if err != nil {
		w.s.failf(room, "join: %v", err)
		return
	}
	defer t.Close()
	for n := 0; r.pause(ctx, 0, 3*time.Second); n++ {
		input, sent := fmt.Sprint("input-", n), time.Now()
		safe.Store("")
		if _, err := t.room.Send([]byte(input)); err != nil {
			w.s.failf(room, "send: %v", err)
			return
		}
		heard := func() bool {
			return safe.Load() == input || safe.Load() == "lost" || !w.s.nodeFaults.noneSince(sent) // a crash may lose the call
		}
		if !eventually(retryFor, heard) {
			w.s.failf(room, "Durable has not called back for %s", input)
		}
	}
}
