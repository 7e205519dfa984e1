package engine

import (
	"context"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/engine/claim"
	"github.com/limpet-games/limpet/rooms/internal/engine/claimer"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// An Edit replaces the state of a live room. The room restarts on its host under a new claim, as in a migration, with the new
// state in its checkpoint. So the handler rebuilds what it derives from the state, and the journal needs no entry for it.
//
// If Confirm or Encode calls the edit off, or the new state does not start, the room restarts with the state that it has. If
// the instance ends for another reason, none of the remaining methods is called.
type Edit interface {
	// NoClaim is called, on any goroutine, if the room does not get its new claim.
	NoClaim()
	// Confirm is called once it has that, just before the instance stops. It reports whether the edit still applies.
	Confirm(Loop) bool
	// Encode returns the body of the stopped room's checkpoint with the new state, or nil to call the edit off. old is the body
	// with its own state, which has the given version.
	Encode(l Loop, old []byte, version uint32) []byte
	// Started gets the instance with the new state, which is not live yet, or the error of its start.
	Started(Instance, error)
}

// Restart asks for the room's next claim, in order to apply an edit. The room runs until it has that.
func (l Loop) Restart(now time.Time, e Edit) error {
	r := l.r
	if err := r.checkMove(now, 0); err != nil {
		return &wire.Error{Code: wire.CodeBusy, RetryMS: 500, Text: "room cannot restart now: " + wire.CodeOf(err).Text}
	}
	if r.host.table.restarting.Load() {
		return &wire.Error{Code: wire.CodeBusy, RetryMS: 1000, Text: "host is restarting"}
	}
	req := snapshot.HandOffRequest{Claim: r.claim, Holder: r.host.lease.Holder(), Nonce: claimer.NewNonce()}
	r.replaceClaim(claim.Restart, func(ctx context.Context) (grant, error) {
		next, err := r.host.claims.HandOffUntil(ctx, req)
		if err != nil {
			e.NoClaim()
		}
		return grant{ClaimResult: snapshot.ClaimResult{Claim: next}, Lease: req.Holder, edit: &pendingEdit{e}}, err
	})
	return nil
}

// pendingEdit is an edit that has its claim. A nil pointer stands for none.
type pendingEdit struct{ Edit }

// confirm returns e if it still applies, and otherwise nil.
func (e *pendingEdit) confirm(r *room) *pendingEdit {
	if e == nil || !e.Confirm(Loop{Instance{r}}) {
		return nil
	}
	return e
}

// encode returns the body with the new state, or nil.
func (e *pendingEdit) encode(r *room, old []byte, version uint32) []byte {
	if e == nil {
		return nil
	}
	return e.Encode(Loop{Instance{r}}, old, version)
}

// start creates the instance with the new state. It returns nil if the handler fails or hangs.
func (e *pendingEdit) start(r *room, g grant, from startState, body []byte) (next *room) {
	from.body = body
	r.host.Supervisor.quarantine.ForgetCooldowns(r.id) // the old state may have caused them
	p, err := r.host.prepare(*r.kind, g.Claim, from, time.Now())
	if err == nil {
		next, err = r.host.start(*r.kind, g, p, from, time.Now())
	}
	e.Started(Instance{next}, err)
	return next
}
