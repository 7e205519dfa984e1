package compat

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/limpet-games/limpet/rooms/internal/route"
)

// Traits lists what a route needs in order to read p: each of its fields, with the sort and the range of
// its value. They stand in for the description of a build that has none: it is taken to read the
// traits that it has been seen to write. Data that is not JSON has no traits.
func Traits(p *Payload) (traits []string) {
	v, err := route.Parse(p.Data)
	if err != nil {
		return nil
	}
	root := p.Room.Kind() + " " + p.Name()
	if p.Role == Reply || p.Role == LookupReply { // a reply does not name its type, so its fields do
		object, _ := v.(map[string]any)
		root += fmt.Sprintf(" from %s %q", p.Peer.Kind(), slices.Sorted(maps.Keys(object)))
	}
	return appendTraits(nil, root, v)
}

func appendTraits(traits []string, path string, v any) []string {
	if v != nil {
		traits = append(traits, fmt.Sprintf("%s: %T", path, v))
	}
	switch v := v.(type) {
	case []any:
		traits = append(traits, fmt.Sprintf("%s: %d elements", path, len(v))) // it may be for an array
		for _, x := range v {
			traits = appendTraits(traits, path+"[]", x)
		}
	case map[string]any:
		for key, x := range v {
			traits = appendTraits(traits, path+"."+key, x)
		}
	case json.Number:
		f, _ := v.Float64() // infinite if it is out of range
		if f < 0 {
			traits = append(traits, path+": negative")
		}
		if f != math.Trunc(f) {
			traits = append(traits, path+": fraction")
		}
		for _, bits := range [...]int{7, 8, 15, 16, 24, 31, 32, 53, 63} {
			if math.Abs(f) >= math.Ldexp(1, bits) {
				traits = append(traits, fmt.Sprintf("%s: over %d bits", path, bits))
			}
		}
	}
	return traits
}
