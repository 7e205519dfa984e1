package statesync

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/limpet-games/limpet/test/support/statetypes"
)

// TestRareFieldsOfAnyType makes some fields of any type rare. A client then has each field as it was when it was last read.
func TestRareFieldsOfAnyType(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		draw := statetypes.Pick(func(n int) int { return pick(t, n) })
		plain := draw.State()
		var fields []reflect.StructField
		for f := range plain.Fields() {
			if options := f.Tag.Get("share"); options != "-" && !f.Anonymous && f.IsExported() && pick(t, 3) > 0 {
				f.Tag = reflect.StructTag(fmt.Sprintf(`share:%q`, strings.TrimPrefix(options+",every=1s", ",")))
			}
			fields = append(fields, f)
		}
		state := reflect.New(plain)
		view := reflect.NewAt(reflect.StructOf(fields), state.UnsafePointer())
		shadowOf := func(v reflect.Value) *Shadow {
			p, err := NewPlan(v.Type(), true)
			if err != nil {
				t.Fatal(err)
			}
			return NewShadow(p, nil)
		}
		rare, usual := shadowOf(view), shadowOf(state)
		if pick(t, 2) == 1 {
			rare.reader.thresholds = thresholds{}
		}
		got, want := &viewer{Member: Member{ID: statetypes.Member}}, &viewer{Member: Member{ID: statetypes.Member}}
		now := time.Unix(1, 0)
		for range 40 {
			for range pick(t, 3) {
				draw.Change(state.Elem())
			}
			if pick(t, 12) == 11 {
				got.Forget()
			}
			now = now.Add(time.Duration(pick(t, 5)) * 250 * time.Millisecond)
			rare.SetTime(now, pick(t, 8) == 7)
			if err := rare.Compare(view.Interface()); err != nil {
				t.Fatal(err)
			}
			got.update(t, rare, Eye{Reach: 1})
			if rare.HeldUntil().After(now.Add(time.Second)) {
				t.Fatalf("a field is held for %v", rare.HeldUntil().Sub(now))
			} else if !rare.HeldUntil().IsZero() {
				continue
			}
			if err := usual.Compare(state.Interface()); err != nil {
				t.Fatal(err)
			}
			want.update(t, usual, Eye{Reach: 1})
			if a, b := fmt.Sprintf("%#v", got.Tree()), fmt.Sprintf("%#v", want.Tree()); a != b {
				t.Fatalf("%v: the client has\n%s, want\n%s", view.Type(), a, b)
			}
		}
	})
}

func TestRareFieldIsHeldAfterAChange(t *testing.T) {
	type farm struct {
		Cursor int
		Growth []int `share:"every=1s"`
	}
	s, v, state := NewShadow(planOf[farm](t), nil), new(viewer), &farm{Growth: make([]int, longRows)}
	for _, step := range []struct{ ms, growth, want int }{{0, 0, 0}, {100, 1, 1}, {200, 2, 1}, {1099, 3, 1}, {1100, 3, 3}, {2100, 3, 3}, {2200, 4, 4}} {
		state.Cursor, state.Growth[0] = step.ms, step.growth
		s.SetTime(time.UnixMilli(int64(step.ms)), false)
		compare(t, s, state)
		v.update(t, s, Eye{})
		var seen farm
		if err := v.Into(&seen, 0); err != nil {
			t.Fatal(err)
		}
		if seen.Cursor != step.ms || seen.Growth[0] != step.want {
			t.Errorf("after %d ms, the client has the cursor %d and the growth %d, want %d", step.ms, seen.Cursor, seen.Growth[0], step.want)
		}
		if s.Renewed() != (step.ms == 0) {
			t.Errorf("after %d ms, the field is sent in full", step.ms)
		}
	}
}

func TestEveryIsChecked(t *testing.T) {
	for want, view := range map[string]any{
		"want an interval": &struct {
			A int `share:"every=2"`
		}{},
		"only for the fields of": &struct {
			Rows []struct {
				A int `share:"every=1s"`
			}
		}{},
	} {
		if _, err := NewPlan(reflect.TypeOf(view), false); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
