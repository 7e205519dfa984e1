package game

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/internal/base/state/document"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/kind/gamedata"
	"github.com/limpet-games/limpet/rooms/internal/kind/gametable"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
)

// The room of a table saves only its edits, so that all other values follow the defaults of whichever build reads them. Its
// handler has the resulting value too. Operators and tests read and write that value, and never the edits.

// IsTable reports whether a kind is that of a rooms.Table.
func IsTable(k *rooms.Kind) (is bool) {
	if !slices.Equal(k.Names, []string{gametable.RoomName}) {
		return false
	}
	defer func() { _ = recover() }() // the start of a room reports a panic in New
	return Is[gametable.Handler](k.New())
}

// table returns the parts of a table's handler.
func (g *Game) table() (_ gametable.Parts, isTable bool) {
	h, isTable := g.Handler.(gametable.Handler)
	if !isTable {
		return gametable.Parts{}, false
	}
	return h.Table(), true
}

// Editable returns what operators know as the state, with its form. That is the state itself, or the value of a table.
func (g *Game) Editable() (form codec.Form, state any) {
	if t, isTable := g.table(); isTable {
		return codec.FormOf(t.Value), t.Value
	}
	if g.State == nil {
		return form, nil
	}
	return g.Form.Form, g.State
}

// Stored returns the value in which the room's stored data has the game's types.
func (g *Game) Stored() any {
	t, isTable := g.table()
	switch {
	case !isTable:
		return g.State
	case len(t.State.Edits) > 0:
		return t.Value
	}
	return t.State
}

// CheckTable returns the error of a table's method Check. It returns nil for other handlers.
func (g *Game) CheckTable() (err error) {
	defer catch(&err)
	t, _ := g.table()
	if c, has := t.Value.(interface{ Check() error }); has {
		return c.Check()
	}
	return nil
}

// checkTableKind returns an error if the kind of a new handler is a table that would not work.
func (g *Game) checkTableKind(k rooms.Kind) error {
	t, isTable := g.table()
	if !isTable {
		return nil
	}
	pointer := reflect.TypeOf(t.Value)
	_, hasCheck := pointer.MethodByName("Check")
	_, checks := t.Value.(interface{ Check() error })
	keepsRoom := k.Name == t.Name && slices.Equal(k.Names, []string{gametable.RoomName}) && k.EmptyAfter == rooms.ForEver
	keepsStorage := k.Durability == rooms.Checkpoint(gametable.SaveInterval) && k.StateVersion == 0 && (k.KeepFor == 0 || k.KeepFor == rooms.ForEver)
	switch {
	case !keepsRoom || !keepsStorage:
		return errors.New("change only Obsolete, Constants and Placement in the kind of a table")
	case pointer.Elem().Kind() != reflect.Struct:
		return fmt.Errorf("the table has the type %s: want a struct", pointer.Elem())
	case hasCheck && !checks:
		return fmt.Errorf("the method Check of %s would never be called: want Check() error", pointer.Elem())
	}
	var omitted []string
	for _, o := range codec.FormOf(t.Value).Omissions(validOnlyInCalls) {
		omitted = append(omitted, o.String())
	}
	if len(omitted) > 0 {
		return fmt.Errorf("a part of the table cannot be edited: %s", joinSome(omitted, "; "))
	}
	if _, err := g.Document(codec.ExportOptions{}); err != nil {
		return fmt.Errorf("the table's defaults cannot be edited: %w", err)
	}
	if err := g.CheckTable(); err != nil {
		return fmt.Errorf("the table's defaults fail its Check: %w", err)
	}
	return nil
}

// defaults returns a new handler's value as a document.
func (g *Game) defaults() (any, error) {
	var fresh Game
	if err := fresh.Make(g.kind); err != nil {
		return nil, err
	}
	return fresh.Document(codec.ExportOptions{})
}

// noteEdits sets a table's state from its value. It does nothing for other handlers. See document.Overrides for earlier.
func (g *Game) noteEdits(earlier []document.Override) error {
	t, isTable := g.table()
	if !isTable {
		return nil
	}
	defaults, err := g.defaults()
	if err != nil {
		return err
	}
	doc, err := g.Document(codec.ExportOptions{})
	if err == nil {
		t.State.Edits = document.Overrides(defaults, doc, earlier)
	}
	return err
}

// Replaces tells a draft whose state it replaces. A table thus keeps an edit that a deploy has made the default, for a rollback.
func (d *Draft) Replaces(old *Game) error {
	if t, isTable := old.table(); isTable {
		return d.game.noteEdits(t.State.Edits)
	}
	return nil
}

// readTable is readState for a table.
func (g *Game) readTable(t gametable.Parts, s State, obsolete []string) error {
	form, value := g.Editable()
	if s.document != nil { // an export has the value
		lost, err := gamedata.Split(gamedata.Decode(stateSource{s, form}, value, StateName, obsolete))
		if err = errors.Join(err, g.noteEdits(nil)); err == nil && lost != nil {
			return lost
		}
		return err
	}
	if err := gamedata.Decode(stateSource{s, g.Form.Form}, g.State, StateName, nil); err != nil || len(t.State.Edits) == 0 {
		return err
	}
	return gamedata.Decode(editSource{g, t.State.Edits}, value, StateName, obsolete)
}

// editSource has the edits of a table whose value still has its defaults.
type editSource struct {
	game  *Game
	edits []document.Override
}

// DecodeInto implements gamedata.Source. It drops the edits that it does not read, as a load drops such data from any state.
func (s editSource) DecodeInto(any) (unread []string, err error) {
	g := s.game
	doc, err := g.Document(codec.ExportOptions{})
	if err != nil {
		return nil, err
	}
	var zeros []document.Override // a zero is no loss in a state, but here it has replaced a default
	for _, e := range s.edits {
		switch err := e.Apply(doc); {
		case errors.Is(err, document.ErrMissing):
			unread = append(unread, "."+e.Path.String())
		case err != nil:
			return nil, err
		default:
			if v, _ := document.Parse([]byte(e.Value)); !codec.DocumentHasData(v) { // Apply has parsed it too
				zeros = append(zeros, e)
			}
		}
	}
	more, err := g.readValue(doc)
	if err != nil {
		unread = append(unread, g.dropMisfits(doc)...)
		more, err = g.readValue(doc)
	}
	if err == nil && len(zeros) > 0 {
		doc, err = g.Document(codec.ExportOptions{})
	}
	if err != nil {
		return nil, err
	}
	unread = append(unread, more...)
	for _, e := range zeros {
		if !e.HasPlaceIn(doc) {
			unread = append(unread, "."+e.Path.String())
		}
	}
	if len(unread) > 0 {
		err = g.noteEdits(s.edits)
	}
	return unread, err
}

// readValue sets a table's value from a document, unless that fails. It returns the paths that have no place.
func (g *Game) readValue(doc any) (unread []string, err error) {
	var fresh Game
	if err := fresh.Make(g.kind); err != nil {
		return nil, err
	}
	form, value := fresh.Editable()
	if unread, err = (stateSource{State{document: doc}, form}).DecodeInto(value); err == nil {
		_, own := g.Editable()
		reflect.ValueOf(own).Elem().Set(reflect.ValueOf(value).Elem())
	}
	return unread, err
}

// dropMisfits removes the fields from a table's document whose values do not fit their types, and returns their paths. It
// changes the table's value.
func (g *Game) dropMisfits(doc any) (unread []string) {
	fields, _ := doc.(map[string]any)
	for name, v := range fields {
		if _, err := g.readValue(map[string]any{name: v}); err != nil {
			delete(fields, name)
			unread = append(unread, "."+name)
		}
	}
	slices.Sort(unread)
	return unread
}

// TableValue returns the value in a table's draft, which must not be used afterwards.
func (d *Draft) TableValue() (_ gametable.Value, err error) {
	defer catch(&err)
	form, value := d.game.Editable()
	encoded, marks, err := form.Append(nil, value)
	if err != nil {
		return gametable.Value{}, err
	}
	kind := d.game.kind
	return gametable.Value{Shared: value, Copy: func() any {
		own := kind.New().(gametable.Handler).Table().Value // for the fields that are not saved
		if err := gamedata.Decode(stateSource{State{cbor: encoded, marks: &marks}, form}, own, StateName, nil); err != nil {
			panic(fmt.Errorf("copy table %s: %w", kind.Name, err))
		}
		return own
	}}, nil
}

// DefaultDraft returns the state of a new room.
func DefaultDraft(k *rooms.Kind) (*Draft, error) {
	d := new(Draft)
	return d, d.game.Make(k)
}

// maxFieldsRefused limits the fields that CheckChange names.
const maxFieldsRefused = 3

// CheckChange returns an error that names the changed fields, if they have made a table fail its Check.
func (d *Draft) CheckChange(diff document.Difference) error {
	if diff.Count == 0 {
		return nil
	}
	err := d.game.CheckTable()
	if err == nil {
		return nil
	}
	var fields []string
	for _, c := range diff.Changes[:min(len(diff.Changes), maxFieldsRefused)] {
		fields = append(fields, c.Field)
	}
	if more := diff.Count - len(fields); more > 0 {
		fields = append(fields, fmt.Sprintf("and %d more", more))
	}
	return fmt.Errorf("the game refuses the change of %.300s: %w", strings.Join(fields, ", "), err)
}
