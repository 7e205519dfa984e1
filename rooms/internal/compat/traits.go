package compat

import (
	"fmt"
	"maps"
	"slices"

	"github.com/limpet-games/limpet/rooms/internal/route"
)

// Traits returns the traits of p according to b's routes. They stand in for the description of a build that has
// none: it is taken to read what it has been seen to write. Data that is not JSON has no traits.
func (b *Build) Traits(p *Payload) route.Traits {
	v, err := route.Parse(p.Data)
	if err != nil {
		return route.Traits{}
	}
	if p.Role == Reply || p.Role == LookupReply {
		return b.replyTraits(p, v)
	}
	return b.readerFor(p).Layout.Traits(p.Room.Kind()+" "+p.Name(), v)
}

// replyTraits uses the result type of the route that has written a reply. A packet does not name that route.
func (b *Build) replyTraits(p *Payload, v any) route.Traits {
	root := fmt.Sprintf("%s reply from %s to ", p.Room.Kind(), p.Peer.Kind())
	results := b.Kinds[p.Peer.Kind()][LookupReply]
	var typed []string // the routes whose result has a place for all of v
	untyped := false
	for name, r := range results {
		switch {
		case p.Type != "" && p.Type != name:
		case !r.typed():
			untyped = true
		default:
			if l := route.Compare(v, route.Anything, r.Layout); len(l.Paths) == 0 && !l.Zeros {
				typed = append(typed, name)
			}
		}
	}
	if len(typed) == 0 { // its fields stand for its type
		object, _ := v.(map[string]any)
		return route.Anything.Traits(fmt.Sprintf("%s%s %q", root, p.Type, slices.Sorted(maps.Keys(object))), v)
	}
	slices.Sort(typed)
	t := results[typed[0]].Layout.Traits(fmt.Sprint(root, typed), v)
	if untyped || len(typed) > 1 { // it may be a complete value of another type
		t.Absent = nil
	}
	return t
}
