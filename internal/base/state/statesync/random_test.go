package statesync

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/limpet-games/limpet/test/support/statetypes"
)

func pick(t *rapid.T, n int) int { return rapid.IntRange(0, n-1).Draw(t, "pick") }

func take(t interface{ Fatalf(string, ...any) }, c *Client, body []byte) {
	if err := c.Take(body); err != nil {
		t.Fatalf("%v: %x", err, body)
	}
}

// asTree returns what statetypes.Shown says as Tree has it, with texts as the keys of maps.
func asTree(shown any) any {
	switch x := shown.(type) {
	case statetypes.Map:
		to := map[string]any{}
		for k, v := range x {
			if n, ok := k.(float64); ok {
				k = strconv.FormatInt(int64(n), 10)
			}
			to[k.(string)] = asTree(v)
		}
		return to
	case map[string]any:
		for k, v := range x {
			x[k] = asTree(v)
		}
	case []any:
		for i, v := range x {
			x[i] = asTree(v)
		}
	}
	return shown
}

// TestAnyTypeAnyChange: clients have what the room has, whenever they came, at the precision that its type says.
func TestAnyTypeAnyChange(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		draw := statetypes.Pick(func(n int) int { return pick(t, n) })
		of := draw.State()
		p, err := NewPlan(reflect.PointerTo(of), true)
		if err != nil {
			t.Fatalf("%v: %v", of, err)
		}
		state, s := reflect.New(of), NewShadow(p, nil)
		var clients []*viewer
		for range 12 {
			for range pick(t, 6) {
				draw.Change(state.Elem())
			}
			if err := s.Compare(state.Interface()); err != nil {
				t.Fatalf("%v: %v", of, err)
			}
			for _, c := range clients {
				take(t, &c.Client, append(s.AppendAlone(nil, &c.Member, Eye{Reach: 1}), s.Changes()...))
			}
			if pick(t, 3) == 0 {
				c := &viewer{Member: Member{ID: statetypes.Member}}
				take(t, &c.Client, append(s.AppendAlone(nil, &c.Member, Eye{Reach: 1}), s.Whole()...))
				clients = append(clients, c)
			}
			want := fmt.Sprintf("%#v", asTree(statetypes.Shown(state.Elem())))
			for i, c := range clients {
				if got := fmt.Sprintf("%#v", c.Tree()); got != want {
					t.Fatalf("%v: client %d has\n%s, want\n%s", of, i, got, want)
				}
				filled := reflect.New(of)
				if err := p.Fill(filled.Interface(), &c.Client, c.ID); err != nil {
					t.Fatalf("%v: %v", of, err)
				}
				if got := fmt.Sprintf("%#v", asTree(statetypes.Shown(filled.Elem()))); got != want {
					t.Fatalf("%v: client %d filled\n%s, want\n%s", of, i, got, want)
				}
				if err := c.Complete(filled.Interface()); err != nil {
					t.Fatalf("%v: %v", of, err)
				}
			}
			if err := s.Compare(state.Interface()); err != nil || s.Changes() != nil {
				t.Fatalf("%v: at rest: %v, changes %x", of, err, s.Changes())
			}
			for _, c := range clients {
				if b := s.AppendAlone(nil, &c.Member, Eye{Reach: 1}); len(b) > 0 {
					t.Fatalf("%v: at rest: changes %x", of, b)
				}
			}
		}
	})
}

// lacks reports whether got is want with some values null, and fails if it is anything else.
func lacks(t *rapid.T, got, want any) (some bool) {
	switch got := got.(type) {
	case nil:
		return want != nil
	case map[string]any:
		if want, ok := want.(map[string]any); ok && len(got) == len(want) {
			for k, v := range got {
				some = lacks(t, v, want[k]) || some
			}
			return some
		}
	case []any:
		if want, ok := want.([]any); ok && len(got) == len(want) {
			for i, v := range got {
				some = lacks(t, v, want[i]) || some
			}
			return some
		}
	default:
		if reflect.DeepEqual(got, want) || fmt.Sprint(got, want) == "NaN NaN" {
			return false
		}
	}
	t.Fatalf("a client has %.100s, want %.100s", fmt.Sprint(got), fmt.Sprint(want))
	return false
}

// TestAnyValueTooLarge: states stay within their limits, clients lack values only with a fault, and have no wrong ones.
func TestAnyValueTooLarge(t *testing.T) {
	long := strings.Repeat("x", MaxAll/2)
	rapid.Check(t, func(t *rapid.T) {
		draw := statetypes.Pick(func(n int) int { return pick(t, n) })
		state := reflect.New(draw.State())
		p, err := NewPlan(state.Type(), true)
		if err != nil {
			t.Fatal(err)
		}
		s, c, m := NewShadow(p, nil), Client{}, Member{ID: statetypes.Member}
		take(t, &c, s.Blank())
		for range 8 {
			draw.Inflate(state.Elem(), long)
			if err := s.Compare(state.Interface()); err != nil || len(s.Whole()) > MaxAll || len(s.Changes()) > MaxAll {
				t.Fatalf("%d bytes, %d of changes, %v", len(s.Whole()), len(s.Changes()), err)
			}
			take(t, &c, append(s.AppendAlone(nil, &m, Eye{Reach: 1}), s.Changes()...))
			if lacks(t, c.Tree(), asTree(statetypes.Shown(state.Elem()))) && !slices.ContainsFunc(s.Faults(), Fault.Omits) {
				t.Fatalf("%v: a value is missing without a fault", state.Type())
			}
		}
	})
}
