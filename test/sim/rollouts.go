package sim

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/rooms"
)

// postbox is a room that counts its commands, and sends a message for each.
type postbox struct {
	rooms.Base
	release release `cbor:"-"`
	posted  int
}

type postcard struct{}

const postboxes = 3

func (b *postbox) State() any { return &b.posted }

func (b *postbox) Command(r rooms.Room, _ []byte) ([]byte, error) {
	b.posted++
	_ = rooms.Send(r, "postbox/sorting", postcard{}) // a full outbox only leaves the judge less to count
	return fmt.Append(nil, b.posted), nil
}

func (b *postbox) receive(rooms.Room, string, postcard) (any, error) {
	if b.release.has(erring) {
		return nil, errors.New("no such street")
	}
	return nil, nil
}

// rollouts has an operator ship good and bad releases with package rollout, to a cluster or to a server's hosts. Each
// release is a round of faults; see deploy. Meanwhile rooms must count every command once.
type rollouts struct {
	s        *simulation
	alone    bool    // no other workload gives the judge a reason to halt
	good     release // what all hosts run between releases
	releases int
}

func newRollouts(s *simulation, r random) workload {
	w := &rollouts{s: s, good: newRelease(0, flawless)}
	if daemon.CanRestartInPlace() == nil {
		s.programs, s.nextRelease = &programs{s: s, first: w.good, supervised: r.oneIn(2)}, w.nextRelease
	}
	return w
}

func (*rollouts) kinds(p *process) []rooms.Kind {
	return []rooms.Kind{{
		Name: "postbox", New: func() rooms.Handler { return &postbox{release: p.release} }, CreatedBy: rooms.Backend,
		Durability: rooms.Journal(), EmptyAfter: time.Hour, Routes: []rooms.Route{rooms.OnMessage((*postbox).receive), rooms.OnCommand((*postbox).Command)},
	}}
}

func (w *rollouts) run(ctx context.Context, r random) {
	if !w.s.create(r, "postbox/sorting") {
		return
	}
	var wg sync.WaitGroup
	for i := range postboxes {
		r := r.fork()
		wg.Go(func() { w.post(ctx, r, fmt.Sprint("postbox/", i)) })
	}
	wg.Wait()
}

func (w *rollouts) post(ctx context.Context, r random, room string) {
	if !w.s.create(r, room) {
		return
	}
	for n := 1; r.pause(ctx, 500*time.Millisecond, time.Second); n++ {
		want := fmt.Sprint(n)
		if res := w.s.retry(r, http.MethodPost, commandPath(room), want, "post"); !res.ok() || res.body != want {
			w.s.failf(room, "command %d was answered %s", n, res)
			return
		}
	}
}

// nextRelease claims most rounds if the workload is alone. Otherwise it claims at most one, because a release takes long.
func (w *rollouts) nextRelease(r random) (_ faultKind, due bool) {
	isOther := func(name string) bool {
		return !slices.Contains([]string{"rollouts", "logbooks", remoteBackupsName}, name)
	}
	w.alone = !slices.ContainsFunc(w.s.Workloads, isOther)
	if w.alone {
		due = w.releases == 0 || !r.oneIn(4)
	} else {
		due = w.releases == 0 && r.oneIn(4)
	}
	return faultKind{"release", losesHost, disrupts, func(_ *simulation, r random) { w.ship(r) }}, due
}
