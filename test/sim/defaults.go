package sim

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/rooms"
)

// lottery is a room of somebody who has never heard of replays. Its prizes depend on the system clock, on the order of a map,
// and on random numbers that are not the room's.
type lottery struct {
	rooms.Base
	state struct{ Prizes []string }
}

var lotteryRoutes = []rooms.Route{
	rooms.OnInput((*lottery).Input),
	rooms.OnRequest((*lottery).Request),
	rooms.OnCommand((*lottery).Command),
}

func (l *lottery) State() any { return &l.state }

func (l *lottery) Request(r rooms.Room, _ rooms.Member, _ []byte) ([]byte, error) {
	prize := fmt.Sprint(len(l.state.Prizes), ":", time.Now().UnixNano(), ":", rand.Uint32(), ":")
	for color := range map[string]bool{"r": true, "g": true, "b": true, "y": true} {
		prize += color
	}
	l.state.Prizes = append(l.state.Prizes, prize)
	r.All().Ephemeral([]byte(prize))
	return []byte(prize), nil
}

// Input relays a cursor, and with it the latest prize.
func (l *lottery) Input(r rooms.Room, _ rooms.Member, _ []byte) error {
	if n := len(l.state.Prizes); n > 0 {
		r.All().Ephemeral([]byte(l.state.Prizes[n-1]))
	}
	return nil
}

func (l *lottery) Command(rooms.Room, []byte) ([]byte, error) { return json.Marshal(l.state.Prizes) }

type tickingLottery struct{ *lottery }

var tickingLotteryRoutes = []rooms.Route{
	rooms.OnInput(tickingLottery.Input),
	rooms.OnRequest(tickingLottery.Request),
	rooms.OnCommand(tickingLottery.Command),
}

func (tickingLottery) Tick(rooms.Room, time.Duration) {}

const tickingLotteryKind = "t-lotto"

// defaults checks G7 for kinds without a Durability: no response is undone, and without ticks nothing that anybody has seen.
type defaults struct{ s *simulation }

func newDefaults(s *simulation, _ random) workload { return defaults{s} }

func (defaults) kinds(*process) []rooms.Kind {
	return []rooms.Kind{
		{Name: "lotto", Grace: longGrace, New: func() rooms.Handler { return new(lottery) }, Routes: lotteryRoutes},
		{Name: tickingLotteryKind, Grace: longGrace, TickRate: 5, New: func() rooms.Handler { return tickingLottery{new(lottery)} }, Routes: tickingLotteryRoutes},
	}
}

// draws holds the prizes that a room's players were sure of, each with the time at which that began.
type draws struct {
	mu        sync.Mutex
	seen      map[string]time.Time // guarded by mu
	responses []string             // guarded by mu
}

func (d *draws) see(prize string, isResponse bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if _, known := d.seen[prize]; !known {
		d.seen[prize] = time.Now()
	}
	if isResponse {
		d.responses = append(d.responses, prize)
	}
}

func (w defaults) run(ctx context.Context, r random) {
	var wg sync.WaitGroup
	for _, k := range w.kinds(nil) {
		r := r.fork()
		wg.Go(func() { w.use(ctx, r, k.Name+"/l1") })
	}
	wg.Wait()
}

func (w defaults) use(ctx context.Context, r random, room string) {
	d := &draws{seen: map[string]time.Time{}}
	var wg sync.WaitGroup
	for i := range 3 {
		p, r := w.s.newPlayer(fmt.Sprint(strings.Split(room, "/")[0], "-player-", i)), r.fork()
		wg.Go(func() { w.play(ctx, r, p, room, d) })
	}
	wg.Wait()
	var prizes []string
	if w.s.failed() || !w.s.query(r, room, "prizes", &prizes) {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for prize, at := range d.seen {
		// A store that loses writes together with the host is the stated exception.
		excused := !w.s.rollbacks.noneSince(at.Add(-time.Second)) && !w.s.nodeFaults.noneSince(w.s.history.start)
		if !excused && !slices.Contains(prizes, prize) {
			w.s.failf(room, "the prize %s was undone", prize)
			return
		}
	}
	if len(prizes) != len(d.responses) && w.s.rollbacks.noneSince(w.s.history.start) {
		w.s.failf(room, "%d requests have drawn %d prizes", len(d.responses), len(prizes))
	}
	w.s.count("prizes", len(prizes))
}

func (w defaults) play(ctx context.Context, r random, p *player, room string, d *draws) {
	showsOnlyWhatIsSaved := !strings.HasPrefix(room, tickingLotteryKind)
	t, err := p.open(room, nil, nil, func(_ *client.Room, e client.Event) {
		if !showsOnlyWhatIsSaved {
			return
		}
		switch e := e.(type) {
		case *client.Message:
			d.see(string(e.Payload), false)
		case *client.Rewound:
			if w.s.rollbacks.noneSince(w.s.history.start) {
				w.s.failf(room, "%s is rewound", p.name)
			}
		}
	})
	if err != nil {
		w.s.failf(room, "join: %v", err)
		return
	}
	defer t.Close()
	for r.pause(ctx, 0, 400*time.Millisecond) {
		var prize string
		if r.IntN(2) == 0 {
			_, err = t.room.Send([]byte("cursor"))
		} else if prize, err = t.ask([]byte("draw")); err == nil {
			d.see(prize, true)
		}
		if err != nil {
			w.s.failf(room, "draw: %v", err)
			return
		}
	}
}
