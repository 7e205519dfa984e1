package sim

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms"
)

// anyPurse is a purse of any build.
type anyPurse interface {
	rooms.Handler
	Receive(rooms.Room, string, []byte) ([]byte, error)
	Command(rooms.Room, []byte) ([]byte, error)
}

var purseRoutes = []rooms.Route{rooms.OnMessage(anyPurse.Receive), rooms.OnCommand(anyPurse.Command)}

// purse earns one coin for each message, and for each command but "{}" and "pay". It responds with its coins.
type purse[S any] struct {
	rooms.Base
	state    S
	coins    func(*S) *int `cbor:"-"`
	announce bool          `cbor:"-"`
}

func (p *purse[S]) State() any { return &p.state }

func (p *purse[S]) Command(r rooms.Room, data []byte) ([]byte, error) {
	if string(data) == "pay" {
		return nil, rooms.Send(r, "journaled-purse/payee", []byte("coin"))
	}
	if string(data) != "{}" {
		if *p.coins(&p.state)++; p.announce {
			r.All().Send(data)
		}
	}
	return fmt.Append(nil, *p.coins(&p.state)), nil
}

func (p *purse[S]) Receive(rooms.Room, string, []byte) ([]byte, error) {
	*p.coins(&p.state)++
	return nil, nil
}

// The states of purses in different builds.
type (
	gold    struct{ Gold int }
	renamed struct{ Coins int }
	nested  struct{ Purse gold }
)

// renames runs builds that keep a room's coins in different fields, without a rehearsal. A room that has lost coins must
// have a copy. While no host stops or fails, a room loses none, because the build that has saved it still runs.
type renames struct{ s *simulation }

func newRenames(s *simulation, _ random) workload {
	s.mixBuilds()
	return renames{s}
}

func (renames) kinds(p *process) []rooms.Kind {
	build := [builds]func() rooms.Handler{
		func() rooms.Handler { return &purse[gold]{coins: func(s *gold) *int { return &s.Gold }} },
		func() rooms.Handler { return &purse[renamed]{coins: func(s *renamed) *int { return &s.Coins }} },
		func() rooms.Handler { return &purse[nested]{coins: func(s *nested) *int { return &s.Purse.Gold }} },
	}
	return []rooms.Kind{
		{Name: "renamed", New: build[p.build], Routes: purseRoutes, Durability: rooms.Journal(), EmptyAfter: time.Second},
		{Name: "unchanged", New: build[0], Routes: purseRoutes, Durability: rooms.Journal(), EmptyAfter: time.Second},
	}
}

func (w renames) run(ctx context.Context, r random) {
	var wg sync.WaitGroup
	for _, room := range []string{"renamed/a", "renamed/b", "unchanged/a"} {
		r := r.fork()
		wg.Go(func() { w.use(ctx, r, room) })
	}
	wg.Wait()
}

func (w renames) use(ctx context.Context, r random, room string) {
	if !w.s.create(r, room) {
		return
	}
	earned, has, asked := 0, 0, time.Now()
	for ; r.pause(ctx, 0, 6*time.Second); earned++ {
		had, since := has, asked
		asked = time.Now()
		res := w.s.retry(r, http.MethodPost, commandPath(room), fmt.Sprint(earned), "1")
		if !res.ok() || json.Unmarshal([]byte(res.body), &has) != nil {
			w.s.failf(room, "a command was answered %s", res)
			return
		}
		if calm := w.s.delayFaults.noneSince(since) && w.s.rollbacks.noneSince(since); calm && has != had+1 {
			w.s.failf(room, "without a fault, it has gone from %d coins to %d", had, has)
			return
		}
	}
	if !w.s.query(r, room, "{}", &has) || has == earned {
		return
	}
	copies := w.s.copiesOf(r, room, api.CauseLoss)
	if room == "unchanged/a" || len(copies) == 0 && w.s.rollbacks.noneSince(w.s.history.start) { // a rollback can lose a copy
		w.s.failf(room, "it has %d of %d coins, and the copies %+v", has, earned, copies)
	}
	w.s.count("lossy deploys", 1)
}

// copiesOf returns the copies that a room has for one of the causes, the oldest first.
func (s *simulation) copiesOf(r random, room string, causes ...api.Cause) []api.Copy {
	var page api.CopiesPage
	res := s.retry(r, http.MethodPost, "/v1/data/copies", "", fmt.Sprintf(`{"room":%q}`, room))
	if json.Unmarshal([]byte(res.body), &page) != nil || len(page.Rooms) == 0 {
		return nil
	}
	return slices.DeleteFunc(page.Rooms[0].Copies, func(c api.Copy) bool { return !slices.Contains(causes, c.Cause) })
}
