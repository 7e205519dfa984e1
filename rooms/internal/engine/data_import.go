package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms/internal/engine/claim"
	"github.com/limpet-games/limpet/rooms/internal/manage/stored"
	"github.com/limpet-games/limpet/rooms/internal/save/envelope"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// An import restarts the room on its host under a new claim, like a migration, with the new state in its checkpoint. So
// the handler rebuilds what it derives from the state, and the journal needs no entry for it.

// stateImport is one import into a live room. The loop owns it until it sends to done.
type stateImport struct {
	*stored.Import

	next  *room       // the instance that has the new state; nil if nothing has changed
	taken atomic.Bool // by the loop to apply it, or by the caller to withdraw it
	done  chan error  // capacity 1
}

// Import implements api.Data.
func (d *Data) Import(ctx context.Context, o api.ImportOrder) (api.Imported, error) {
	order, err := stored.NewImport(o)
	if err != nil {
		return api.Imported{}, err
	}
	c := &stateImport{Import: order, done: make(chan error, 1)}
	free, err := d.commands.operatorSlots.acquire()
	if err != nil {
		return c.Result, err
	}
	defer free()
	r := d.commands.table.find(wire.RoomID(o.Room))
	ctx, cancel := context.WithTimeout(ctx, r.timeFor(commandImport))
	defer cancel()
	if _, err = r.give(ctx, &roomCommand{do: commandImport, imported: c}); err == nil {
		err = c.await(ctx, r)
	}
	if err != nil {
		if withdrawn := !c.taken.Swap(true); withdrawn && wire.CodeOf(err).Code == wire.CodeTimeout {
			err = &wire.Error{Code: wire.CodeBusy, RetryMS: 500, Text: "timed out, and nothing has changed: retry"}
		} else if !withdrawn && wire.CodeOf(err).Code == wire.CodeBusy {
			err = stored.ErrImportUnknown
		}
		if r != nil && !o.DryRun && refusesImport(err) {
			r.host.Copies.Refused(ctx, o.Change)
		}
		return api.Imported{}, err
	}
	if c.next == nil {
		return c.Result, nil
	}
	// The outcome is recorded even if the operator has stopped waiting.
	if _, err := c.next.give(context.WithoutCancel(ctx), &roomCommand{do: commandSave}); err != nil {
		return api.Imported{}, stored.ErrImportUnknown
	}
	c.Kept.Confirm(ctx)
	c.Result.Applied = true
	return c.Result, nil
}

// refusesImport reports whether an import has failed for good, because it is invalid or has a conflict.
func refusesImport(err error) bool {
	code := wire.CodeOf(err).Code
	return code == wire.CodeBadRequest || code == wire.CodeRoomExists
}

// await waits until the instance r has passed the room on.
func (c *stateImport) await(ctx context.Context, r *room) error {
	select {
	case err := <-c.done:
		return err
	case <-ctx.Done():
	case <-r.done:
	}
	select {
	case err := <-c.done:
		return err
	default:
		return stored.ErrImportUnknown
	}
}

// begin checks the import, and asks for the room's next claim. The room runs until it has that.
func (c *stateImport) begin(now time.Time, r *room) error {
	if err := c.compare(r); err != nil {
		return err
	}
	if c.Order.DryRun || c.Result.Count == 0 {
		c.done <- nil
		return nil
	}
	if err := r.checkMove(now, 0); err != nil {
		return &wire.Error{Code: wire.CodeBusy, RetryMS: 500, Text: "room cannot restart now: " + wire.CodeOf(err).Text}
	}
	if r.host.table.restarting.Load() {
		return &wire.Error{Code: wire.CodeBusy, RetryMS: 1000, Text: "host is restarting"}
	}
	req := snapshot.HandOffRequest{Claim: r.claim, Holder: r.host.lease.Holder(), Nonce: newNonce()}
	r.replaceClaim(claim.Restart, func(ctx context.Context) (grant, error) {
		next, err := r.host.claims.handOffUntil(ctx, req)
		if err != nil {
			c.done <- &wire.Error{Code: wire.CodeBusy, RetryMS: 500, Text: "room cannot restart now: retry"}
		}
		return grant{ClaimResult: snapshot.ClaimResult{Claim: next}, holder: req.Holder, imported: c}, err
	})
	return nil
}

// compare makes the draft from the room's current state, and lists the changes.
func (c *stateImport) compare(r *room) error {
	if _, _, ended := r.actor.Ended(); ended {
		return reason.Refuse(reason.RoomClosed)
	}
	old, err := r.actor.Document(c.Form)
	if err = cmp.Or(err, r.failed()); err != nil {
		return badRequest("%s", brief(err))
	}
	return c.CompareWith(r.kind, old)
}

// confirm repeats the check just before the room stops. It returns nil, and responds, if the import is off. c may be nil.
func (c *stateImport) confirm(r *room) *stateImport {
	if c == nil {
		return nil
	}
	if err := c.compare(r); err != nil || c.taken.Swap(true) {
		c.done <- cmp.Or[error](err, stored.ErrImportUnknown)
		return nil
	}
	return c
}

// encode returns the body of the stopped room's checkpoint with the new state, and archives old, which is that with its
// own state. It returns nil, and responds, if the import is off. c may be nil.
func (c *stateImport) encode(r *room, old []byte, version uint32) []byte {
	if c == nil {
		return nil
	}
	now := r.host.clock.At(time.Now())
	head := snapshot.Header{Kind: r.kind.Name, StateVersion: version, Incarnation: r.claim.Incarnation, Epoch: r.claim.Epoch, Seq: 1}
	body, cut, err := c.Draft.Encode(r.actor)
	var data []byte
	if err == nil {
		data, err = snapshot.Encode(head, envelope.SealState(nil, now, body))
	}
	if limit := cmp.Or(r.host.cfg.CheckpointBytes, snapshot.DefaultMaxBytes); err == nil && r.durable() && len(data) > limit {
		err = fmt.Errorf("the checkpoint would have %d bytes, and the limit of --checkpoint-bytes is %d", len(data), limit)
	} else if err == nil && cut.StateVersion() != version {
		err = errors.New("the state version has just been confirmed: retry")
	}
	if err != nil {
		c.done <- badRequest("%s", brief(err))
		return nil
	}
	if data, err = snapshot.Encode(head, envelope.SealState(nil, now, old)); err == nil {
		err = c.Keep(r.host.table.runCtx(), r.host.Copies, api.StoredCopy{Claim: r.claim, Data: data})
	}
	if err != nil {
		c.done <- err
		return nil
	}
	return body
}

// start creates the instance with the new state. It returns nil, and responds, if the handler fails or hangs.
func (c *stateImport) start(r *room, g grant, from startState, body []byte) *room {
	from.body = body
	r.host.Supervisor.quarantine.forgetCooldowns(r.id) // the old state may have caused them
	p, err := r.host.prepare(*r.kind, g.Claim, from, time.Now())
	if err == nil {
		c.next, err = r.host.start(*r.kind, g, p, from, time.Now())
	}
	if err != nil {
		c.Kept.Withdraw(r.host.table.runCtx())
		c.done <- badRequest("the room does not start with this state, so nothing has changed: %s", brief(err))
		return nil
	}
	c.next.log().Info().Str("field", c.Order.Field).Int("changes", c.Result.Count).Msg("operator replaced the room's state")
	c.done <- nil
	return c.next
}
