package copies

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// PendingEdit is an edit that has its copy, but has not taken effect yet. Unless it is confirmed or withdrawn, restores
// report that they cannot tell whether it has. Its methods do nothing if it is nil, and outlast their context.
type PendingEdit struct {
	keeper *Keeper
	entry  entry
}

// BeforeEdit keeps the copy of a room that an operator's change is about to edit. It retries for up to two seconds.
func (k *Keeper) BeforeEdit(ctx context.Context, change string, room api.StoredCopy, edit json.RawMessage) (*PendingEdit, error) {
	if isEmpty(room) {
		return nil, nil
	}
	if err := checkID(change); err != nil {
		return nil, err
	}
	c := Copy{StoredCopy: room, Cause: api.CauseEdit, Change: change, Why: BeforeImport}
	if err := c.setEdit(edit); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, keepTimeout)
	defer cancel()
	have, err := k.awaitEntries(ctx, room.Claim.Room)
	if err != nil {
		return nil, err
	}
	e := nextEntry(c, have, k.now(), KeptFor)
	if err := k.write(ctx, e.mark([]byte{1})); err != nil { // first, because a batch is not atomic
		return nil, err
	}
	if err := k.put(ctx, e, c, have); err != nil {
		return nil, err
	}
	return &PendingEdit{k, e}, nil
}

// Confirm records that the edit is durable.
func (p *PendingEdit) Confirm(ctx context.Context) {
	p.settle(ctx, func(ctx context.Context) error { return p.keeper.write(ctx, p.entry.mark(nil)) })
}

// Withdraw deletes the copy of an edit that has certainly not taken effect.
func (p *PendingEdit) Withdraw(ctx context.Context) {
	p.settle(ctx, func(ctx context.Context) error {
		k := p.keeper
		if err := k.write(ctx, p.entry.inStore(nil)); err != nil {
			return err
		}
		return errors.Join(k.write(ctx, p.entry.mark(nil)), k.flagRefused(ctx, p.entry.Change))
	})
}

func (p *PendingEdit) settle(ctx context.Context, write func(context.Context) error) {
	if p == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), keepTimeout)
	defer cancel()
	if err := write(ctx); err != nil {
		p.keeper.cfg.Log.Warn().Err(err).Str("room", string(p.entry.room)).Msg("failed to record the outcome of an edit")
	}
}

// Refused records that a room has refused its part of a change before a copy was kept.
func (k *Keeper) Refused(ctx context.Context, change string) {
	if change == "" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, keepTimeout)
	defer cancel()
	if err := k.flagRefused(ctx, change); err != nil {
		k.cfg.Log.Warn().Err(err).Str("change", change).Msg("failed to record that an edit was refused")
	}
}

func (k *Keeper) flagRefused(ctx context.Context, change string) error {
	return k.changes.flag(ctx, change, func(c *api.Change) *bool { return &c.Refused })
}

// BeforeImport is the Why of the copy that an import keeps. It is stored, so it must not change.
const BeforeImport = "an operator has replaced its state"

// BeforeLatestEdit returns the key of the copy from before a room's latest edit, or snapshot.ErrNoCopy.
func (k *Keeper) BeforeLatestEdit(ctx context.Context, room wire.RoomID) (string, error) {
	all, _, err := k.withOriginals(ctx, room)
	for _, e := range slices.Backward(all) {
		if e.Cause == api.CauseEdit {
			return e.Key, nil
		}
	}
	return "", cmp.Or(err, snapshot.ErrNoCopy)
}
