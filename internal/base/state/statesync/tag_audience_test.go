package statesync

import (
	"bytes"
	"reflect"
	"strings"
	"testing"
)

// TestTagsDeclareWhatTypesDo: a member gets the same bytes from tagged fields as from the types of package rooms.
func TestTagsDeclareWhatTypesDo(t *testing.T) {
	type (
		hands  Own[string]
		places Near[int, place]
		step   Applied
		here   Connected
		Lent   struct{ N int }

		typedRow struct {
			Step Applied
			Here Connected
		}
		taggedRow struct {
			Step step `share:"applied"`
			Here here `share:"connected"`
		}
	)
	byType := &struct {
		Lent
		Hands  Own[string]
		Places Near[int, place]
		Rows   map[MemberID]typedRow
	}{Lent{1}, Own[string]{1: "mine", 2: "theirs"}, Near[int, place]{1: {}, 2: {}}, map[MemberID]typedRow{1: {}}}
	byTag := &struct {
		Lent   `share:"all"`
		Hands  hands                  `share:"own"`
		Places places                 `share:"near"`
		Rows   map[MemberID]taggedRow `share:"all"`
	}{Lent{1}, hands(byType.Hands), places(byType.Places), map[MemberID]taggedRow{1: {}}}
	var trees []any
	for _, state := range []any{byType, byTag} {
		s, c := NewShadow(planOfValue(t, state), tenfold(10)), Client{}
		compare(t, s, state)
		frame := append(s.AppendAlone(nil, &Member{ID: 1}, Eye{X: 100, Reach: 1}), s.Whole()...)
		if bytes.Contains(frame, []byte("theirs")) {
			t.Errorf("%T shows another member's entry", state)
		}
		take(t, &c, frame)
		trees = append(trees, c.Tree())
	}
	if !reflect.DeepEqual(trees[0], trees[1]) {
		t.Errorf("by type %v\nby tag  %v", trees[0], trees[1])
	}
}

func TestWrongDeclarations(t *testing.T) {
	for want, view := range map[string]any{
		"N is tagged both all and own":      oneField[map[MemberID]int]("all,own"),
		"N is a rooms.Own, but is tagged a": oneField[Own[int]]("all"),
		"N is a rooms.Own, but is tagged n": oneField[Own[place]]("near"),
		"N is tagged own, which is for":     oneField[map[uint64]int]("own"),
		"N is tagged near, which is for":    oneField[map[int]int]("near"),
		"N is tagged applied, which is for": oneField[int]("applied"),
		"N is tagged connected, which is":   oneField[place]("connected"),
		"is not in a member's row":          oneField[bool]("connected"),
		"N.Hands is tagged own, but is nested": oneField[struct {
			Hands map[MemberID]int `share:"own"`
		}](""),
	} {
		if _, err := NewPlan(reflect.TypeOf(view), true); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

// oneField returns a struct with the field N of type T.
func oneField[T any](share string) any {
	f := reflect.StructField{Name: "N", Type: reflect.TypeFor[T](), Tag: reflect.StructTag(`share:"` + share + `"`)}
	return reflect.New(reflect.StructOf([]reflect.StructField{f})).Interface()
}
