package stored

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"

	"github.com/limpet-games/limpet/internal/base/state/document"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/game"
	"github.com/limpet-games/limpet/rooms/internal/manage/copies"
	"github.com/limpet-games/limpet/rooms/internal/save/batch"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
	"github.com/limpet-games/limpet/wire"
)

// Import is an order to replace a room's state, whether the room is live or stored.
type Import struct {
	Order api.ImportOrder
	Form  codec.ExportOptions // for the room's state in CompareWith
	field document.Path
	value any // of Order.State

	// CompareWith sets these.
	Result api.Imported
	Draft  *game.Draft
	edit   document.Edit // from the room's whole state to the draft

	// Kept is set by Keep. Whoever learns the outcome confirms or withdraws it.
	Kept *copies.PendingEdit
}

// ErrImportUnknown is the error of an import whose outcome is not known.
var ErrImportUnknown = &wire.Error{Code: wire.CodeTimeout, Text: "the import was not confirmed, and may have taken effect: see limpet ps, and export the room"}

// NewImport parses an order.
func NewImport(o api.ImportOrder) (c *Import, err error) {
	c = &Import{Order: o, Form: copies.AsDocument()}
	if c.field, err = document.ParsePath(o.Field); err != nil {
		return nil, badRequest("%v", err)
	}
	size := document.ParsedBytes(o.State)
	if o.Edit != nil {
		size = parsedBytes(*o.Edit)
	}
	if err := c.Form.Check(size); err != nil {
		return nil, badRequest("%v", err)
	}
	if o.Edit != nil {
		return c, nil
	}
	if c.value, err = document.Parse(o.State); err != nil {
		return nil, badRequest("state: %v", err)
	}
	return c, nil
}

// parsedBytes estimates the memory of an edit's larger document.
func parsedBytes(e document.Edit) int {
	return max(document.ParsedBytes(e.Before), document.ParsedBytes(e.After))
}

// CompareWith makes the draft from a room's state, and lists the changes.
func (c *Import) CompareWith(k *rooms.Kind, old any) error {
	o := c.Order
	if o.Version != nil && *o.Version != k.StateVersion {
		return badRequest("the state has version %d, and the room's build has version %d: export it again", *o.Version, k.StateVersion)
	}
	replaced, _ := c.field.Get(old) // a new key has the revision of null
	c.Result = api.Imported{Room: o.Room, Revision: document.Revision(document.Encode(replaced))}
	value, err := c.replacement(replaced)
	if err != nil {
		return err
	}
	next, err := c.field.With(old, value)
	if err == nil {
		c.Draft, err = game.NewDraft(k, next)
	}
	if err == nil {
		next, err = c.Draft.Document(c.Form)
	}
	if err != nil {
		return badRequest("%s", copies.Brief(err))
	}
	c.Result.Difference, c.edit = document.Compare(nil, old, next), document.NewEdit(old, next)
	if err := c.Draft.CheckChange(c.Result.Difference); err != nil {
		return badRequest("%s", copies.Brief(err))
	}
	return nil
}

// replacement returns the new value of the order's field, or the conflict with its current one.
func (c *Import) replacement(current any) (any, error) {
	o := c.Order
	if o.Edit == nil {
		asksForRevision := o.DryRun && o.Revision == ""
		if !o.Force && !asksForRevision && o.Revision != c.Result.Revision {
			return nil, wire.Refuse(wire.CodeRoomExists, "the state has changed since it was read: read it again, or force the import")
		}
		return c.value, nil
	}
	merged, err := o.Edit.Apply(current, o.Force)
	if errors.As(err, new(document.ConflictError)) {
		return nil, wire.Refuse(wire.CodeRoomExists, err.Error())
	} else if err != nil {
		return nil, badRequest("state: %v", err)
	}
	return merged, nil
}

// Keep keeps a copy of the data that the import replaces. It records the import as a change, unless it is part of one.
func (c *Import) Keep(ctx context.Context, keeper *copies.Keeper, replaced api.StoredCopy) error {
	change := api.Change{ID: c.Order.Change}
	edit, err := json.Marshal(c.edit)
	if err == nil && change.ID == "" {
		change, err = record(ctx, keeper, c.asChange())
	}
	if err == nil {
		c.Kept, err = keeper.BeforeEdit(ctx, change.ID, replaced, edit)
	}
	if err != nil {
		return wire.Refuse(wire.CodeUnavailable, "failed to keep the previous state, so nothing has changed: "+copies.Brief(err))
	}
	return nil
}

func record(ctx context.Context, keeper *copies.Keeper, change api.Change) (api.Change, error) {
	ctx, cancel := context.WithTimeout(ctx, batch.Timeout)
	defer cancel()
	return keeper.Record(ctx, change)
}

// asChange returns the record of an import that is a change of its own.
func (c *Import) asChange() api.Change {
	change := api.Change{Action: "import", Rooms: c.Order.Room, Count: 1, Field: c.Order.Field}
	if c.Order.Edit != nil {
		change.Action = "edit"
	}
	if fields, err := c.edit.Fields(1); err == nil && len(fields) == 1 {
		change.Field = cmp.Or(change.Field, fields[0].String())
	}
	return change
}
