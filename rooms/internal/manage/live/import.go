package live

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/base/state/mirror"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms/internal/engine"
	"github.com/limpet-games/limpet/rooms/internal/manage/copies"
	"github.com/limpet-games/limpet/rooms/internal/manage/stored"
	"github.com/limpet-games/limpet/wire"
)

// stateImport is one import into a live room. It implements engine.Edit. The room's loop owns it until it sends to done.
type stateImport struct {
	*stored.Import
	cfg    *Config
	next   *engine.Instance // that has the new state; nil if nothing has changed
	moment mirror.Moment    // of the state that was compared last; 0 before
	taken  atomic.Bool      // by the loop to apply it, or by the caller to withdraw it
	done   chan error       // capacity 1
}

// Import implements api.Data.
func (cs *Commands) Import(ctx context.Context, o api.ImportOrder) (api.Imported, error) {
	order, err := stored.NewImport(o)
	if err != nil {
		return api.Imported{}, err
	}
	c := &stateImport{Import: order, cfg: &cs.cfg, done: make(chan error, 1)}
	release, err := cs.cfg.InFlight.Acquire()
	if err != nil {
		return c.Result, err
	}
	defer release()
	r, found := cs.cfg.Engine.Find(wire.RoomID(o.Room))
	timeout := cs.conversionTimeout(o.Room)
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if err = r.Do(ctx, engine.Command{Run: c.begin, Timeout: timeout}); err == nil {
		err = c.await(ctx, r)
	}
	if err != nil {
		err = c.withdraw(err)
		if found && !o.DryRun && refusesImport(err) {
			cs.cfg.Copies.Refused(ctx, o.Change)
		}
		return api.Imported{}, err
	}
	if c.next == nil {
		return c.Result, nil
	}
	// The outcome is recorded even if the operator has stopped waiting.
	if err := c.next.Do(context.WithoutCancel(ctx), engine.Command{Run: awaitSave}); err != nil {
		return api.Imported{}, stored.ErrImportUnknown
	}
	c.Kept.Confirm(ctx)
	c.Result.Applied = true
	return c.Result, nil
}

func awaitSave(_ time.Time, l engine.Loop) (engine.Await, error) {
	return engine.Durable(l.Actor().Commit().Unjournaled()), nil
}

// withdraw keeps an import from taking effect after an error, unless it is too late. It returns the error for the operator,
// which says which of the two it is.
func (c *stateImport) withdraw(err error) error {
	switch withdrawn, code := !c.taken.Swap(true), wire.CodeOf(err).Code; {
	case withdrawn && code == wire.CodeTimeout:
		return &wire.Error{Code: wire.CodeBusy, RetryMS: 500, Text: "timed out, and nothing has changed: retry"}
	case !withdrawn && code == wire.CodeBusy:
		return stored.ErrImportUnknown
	}
	return err
}

// refusesImport reports whether an import has failed for good, because it is invalid or has a conflict.
func refusesImport(err error) bool {
	code := wire.CodeOf(err).Code
	return code == wire.CodeBadRequest || code == wire.CodeRoomExists
}

// await waits until the instance r has passed the room on.
func (c *stateImport) await(ctx context.Context, r engine.Instance) error {
	select {
	case err := <-c.done:
		return err
	case <-ctx.Done():
	case <-r.Done():
	}
	select {
	case err := <-c.done:
		return err
	default:
		return stored.ErrImportUnknown
	}
}

// begin checks the import, and restarts the room if it changes anything.
func (c *stateImport) begin(now time.Time, l engine.Loop) (engine.Await, error) {
	if err := c.compare(l); err != nil {
		return engine.Await{}, err
	}
	if c.Order.DryRun || c.Result.Count == 0 {
		c.done <- nil
		return engine.Await{}, nil
	}
	return engine.Await{}, l.Restart(now, c)
}

// compare makes the draft from the room's current state, and lists the changes. It keeps both if the handler has not run since.
func (c *stateImport) compare(l engine.Loop) error {
	a := l.Actor()
	if _, _, ended := a.Ended(); ended {
		return reason.Refuse(reason.RoomClosed)
	}
	if c.moment != 0 && c.moment == a.Game().Moment && a.Failure() == nil {
		return nil
	}
	old, err := a.Calls().Document(c.Form)
	if err = cmp.Or(err, a.Failure()); err != nil {
		return badRequest("%s", copies.Brief(err))
	}
	c.moment = a.Game().Moment
	return c.CompareWith(l.Kind(), old)
}

func (c *stateImport) NoClaim() {
	c.done <- &wire.Error{Code: wire.CodeBusy, RetryMS: 500, Text: "room cannot restart now: retry"}
}

// Confirm repeats the check, because the room may have run since.
func (c *stateImport) Confirm(l engine.Loop) bool {
	if err := c.compare(l); err != nil || c.taken.Swap(true) {
		c.done <- cmp.Or[error](err, stored.ErrImportUnknown)
		return false
	}
	return true
}

// Encode also keeps a copy of the old state.
func (c *stateImport) Encode(l engine.Loop, old []byte, version uint32) []byte {
	now := c.cfg.Engine.Now()
	body, err := c.encodeDraft(l, now, version)
	if err != nil {
		c.done <- badRequest("%s", copies.Brief(err))
		return nil
	}
	replaced, err := copies.Encode(l.Claim(), version, now, old)
	if err == nil {
		err = c.Keep(c.cfg.Engine.RoomsContext(), c.cfg.Copies, replaced)
	}
	if err != nil {
		c.done <- err
		return nil
	}
	return body
}

// encodeDraft returns the body of a checkpoint with the new state, if the store would take that.
func (c *stateImport) encodeDraft(l engine.Loop, now time.Time, version uint32) ([]byte, error) {
	if err := c.Draft.Replaces(l.Actor().Game()); err != nil {
		return nil, err
	}
	body, cut, err := l.Actor().Encoder().EncodeDraft(c.Draft)
	if err != nil {
		return nil, err
	}
	next, err := copies.Encode(l.Claim(), version, now, body)
	switch limit := c.cfg.CheckpointBytes; {
	case err != nil:
		return nil, err
	case isDurable(l.Instance) && len(next.Data) > limit:
		return nil, fmt.Errorf("the checkpoint would have %d bytes, and the limit of --checkpoint-bytes is %d", len(next.Data), limit)
	case cut.StateVersion() != version:
		return nil, errors.New("the state version has just been confirmed: retry")
	}
	return body, nil
}

func (c *stateImport) Started(next engine.Instance, err error) {
	if err != nil {
		c.Kept.Withdraw(c.cfg.Engine.RoomsContext())
		c.done <- badRequest("the room does not start with this state, so nothing has changed: %s", copies.Brief(err))
		return
	}
	c.next = &next
	next.Log().Info().Str("field", c.Order.Field).Int("changes", c.Result.Count).Msg("operator replaced the room's state")
	c.done <- nil
}
