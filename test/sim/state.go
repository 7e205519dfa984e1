package sim

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/base/state/statesync"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// sharedState has players watch a room's state, also while they are kicked or the room closes. Every state must match
// its checksum, all players must converge, also after a change that lacks its mark, and no byte of a member's Own may reach another.
type sharedState struct {
	s    *simulation
	kind rooms.Kind
}

const tableRoom = "table/t1"

func newSharedState(s *simulation, r random) workload {
	noise, tickTime := pick(r, []int{0, 0, muchNoise}), pick(r, []time.Duration{0, 100 * time.Millisecond})
	blinks, ledger := r.oneIn(4), pick(r, []int{1, 4096})
	return &sharedState{s, rooms.Kind{
		Name: "table", New: func() rooms.Handler { return newTable(s, noise, ledger, tickTime, blinks) }, Routes: tableRoutes, TickRate: 5, Grace: longGrace,
		Durability: pick(r, []rooms.Durability{rooms.Checkpoint(time.Second), rooms.Journal()}),
	}}
}

func (w *sharedState) kinds(*process) []rooms.Kind { return []rooms.Kind{w.kind} }

func (w *sharedState) run(ctx context.Context, r random) {
	tabs, addresses := make([]*tab, 3), make([]string, 3)
	var wg sync.WaitGroup
	for i := range tabs {
		p, r := w.s.newPlayer(fmt.Sprint("watcher-", i)), r.fork()
		addresses[i] = p.IP()
		wg.Go(func() { tabs[i] = w.play(ctx, r, p) })
	}
	wg.Wait()
	// The last changes are made while the players' lines stall, so no later one hides a wrong catch-up.
	var checksum uint32
	wg.Go(func() {
		w.s.partition(4*time.Second, func(_, to string) bool { return slices.Contains(addresses, to) })
	})
	frozen := !w.s.failed() && w.s.query(r, tableRoom, "flood", &checksum)
	time.Sleep(3 * time.Second)
	frozen = frozen && w.s.query(r, tableRoom, "freeze", &checksum)
	wg.Wait()
	tabs = slices.DeleteFunc(tabs, func(t *tab) bool { return t == nil })
	await := func(what string, has func(*tableView) bool) {
		for _, t := range tabs {
			var v tableView
			if !eventually(time.Minute, func() bool { return t.room.Sees(&v) == nil && has(&v) }) {
				w.s.failf(tableRoom, "a player stays at step %d without %s, and its membership has ended by: %v", v.Step, what, t.over())
			}
		}
	}
	if frozen {
		await("the last state", func(v *tableView) bool { return v.Checksum == checksum })
	}
	if frozen && !w.s.failed() && w.s.query(r, tableRoom, "forget", &checksum) {
		await("a change that lacks its mark", func(v *tableView) bool { return slices.Contains(v.Late, true) })
	}
	for _, t := range tabs {
		t.Close()
	}
}

// play returns a tab that is in the room, or nil if the run has failed.
func (w *sharedState) play(ctx context.Context, r random, p *player) *tab {
	for {
		t, err := w.join(p)
		if hasCode(err, wire.CodeRoomClosed, wire.CodeEnded) {
			time.Sleep(100 * time.Millisecond)
			continue
		}
		if err != nil {
			w.s.failf(p.name, "join: %v", err)
			return nil
		}
		for t.over() == nil && r.pause(ctx, 0, 2*time.Second) {
			input := pick(r, []string{"change", "say"})
			if r.oneIn(15) {
				input = pick(r, []string{"kick", "kick", "kick", "close"})
			}
			_, _ = t.room.Send([]byte(input)) // fails only if the membership has ended
		}
		if t.over() == nil {
			time.Sleep(repairTime) // for the last kicks and closes
		}
		if t.over() == nil {
			return t
		}
		if !hasCode(t.over(), wire.CodeKicked, wire.CodeRoomClosed, wire.CodeEnded) {
			w.s.failf(p.name, "membership ended: %v", t.over())
		}
		t.Close()
	}
}

func (w *sharedState) join(p *player) (*tab, error) {
	tap := &wiretap{received: func(msg []byte) {
		if all := bytes.Count(msg, []byte(secretPrefix)); all != bytes.Count(msg, []byte(secretPrefix+p.name+";")) {
			w.s.failf(p.name, "received another member's secret: %q", msg)
		}
	}}
	var step, early int // of the last state; of a message that came before its state
	return p.open(tableRoom, nil, tap, func(r *client.Room, e client.Event) {
		switch e := e.(type) {
		case *client.Shared:
			if early > 0 {
				w.s.failf(p.name, "got the message of step %d before its state", early)
			}
			if e.Version != 0 {
				step, early = w.see(p, r), 0
			}
		case *client.Message:
			var said int
			if json.Unmarshal(e.Payload, &said) != nil || said > step {
				early = said // allowed only if the membership ends now
			}
		}
	})
}

// see checks the state that a player has, and returns its step.
func (w *sharedState) see(p *player, r *client.Room) int {
	var v tableView
	err := r.Sees(&v)
	if errors.Is(err, statesync.ErrOmitted) && v.Step == 0 { // it has joined while Shared failed
		return 0
	}
	ok := err == nil && v.Checksum == v.checksum()
	for _, h := range v.Hand { // none in the last state of a member that was kicked
		ok = ok && h.Step == v.Step && h.Pieces == len(v.Pieces) && strings.HasPrefix(h.Secret, secretPrefix+p.name+";")
	}
	if !ok {
		v.Noise = ""
		w.s.failf(p.name, "sees a state that %s never showed it: %+v, %v", tableRoom, v, err)
	}
	w.s.count("states", 1)
	return v.Step
}
