package compat

import (
	"reflect"
	"slices"

	"github.com/limpet-games/limpet/rooms/internal/kind/gamedata"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
)

// Loss names parts of a payload as in rooms.Kind.Obsolete, such as "message Give.Pearls".
type Loss struct {
	Lost    []string
	Unsure  []string // not read, and nothing shows whether the author would have
	Renamed bool     // as in route.Loss
	Retyped bool     // a value does not fit the field that the reader has for it
}

// Loses returns what b, which Describe has returned, would lose of p. If author is nil, an
// author other than Unknown is taken to read everything.
func (b *Build) Loses(p *Payload, author *Build) (l Loss) {
	actual := b.readerFor(p)
	switch {
	case p.Author == b.ID, actual.Layout.ReadsAnything():
		return l
	case p.Role != Message && len(p.Data) == 0:
		return l
	case p.Role == Reply && actual.Layout == nil: // a route that the room once had is a loss of Sent
		return l
	}
	switch intended, known := intendedFor(p, author); {
	case known && actual.of != nil:
		err := gamedata.Decode(p.trial(intended), reflect.New(actual.of).Interface(), p.Name(), b.obsolete[p.Room.Kind()])
		l.Lost, _ = gamedata.Split(err) // the route rejects what is invalid in both builds
		return l
	case known:
		l.Lost = actual.loses(p, intended).Paths
	case actual.Layout != nil && p.Role != Sent:
		l = b.losesOfUnknown(p, actual)
	}
	l.Lost, l.Unsure = b.names(p, l.Lost), b.names(p, l.Unsure)
	return l
}

// intendedFor returns the layout with which p's author would read it, which is nil if it would not.
func intendedFor(p *Payload, author *Build) (l route.Layout, known bool) {
	switch {
	case p.Author == Unknown, p.Into != nil:
		return nil, false
	case author == nil: // most messages have no route for their outcome
		return route.Anything, p.Role != Sent
	case author.Kinds[p.Room.Kind()] == nil:
		return nil, false
	}
	l = author.readerFor(p).Layout
	return l, l != nil || p.Role != Reply
}

// losesOfUnknown judges p without its author's route. What b writes itself, it ignores on purpose.
func (b *Build) losesOfUnknown(p *Payload, actual reader) Loss {
	unread, writer := actual.loses(p, route.Anything), b.writerOf(p)
	if len(unread.Paths) == 0 || !writer.typed() {
		return Loss{Unsure: unread.Paths}
	}
	foreign := writer.loses(p, route.Anything).Paths
	retyped := len(unread.Paths) > len(unread.Fields)
	lost := slices.DeleteFunc(unread.Paths, func(path string) bool { return !gamedata.Covers(foreign, path) })
	return Loss{Lost: lost, Renamed: unread.Renamed, Retyped: retyped}
}

func (p *Payload) trial(intended route.Layout) route.Trial {
	return route.Trial{Data: p.Data, Intended: intended, Typed: p.Role == Message || p.Role == Sent}
}

// loses describes the parts of p that the intended layout reads, and r does not.
func (r reader) loses(p *Payload, intended route.Layout) route.Loss {
	return p.trial(intended).LossIn(r.of)
}

// names returns the names of paths in p, except those that the reader's kind discards on purpose.
func (b *Build) names(p *Payload, paths []string) (names []string) {
	for _, path := range paths {
		if name := p.Name() + path; !gamedata.Covers(b.obsolete[p.Room.Kind()], name) {
			names = append(names, name)
		}
	}
	return names
}

// ReadsAll reports whether b loses nothing of p, whatever its author reads.
func (b *Build) ReadsAll(p *Payload) bool {
	r := b.readerFor(p)
	if r.Layout.ReadsAnything() {
		return true
	}
	l := r.loses(p, route.Anything)
	return len(l.Paths) == 0 && !l.Zeros
}
