package actor

import (
	"errors"
	"fmt"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/kind/gamedata"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
)

// ErrNoState means that a kind's handler has no State method.
var ErrNoState = errors.New("rooms of this kind have no state")

// Draft is a state in a handler that has not been started.
type Draft struct {
	game game
	from *saved // set by ReadDraft
}

// NewDraft returns the state that a room would have after it has imported a document and has been restored.
func NewDraft(k *rooms.Kind, doc any) (_ *Draft, err error) {
	defer catch(&err)
	var g game
	if err := g.make(*k); err != nil {
		return nil, err
	}
	if g.state == nil {
		return nil, ErrNoState
	}
	if err := g.form.Import(doc, g.state); err != nil {
		return nil, err
	}
	b, marks, err := g.form.Append(nil, g.state)
	if err != nil {
		return nil, err
	}
	d, lost, err := draftOf(k, savedState{cbor: b, marks: &marks}, k.StateVersion)
	if len(lost) > 0 {
		return nil, lost
	}
	return d, err
}

// FieldOrder returns codec.FieldOrder of a kind's state.
func FieldOrder(k *rooms.Kind) (_ []string, err error) {
	defer catch(&err)
	var g game
	if err := g.make(*k); err != nil {
		return nil, err
	}
	return codec.FieldOrder(g.state), nil
}

// ReadDraft returns the state in the body of a checkpoint, in the kind's state version. lost receives the parts that
// this build has no place for.
func ReadDraft(k *rooms.Kind, body []byte, version uint32, lost *Losses) (*Draft, error) {
	s, err := decodeCheckpoint(body)
	if err != nil {
		return nil, fmt.Errorf("decode checkpoint: %w", err)
	}
	state, version, missed := s.stateFor(k.StateVersion, version)
	d, unread, err := draftOf(k, state, version)
	lost.add(k, append(missed, unread...)...)
	if d != nil {
		d.from = s
	}
	return d, err
}

func draftOf(k *rooms.Kind, s savedState, version uint32) (*Draft, gamedata.Loss, error) {
	d := new(Draft)
	if err := d.game.make(*k); err != nil {
		return nil, nil, err
	}
	trial, lost, err := d.game.tryUpgrade(k, s, version)
	if trial != nil {
		d.game = *trial.game
	}
	return d, lost, err
}

// Document returns the state in the form of package document.
func (d *Draft) Document(o codec.ExportOptions) (any, error) { return d.game.document(o) }

func (g *game) document(o codec.ExportOptions) (doc any, err error) {
	if g.state == nil {
		return nil, ErrNoState
	}
	defer catch(&err)
	return g.form.Export(g.state, o)
}

// Encode is like r.Encode, with the draft in place of r's state.
func (d *Draft) Encode(r *Room) ([]byte, CheckpointMark, error) {
	defer func(own game) { r.game = own }(r.game)
	r.game = d.game
	if s := r.recorder(); s != nil { // the draft is no result of r
		r.journaled.results = nil
		defer func() { r.journaled.results = s }()
	}
	return r.Encode()
}

// Into returns the body of a checkpoint with the draft in place of its state.
func (d *Draft) Into(body []byte) (_ []byte, err error) {
	defer catch(&err)
	var fields map[int]rawState
	if err := decMode.Unmarshal(body, &fields); err != nil {
		return nil, fmt.Errorf("decode checkpoint: %w", err)
	}
	state, marks, err := d.game.form.Append(nil, d.game.state)
	if err != nil {
		return nil, err
	}
	if fields[marksKey], err = encMode.Marshal(marks); err != nil {
		return nil, err
	}
	fields[stateKey] = state
	delete(fields, newerKey)
	return encMode.Marshal(fields)
}

// Document returns the room's state in the form of package document. It counts as a call of the handler, which
// has hung only if it makes no progress.
func (r *Room) Document(o codec.ExportOptions) (any, error) {
	r.enter(nil, 0)
	defer r.guard()
	o.Progress = func() {
		if r.cfg.Calls != nil && r.cfg.Calls.End() {
			r.cfg.Calls.Begin()
		}
	}
	return r.game.document(o)
}
