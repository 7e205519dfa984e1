// Package lag records in the history the delays that a room's members feel because of the room, its host or the store. It also
// tells each room when the whole process has stood still, which it treats as an outage.
//
// These invariants hold:
//
//  1. Only delays of at least history.LagThreshold are recorded, and only in rooms with players.
//  2. A room is not blamed for the time in which its host was stopped or had no lease.
//  3. Each instance learns of a standstill once, whether its own timer or the watchdog runs first afterwards.
package lag

import (
	"context"
	"time"

	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/rooms/internal/engine/watchdog"
	"github.com/limpet-games/limpet/wire"
)

// HostStalled is the reason for a delay of all rooms of a host.
const HostStalled = "its host was stopped or short of CPU"

// backToBack is the longest gap between two steps of a room that has work waiting.
const backToBack = time.Millisecond

// Lease is the host's lease.
type Lease interface {
	// LastLapse returns when the lease last ceased to be valid, and when it was valid again.
	LastLapse() (lapsed, valid time.Time)
}

// Audience is who feels the delays of a room.
type Audience interface {
	// Players counts the members and spectators. It must be safe for concurrent use.
	Players() int
}

// Watch watches the rooms of a host. Its methods are safe for concurrent use, but only the watchdog calls Beat and Check.
type Watch struct {
	log    *history.Log
	lease  Lease
	stalls *history.Stalls
	base   time.Time // origin of the times in Steps

	standstills watchdog.Standstills
}

// New returns a watch that records in log, which may be nil, and notes the stalls of the process in stalls.
func New(log *history.Log, lease Lease, stalls *history.Stalls) *Watch {
	return &Watch{log: log, lease: lease, stalls: stalls, base: time.Now()}
}

// Steps is what a [Watch] knows of one instance. The room's loop owns it.
type Steps struct {
	began, ended time.Duration        // its last step
	standstill   *watchdog.Standstill // the last that it has seen
	slept        time.Duration        // the machine's suspend time that it knows of
}

// Slept returns by how much the machine's total suspend time has grown since the last call.
func (s *Steps) Slept(total time.Duration) (more time.Duration) {
	more, s.slept = total-s.slept, total
	return more
}

// Register lets other nodes ask for the stalls of this process.
func (w *Watch) Register(m *link.Mesh) {
	m.OnQuickCall(history.CallStalls, func(_ *link.Link, _, reply []byte) ([]byte, bool, error) {
		return w.stalls.AppendEnds(reply, time.Now()), true, nil
	}, func(context.Context, *link.Link, []byte) ([]byte, error) {
		return w.stalls.AppendEnds(nil, time.Now()), nil
	})
}

// Delayed records a delay of a room, if it has players.
func (w *Watch) Delayed(id wire.RoomID, a Audience, cause history.Cause, from, to time.Time, why string) {
	if to.Sub(from) >= history.LagThreshold && a.Players() > 0 {
		w.log.Delay(history.Lagger{Cause: cause, Room: string(id)}, from, to, why)
	}
}

// HasJustStalled reports whether a stall of the process has ended within the last second.
func (w *Watch) HasJustStalled(now time.Time) bool {
	_, stall := w.stalls.Ends(now)
	return now.Sub(stall) < time.Second
}

// Beat is called by the watchdog, with the time until its next round. It reports whether the process has stood still since
// the last call, in which case the caller must wake all rooms.
func (w *Watch) Beat(now time.Time, next time.Duration) (stoodStill bool) {
	return w.standstills.Beat(now, next)
}

// Standstill begins a step. If the process has stood still since the instance's previous step, and since it began, it returns
// from when.
func (w *Watch) Standstill(s *Steps, began, now time.Time) (from time.Time, stoodStill bool) {
	last := w.standstills.Latest(now)
	if last == s.standstill {
		return time.Time{}, false
	}
	s.standstill = last
	return last.From, last.To.After(began)
}

// Round has the delays that the watchdog has found in one round, which keep rooms from recording any.
type Round struct {
	w             *Watch
	due, now      time.Time // of the round
	lapsed, valid time.Time // of the lease
}

// Check begins a round of the watchdog, with the time until its next.
func (w *Watch) Check(now time.Time, next time.Duration) Round {
	due := w.stalls.Beat(now, next)
	pause, _ := w.stalls.Ends(now)
	lapsed, valid := w.lease.LastLapse()
	lapsed = history.Later(lapsed, pause)
	if valid.Before(due.Add(-watchdog.Interval)) { // an earlier check has seen it
		lapsed = valid
	}
	return Round{w, due, now, lapsed, valid}
}

// Record records the round's delays for a room.
func (r *Round) Record(id wire.RoomID, a Audience) {
	r.w.Delayed(id, a, history.CauseRoom, r.due, r.now, HostStalled)
	r.w.Delayed(id, a, history.CauseStore, r.lapsed, r.valid, "the room's host could not renew its lease")
}

// JournalLate records how long the store has owed a room's journal a response. since is zero if it owes none.
func (w *Watch) JournalLate(id wire.RoomID, a Audience, since, now time.Time) {
	if !since.IsZero() && now.Sub(since) >= history.LagThreshold {
		pause, _ := w.stalls.Ends(now)
		w.Delayed(id, a, history.CauseStore, history.Later(since, pause), now, "the room waited for its journal")
	}
}

// TimerLate is called when a room's timer has fired late. Unless the room was still at work, its host was busy.
func (w *Watch) TimerLate(id wire.RoomID, a Audience, s *Steps, now time.Time, late time.Duration) {
	if late < history.MinPause {
		return
	}
	if from := history.Later(now.Add(-late), w.base.Add(s.ended)); now.Sub(from) >= history.MinPause {
		w.stalls.Pause(now)
		w.Delayed(id, a, history.CauseRoom, from, now, HostStalled)
	}
}

// EndStep is called at the end of a step. If the room may have kept its members waiting for long, it returns from when to when.
// An input that arrives during one step gets its output after the next.
func (w *Watch) EndStep(s *Steps, began time.Time) (from, to time.Time, slow bool) {
	start, end := began.Sub(w.base), time.Since(w.base)
	first := start
	if start-s.ended <= backToBack {
		first = s.began
	}
	s.began, s.ended = start, end
	if end-first < history.LagThreshold {
		return from, to, false
	}
	to = w.base.Add(end)
	_, stall := w.stalls.Ends(to)
	_, valid := w.lease.LastLapse()
	return history.Later(w.base.Add(first), history.Later(stall, valid)), to, true
}
