package stored

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"

	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/base/state/document"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms/internal/actor/game"
	"github.com/limpet-games/limpet/rooms/internal/manage/copies"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// ReadLive returns the state of a room that the host runs, and sets NotBefore and Runtime of its export.
type ReadLive func(context.Context, *api.Exported, codec.ExportOptions) (state any, err error)

// ExportWith returns the state that an order selects. It calls live if that is the current one.
func (s *Rooms) ExportWith(ctx context.Context, o api.ExportOrder, live ReadLive) (e api.Exported, err error) {
	id := wire.RoomID(o.Room)
	k, err := s.cfg.Reader.Kind(id.Kind())
	if err != nil {
		return e, err
	}
	field, err := document.ParsePath(o.Field)
	if err != nil {
		return e, badRequest("%v", err)
	}
	e = api.Exported{Room: o.Room, Version: k.StateVersion}
	if o.WithEdit {
		c, err := call(ctx, s.cfg.Host, s.loadCopy, o)
		if err != nil || c.Edit != nil {
			e.Saved, e.Edit, e.Edited = c.Time, c.Edit, differenceOf(c.Edit)
			return e, err
		}
	}
	if o.WithOrder {
		if e.Order, err = game.FieldOrder(k); err != nil {
			return e, badRequest("%s", copies.Brief(err))
		}
	}
	form := copies.AsJSON(field)
	if isShownWhole(o) {
		form = copies.AsShown()
	}
	var doc any
	if o.From == "" && o.Backup == nil && o.Copy == "" {
		if doc, err = live(ctx, &e, form); err != nil {
			return e, err
		}
	} else {
		l, err := call(ctx, s.cfg.Host, s.load, o)
		if err != nil {
			return e, err
		}
		if err := CheckShown(o, snapshot.StateBytes(l.Data)); err != nil {
			return e, err
		}
		if doc, err = s.cfg.Reader.Read(k, l, &e, form); copies.IsTooLargeToShow(err) {
			return e, badRequest("%v", err)
		} else if err != nil {
			return e, badRequest("read %s: %s", id, copies.Brief(err))
		}
	}
	if err := copies.FillState(&e, field, doc); err != nil {
		return e, badRequest("%v", err)
	}
	return e, nil
}

// CheckShown refuses to show a whole room if its uncompressed checkpoint is too large for that. The console asks every few
// seconds, so such a room is not even decoded.
func CheckShown(o api.ExportOrder, checkpointBytes int) error {
	if isShownWhole(o) && checkpointBytes > api.MaxShownBytes {
		return badRequest("%s", reason.TextTooLargeToShow)
	}
	return nil
}

func isShownWhole(o api.ExportOrder) bool { return o.WithOrder && o.Field == "" }

// differenceOf lists the changes in a stored edit. It returns nil if that is invalid or too large, which an undo reports.
func differenceOf(stored json.RawMessage) *document.Difference {
	var e document.Edit
	if json.Unmarshal(stored, &e) != nil || copies.AsDocument().Check(parsedBytes(e)) != nil {
		return nil
	}
	before, after, err := e.Parse()
	if err != nil {
		return nil
	}
	return new(document.Compare(nil, before, after))
}

// load returns the stored room that an order selects.
func (s *Rooms) load(ctx context.Context, o api.ExportOrder) (l snapshot.LoadResult, err error) {
	switch {
	case o.Backup != nil:
		l, err = s.unseal(ctx, o.Backup)
	case o.Copy != "", o.From == api.FromImport:
		c, err := s.loadCopy(ctx, o)
		return c.Loaded(), err
	case o.From == api.FromStore:
		l, err = snapshot.LoadOne(ctx, s.cfg.Store, wire.RoomID(o.Room))
	default:
		err = badRequest("from %.40q: want %s or %s", o.From, api.FromStore, api.FromImport)
	}
	if l.Closed {
		return l, snapshot.ErrNoRoom
	}
	return l, cmp.Or(err, l.Err)
}

// loadCopy returns the copy that an order selects.
func (s *Rooms) loadCopy(ctx context.Context, o api.ExportOrder) (c copies.Copy, err error) {
	if o.Copy == "" {
		o.Copy, err = s.cfg.Copies.BeforeLatestEdit(ctx, wire.RoomID(o.Room))
	}
	if err == nil {
		c, err = s.cfg.Copies.Load(ctx, wire.RoomID(o.Room), o.Copy)
	}
	if errors.Is(err, snapshot.ErrNoCopy) {
		err = wire.Refuse(wire.CodeNoRoom, err.Error())
	}
	return c, err
}

// unseal opens a room from a backup with the host's keys.
func (s *Rooms) unseal(ctx context.Context, room *api.StoredCopy) (l snapshot.LoadResult, err error) {
	var store snapshot.Store = backupStore{room: room}
	if s.cfg.Seal != nil {
		if store, err = s.cfg.Seal(store); err != nil {
			return l, err
		}
	}
	all, err := store.Load(ctx, []wire.RoomID{room.Claim.Room})
	if err != nil {
		return l, err
	}
	return all[0], nil
}

// backupStore is a store that can only load one room.
type backupStore struct {
	snapshot.Store
	room *api.StoredCopy
}

func (s backupStore) Load(context.Context, []wire.RoomID) ([]snapshot.LoadResult, error) {
	return []snapshot.LoadResult{{Claim: s.room.Claim, Data: s.room.Data, Journal: s.room.Journal, Note: s.room.Note}}, nil
}

// Scan implements api.Data.
func (s *Rooms) Scan(ctx context.Context, o api.ScanOrder) (api.ScanPage, error) {
	return call(ctx, s.cfg.Host, s.cfg.Reader.Scan, o)
}
