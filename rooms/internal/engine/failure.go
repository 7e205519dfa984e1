package engine

import (
	"context"
	"errors"
	"time"

	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/rooms/internal/actor/panics"
	"github.com/limpet-games/limpet/rooms/internal/engine/quarantine"
	"github.com/limpet-games/limpet/wire"
)

// failed returns the failure of the room's code, or nil.
func (r *room) failed() error {
	if err := r.actor.Failure(); err != nil {
		return &failedError{err: err}
	}
	return nil
}

// failureOutcome is what gateways receive when an instance fails, and what happens next.
type failureOutcome struct {
	code  wire.Code // for its gateways
	text  string
	again bool // the room starts again from its checkpoint
}

// recordFailure records the input or call on which the instance failed, so that the next instance skips it. The
// instance's state is discarded. A room without durability ends.
func (r *room) recordFailure(f *failedError) failureOutcome {
	now, h := time.Now(), r.host
	p, poisoned := r.actor.Calls().Poisoned()
	wait := h.Supervisor.quarantine.Fail(r.id, quarantine.Failure{
		Room: r.actor.Calls(), At: h.clock.At(now), Hung: isHang(f.err), Restarts: r.durable(),
	})
	ev := r.log().Error().Err(f).Dur("quarantine_ms", wait)
	if p := (*panics.Error)(nil); errors.As(f.err, &p) {
		ev.Str("at", p.At()).Bytes("stack", p.Stack)
	}
	switch {
	case !poisoned:
	case p.Call() != "":
		ev.Str("call", p.Call()).Uint64("member", uint64(p.Member))
	default:
		ev.Uint64("member", uint64(p.Member)).Uint64("input", uint64(p.N))
	}
	sender := r.actor.Calls().Sender()
	if sender != "" {
		ev.Str("sender", sender)
	}
	ev.Msg(reason.LogRoomFailed)
	h.cfg.recordEvent(history.RoomFailed, r.id, describeFailure(r.id, f, sender))
	if wait > 0 {
		b := breakdown{text: keepsFailing, cause: firstLine(f), since: now, until: now.Add(wait)}
		if r.durable() { // otherwise it is not stored
			b.claim = r.claim
		}
		h.Supervisor.breakdowns.put(r.id, b)
	}
	// Without a poison input the build may be at fault, and another host's may succeed.
	noted := !poisoned || !r.durable() || h.Supervisor.storeFailure(r.claim)
	if !r.durable() {
		ctx, cancel := context.WithTimeout(context.Background(), storeTimeout)
		defer cancel()
		if err := h.claims.Tombstone(ctx, r.claim); err != nil {
			r.log().Warn().Err(err).Msg("failed to close a failed room in the store; it stays open until it is next requested")
		}
		return failureOutcome{code: wire.CodeEnded, text: "the room failed"}
	}
	if wait > 0 {
		return failureOutcome{text: "the room keeps failing"}
	}
	if !noted { // it starts on the next request, and skips the input at least on this host
		return failureOutcome{text: "the room failed"}
	}
	return failureOutcome{text: "the room is restarting", again: true}
}

// endFailed ends an instance whose code panicked.
func (r *room) endFailed(f *failedError) {
	countFailure(r.host.Calls, r.id, "failed", f.err)
	r.host.Supervisor.failures.panics.Add(1)
	r.host.Supervisor.quarantine.KeepRewind(r.id, r.actor.Outage().Rewind())
	a := r.recordFailure(f)
	var next *pendingActivation
	if a.again {
		next = r.reactivation()
		next.packet = f.packet
	}
	r.notifyAndRemove(a.code, a.text, next)
}

// isHang reports whether a failure has leaked a goroutine, which may take a CPU from the host's other rooms. A panic
// leaves nothing behind, so it never counts against a kind.
func isHang(cause error) bool { return errors.Is(cause, errStuck) || errors.Is(cause, errSlowStart) }
