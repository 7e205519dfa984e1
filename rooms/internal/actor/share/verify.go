package share

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/rooms/internal/save/codec"
)

// Verify calls update, and returns an error if that changes the state or uses the room's random source. encode returns the
// state, and rng is the generator that takes its numbers from source.
func Verify(encode func() ([]byte, error), rng *rand.Rand, source rand.Source, update func()) error {
	before, err := encode()
	if err != nil { // the next checkpoint reports this error
		update()
		return nil
	}
	draws, own := &counted{Source: source}, *rng
	*rng = *rand.New(draws)
	update()
	*rng = own
	after, err := encode()
	switch {
	case err != nil:
		return fmt.Errorf("encode state: %w", err)
	case draws.draws > 0:
		return errors.New("the handler uses Rand in Shared, Eye or At, which must be read-only: use it in another method, and keep " +
			"the result in State")
	case !bytes.Equal(before, after):
		return fmt.Errorf("the handler changes State%s in Shared, Eye or At, which must be read-only: a replay does not call them, "+
			"and would diverge; have Shared fill a value outside State", difference(codec.Plain(before), codec.Plain(after)))
	}
	return nil
}

// counted counts the values taken from a random source.
type counted struct {
	rand.Source
	draws int
}

// Uint64 implements rand.Source.
func (c *counted) Uint64() uint64 {
	c.draws++
	return c.Source.Uint64()
}

// difference returns the path of the first value that differs.
func difference(a, b any) string {
	switch a := a.(type) {
	case map[any]any:
		b, ok := b.(map[any]any)
		inOrder := func(x, y any) int { return strings.Compare(fmt.Sprint(x), fmt.Sprint(y)) }
		for _, k := range slices.SortedFunc(maps.Keys(a), inOrder) {
			if w, has := b[k]; ok && has && !reflect.DeepEqual(a[k], w) {
				return fmt.Sprintf(".%v", k) + difference(a[k], w)
			}
		}
	case []any:
		b, ok := b.([]any)
		for i, v := range a {
			if ok && i < len(b) && !reflect.DeepEqual(v, b[i]) {
				return fmt.Sprintf("[%d]", i) + difference(v, b[i])
			}
		}
	}
	return ""
}
