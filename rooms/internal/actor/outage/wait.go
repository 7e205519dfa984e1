// Package outage hides the faults of the server from a room's game.
//
// A fault must not look like players leaving, or like their time running out. So the members that it cuts off become
// followers, which count as connected, and the room holds its clock until they are back with their inputs. A [Part] does that
// for one room. All that the handler can observe of it is the room's clock.Hold, which is stored and journaled.
//
// A [Wait] decides how long that takes, and is never stored. It keeps these invariants:
//
//  1. Until a limit has passed, the room's timers are held while a member is missing, resending or probed, and while a rewound
//     room has no result of its roll call.
//  2. Nobody waits for a member that is known to have left, or to have been silent before the fault.
//  3. Only Interrupt, which reports another fault, raises the phase or restarts the limits. Whatever members do, the phase
//     is Running at most MaxWait later.
//
// The limits depend on the fault:
//
//   - After a host's crash or a restart of the server, timers and ticks wait 11 s for the first member. That holds even if
//     the room was stored with connected members days ago. If all members have lost their gateways, they wait 30 s.
//   - Once one member is back, timers wait for the others for 3 s plus four times the outage, up to 11 s. Ticks wait 3 s,
//     or as long as timers if the handler has Recovered.
//   - If a gateway is lost while other members play on, timers wait 3 s, and ticks do not wait.
//   - After a migration, or if the host has stood still for half a second, timers wait 3 s, and ticks 250 ms.
//
// The whole wait is at most MaxWait. A shorter grace period lowers that, but not below 3 s.
//
// The same limits apply to a member that is slow to resend inputs that its gateway has seen, except that without
// Recovered, ticks wait only a second. If no gateway has seen further inputs, the room waits at most a second for any.
//
// # What the room has to find out
//
// Who is still there? The saved state says who was connected, but players may have left or joined since. So the host asks
// all gateways in a roll call. A rewound room always asks, and any other room does if somebody is missing after 25 ms.
//
// Have all their inputs arrived? A gateway normally reports the last input that it has seen from a client. After a resume
// it does not know that. The room then sends the client two probes in turn. The
// second echo arrives behind the resent inputs, unless the client's rate limit has held some back.
//
// A room also waits like this while the store does not take its journal, and when a gateway drains or restarts. That gateway
// reports which of its clients had stopped responding. The room waits for those only until any member is back.
package outage

import (
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/actor/clock"
	"github.com/limpet-games/limpet/rooms/internal/actor/deadline"
	"github.com/limpet-games/limpet/wire"
)

// Cause is a fault that cuts members off.
type Cause uint8

// The causes.
const (
	Moved       Cause = iota // the room has migrated, or a gateway restarts in place
	Stalled                  // the host or the room's journal has stood still
	GatewayLost              // a gateway has crashed or stopped, or its link has broken
	Restored                 // the room has started from the store, and knows its members
	Rewound                  // like Restored, but others may have connected since its checkpoint
)

// Limits of a wait.
const (
	// MaxWait applies while a lost gateway has left nobody connected, so that the wait holds up no one.
	MaxWait = 30 * time.Second
	// Once one member is connected, the others get between minPatience and maxPatience. The backoff of clients grows with
	// the length of an outage, up to 10 s.
	minPatience   = 3 * time.Second
	maxPatience   = 11 * time.Second
	backoffFactor = 4
	// briefPause is how long ticks wait for the others if no connection was lost. Otherwise they wait for minPatience.
	briefPause = 250 * time.Millisecond
	// maxSilence is how long ticks wait for an input, and timers for an echo, which a client may never send.
	maxSilence = time.Second
	// noticeAfter is how long a pause must last for clients to be told. A migration or a failover usually takes less.
	noticeAfter = 500 * time.Millisecond
	// rollCallAfter spares the roll call if everybody returns promptly.
	rollCallAfter = 25 * time.Millisecond
)

// status is what a Wait knows about a member:
//
//	missing -> resending or probed -> settled
//	missing -> absent -> resending or probed
//	silent -> missing, absent, resending or probed
//
// A further fault can make any member missing again.
type status uint8

const (
	settled   status = iota // it is back with its inputs, or no longer a member
	missing                 // it has not attached yet
	resending               // it has attached, and its gateway has seen more inputs
	probed                  // it has attached, and may have more inputs
	absent                  // its client has disconnected
	silent                  // like missing, but its client had stopped responding before the fault
	statuses
)

type awaited struct {
	status status
	lostAt time.Time      // if missing
	sent   peer.InputMark // if resending: its last input
	echoes int            // if probed: the number of echoes that it still owes
}

// echoRounds is the number of probes after which a client has resent its inputs. The first echo may overtake them.
const echoRounds = 2

type rollCall uint8

const (
	notAsked rollCall = iota
	asked
	answered
)

// Wait is a room's wait for its members. Times are room times.
type Wait struct {
	// StopsClock makes ticks wait as long as timers after a crash, for a game whose clock must not run without a player.
	StopsClock bool

	ticks bool
	limit time.Duration // of the whole wait

	phase    clock.Phase
	lasting  bool // the current pause has lasted for noticeAfter
	cause    Cause
	rollCall rollCall
	since    time.Time // when the outage began
	opened   time.Time // when the room learned of it
	reached  time.Time // when the first member was connected after that; zero until then
	heard    time.Time // when a resending member last made progress

	members map[wire.MemberID]awaited
	count   [statuses]int // of the members; that of settled is not maintained
}

// New returns the wait of a room that has lost some of its members with a gateway, while others play on. For any other
// fault, call Interrupt next.
func New(now time.Time, ticks bool, grace time.Duration) *Wait {
	w := &Wait{
		ticks: ticks, limit: min(max(grace, minPatience), MaxWait),
		phase: clock.Paused, cause: GatewayLost, since: now, opened: now, reached: now,
		members: map[wire.MemberID]awaited{},
	}
	if ticks {
		w.phase = clock.TimersHeld
	}
	return w
}

// Interrupt reports that no member has been able to play since the given time.
func (w *Wait) Interrupt(now time.Time, cause Cause, since time.Time) {
	w.phase, w.since, w.opened, w.heard = clock.Paused, deadline.Earlier(w.since, since), now, now
	if cause == Stalled && (w.count[missing] > 0 || w.lacksMembers()) { // the earlier fault still sets the limits
		if !w.reached.IsZero() {
			w.reached = now
		}
		return
	}
	w.cause, w.reached = cause, time.Time{}
}

// Phase returns the current phase.
func (w *Wait) Phase() clock.Phase { return w.phase }

// Noticeable reports whether the last Advance found the room paused for so long that clients should be told.
func (w *Wait) Noticeable() bool { return w.lasting }

// Cause returns the fault that sets the wait's limits.
func (w *Wait) Cause() Cause { return w.cause }

func (w *Wait) set(id wire.MemberID, m awaited) {
	w.count[w.members[id].status]--
	w.count[m.status]++
	w.members[id] = m
}

// Lose reports that a member was cut off.
func (w *Wait) Lose(now time.Time, id wire.MemberID) {
	w.set(id, awaited{status: missing, lostAt: now})
}

// LoseSilent is like Lose, for a member whose client had already stopped responding.
func (w *Wait) LoseSilent(id wire.MemberID) { w.set(id, awaited{status: silent}) }

// Misses reports whether the other members wait for this one to attach.
func (w *Wait) Misses(id wire.MemberID) bool { return w.members[id].status == missing }

// Attached reports that a member is connected, and that the room has applied its inputs up to applied. sent is the last
// one that its gateway has seen. If Attached returns true, the room must probe the member, and report the echo.
func (w *Wait) Attached(now time.Time, id wire.MemberID, sent peer.InputMark, applied wire.Input) (probe bool) {
	if w.reached.IsZero() {
		w.reached = now
	}
	switch {
	case !sent.Known():
		w.set(id, awaited{status: probed, echoes: echoRounds})
	case sent.After(applied):
		w.set(id, awaited{status: resending, sent: sent})
	default:
		w.Settle(id)
		return false
	}
	w.heard = now
	return !sent.Known()
}

// Applied reports that the room has applied or holds a member's inputs up to n.
func (w *Wait) Applied(now time.Time, id wire.MemberID, n wire.Input) {
	m := w.members[id]
	if m.status != resending {
		return
	}
	w.heard = now
	if !m.sent.After(n) {
		w.Settle(id)
	}
}

// Echoed reports a member's response to a probe. If it returns true, the room must send another.
func (w *Wait) Echoed(now time.Time, id wire.MemberID) (probe bool) {
	m := w.members[id]
	if m.echoes == 0 {
		return false
	}
	m.echoes--
	if m.echoes == 0 {
		m.status = settled
	}
	w.heard = now
	w.set(id, m)
	return m.echoes > 0
}

// Settle ends the wait for one member.
func (w *Wait) Settle(id wire.MemberID) { w.set(id, awaited{}) }

// Left reports that a missing member's client has disconnected.
func (w *Wait) Left(id wire.MemberID) {
	if s := w.members[id].status; s == missing || s == silent {
		w.set(id, awaited{status: absent})
	}
}

// TakeRollCall reports whether the room must now ask the gateways for its members. It returns true at most once.
func (w *Wait) TakeRollCall(now time.Time) bool {
	if at := w.rollCallAt(); at.IsZero() || at.After(now) {
		return false
	}
	w.rollCall = asked
	return true
}

func (w *Wait) rollCallAt() time.Time {
	switch {
	case w.rollCall != notAsked:
		return time.Time{}
	case w.cause == Rewound:
		return w.opened
	case w.count[missing] > 0:
		return w.opened.Add(rollCallAfter)
	}
	return time.Time{}
}

// Answered ends the roll call, with the members that gateways have yet to attach. Call Left first.
func (w *Wait) Answered(coming []wire.MemberID) {
	w.rollCall = answered
	for _, id := range coming {
		if m, known := w.members[id]; !known || m.status == absent || m.status == silent {
			w.Lose(w.opened, id)
		}
	}
}

// lacksMembers reports whether there may be connected members of whom the room does not know.
func (w *Wait) lacksMembers() bool { return w.cause == Rewound && w.rollCall != answered }

// keptConnections reports whether no client has to reconnect.
func (w *Wait) keptConnections() bool { return w.cause == Moved || w.cause == Stalled }

// AwaitsReconnects reports whether the room is paused for members whose clients may have to reconnect.
func (w *Wait) AwaitsReconnects() bool {
	return w.phase == clock.Paused && w.count[missing] > 0 && !w.keptConnections()
}

// givesUpAt returns when the wait ends although members are missing.
func (w *Wait) givesUpAt() time.Time {
	last := w.opened.Add(w.limit)
	switch {
	case w.keptConnections():
		return w.opened.Add(minPatience)
	case !w.reached.IsZero():
		down := min(w.reached.Sub(w.since), maxPatience)
		return deadline.Earlier(last, w.reached.Add(min(minPatience+backoffFactor*down, maxPatience)))
	case w.cause == GatewayLost: // there may be no gateway to connect to
		return last
	}
	return deadline.Earlier(last, w.opened.Add(maxPatience))
}

// endsAt returns when the wait ends unless something happens. That may be in the past.
func (w *Wait) endsAt() time.Time {
	switch {
	case w.count[missing] > 0, w.count[resending] > 0, w.lacksMembers():
		return w.givesUpAt()
	case w.count[silent] > 0 && w.reached.IsZero(): // that holds up no one
		return w.givesUpAt()
	case w.count[probed] > 0:
		return deadline.Earlier(w.givesUpAt(), w.heard.Add(maxSilence))
	}
	return w.opened
}

// ticksAt returns when ticks continue although the wait does too, or zero.
func (w *Wait) ticksAt() time.Time {
	switch {
	case !w.ticks, w.phase != clock.Paused, w.reached.IsZero():
		return time.Time{}
	case w.keptConnections():
		return w.reached.Add(briefPause)
	case w.StopsClock:
		return time.Time{}
	case w.count[missing] == 0 && !w.lacksMembers():
		return deadline.Earlier(w.reached.Add(minPatience), w.heard.Add(maxSilence))
	}
	return w.reached.Add(minPatience)
}

// noticeAt returns when the pause becomes noticeable, or zero.
func (w *Wait) noticeAt() time.Time {
	if w.phase != clock.Paused || w.lasting {
		return time.Time{}
	}
	return w.opened.Add(noticeAfter)
}

// Next returns when Advance or TakeRollCall must be called next.
func (w *Wait) Next() time.Time {
	return deadline.Earlier(deadline.Earlier(w.endsAt(), w.noticeAt()), deadline.Earlier(w.ticksAt(), w.rollCallAt()))
}

// Advance lowers the phase if that is due, and returns it. The wait is over once it is Running.
func (w *Wait) Advance(now time.Time) clock.Phase {
	if !w.endsAt().After(now) {
		w.phase = clock.Running
	} else if at := w.ticksAt(); !at.IsZero() && !at.After(now) {
		w.phase = clock.TimersHeld
	}
	w.lasting = w.phase == clock.Paused && (w.lasting || !w.noticeAt().After(now))
	return w.phase
}

// Absentees returns the members that have left or have not returned in time, by ID. It omits those that were lost so
// late that they have not had minPatience, and the silent ones for which the room has not waited.
func (w *Wait) Absentees(now time.Time) (ids []wire.MemberID) {
	for id, m := range w.members {
		overdue := m.status == missing && now.Sub(m.lostAt) >= minPatience
		awaitedInVain := m.status == silent && w.reached.IsZero()
		if overdue || awaitedInVain || m.status == absent {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}
