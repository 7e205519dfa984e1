package sim

import (
	"context"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

const (
	herdRoom = "pasture/herd" // all of its state changes in each tick
	mapRoom  = "pasture/map"  // it has a large state, of which little changes

	pastureTickRate = 10
	herdBytes       = 600
	mapBytes        = 120_000
	herdRate        = pastureTickRate * herdBytes // about what the room sends per second
	narrowDelay     = 100 * time.Millisecond      // each way
)

// pasture is a room that numbers its ticks, in its state and in a reliable message.
type pasture struct {
	rooms.Base
	view pastureView
}

type pastureView struct {
	Tick int
	Rows []string `cbor:"-" share:"all"`
}

func (p *pasture) State() any         { return &p.view.Tick }
func (p *pasture) Shared() rooms.View { return &p.view }

func (p *pasture) Tick(r rooms.Room, _ time.Duration) {
	p.view.Tick++
	if room := r.Kind() + "/" + r.Name(); room == herdRoom || p.view.Rows == nil {
		p.view.Rows = pastureRows(room, p.view.Tick)
	}
	r.All().Send([]byte(strconv.Itoa(p.view.Tick)))
}

// pastureRows returns the rows that a room has at a tick.
func pastureRows(room string, tick int) []string {
	size := herdBytes
	if room == mapRoom {
		size, tick = mapBytes, 0
	}
	var row [200]byte
	rows := make([]string, size/len(row))
	for i := range rows {
		for k := range row {
			row[k] = 'a' + byte((tick+i+k)%26)
		}
		rows[i] = string(row[:])
	}
	return rows
}

// narrow has players on paths that carry less than their rooms send.
type narrow struct{ s *simulation }

func newNarrow(s *simulation, _ random) workload { return &narrow{s} }

func (*narrow) kinds(*process) []rooms.Kind {
	return []rooms.Kind{{Name: "pasture", New: func() rooms.Handler { return new(pasture) }, TickRate: pastureTickRate, Grace: longGrace}}
}

// shepherd is a player in a pasture.
type shepherd struct {
	*player
	*tab
	shown, drops atomic.Int64 // the tick of its state, and its lost connections
	owed         atomic.Bool  // the gateway has dropped deltas, and no state has caught up yet
	heard        int          // the last message, or 0 after a reported loss; owned by onEvent
}

func (w *narrow) run(ctx context.Context, r random) {
	var wg sync.WaitGroup
	for _, room := range []string{herdRoom, mapRoom} {
		r := r.fork()
		wg.Go(func() { w.play(ctx, r, room) })
	}
	wg.Wait()
}

// join returns nil after a failure. A rate of 0 is unlimited.
func (w *narrow) join(name, room string, rate int) *shepherd {
	p := &shepherd{player: w.s.newPlayer(name + "-of-" + room[len("pasture/"):])}
	if rate > 0 {
		w.s.net.SetDelayOf(p.IP(), narrowDelay)
		w.s.net.SetRateTo(p.IP(), rate)
	}
	var err error
	if p.tab, err = p.open(room, nil, &wiretap{received: p.onFrame}, p.onEvent); err != nil {
		w.s.failf(room, "join: %v", err)
		return nil
	}
	return p
}

// onFrame checks that the path is not wasted on deltas that the client must ignore.
func (p *shepherd) onFrame(msg []byte) {
	switch wire.TypeOf(msg) {
	case wire.TypeOwed:
		p.owed.Store(true)
	case wire.TypeState:
		f, _ := wire.DecodeState(msg) // the client reports a frame that does not decode
		if p.owed.Swap(false) && f.Flags&wire.StateCatchesUp == 0 {
			p.s.failf(p.name, "gets a delta while state is owed")
		}
	}
}

func (p *shepherd) onEvent(r *client.Room, e client.Event) {
	switch e := e.(type) {
	case *client.Shared:
		var v struct{ Tick int }
		if err := r.Sees(&v); err != nil {
			p.s.failf(p.name, "read the state: %v", err)
		}
		// Comparing the large state at every tick would take most of the run's time.
		if skipped := p.shown.Swap(int64(v.Tick)) != int64(v.Tick-1); skipped || r.ID() == herdRoom {
			p.checkRows(r)
		}
	case *client.Gap, *client.Rewound:
		p.heard = 0
	case *client.Dropped:
		p.drops.Add(1)
	case *client.Message:
		tick, err := strconv.Atoi(string(e.Payload))
		if err != nil || (p.heard != 0 && tick != p.heard+1) {
			p.s.failf(p.name, "gets the message %q after %d", e.Payload, p.heard)
		}
		p.heard = tick
	}
}

func (p *shepherd) checkRows(r *client.Room) {
	var v pastureView
	err := r.Sees(&v)
	if err != nil || (len(v.Rows) > 0 && !slices.Equal(v.Rows, pastureRows(string(r.ID()), v.Tick))) {
		p.s.failf(p.name, "sees a state that the room did not have at tick %d (%v)", v.Tick, err)
	}
}

func (w *narrow) play(ctx context.Context, r random, room string) {
	p := w.join("shepherd", room, 2*herdRate)
	if p == nil {
		return
	}
	defer p.Close()
	for r.pause(ctx, time.Second, 30*time.Second) {
		w.s.net.SetRateTo(p.IP(), pick(r, []int{0, 2 * herdRate, herdRate, herdRate / 2}))
	}
	owner := w.join("owner", room, 0)
	if owner == nil {
		return
	}
	defer owner.Close()
	if room == herdRoom {
		w.s.net.SetRateTo(p.IP(), herdRate/2)
		w.checkAge(p, owner, 20*time.Second, time.Second)
	} else if visitor := w.join("visitor", room, 2*herdRate); visitor != nil {
		defer visitor.Close()
		const floor = mapBytes * time.Second / (2 * herdRate)
		w.checkAge(visitor, owner, floor*13/10, 3*narrowDelay)
	}
	w.s.net.SetRateTo(p.IP(), 0)
	w.checkAge(p, owner, 5*time.Second, 3*narrowDelay)
}

// checkAge checks that p stays connected, and that after a while its state is usually at most limit behind that of a
// player on a perfect path.
func (w *narrow) checkAge(p, perfect *shepherd, after, limit time.Duration) {
	const tick = time.Second / pastureTickRate
	began, before := time.Now(), p.drops.Load()
	time.Sleep(after)
	ages := make([]time.Duration, 5*pastureTickRate)
	for i := range ages {
		ages[i] = time.Duration(perfect.shown.Load()-p.shown.Load()) * tick
		time.Sleep(tick)
	}
	if p.drops.Load() > before && !w.s.sheds.noneSince(began) {
		return // its gateway may have sent it away
	}
	slices.Sort(ages)
	if median, drops := ages[len(ages)/2], p.drops.Load()-before; median > limit || drops > 0 || p.shown.Load() == 0 {
		w.s.failf(p.name, "has a state that is %v old after %d disconnects, want at most %v and none", median, drops, limit)
	}
	w.s.count("ages of state", 1)
}
