package engine

import (
	"context"
	"time"

	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/rooms/internal/engine/lease"
	"github.com/limpet-games/limpet/rooms/internal/engine/watchdog"
	"github.com/limpet-games/limpet/wire"
)

// lagWatch records in the history the delays that a room's members feel because of the room, its host or the store.
type lagWatch struct {
	// Constant.
	log    *history.Log
	lease  *lease.Lease
	base   time.Time // origin of the times in a roomLag
	stalls *history.Stalls

	standstills watchdog.Standstills
}

// roomLag is a room's part of the lagWatch.
type roomLag struct {
	began, ended time.Duration        // its last step; owned by the loop
	standstill   *watchdog.Standstill // the last that the room has seen; owned by the loop

	// lostGateway holds why members lost their gateway, until the history has them; owned by the loop.
	lostGateway map[wire.MemberID]string
}

const (
	hostStalled = "its host was stopped or short of CPU"
	slowJournal = "the room waited for its journal"

	// backToBack is the longest gap between two steps of a room that has work waiting.
	backToBack = time.Millisecond
)

func (w *lagWatch) register(m *link.Mesh) {
	m.OnQuickCall(history.CallStalls, func(_ *link.Link, _, reply []byte) ([]byte, bool, error) {
		return w.stalls.AppendEnds(reply, time.Now()), true, nil
	}, func(context.Context, *link.Link, []byte) ([]byte, error) {
		return w.stalls.AppendEnds(nil, time.Now()), nil
	})
}

// delayed records a delay of a room, if it has players.
func (w *lagWatch) delayed(r *room, cause history.Cause, from, to time.Time, why string) {
	if to.Sub(from) < history.LagThreshold {
		return
	}
	r.status.mu.Lock()
	players := r.status.listing.Members + int(r.status.watching)
	r.status.mu.Unlock()
	if players > 0 {
		w.log.Delay(history.Lagger{Cause: cause, Room: string(r.id)}, from, to, why)
	}
}

// check is called by the watchdog. It records the delays that keep rooms from recording any.
func (w *lagWatch) check(now time.Time, next time.Duration, rooms []*room) {
	if w.standstills.Beat(now, next) {
		for _, r := range rooms {
			r.box.Wake()
		}
	}
	due := w.stalls.Beat(now, next)
	pause, _ := w.stalls.Ends(now)
	lapsed, valid := w.lease.LastLapse()
	if lapsed = history.Later(lapsed, pause); valid.Before(due.Add(-watchdog.Interval)) { // an earlier check has seen it
		lapsed = valid
	}
	stalled := now.Sub(due) >= history.LagThreshold || valid.Sub(lapsed) >= history.LagThreshold
	for _, r := range rooms {
		if stalled {
			w.delayed(r, history.CauseRoom, due, now, hostStalled)
			w.delayed(r, history.CauseStore, lapsed, valid, "the room's host could not renew its lease")
		}
		w.journalLate(r, r.save.PausedFor(), now)
	}
}

// journalLate records how long the store has owed the room's journal a response. since is zero if it owes none.
func (w *lagWatch) journalLate(r *room, since, now time.Time) {
	if !since.IsZero() && now.Sub(since) >= history.LagThreshold {
		pause, _ := w.stalls.Ends(now)
		w.delayed(r, history.CauseStore, history.Later(since, pause), now, slowJournal)
	}
}

// noteStep is called at the end of a step. An input that arrives during one step gets its output after the next.
func (r *room) noteStep(began time.Time) {
	w, l := &r.host.Supervisor.lag, &r.calls.lag
	start, end := began.Sub(w.base), time.Since(w.base)
	first := start
	if start-l.ended <= backToBack {
		first = l.began
	}
	l.began, l.ended = start, end
	if end-first < history.LagThreshold || r.calls.Abandoned() {
		return
	}
	now := w.base.Add(end)
	_, stall := w.stalls.Ends(now)
	_, valid := w.lease.LastLapse()
	why := "it took long to handle its ticks and inputs"
	if r.movedTo != nil || r.moving.Load() || r.host.table.restarting.Load() {
		why = "it restarted or moved"
	}
	w.delayed(r, history.CauseRoom, history.Later(w.base.Add(first), history.Later(stall, valid)), now, why)
}

// noteLate is called when the room's timer has fired late. Unless the room was still at work, its host was busy.
func (r *room) noteLate(now time.Time, late time.Duration) {
	if late < history.MinPause {
		return
	}
	w := &r.host.Supervisor.lag
	if from := history.Later(now.Add(-late), w.base.Add(r.calls.lag.ended)); now.Sub(from) >= history.MinPause {
		w.stalls.Pause(now)
		w.delayed(r, history.CauseRoom, from, now, hostStalled)
	}
}
