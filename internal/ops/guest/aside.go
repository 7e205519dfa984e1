package guest

import (
	"slices"
	"strings"
)

const (
	// maxAside is what fits into the 200 characters that clients store after a token's secret.
	maxAside       = 2
	asideSeparator = "-"
)

// Aside lists the players without a login that a device has left for another, the next to return to first. Each is a
// secret, followed by its user's ID without the prefix. Unused entries are empty.
//
// A client can write anything here, and have it signed in a welcome. So an entry is only ever returned as an unsigned
// token, which gateways check like any other.
type Aside [maxAside]string

func parseAside(text string) (a Aside) {
	for i := range a {
		var player string
		player, text, _ = strings.Cut(text, asideSeparator)
		if len(player) < secretLen || Secret(player[:secretLen]) == "" || !IsID(idPrefix+player[secretLen:]) {
			break
		}
		a[i] = player
	}
	return a
}

// WithoutAside returns a guest's token in a form for another device, which must not get the players of this one.
func WithoutAside(token string) string {
	if new(Keys).Parse(token).Aside.Len() > 0 {
		return Secret(token)
	}
	return token
}

// Len returns the number of players.
func (a Aside) Len() int {
	if n := slices.Index(a[:], ""); n >= 0 {
		return n
	}
	return len(a)
}

// Without returns the list without a user.
func (a Aside) Without(user string) (rest Aside) {
	copy(rest[:], slices.DeleteFunc(a[:a.Len()], func(player string) bool { return idPrefix+player[secretLen:] == user }))
	return rest
}

// With returns the list with a token's player in front, and reports whether all fit.
func (a Aside) With(t Token) (all Aside, ok bool) {
	all[0] = t.entry()
	copy(all[1:], a[:])
	return all, a.Len() < maxAside
}

func (t Token) entry() string { return t.Secret + strings.TrimPrefix(t.User, idPrefix) }

// Next returns the token with which a device continues once t has ended: that of the first player who is set aside, or
// that of a new guest.
func (t Token) Next() string {
	if t.Aside.Len() == 0 {
		return NewSecret()
	}
	return t.Aside.First().unsigned()
}

// Rotate is like Next for a token that stays valid, and sets its player aside behind the others. It returns "" if there
// are no others.
func (t Token) Rotate() string {
	if t.Aside.Len() == 0 {
		return ""
	}
	next := t.Aside.First()
	next.Aside[next.Aside.Len()] = t.entry()
	return next.unsigned()
}

// First returns the unsigned token of the first player, which carries the others. The list must not be empty.
func (a Aside) First() Token {
	t := Token{Secret: a[0][:secretLen], User: idPrefix + a[0][secretLen:]}
	copy(t.Aside[:], a[1:])
	return t
}

func (t Token) unsigned() string { return t.text() + ".unsigned" }
