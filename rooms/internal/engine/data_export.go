package engine

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/reason"
	"github.com/limpet-games/limpet/internal/state/document"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// Data implements api.Data. Its methods are safe for concurrent use.
type Data struct {
	cfg       *Config
	kinds     map[string]rooms.Kind // all that the program serves
	commands  *Commands
	stored    *StoredRooms
	originals *Originals
	versions  *Versions
}

var _ api.Data = (*Data)(nil)

func badRequest(format string, args ...any) error {
	return wire.Refuse(wire.CodeBadRequest, fmt.Sprintf(format, args...))
}

// exportError returns the response for a live room whose state cannot be read.
func exportError(err error) error {
	if errors.Is(err, actor.ErrNoState) {
		return reason.Refuse(reason.NoState)
	}
	return badRequest("%s", brief(err))
}

func (d *Data) kind(name string) (*rooms.Kind, error) {
	k, ok := d.kinds[name]
	if !ok {
		return nil, wire.Refuse(wire.CodeUnknownKind, fmt.Sprintf("this build has no kind %q", name))
	}
	return &k, nil
}

// Export implements api.Data.
func (d *Data) Export(ctx context.Context, o api.ExportOrder) (s api.Exported, err error) {
	id := wire.RoomID(o.Room)
	k, err := d.kind(id.Kind())
	if err != nil {
		return s, err
	}
	field, err := document.ParsePath(o.Field)
	if err != nil {
		return s, badRequest("%v", err)
	}
	s = api.Exported{Room: o.Room, Version: k.StateVersion}
	var doc any
	if o.From == "" && o.Backup == nil {
		c := &roomCommand{do: commandExport}
		if _, err := d.commands.command(ctx, id, c); err != nil {
			return s, err // the room may still write to c
		}
		doc = c.exported
	} else {
		l, err := callRetention(ctx, d.commands.operatorSlots, d.load, o)
		if err != nil {
			return s, err
		}
		if doc, err = d.read(k, l, &s); err != nil {
			return s, badRequest("read %s: %s", id, brief(err))
		}
	}
	if err := fillState(&s, field, doc); err != nil {
		return s, badRequest("%v", err)
	}
	return s, nil
}

// fillState sets the state of s to a field of doc.
func fillState(s *api.Exported, field document.Path, doc any) error {
	part, err := field.Get(doc)
	if err != nil {
		return err
	}
	if s.Field, s.State = field.String(), document.Encode(part); sentSize(s.State) > api.MaxStateBytes {
		return fmt.Errorf("state has %d bytes of JSON, and the limit is %d: select one field at a time", sentSize(s.State), api.MaxStateBytes)
	}
	s.Revision = document.Revision(s.State)
	return nil
}

// sentSize returns the size of JSON after encoding/json has escaped it for HTML.
func sentSize(text []byte) int {
	count := func(s string) int { return bytes.Count(text, []byte(s)) }
	return len(text) + (len(`\u003c`)-1)*(count("<")+count(">")+count("&"))
}

// load returns the stored room that an order selects.
func (d *Data) load(ctx context.Context, o api.ExportOrder) (l snapshot.LoadResult, err error) {
	id, store := wire.RoomID(o.Room), d.cfg.Store
	switch {
	case o.Backup != nil:
		store = backupStore{room: o.Backup}
		if d.cfg.Seal != nil {
			if store, err = d.cfg.Seal(store); err != nil {
				return l, err
			}
		}
	case o.From == api.FromKept, o.From == api.FromImport:
		all, err := d.originals.list(ctx, id, o.From == api.FromImport)
		if err != nil || len(all) == 0 {
			return l, cmp.Or[error](err, wire.Refuse(wire.CodeNoRoom, "no such copy of the room is kept"))
		}
		return all[0], nil
	case o.From != api.FromStore:
		return l, badRequest("from %.40q: want %s, %s or %s", o.From, api.FromStore, api.FromKept, api.FromImport)
	}
	all, err := store.Load(ctx, []wire.RoomID{id})
	if err != nil {
		return l, err
	}
	if all[0].Closed {
		return l, snapshot.ErrNoRoom
	}
	return all[0], all[0].Err
}

// backupStore is a store that can only load one room.
type backupStore struct {
	snapshot.Store
	room *api.StoredCopy
}

func (s backupStore) Load(context.Context, []wire.RoomID) ([]snapshot.LoadResult, error) {
	return []snapshot.LoadResult{{Claim: s.room.Claim, Data: s.room.Data, Journal: s.room.Journal, Note: s.room.Note}}, nil
}

var errNeverSaved = errors.New("room has not been saved yet")

// read returns the state of a stored room, and sets the time and the losses of s.
func (d *Data) read(k *rooms.Kind, l snapshot.LoadResult, s *api.Exported) (any, error) {
	lost := (*actor.Losses)(&s.Lost)
	if len(l.Journal.Entries) > 0 {
		a, err := d.replay(wire.RoomID(s.Room), l, lost)
		if err != nil {
			return nil, err
		}
		s.Saved = a.Now()
		return a.Document()
	}
	if l.Data == nil {
		return nil, errNeverSaved
	}
	head, state, err := snapshot.Decode(l.Data, k.Name, 0)
	if err != nil {
		return nil, err
	}
	at, body, err := openState(state)
	if err != nil {
		return nil, err
	}
	s.Saved = at.UTC()
	draft, err := actor.ReadDraft(k, body, head.StateVersion, lost)
	if err != nil {
		return nil, err
	}
	return draft.Document()
}

// replay restores a stored room for inspection.
func (d *Data) replay(id wire.RoomID, l snapshot.LoadResult, lost *actor.Losses) (*actor.Room, error) {
	if o, archived := snapshot.ReadOrigin(l.Note); archived {
		id = o.Room
	}
	if _, err := d.kind(id.Kind()); err != nil {
		return nil, err
	}
	return LoadStored(d.kinds, id, l, lost, nil)
}

// brief returns an error's text without the stack trace that may follow it.
func brief(err error) string {
	line, _, _ := strings.Cut(err.Error(), "\n")
	return wire.Clip(line, 1000)
}
