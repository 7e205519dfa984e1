package roomtest

import (
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/base/cluster/rollcall"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

// Crash simulates a crash of the room's host, followed by a failover. The
// result depends on the kind's Durability:
//
//   - With Checkpoint, the default with ticks, the room is restored from its last checkpoint, or
//     created again if there is none. Connected players stay connected and
//     resend the inputs that were not durable, before overdue timers run. Their
//     unread messages are discarded, as in a real client after a rewind. The ticks since
//     the checkpoint run again, with each input in its place.
//   - With Journal, the default without ticks, the room continues where it was and players notice nothing.
//   - With None, all memberships end and a new room is created.
func (rt *Room) Crash() {
	rt.t.Helper()
	rt.CrashFor(0, nil)
}

// CrashFor is like [Room.Crash], but the room stays down for d. during, which may
// be nil, runs right after the crash. In it, the room's players can call Input,
// Leave and Drop, and the room learns of that after the failover:
//
//	rt.CrashFor(10*time.Second, func() { ann.Input(Move{To: "e4"}) })
//
// Time that during passes with Advance counts towards d.
// The other rooms of a [World] keep their ticks and timers. Bots, and everything
// that is in flight between rooms, wait until the room is back.
func (rt *Room) CrashFor(d time.Duration, during func()) {
	rt.t.Helper()
	rt.load()
	rt.catchUp()
	rt.saveJournal()
	rt.crashedAt, rt.down = rt.w.now, true
	rt.w.net.paused++
	if during != nil {
		during()
	}
	if d > 0 {
		rt.w.passOutage(rt.crashedAt.Add(d))
	}
	rt.w.net.paused--
	rt.down = false
	rt.restore()
	rt.crashedAt = time.Time{}
}

func (w *World) hasOutage() bool {
	return slices.ContainsFunc(w.rooms, func(rt *Room) bool { return rt.down })
}

// passOutage advances the clock to end, and runs only what is due in the rooms that are up.
func (w *World) passOutage(end time.Time) {
	w.t.Helper()
	for stuck := 0; ; stuck++ {
		var first *Room
		at := end
		for _, rt := range w.rooms {
			if next := rt.next(); !rt.down && !next.IsZero() && next.Before(at) {
				first, at = rt, next
			}
		}
		if at.After(w.now) {
			w.now, stuck = at, 0
		}
		if first == nil {
			return
		}
		if stuck > 1000*len(w.rooms) {
			w.t.Fatalf("infinite loop of timers with no delay at %s", w.now)
		}
		first.wake()
	}
}

// requireUp fails the test if the room is within CrashFor.
func (rt *Room) requireUp() {
	if rt.down {
		rt.t.Helper()
		rt.t.Fatalf("room %s is down: during CrashFor, its players can only call Input, Leave and Drop", rt.id())
	}
}

// restore replaces the running instance with one restored from the saved state.
func (rt *Room) restore() {
	rt.t.Helper()
	if rt.kind.Durability.Interval() == 0 {
		for _, p := range rt.players {
			p.end(wire.CodeEnded, "the room has ended")
		}
		rt.create()
		return
	}
	rt.w.net.paused++
	rt.startInstance()
	if rt.w.exposesCrashes { // a host is quicker than its players
		rt.actor.Tick(rt.w.now)
	}
	for _, p := range rt.players {
		if p.conn != nil {
			p.attach(peer.WhyReattach)
		}
	}
	if rt.actor.Outage().Waits() {
		rt.endEvent() // the players resend their inputs
		rt.answerRollCall()
		rt.actor.Tick(rt.w.now)
	}
	rt.w.net.paused--
	rt.endEvent()
}

// answerRollCall tells the room that the members who have not returned by now have left.
func (rt *Room) answerRollCall() {
	var reports []rollcall.Member
	for m := range rt.actor.API().Members {
		reports = append(reports, rollcall.Member{ID: wire.MemberID(m.ID()), Generation: ^wire.Generation(0), Left: true})
	}
	rt.actor.Outage().RollCalled(reports)
}

// Restart simulates a planned migration to another host: it calls Stop, saves a
// checkpoint, and restores the room from it. No progress is lost.
func (rt *Room) Restart() {
	rt.t.Helper()
	rt.load()
	rt.stop()
	rt.Crash()
}
