package copies

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/limpet-games/limpet/internal/base/state/document"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/snapshot"
)

// This file decides what operators have repaired since a change, so that nothing is paid twice. It reads the edits that are
// stored with the room's copies, so it does not matter which command or route has made them:
//
//   - A restore of a deploy repairs the values that it has changed, in the spans that it has taken back.
//   - Any other edit repairs the values that it has changed, in all spans of deploys that began before it.
//   - An edit that takes another back cancels that one, value by value. It repairs only the spans that began in between.
//   - Whatever depends on an edit that is unconfirmed, unreadable or displaced is unsure.

// maxEditFields limits the values of one edit that are told apart.
const maxEditFields = 200

// laterEdit is an edit of a room after a change has touched it.
type laterEdit struct {
	index   int           // among the room's copies
	record  api.Change    // zero if it is not kept
	fields  []editedField // those that are not canceled
	reduced bool          // some are canceled
	cancels int           // the index of the edit that it takes back, or 0
}

type editedField struct {
	path   document.Path
	unsure bool
}

// cancel takes back the fields that an undo has changed.
func (e *laterEdit) cancel(undo *laterEdit) {
	undo.cancels = e.index
	var left []editedField
	for _, f := range e.fields {
		canceled := false
		for _, u := range undo.fields {
			if u.path.Overlaps(f.path) {
				certain := !u.unsure && len(u.path) <= len(f.path)
				canceled, f.unsure, e.reduced = canceled || certain, true, true
			}
		}
		if !canceled {
			left = append(left, f)
		}
	}
	e.fields = left
}

// roomPast is a room that the target of a search has touched.
type roomPast struct {
	*search
	trail
	room snapshot.Entry
	have []entry
}

// repairs returns api.RoomCopies.Restored.
func (p roomPast) repairs(ctx context.Context) (all []api.Restored) {
	first := p.ended
	if first < 0 && len(p.spans) > 0 {
		first = p.spans[0].from
	}
	if first < 0 {
		return nil
	}
	edits := p.editsAfter(ctx, first)
	if mayHaveDisplaced := len(edits) >= maxCopies-1; mayHaveDisplaced && !slices.ContainsFunc(p.have[:first+1], entry.hasEdit) {
		oldest := edits[0].index
		all = append(all, api.Restored{Before: p.have[oldest].Key, Spans: p.spansBefore(oldest), Unsure: true})
	}
	for _, e := range edits {
		all = append(all, p.repairsBy(e)...)
	}
	return all
}

// editsAfter returns the edits after a copy, the oldest first.
func (p roomPast) editsAfter(ctx context.Context, first int) (edits []*laterEdit) {
	for i, e := range p.have {
		if i > first && e.hasEdit() && !p.target.owns(e) {
			edits = append(edits, &laterEdit{index: i, record: p.records.get(e.Change), fields: p.editedFields(ctx, e)})
		}
	}
	for i, undo := range slices.Backward(edits) { // an undo that was undone cancels nothing
		for _, e := range edits[:i] {
			if p.have[e.index].Change == undo.record.Before {
				e.cancel(undo)
			}
		}
	}
	return edits
}

func (k *Keeper) editedFields(ctx context.Context, e entry) (fields []editedField) {
	var made document.Edit
	var paths []document.Path
	c, err := k.load(ctx, e)
	if err == nil {
		err = json.Unmarshal(c.Edit, &made)
	}
	if err == nil {
		paths, err = made.Fields(maxEditFields)
	}
	if err != nil { // the other rooms of the search must not fail
		k.cfg.Log.Warn().Err(err).Str("room", string(e.room)).Msg("failed to read an edit: restores skip the room")
		return []editedField{{unsure: true}}
	}
	for _, path := range paths {
		fields = append(fields, editedField{path, e.unconfirmed})
	}
	return fields
}

// repairsBy returns what one edit has repaired.
func (p roomPast) repairsBy(e *laterEdit) (all []api.Restored) {
	add := func(field string, spans []int, unsure bool) {
		all = append(all, api.Restored{Before: p.have[e.index].Key, Field: field, Action: e.record.Action, Spans: spans, Unsure: unsure})
	}
	unsure := slices.ContainsFunc(e.fields, func(f editedField) bool { return f.unsure })
	restores := e.record.Action == api.ActionRestore && p.target.ids[e.record.Before]
	if p.ended >= 0 { // only the return of the last state repairs that
		if forgotten := e.record.ID == ""; len(e.fields) > 0 && (restores || forgotten) {
			add(e.record.Field, nil, unsure || forgotten)
		}
		return all
	}
	spans := p.spansRepairedBy(e)
	within := slices.IndexFunc(p.spans, func(s span) bool { return s.contains(e.index) })
	blursSpan := within >= 0 && p.target.IsDeploy() && p.have[e.index].unconfirmed // its effect would count as the deploy's
	if blursSpan {
		spans = append(spans, within)
	}
	if len(spans) == 0 {
		return nil
	}
	for _, f := range e.fields {
		add(f.path.String(), spans, f.unsure)
	}
	if restores && within >= 0 && !e.reduced { // the span has gone on, and a repetition would take back the play since
		add(e.record.Field, []int{within}, unsure)
	}
	return all
}

// spansRepairedBy returns the indexes of the spans in which an edit has repaired its fields.
func (p roomPast) spansRepairedBy(e *laterEdit) []int {
	spans, takenBack := p.spansBefore(e.index), p.records.target(e.record.Before)
	switch {
	case e.cancels > 0:
		return slices.DeleteFunc(spans, func(i int) bool { return p.spans[i].from < e.cancels })
	case !p.target.IsDeploy():
		// Taking an undo back makes its change again, which any edit since may have made up for.
		isUndo := p.target.Before != "" && !p.records.get(p.target.Before).IsDeploy()
		if !isUndo && takenBack != p.target {
			return nil
		}
	case takenBack != nil && takenBack.IsDeploy():
		theirs := takenBack.trace(p.room, p.have[:e.index]).spans
		return slices.DeleteFunc(spans, func(i int) bool { return !slices.ContainsFunc(theirs, p.spans[i].overlaps) })
	}
	return spans
}

// spansBefore returns the indexes of the spans that began before a copy.
func (p roomPast) spansBefore(index int) (all []int) {
	for i, s := range p.spans {
		if s.from < index {
			all = append(all, i)
		}
	}
	return all
}
