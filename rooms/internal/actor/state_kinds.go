package actor

import (
	"github.com/limpet-games/limpet/internal/base/state/document"
	"github.com/limpet-games/limpet/rooms"
)

// FieldKinds returns a function that looks up a field in the type of a kind's state.
func FieldKinds(k *rooms.Kind) (func(document.Path) document.Kind, error) {
	var g game
	if err := g.make(*k); err != nil {
		return nil, err
	}
	if g.state == nil {
		return nil, ErrNoState
	}
	return g.form.KindAt, nil
}
