package cli

import (
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/client"
)

// The lines that limpet join prints for state changes. Path is a JSON pointer.
type (
	stateLine struct {
		Event string `json:"event"` // state
		Path  string `json:"path"`
		Value any    `json:"value"`
	}
	goneLine struct {
		Event string `json:"event"` // state
		Path  string `json:"path"`
		Gone  bool   `json:"gone"`
	}
)

// printState prints the changes to the member's view of the shared state.
func (j *joiner) printState(r *client.Room, e *client.Shared) {
	tree := map[string]any{}
	if e.Version != 0 {
		if err := r.Sees(&tree); err != nil {
			return // impossible within the event
		}
	}
	is := plain(tree)
	stateChanges("", j.state, is, j.print)
	j.state = is
}

// stateChanges prints the smallest parts of a tree that differ.
func stateChanges(path string, was, is any, print func(any)) {
	switch is := is.(type) {
	case map[string]any:
		if was, ok := was.(map[string]any); ok {
			fieldChanges(path, was, is, print)
			return
		}
	case []any:
		if was, ok := was.([]any); ok && len(was) > 0 && len(is) > 0 {
			rowChanges(path, was, is, print)
			return
		}
	}
	if !reflect.DeepEqual(was, is) {
		print(stateLine{"state", path, is})
	}
}

// rowChanges prints the changes to a list by index. Removing an item shifts the later ones.
func rowChanges(path string, was, is []any, print func(any)) {
	gone := goneFirst(was, is)
	for range gone {
		print(goneLine{"state", path + "/0", true})
	}
	was = was[gone:]
	for i := len(was) - 1; i >= len(is); i-- {
		print(goneLine{"state", fmt.Sprintf("%s/%d", path, i), true})
	}
	for i, row := range is {
		at := fmt.Sprintf("%s/%d", path, i)
		if i < len(was) {
			stateChanges(at, was[i], row, print)
		} else {
			print(stateLine{"state", at, row})
		}
	}
}

// goneFirst returns how many items were removed from the front of a list whose other items are unchanged, as in a
// full log.
func goneFirst(was, is []any) int {
	for n := range was {
		if stay := was[n:]; len(stay) <= len(is) && reflect.DeepEqual(stay, is[:len(stay)]) {
			return n
		}
	}
	return 0
}

func fieldChanges(path string, was, is map[string]any, print func(any)) {
	names := maps.Clone(was)
	maps.Copy(names, is)
	for _, name := range slices.Sorted(maps.Keys(names)) {
		at := path + "/" + pointerEscapes.Replace(name)
		old, had := was[name]
		value, has := is[name]
		switch {
		case !has:
			print(goneLine{"state", at, true})
		case !had:
			print(stateLine{"state", at, value})
		default:
			stateChanges(at, old, value, print)
		}
	}
}

var pointerEscapes = strings.NewReplacer("~", "~0", "/", "~1") // RFC 6901

// plain converts a state value for JSON output: bytes become base64, and NaN and infinities become strings.
func plain(x any) any {
	switch x := x.(type) {
	case map[string]any:
		to := make(map[string]any, len(x))
		for k, v := range x {
			to[k] = plain(v)
		}
		return to
	case []any:
		to := make([]any, len(x))
		for i, v := range x {
			to[i] = plain(v)
		}
		return to
	case []byte:
		return base64Line{x}
	case float64:
		if math.IsNaN(x) || math.IsInf(x, 0) {
			return fmt.Sprint(x)
		}
	}
	return x
}
