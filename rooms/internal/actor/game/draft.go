package game

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/limpet-games/limpet/internal/base/state/document"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/kind/gamedata"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
)

// ErrNoState means that a kind's handler has no State method.
var ErrNoState = errors.New("rooms of this kind have no state")

// Draft is a state in a handler that has not been started.
type Draft struct {
	game Game
	from *checkpoint.Body // set by ReadDraft
}

// NewDraft returns the state that a room would have after it has imported a document and has been restored.
func NewDraft(k *rooms.Kind, doc any) (_ *Draft, err error) {
	defer catch(&err)
	var g Game
	if err := g.Make(k); err != nil {
		return nil, err
	}
	if g.State == nil {
		return nil, ErrNoState
	}
	form, state := g.Editable()
	if err := form.Import(doc, state); err != nil {
		return nil, err
	}
	if err := g.noteEdits(nil); err != nil {
		return nil, err
	}
	b, marks, err := g.Form.Append(nil, g.State)
	if err != nil {
		return nil, err
	}
	d, lost, err := draftOf(k, State{cbor: b, marks: &marks}, k.StateVersion)
	if len(lost) > 0 {
		return nil, lost
	}
	return d, err
}

// FieldOrder returns codec.FieldOrder of a kind's state.
func FieldOrder(k *rooms.Kind) (_ []string, err error) {
	defer catch(&err)
	var g Game
	if err := g.Make(k); err != nil {
		return nil, err
	}
	_, state := g.Editable()
	return codec.FieldOrder(state), nil
}

// FieldKinds returns a function that looks up a field in the type of a kind's state.
func FieldKinds(k *rooms.Kind) (func(document.Path) document.Kind, error) {
	var g Game
	if err := g.Make(k); err != nil {
		return nil, err
	}
	if g.State == nil {
		return nil, ErrNoState
	}
	form, _ := g.Editable()
	return form.KindAt, nil
}

// ReadDraft returns the state in the body of a checkpoint, in the kind's state version. lost receives the parts that
// this build has no place for.
func ReadDraft(k *rooms.Kind, body []byte, version uint32, lost *Losses) (*Draft, error) {
	s, err := checkpoint.Decode(body)
	if err != nil {
		return nil, fmt.Errorf("decode checkpoint: %w", err)
	}
	state, version, missed := StateIn(s, k.StateVersion, version)
	d, unread, err := draftOf(k, state, version)
	lost.Add(k, append(missed, unread...)...)
	if d != nil {
		d.from = s
	}
	return d, err
}

func draftOf(k *rooms.Kind, s State, version uint32) (*Draft, gamedata.Loss, error) {
	d := new(Draft)
	if err := d.game.Make(k); err != nil {
		return nil, nil, err
	}
	trial, lost, err := d.game.tryUpgrade(k, s, version)
	if trial != nil {
		d.game = *trial.game
	}
	return d, lost, err
}

// Document returns the state in the form of package document.
func (d *Draft) Document(o codec.ExportOptions) (any, error) { return d.game.Document(o) }

// Document returns the state in the form of package document.
func (g *Game) Document(o codec.ExportOptions) (doc any, err error) {
	if g.State == nil {
		return nil, ErrNoState
	}
	defer catch(&err)
	form, state := g.Editable()
	return form.Export(state, o)
}

// Game returns the draft's handler.
func (d *Draft) Game() Game { return d.game }

// Into returns the body of a checkpoint with the draft in place of its state.
func (d *Draft) Into(body []byte) (_ []byte, err error) {
	defer catch(&err)
	state, marks, err := d.game.Form.Append(nil, d.game.State)
	if err != nil {
		return nil, err
	}
	return checkpoint.WithState(body, state, marks)
}

// ExportRuntime returns the Runtime of a draft from ReadDraft as JSON. at is the time of its checkpoint.
func (d *Draft) ExportRuntime(at time.Time) json.RawMessage { return d.from.ExportRuntime(at) }

// Export is a room that any build has exported.
type Export struct {
	State   any // in the form of package document
	Version uint32
	Runtime checkpoint.Runtime
}

// Checkpoint returns the body of a checkpoint in the kind's state version, as if the room had been unloaded. The state
// is read and upgraded like a stored one, and lost names what this build has no place for.
func (e Export) Checkpoint(k *rooms.Kind, seed uint64) (body []byte, lost Losses, err error) {
	defer catch(&err)
	state := State{document: e.State, marks: &codec.Marks{}}
	d, unread, err := draftOf(k, state, e.Version)
	if err != nil {
		return nil, nil, err
	}
	lost.Add(k, unread...)
	if d.game.State == nil && state.hasData() {
		lost.Add(k, StateName)
	}
	if len(e.Runtime.Alarms) > 0 && !Is[rooms.Timed](d.game.Handler) {
		lost.Add(k, "alarms")
	}
	s := e.Runtime.Body()
	s.Rand, _ = NewSource(seed).MarshalBinary() // never fails
	if body, err = codec.Encoding.Marshal(s); err == nil && d.game.State != nil {
		body, err = d.Into(body)
	}
	return body, lost, err
}

// seedStream is the second half of every room's seed.
const seedStream = 0x6c696d706574

// NewSource returns the random source of a new room.
func NewSource(seed uint64) *rand.PCG { return rand.NewPCG(seed, seedStream) }
