package actor

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/save/codec"
)

// ShareNow is like Share, for tests. It defers nothing, and returns an error if
// the state cannot be shared as declared. If verify is set, it also returns an
// error if Shared, Eye or At has side effects; that check searches the
// state for changes twice.
func (r *Room) ShareNow(now time.Time, verify bool) error {
	defer func() {
		if r.feed != nil && r.beginEvent(now) {
			r.feed.Play(true)
		}
	}()
	s := r.share
	if s == nil || !r.beginEvent(now) || r.ending.on {
		return nil
	}
	compares := s.Pending()
	var err error
	if compares && verify {
		err = r.verify(func() { r.share.Update(true) })
	} else {
		r.share.Update(true)
	}
	if !compares {
		return err
	}
	if fault := s.Fault(); fault != nil {
		return fmt.Errorf("state sync failed: %w", fault)
	}
	return err
}

// verify calls update, and returns an error if that changes the state or uses
// the random source.
func (r *Room) verify(update func()) error {
	first, second := bodies.Get().(*bytes.Buffer), bodies.Get().(*bytes.Buffer)
	defer release(first)
	defer release(second)
	before, err := r.encodeChanged(first)
	if err != nil { // the next checkpoint reports this error
		update()
		return nil
	}
	source := &counted{Source: r.source}
	rng := *r.rng
	*r.rng = *rand.New(source)
	update()
	*r.rng = rng
	after, err := r.encodeChanged(second)
	switch {
	case err != nil:
		return fmt.Errorf("encode state: %w", err)
	case source.draws > 0:
		return errors.New("the handler uses Rand in Shared, Eye or At, which must be read-only: use it in another method, and keep " +
			"the result in State")
	case !bytes.Equal(before, after):
		return fmt.Errorf("the handler changes State%s in Shared, Eye or At, which must be read-only: a replay does not call them, "+
			"and would diverge; have Shared fill a value outside State", difference(codec.Plain(before), codec.Plain(after)))
	}
	return nil
}

// encodeChanged encodes the state into the empty buffer b. Of a large state it encodes only the rows that have changed since the last time.
func (r *Room) encodeChanged(b *bytes.Buffer) (_ []byte, err error) {
	if r.game.state == nil {
		return nil, nil
	}
	defer catch(&err)
	state, _, err := r.game.form.Save(b.AvailableBuffer(), r.game.state)
	b.Write(state)
	return b.Bytes(), err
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
