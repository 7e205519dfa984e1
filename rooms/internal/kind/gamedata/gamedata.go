// Package gamedata has the one function that decodes a game's data, whether it was stored or sent.
//
// Its callers keep one rule: what a build cannot read in full goes to a build that can, or is refused to its sender, or
// is kept and reported. Package builds decides which.
//
// Data for a route is decoded twice if it may not fit. A trial precedes the event, because a replay must not decide
// again, and only data that has passed reaches the route. A test of this package lists all places that decode a game's
// data or call a route.
package gamedata

import (
	"errors"
	"slices"
	"strings"
)

// Source is encoded data of a game.
type Source interface {
	// DecodeInto decodes the data, and returns the paths of the parts that have a value and no place, such as
	// ".Bags.Pearls", or "" for all of it. Only Decode may call it.
	DecodeInto(v any) (unread []string, err error)
}

// Decode decodes data into the value that v points to. If parts of it have no place there, the error is a Loss. Their
// names begin with name, and those that obsolete covers do not count.
func Decode[S Source](data S, v any, name string, obsolete []string) error {
	unread, err := data.DecodeInto(v)
	if err != nil {
		return err
	}
	var lost Loss
	for _, path := range unread {
		lost.Add(name+path, obsolete)
	}
	if len(lost) > 0 {
		return lost
	}
	return nil
}

// Loss names the data that a build has no place for, as in rooms.Kind.Obsolete.
type Loss []string

// maxLosses limits the names in a Loss. Further ones are omitted.
const maxLosses = 64

func (l Loss) Error() string { return "no place for " + strings.Join(l, ", ") }

// Add adds a name, unless obsolete covers it.
func (l *Loss) Add(name string, obsolete []string) {
	if len(*l) < maxLosses && !slices.Contains(*l, name) && !Covers(obsolete, name) {
		*l = append(*l, name)
	}
}

// Split separates the two sorts of errors of Decode.
func Split(err error) (lost Loss, invalid error) {
	if lost, ok := errors.AsType[Loss](err); ok {
		return lost, nil
	}
	return nil, err
}

// Covers reports whether name is one of names, or lies within one.
func Covers(names []string, name string) bool {
	return slices.ContainsFunc(names, func(outer string) bool {
		rest, ok := strings.CutPrefix(name, outer)
		return ok && (rest == "" || rest[0] == '.' || rest[0] == '[')
	})
}
