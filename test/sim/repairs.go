package sim

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/internal/base/state/document"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/restore"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/snapshot"
)

// repairs has stalls trade by offers, while an operator edits them, undoes that, restores fields and deploys, and closes them
// and brings them back. It checks G17: each repair has its effect, and takes nothing else back.
// So all gold but the operator's grants is conserved, and every offer gets one outcome.
type repairs struct{ s *simulation }

// bazaar is a set of stalls that trade only with each other, for a few repairs.
type bazaar struct {
	s      *simulation
	began  time.Time
	stalls []string
	grants map[string]bool // whether each must exist; without those whose outcome is unknown

	watchers sync.WaitGroup
	// Hosts write rooms again after a store rollback, but not copies, and a full store keeps none. mayLose is set if one
	// of these has struck while a room was closed.
	mayLose    atomic.Bool
	gemsUnsure atomic.Bool // copies may disagree with what has happened to the gems
}

func newRepairs(s *simulation, _ random) workload { return &repairs{s} }

func (*repairs) kinds(p *process) []rooms.Kind {
	return []rooms.Kind{stallKind(p, "stall", rooms.Checkpoint(time.Second)), stallKind(p, "journaled-stall", rooms.Journal())}
}

func (w *repairs) run(ctx context.Context, r random) {
	var all []*bazaar
	for ctx.Err() == nil {
		b := &bazaar{s: w.s, began: time.Now(), grants: map[string]bool{}}
		for i := range 3 {
			b.stalls = append(b.stalls, fmt.Sprint(pick(r, w.kinds(nil)).Name, "/vendor", len(all), "-", i))
			if !w.s.createBy(r, b.stalls[i], 1) {
				return
			}
		}
		b.run(ctx, r)
		all = append(all, b)
	}
	w.s.awaitCalm()
	for _, b := range all {
		b.watchers.Wait()
		if b.mayLose.Load() {
			w.s.count("bazaars without a verdict", 1)
			continue
		}
		b.verify(r)
		w.s.count("bazaars", 1)
	}
}

func (w *bazaar) run(ctx context.Context, r random) {
	ctx, stop := context.WithCancel(ctx)
	var wg sync.WaitGroup
	trader := r.fork()
	wg.Go(func() { w.trade(ctx, trader) })
	for n := 1; n <= 4 && r.pause(ctx, 0, 2*time.Second); n++ {
		switch room := pick(r, w.stalls); r.IntN(6) {
		case 0:
			w.grant(r, room, fmt.Sprint("note-", n, "."), 0)
		case 1:
			w.grant(r, room, fmt.Sprint("grant-", n, "."), n*1_000_000) // no trade leads to the same sum
		case 2:
			w.restoreSign(r, room, fmt.Sprint("sign-", n))
		case 3:
			w.restoreDeploy(r, room)
		case 4:
			w.closeAndUndo(r, room)
		default:
			w.closeAndUndo(r, w.stalls[:2]...)
		}
	}
	stop()
	wg.Wait()
}

func (w *bazaar) trade(ctx context.Context, r random) {
	for r.pause(ctx, 0, pick(r, []time.Duration{10 * time.Millisecond, 200 * time.Millisecond, 2 * time.Second})) {
		command := fmt.Sprintf(`{"type":"Tender","To":%q,"Gold":%d}`, pick(r, w.stalls), 1+r.IntN(99))
		if r.oneIn(3) {
			command = fmt.Sprintf(`{"type":"Haggle","Accept":%t}`, r.oneIn(2))
		}
		w.s.call(r, http.MethodPost, commandPath(pick(r, w.stalls)), "", command)
	}
}

// succeeded reports whether a step has succeeded, which it must unless a fault has struck since it began.
func (w *bazaar) succeeded(room, step string, began time.Time, res response) bool {
	if !res.ok() && w.s.delayFaults.noneSince(began) && !w.mayLose.Load() {
		w.s.failf(room, "%s was answered %s", step, res)
	}
	return res.ok()
}

// grant adds gold and a note of it to an export, imports that later, and may undo it. Trades conflict only with the gold.
func (w *bazaar) grant(r random, room, name string, gold int) {
	began := time.Now()
	apply := func(step string, do func() response, exists bool) bool {
		time.Sleep(r.between(0, 2*time.Second))
		res := do()
		switch {
		case !res.ok() && gold > 0 && strings.Contains(res.body, "conflict: Gold"):
			w.s.count("conflicting edits", 1)
		case w.succeeded(room, step, began, res):
			w.grants[name] = exists
			w.s.count(step+"s", 1)
		default:
			delete(w.grants, name)
		}
		return res.ok()
	}
	var change api.Change
	var exported api.Exported
	var state stallState
	if !w.succeeded(room, "export", began, w.s.data(r, "export", api.ExportOrder{Room: room}, &exported)) {
		return
	}
	if err := json.Unmarshal(exported.State, &state); err != nil {
		w.s.failf(room, "its export is %s: %v", exported.State, err)
		return
	}
	state.Gold, state.Grants[name], w.grants[name] = state.Gold+gold, gold, false
	edit := func() response {
		if res := w.s.data(r, "record", api.Change{Action: "edit", Rooms: room, Count: 1}, &change); !res.ok() {
			return res
		}
		e := document.Edit{Before: exported.State, After: mustJSON(state)}
		return w.s.data(r, "import", api.ImportOrder{Room: room, Edit: &e, Change: change.ID}, new(api.Imported))
	}
	undo := func() response { return w.takeBack(r, restore.Request{Action: restore.ActionUndo, Target: change.ID}) }
	if apply("edit", edit, true) && !r.oneIn(3) {
		apply("undone edit", undo, false)
	}
}

// takeBack runs a request that must change one room, and returns its outcome like that of a call.
func (w *bazaar) takeBack(r random, q restore.Request) response {
	if report, err := w.s.repairer(r).run(q); err != nil || len(report.Rooms) != 1 {
		return response{http.StatusBadGateway, fmt.Sprintf("%v: %s", err, mustJSON(report))}
	}
	return response{status: http.StatusOK}
}

// restoreSign damages a field, and restores it from an earlier state.
func (w *bazaar) restoreSign(r random, room, sign string) {
	began := time.Now()
	step := func(res response) bool { return w.succeeded(room, "the restore of "+sign, began, res) }
	paint := func(sign string) response {
		return w.s.call(r, http.MethodPost, commandPath(room), "", fmt.Sprintf(`{"type":"Repaint","Sign":%q}`, sign))
	}
	var old, now api.Exported
	if !step(paint(sign)) || !step(w.s.data(r, "export", api.ExportOrder{Room: room, Field: "Sign", From: api.FromStore}, &old)) || !step(paint("")) {
		return
	}
	time.Sleep(r.between(0, time.Second))
	file := restore.FromFile("export", slices.Values([]string{room}), func(string, string) (api.Exported, error) { return old, nil })
	q := restore.Request{Action: api.ActionRestore, Target: room, Field: "Sign", From: "export",
		Open: func(context.Context, string) (restore.Source, error) { return file, nil }}
	if !step(w.takeBack(r, q)) || !step(w.s.data(r, "export", api.ExportOrder{Room: room, Field: "Sign"}, &now)) {
		return
	}
	if string(now.State) != string(mustJSON(sign)) && w.s.delayFaults.noneSince(began) {
		w.s.failf(room, "has the sign %s after the restore of %s", now.State, sign)
	}
	w.s.count("restored fields", 1)
}

// restoreDeploy has a build take gems, and restores them several times, with interruptions. That must never pay twice.
func (w *bazaar) restoreDeploy(r random, room string) {
	var build string
	res := w.s.call(r, http.MethodPost, commandPath(room), "", `{"type":"Overcharge"}`)
	if !res.ok() || json.Unmarshal([]byte(res.body), &build) != nil { // a copy may have a loss that the room does not keep
		w.gemsUnsure.Store(true)
		return
	}
	q := restore.Request{Action: api.ActionRestore, Target: room, Before: w.s.repairer(r).latestDeploy(build), Field: "Gems", KeepGains: true}
	for range 3 {
		time.Sleep(r.between(0, time.Second))
		operator := w.s.repairer(r)
		operator.losesRequest, operator.losesResponse = pick(r, w.stalls), pick(r, w.stalls)
		report, _ := operator.run(q) // a room that the build has created has no copy
		w.s.count("restored deploys", len(report.Rooms))
	}
	w.watchers.Go(func() {
		w.s.awaitRollbacks()
		if !w.s.rollbacks.noneSince(w.began) {
			w.gemsUnsure.Store(true)
		}
	})
}

// closeAndUndo closes rooms, and brings them back after a while.
func (w *bazaar) closeAndUndo(r random, all ...string) {
	began := time.Now()
	watch := func() {
		if !w.s.rollbacks.noneSince(began) || w.s.storeWasFull(began) {
			w.mayLose.Store(true)
		}
	}
	for _, room := range all {
		w.succeeded(room, "close", began, w.s.retry(r, http.MethodPost, "/v1/close", "", string(mustJSON(api.RoomOrder{Room: room}))))
		time.Sleep(r.between(0, pick(r, []time.Duration{100 * time.Millisecond, 6 * time.Second})))
	}
	for _, room := range all {
		w.bringBack(r, room, watch)
	}
	w.watchers.Go(func() {
		w.s.awaitRollbacks()
		watch()
	})
}

// bringBack repeats the request until the room runs. It exists for as long as it is still closing.
func (w *bazaar) bringBack(r random, room string, watch func()) {
	var res response
	back := eventually(retryFor, func() bool {
		if res = w.s.data(r, "bring-back", api.BringBackOrder{Room: room}, new(api.Imported)); res.ok() {
			w.s.count("rooms brought back", 1)
		}
		watch()
		lost := res.status == http.StatusNotFound && w.mayLose.Load()
		return lost || w.s.call(r, http.MethodPost, commandPath(room), "", `{"type":"Audit"}`).ok()
	})
	if !back && !w.mayLose.Load() {
		w.s.failf(room, "does not come back: %s", res)
	}
}

func (w *bazaar) verify(r random) {
	for _, room := range w.stalls { // a close without a response may have taken effect late
		w.bringBack(r, room, func() {})
	}
	states := make([]stallState, len(w.stalls))
	settled := eventually(retryFor, func() bool {
		open := false
		for i, room := range w.stalls {
			states[i] = stallState{}
			w.s.query(r, room, `{"type":"Haggle"}`, &states[i])
			open = open || states[i].Open != 0
		}
		return !open
	})
	gold, exists := 0, map[string]bool{}
	for i, s := range states {
		if s.Gems > 0 && !w.gemsUnsure.Load() {
			w.s.failf(w.stalls[i], "restores have paid %d gems too many", s.Gems)
		}
		gold += s.Gold
		for name, granted := range s.Grants {
			gold, exists[name] = gold-granted, true
		}
	}
	if want := stallGold * len(w.stalls); !settled || gold != want {
		w.s.failf(w.stalls[0], "the stalls have %d gold, want %d and one outcome for each offer: %+v", gold, want, states)
	}
	for name, want := range w.grants {
		if exists[name] != want {
			w.s.failf(name, "exists: %t, want %t", exists[name], want)
		}
	}
}

// storeWasFull reports whether a node has found the store full since shortly before t.
func (h *history) storeWasFull(t time.Time) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.ContainsFunc(h.lines, func(l line) bool {
		recent := h.start.Add(l.at + settleTime).After(t)
		return recent && (strings.Contains(l.text, snapshot.ErrFull.Error()) || strings.Contains(l.text, "OOM "))
	})
}
