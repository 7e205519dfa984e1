package actor

import (
	"encoding/binary"
	"log/slog"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// Poison identifies an input on which the handler failed (a join if N is 0), or
// a failed call that was not for an input; see Poison.Call. The next instance
// of the room skips it.
type Poison struct {
	Member   wire.MemberID
	Instance wire.Instance
	N        wire.Input
}

// callKind is a type of handler call that is not for an input.
type callKind uint8

const (
	callLeave callKind = iota + 1
	callDropped
	callBack
	callSync // after a reconnect
	callTimer
	callDurable
	callDrain
	callStop
	callMeasure
	callDone
	callTransferDone
	callRetry // of a failed call
	callReply // only in a delivery; see replyInput
	callRecovered
	callSend // only in a delivery: a message whose failure the handler cannot hear of
)

var callNames = [...]string{
	"", "Leave", "Dropped", "Back", "Sync", "Timer", "a function given to Durable", "Drain", "Stop", "Measure", "Done",
	"TransferDone", "the retry of a failed call", "Reply", "Recovered", "Send",
}

// callInput is the N of a Poison that identifies a call. Builds that predate
// such entries find no input with this number.
const callInput wire.Input = 1 << 62

// callOf returns the Poison for a call, identified by its member or name. If
// the call can occur more than once, occasion is a nonzero number that
// distinguishes the occurrences.
func callOf(kind callKind, member wire.MemberID, name string, occasion uint64) Poison {
	p := Poison{Member: member, N: callInput}
	if name != "" {
		binary.BigEndian.PutUint64(p.Instance[:], xxhash.Sum64String(name))
	}
	p.Instance[0] = byte(kind)
	binary.BigEndian.PutUint64(p.Instance[8:], occasion)
	return p
}

// CallNames returns all names that [Poison.Call] can return.
func CallNames() []string { return append([]string{"Command", "Receive"}, callNames[1:callSend]...) }

// Call returns the name of the method that p identifies, or "" if p identifies
// an input.
func (p Poison) Call() string {
	switch p.N {
	case commandInput:
		return "Command"
	case messageInput:
		return "Receive"
	case replyInput:
		return "Reply"
	}
	if k := p.Instance[0]; p.N == callInput && int(k) < len(callNames) {
		return callNames[k]
	}
	return ""
}

// identity identifies p's input or call, apart from the occasion. It returns 0 for the zero Poison.
func (p Poison) identity() uint64 {
	if p.N == callInput && callKind(p.Instance[0]) == callTimer {
		p = p.always()
	}
	be := binary.BigEndian
	return ((uint64(p.Member)*31+be.Uint64(p.Instance[:]))*31+be.Uint64(p.Instance[8:]))*31 + uint64(p.N)
}

// passed returns the Poison that records that a journaled room has skipped p.
func (p Poison) passed() Poison {
	p.N = callInput + 1
	return p
}

// always returns the Poison that matches every occurrence of p.
func (p Poison) always() Poison {
	clear(p.Instance[8:])
	p.N = callInput
	return p
}

// retried reports whether p identifies a call that is kept if it fails, instead of skipped; see failed_calls.go.
func (p Poison) retried() bool {
	return slices.Contains([]callKind{callTimer, callDone, callTransferDone, callRetry}, callKind(p.Instance[0]))
}

// forAll returns the Poison that matches p's method for every member and name.
func (p Poison) forAll() Poison { return callOf(callKind(p.Instance[0]), 0, "", 0) }

// Poisoned returns the input or call on which the handler failed, if any, for
// the Config of the next instance. During a call it returns that call, so that
// the host can identify a call that has timed out.
func (r *Room) Poisoned() (Poison, bool) { return r.blame, r.blamed }

// FailedAtStart returns the call on which Begin failed, if another attempt can
// skip it. A call in the journal cannot be skipped, because members may have
// seen its effects.
func (r *Room) FailedAtStart() (Poison, bool) {
	return r.blame, r.blamed && r.blame.N == callInput && !r.journal.replaying
}

// maxPoison limits the failed inputs and calls in a checkpoint; see evictPoison.
const maxPoison = 64

func (r *Room) addPoison(p Poison) {
	if r.isPoison(p) || p.N == callInput && (r.isPoison(p.passed()) || !p.retried() && r.skipsCall(p)) {
		return
	}
	if len(r.poison) >= maxPoison {
		r.evictPoison()
	}
	r.poison = append(r.poison, p)
	r.commit.Changed()
}

// evictPoison removes the oldest entry that is not needed for good. Any number of actions may fail before the room gets past
// the first of them, so this instance still skips those, and the Leave of a member stays until that member has left.
func (r *Room) evictPoison() {
	awaitsLeave := func(p Poison) bool { return r.members[p.Member] != nil && p == callOf(callLeave, p.Member, "", 0) }
	i := slices.IndexFunc(r.poison, func(p Poison) bool { return !p.Lasting() && !p.namesBuild() && !awaitsLeave(p) })
	if i < 0 && slices.ContainsFunc(r.poison, awaitsLeave) {
		return
	}
	i = max(i, 0)
	if p := r.poison[i]; p.N < callInput {
		if r.cfg.evicted == nil {
			r.cfg.evicted = map[Poison]bool{}
		}
		r.cfg.evicted[p] = true
	}
	r.poison = slices.Delete(r.poison, i, i+1)
}

// isPoison reports whether exactly p has failed.
func (r *Room) isPoison(p Poison) bool { return slices.Contains(r.poison, p) || r.cfg.evicted[p] }

// skipsCall reports whether a call is skipped, individually or by a wider
// entry.
func (r *Room) skipsCall(p Poison) bool {
	return r.isPoison(p) || r.isPoison(p.passed()) || r.isPoison(p.always()) || r.isPoison(p.forAll())
}

// forgetPoison drops the entries of a removed member, except for its join and
// its Leave, which is still to be called.
func (r *Room) forgetPoison(id wire.MemberID) {
	kept := r.poison[:0]
	for _, q := range r.poison {
		if q.Member != id || q.N == 0 || q == callOf(callLeave, id, "", 0) {
			kept = append(kept, q)
		}
	}
	r.poison = kept
}

// maxSkippedCalls is the number of individual failures of a method after which
// all its calls are skipped.
const maxSkippedCalls = 4

// widened returns what to skip if p fails: first that occurrence, then all
// occurrences for the same member or name, and finally all calls of the method.
// This ends a crash loop. Leave is never widened, because it is called only
// once per member.
func (r *Room) widened(p Poison) Poison {
	if callKind(p.Instance[0]) == callLeave {
		return p
	}
	apart, again := 0, false
	for _, q := range r.poison {
		if q.N >= callInput && q.Instance[0] == p.Instance[0] && !r.isAhead(q) {
			apart++
			again = again || q.always() == p.always()
		}
	}
	switch {
	case apart >= maxSkippedCalls:
		return p.forAll()
	case again:
		return p.always()
	}
	return p
}

// isAhead reports whether a journaled room has yet to reach a failed call
// again. A replay must skip the same calls as the original, so a failure
// affects other occurrences only after its own has been skipped.
func (r *Room) isAhead(p Poison) bool {
	return r.cfg.Kind.Durability.Journaled() && p.N == callInput && p != p.always()
}

// Settles reports whether skipping p, as returned by Poisoned, eventually ends
// the crash loop, however often the handler fails in this way.
func (r *Room) Settles(p Poison) bool { return r.settles && p == r.blame }

// willSettle computes Settles for a call that is starting. A room does not
// settle if its failed calls never recur because their cause is lost in each
// crash.
func (r *Room) willSettle(p Poison) bool {
	if p.N != callInput {
		return false
	}
	switch {
	case callKind(p.Instance[0]) == callRetry:
		return true
	case r.failed != nil && p.retried() && !r.failed.Fits(2*rooms.MaxTaskBytes):
		return false
	}
	ahead := 0
	for _, q := range r.poison {
		if r.isAhead(q) && q.Instance[0] == p.Instance[0] {
			ahead++
		}
	}
	return ahead < maxSkippedCalls
}

// markSkipped records that a journaled room has reached a failed call again.
func (r *Room) markSkipped(p Poison) {
	if i := slices.Index(r.poison, p); i >= 0 && r.isAhead(p) {
		r.poison = slices.Delete(r.poison, i, i+1)
		wide := r.widened(p)
		if wide == p {
			wide = p.passed()
		}
		r.addPoison(wide)
	}
}

// markOvertaken is markSkipped for the failed calls that a journaled room will
// never reach again, because m is about to get the later generation gen. That
// happens if its client resumes before the restored room repeats Dropped.
func (r *Room) markOvertaken(m *member, gen wire.Generation) {
	for _, p := range slices.Clone(r.poison) {
		occasion := binary.BigEndian.Uint64(p.Instance[8:]) // of a call for a member, its generation
		if p.Member == m.id && r.isAhead(p) && uint64(m.gen) <= occasion && occasion < uint64(gen) {
			r.markSkipped(p)
		}
	}
}

func (r *Room) skipCall(p Poison, name string) {
	if !r.readOnly {
		r.commit.Changed()
	}
	r.markSkipped(p)
	if k := callKind(p.Instance[0]); k != callMeasure && k != callDrain { // those are periodic, and would flood the log
		r.log.Warn("skipping a handler call that failed before", slog.String("call", p.Call()),
			slog.Uint64("member", uint64(p.Member)), slog.String("name", name))
	}
}
