package roomtest

import (
	"bytes"
	"context"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/limpet-games/limpet/internal/base/state/document"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/game"
	"github.com/limpet-games/limpet/rooms/internal/kind/gametable"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
	"github.com/limpet-games/limpet/wire"
)

// SetTable changes a table, as a designer does. edit gets a copy of the current value, and all rooms read the result at once.
// The test fails if the table's Check refuses it, or if the world lacks the table's kind.
//
//	w.SetTable(game.Prices, func(b *game.Balance) { b.WinGold = 40 })
func (w *World) SetTable[V any](t *rooms.Table[V], edit func(*V)) {
	w.t.Helper()
	old := w.tableOf(t)
	w.checkTable(old)
	value, ok := old.Copy().(*V)
	if !ok {
		w.t.Fatalf("the test's table %s has a %T, not a %T", t.Name(), old.Shared, value)
	}
	edit(value)
	d, err := old.draftWith(value)
	if err != nil {
		w.t.Fatalf("set table %s: %v", t.Name(), err)
	}
	rt := w.byID[wire.Room(t.Name(), gametable.RoomName)]
	if rt == nil {
		w.useTable(old.kind, d)
		return
	}
	rt.load()
	rt.save()
	if rt.saved, err = d.Into(rt.saved); err != nil {
		w.t.Fatalf("set table %s: %v", t.Name(), err)
	}
	w.useTable(old.kind, d)
	rt.Crash()
}

// SetTable is like [World.SetTable]. A room from [New] needs no kind for that, and begins with each table's defaults.
func (rt *Room) SetTable[V any](t *rooms.Table[V], edit func(*V)) {
	rt.t.Helper()
	rt.w.SetTable(t, edit)
}

// Context returns a context in which [rooms.Table.FromContext] reads the world's tables, for a test of an HTTP route.
func (w *World) Context() context.Context {
	return gametable.NewContext(context.Background(), tableReader{w: w})
}

// sharedTable is the value of a table that all rooms of a world read.
type sharedTable struct {
	gametable.Value
	kind    *rooms.Kind
	form    codec.Form
	encoded []byte      // Shared, before any room had it
	read    atomic.Bool // by the game
	misused bool        // that has been reported
}

// draftWith returns the table with another value, if an operator could import that.
func (t *sharedTable) draftWith(value any) (*game.Draft, error) {
	old, err := t.form.Export(t.Shared, codec.ExportOptions{})
	if err != nil {
		return nil, err
	}
	next, err := t.form.Export(value, codec.ExportOptions{})
	if err != nil {
		return nil, err
	}
	d, err := game.NewDraft(t.kind, next)
	if err != nil {
		return nil, err
	}
	return d, d.CheckChange(document.Compare(nil, old, next))
}

// tableOf returns a table's current value. It panics as on a host if the world lacks its kind.
func (w *World) tableOf(d gametable.Declaration) *sharedTable {
	w.t.Helper()
	if w.tables[d.Name()] == nil && w.lone() {
		w.loadTable(checkKind(w.t, d.(interface{ Kind() rooms.Kind }).Kind()), nil)
	}
	if w.tables[d.Name()] == nil {
		gametable.Values{}.Get(d)
	}
	return w.tables[d.Name()]
}

// loadTable takes a table from the body of its room's checkpoint, or its defaults if that is nil. It ignores other kinds.
func (w *World) loadTable(k rooms.Kind, body []byte) {
	w.t.Helper()
	if !game.IsTable(&k) {
		return
	}
	d, err := game.DefaultDraft(&k)
	if body != nil {
		d, err = game.ReadDraft(&k, body, k.StateVersion, nil)
	}
	if err == nil {
		err = new(d.Game()).CheckTable()
	}
	if err != nil {
		w.t.Fatalf("load table %s: %v", k.Name, err)
	}
	w.useTable(&k, d)
}

func (w *World) useTable(k *rooms.Kind, d *game.Draft) {
	w.t.Helper()
	v, err := d.TableValue()
	t := &sharedTable{Value: v, kind: k}
	if err == nil {
		t.form = codec.FormOf(v.Shared)
		t.encoded, _, err = t.form.Append(nil, v.Shared)
	}
	if err != nil {
		w.t.Fatalf("table %s: %v", k.Name, err)
	}
	if w.tables == nil {
		w.tables = map[string]*sharedTable{}
	}
	w.tables[k.Name] = t
	if test, ok := w.t.(interface{ Cleanup(func()) }); ok {
		test.Cleanup(func() { w.checkTable(t) })
	}
}

// tableReader implements gametable.Source and gametable.Set for a room or, if that is nil, for a context.
type tableReader struct {
	w  *World
	rt *Room
}

func (r tableReader) Tables() gametable.Set { return r }

func (r tableReader) Get(d gametable.Declaration) gametable.Value {
	t := r.w.tableOf(d)
	t.read.Store(true)
	if r.rt != nil {
		r.rt.readTable = true
	}
	return t.Value
}

// A check takes time in proportion to the table and the state. So after a world's first events that read a table, only every
// few are followed by one, and fewer for a large table. What a check finds usually lasts until the next, or the test's end.
const (
	tableChecksAlways = 16
	tableBytesPerSkip = 1 << 10
)

// watchTables follows an event of the room.
func (rt *Room) watchTables() {
	rt.t.Helper()
	w := rt.w
	if !rt.readTable {
		return
	}
	rt.readTable = false
	w.tableReads++
	for _, name := range slices.Sorted(maps.Keys(w.tables)) {
		t := w.tables[name]
		if w.tableReads <= tableChecksAlways || w.tableReads%(tableChecksAlways+len(t.encoded)/tableBytesPerSkip) == 0 {
			w.checkTable(t, rt)
		}
	}
}

// checkTable fails the test if a table has been changed, or if the state of some rooms has a part of it. The default is all rooms.
func (w *World) checkTable(t *sharedTable, holders ...*Room) {
	w.t.Helper()
	if !t.read.Load() || t.misused {
		return
	}
	if now, _, err := t.form.Append(nil, t.Shared); err != nil || !bytes.Equal(now, t.encoded) {
		fields := strings.ReplaceAll(strings.Join(t.form.Differences(t.encoded, now), ", "), game.StateName+".", "")
		t.misused = true
		w.t.Errorf("the game has changed %s of table %s, which all rooms of a host share: change only the result of Copy", fields, t.kind.Name)
		return
	}
	if holders == nil {
		holders = w.rooms
	}
	for _, rt := range holders {
		if rt.actor == nil || rt.actor.Game().State == nil {
			continue
		}
		g := rt.actor.Game()
		if fields := g.Form.SharedWithOther(g.State, t.form, t.Shared); len(fields) > 0 {
			t.misused = true
			w.t.Errorf("room %s keeps a map, slice or pointer of table %s in %s, so a change there would show in all rooms: "+
				"take it from Copy instead of Get, or clone it", rt.ID(), t.kind.Name, strings.Join(fields, ", "))
			return
		}
	}
}
