package cli

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/state/document"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/restore"
	"github.com/limpet-games/limpet/wire"
)

// set takes its value as JSON if that fits the field, and otherwise as a string, whose quotes the shell has removed.
func (d *dataCommand) set(ctx context.Context, operands []string) error {
	value := operands[2]
	o := api.ImportOrder{Room: restore.UserRoom(operands[0]), Field: operands[1], State: []byte(value)}
	asText := o
	asText.State = document.Encode(value)
	planOf := func(o api.ImportOrder) *restore.Plan {
		p := restore.EmptyPlan(d.reader(), d.request(""))
		p.Check(ctx, o)
		return p
	}
	fails := func(p *restore.Plan) bool { return len(p.Report().Failed) > 0 }
	doc, notJSON := document.Parse(o.State)
	if notJSON != nil {
		p := planOf(asText)
		if strings.ContainsAny(value, `{["`) && fails(p) {
			return fmt.Errorf("VALUE: %w", notJSON)
		}
		return d.apply(ctx, p)
	}
	p := planOf(o)
	if _, quoted := doc.(string); !quoted && fails(p) {
		if other := planOf(asText); !fails(other) {
			p = other
		}
	}
	return d.apply(ctx, p)
}

// try is the dry run of an import.
func (d *dataCommand) try(ctx context.Context, o api.ImportOrder) (api.Imported, error) {
	o.DryRun, o.Force = true, d.force
	if err := admin.CheckImportSize(o); err != nil {
		return api.Imported{}, err
	}
	return admin.ImportState.Call(ctx, &d.Client, o)
}

func (d *dataCommand) importFile(ctx context.Context, operands []string) error {
	file := operands[0]
	if file == "-" && !d.yes && !d.dryRun {
		return errors.New("standard input cannot answer the prompt too: add --yes or --dry-run")
	}
	all, err := readStates(file, d.std.In)
	if err != nil {
		return err
	}
	var into string // if the state goes to another room than its own
	if len(operands) > 1 {
		into = restore.UserRoom(operands[1])
	}
	switch from := all[0].Room; {
	case into == "" && from == "":
		return fmt.Errorf(`%s has no "room" and "state": name the room after the file`, file)
	case into == "":
	case len(all) > 1:
		return fmt.Errorf("%s has several rooms: use limpet data restore %s --from %[1]s", file, operands[1])
	case into == from:
		into = ""
	case from != "" && wire.RoomID(from).Kind() != wire.RoomID(into).Kind():
		return fmt.Errorf("%s has %s, which is not of the kind of %s", file, from, operands[1])
	}
	hasEdits := slices.ContainsFunc(all, func(s fileState) bool { return s.edited() })
	replaces := into != "" || (d.force && !hasEdits)

	p := restore.EmptyPlan(d.reader(), d.request(""))
	restore.Each(ctx, d.reader(), all, "checked", func(s fileState) {
		var o api.ImportOrder
		var err error
		switch {
		case replaces || s.Revision == "":
			o, err = s.replacement(d.field)
		case len(all) > 1 && !s.edited():
			p.CountUnchanged()
			return
		default:
			o, err = d.editOf(ctx, s, len(all) == 1)
		}
		if into != "" {
			o.Room, o.Source = into, s.Room
		}
		if err != nil {
			p.Fail(o.Room, err)
			return
		}
		p.Check(ctx, o)
	})
	if d.force && !replaces {
		d.noteLeftAlone(ctx, file, all, p.Report())
	}
	return d.apply(ctx, p)
}

// noteLeftAlone names the rooms that will still differ from a file after its edits, because the game has changed them since
// the export. An operator may expect --force to reset them.
func (d *dataCommand) noteLeftAlone(ctx context.Context, file string, all []fileState, planned *restore.Report) {
	edits := map[string]document.Difference{}
	for _, r := range planned.Rooms {
		edits[r.Room] = r.Difference
	}
	var mu sync.Mutex
	left := map[string][]string{} // rooms with a field, by kind
	restore.Each(ctx, d.reader(), all, "compared", func(s fileState) {
		if field := d.leftAlone(ctx, s, edits[s.Room]); field != "" {
			mu.Lock()
			defer mu.Unlock()
			kind := wire.RoomID(s.Room).Kind()
			left[kind] = append(left[kind], fmt.Sprintf("%s (%s)", s.Room, field))
		}
	})
	if file == "-" {
		file = "FILE"
	}
	options := "--from " + shellWord(file)
	if d.field != "" {
		options += " --field " + shellWord(d.field)
	}
	for _, kind := range slices.Sorted(maps.Keys(left)) {
		target := kind
		if len(all) == 1 {
			target = all[0].Room
		}
		d.notef("This writes only the values that were edited in the file, and leaves alone what has changed since the export in %s. "+
			"To reset that too, run: limpet data restore %s %s", someOf(left[kind]), target, options)
	}
}

// leftAlone names the values in which a room differs from its export, apart from an edit's, or returns "".
func (d *dataCommand) leftAlone(ctx context.Context, s fileState, edit document.Difference) string {
	if s.Revision == "" { // it replaces the state
		return ""
	}
	o, err := s.replacement(d.field)
	var whole api.Imported
	if err == nil {
		whole, err = d.try(ctx, o)
	}
	if err != nil { // a restore would not reset the room either
		return ""
	}
	var fields []string
	for _, c := range whole.Changes {
		if !slices.Contains(edit.Changes, c) {
			fields = append(fields, cmp.Or(c.Field, "state"))
		}
	}
	return someOf(fields)
}

// replacement returns the order that replaces a field, or the whole state, whatever it is now.
func (s fileState) replacement(field string) (api.ImportOrder, error) {
	err := s.narrow(field)
	o := api.ImportOrder{Room: s.Room, Field: s.Field, Version: s.Version, State: s.State}
	if s.Room != "" {
		o.AsOf = s.AsOf()
	}
	return o, err
}

// editOf returns the order that applies what was edited in an export.
func (d *dataCommand) editOf(ctx context.Context, s fileState, alone bool) (api.ImportOrder, error) {
	before, known := s.base()
	if !known {
		return d.replacementIfUnchanged(ctx, s)
	}
	o := api.ImportOrder{Room: s.Room, Field: s.Field, Version: s.Version, AsOf: s.AsOf()}
	edit, err := s.edit(before, d.field)
	if err != nil {
		return o, err
	}
	o.Edit = &edit
	would, err := d.try(ctx, o)
	tooLarge := max(len(edit.Before), len(edit.After)) > api.MaxStateBytes
	// If the only room of a file has nothing to apply, the operator should learn whether it has changed.
	stale := alone && !d.force && err == nil && would.Count == 0
	if stale && !bytes.Equal(edit.Before, edit.After) && would.Revision != s.Revision {
		return o, errors.New("the state has changed since the export, and has the edited values already")
	}
	if tooLarge || stale {
		return d.replacementIfUnchanged(ctx, s)
	}
	return o, nil // the plan reports a conflict
}

// edit returns the changes in a field, or in the whole state, since it was exported.
func (s fileState) edit(before any, field string) (document.Edit, error) {
	after, err := document.Parse(s.State)
	if err != nil {
		return document.Edit{}, err
	}
	edit := document.NewEdit(before, after)
	if s.Field != "" {
		return edit, s.narrow(field) // which must name the same field
	}
	path, err := document.ParsePath(field)
	if err != nil {
		return edit, err
	}
	if _, isNew := path.Get(before); isNew != nil {
		if _, err := path.Get(after); err != nil {
			return edit, err
		}
	}
	return edit.Only(path)
}

// replacementIfUnchanged is for an export whose edit is unknown. All that was exported must then be unchanged.
func (d *dataCommand) replacementIfUnchanged(ctx context.Context, s fileState) (api.ImportOrder, error) {
	o, err := s.replacement(d.field)
	if err != nil || d.force {
		return o, err
	}
	now, err := admin.ExportState.Call(ctx, &d.Client, api.ExportOrder{Room: s.Room, Field: s.Field})
	if err != nil {
		return o, err
	}
	if now.Revision != s.Revision {
		return o, errors.New("the state has changed since it was read: read it again, or force the import")
	}
	current := fileState{Exported: now}
	if err := current.narrow(d.field); err != nil && !errors.Is(err, document.ErrMissing) { // a new key is null
		return o, err
	}
	o.Revision = cmp.Or(current.Revision, document.Revision(current.State))
	o.AsOf = time.Time{} // the file is an edit of the current state
	return o, nil
}

// shellWord quotes a word of a command line, unless it is plain.
func shellWord(word string) string {
	if !strings.ContainsAny(word, " \t\"'`$&|;<>()*?[]{}#!") {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
