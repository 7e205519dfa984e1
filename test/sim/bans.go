package sim

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// bans bans players and lifts the bans. Once all nodes can know of a ban, the player must be disconnected and stay out
// through all further faults; once they can know that it was lifted, the player must get in.
type bans struct{ s *simulation }

func newBans(s *simulation, _ random) workload { return bans{s} }

func (bans) kinds(*process) []rooms.Kind {
	return []rooms.Kind{
		{Name: "lounge", New: func() rooms.Handler { return &register{} }, Routes: registerRoutes, Grace: longGrace, MaxMembers: 1000},
		{Name: "lodge", New: func() rooms.Handler { return &lodge{} }, Routes: lodgeRoutes, Grace: longGrace, MaxMembers: 1000, Durability: rooms.Journal()},
	}
}

func (w bans) run(ctx context.Context, r random) {
	var wg sync.WaitGroup
	for i := range 2 {
		p, r := w.s.newPlayer(fmt.Sprint("troll-", i)), r.fork()
		wg.Go(func() {
			for r.pause(ctx, 0, 5*time.Second) {
				if err := w.cycle(ctx, r, p); err != nil {
					w.s.failf(p.name, "%v", err)
					return
				}
				w.s.count("bans", 1)
			}
		})
	}
	w.runGuest(ctx, r.fork())
	wg.Wait()
}

func (w bans) cycle(ctx context.Context, r random, p *player) error {
	const room = "lounge/l1"
	t, err := p.open(room, nil, nil, nil)
	if err != nil {
		return fmt.Errorf("join without a ban: %w", err)
	}
	return w.banAndLift(ctx, r, p, t, room, p.name)
}

// banAndLift bans name, which must keep p out of the room that t is in, and lifts the ban. It closes t.
func (w bans) banAndLift(ctx context.Context, r random, p *player, t *tab, room, name string) error {
	defer t.Close()
	time.Sleep(r.between(0, 5*time.Second))
	if res := w.s.retry(r, http.MethodPost, "/api/v1/bans", "", fmt.Sprintf(`{"user":%q,"for":3600}`, name)); !res.ok() {
		return fmt.Errorf("ban: %s", res)
	}
	w.s.awaitCalm()
	if !eventually(retryFor, func() bool { return t.over() != nil }) {
		return fmt.Errorf("is banned, but still in %s", room)
	}
	for range 1 + r.IntN(6) {
		again, err := p.open(room, nil, nil, nil)
		if err == nil {
			again.Close()
		}
		if !hasCode(err, wire.CloseBanned, wire.CodeUnauthorized) {
			return fmt.Errorf("is banned, but a join was answered: %v", err)
		}
		r.pause(ctx, 0, 4*time.Second)
	}
	if res := w.s.retry(r, http.MethodDelete, "/api/v1/bans/"+name, "", ""); !res.ok() && res.status != http.StatusNotFound {
		return fmt.Errorf("lift the ban: %s", res)
	}
	w.s.awaitCalm()
	return nil
}
