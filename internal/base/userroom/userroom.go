// Package userroom names the rooms of users, for gateways, hosts and games alike. The names are stored, so the function
// must never change.
package userroom

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"
)

const (
	maxName   = 64 // wire.MaxRoomNameLen
	nameChars = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_."

	hashPrefix = "user~"

	// The form of a guest ID; see package guest.
	guestPrefix = "guest~"
	guestChars  = "abcdefghijklmnopqrstuvwxyz234567"
	guestLen    = 24
)

// AccountKind is the kind of the one room of a user that is not the game's own; see package accounts.
const AccountKind = "limpet.account"

// Name returns the name of a user's room. Different users get different names.
func Name(user string) string {
	if isPlain(user) || isGuest(user) {
		return user
	}
	sum := sha256.Sum256([]byte(user))
	return hashPrefix + hex.EncodeToString(sum[:16])
}

// isPlain excludes '~', which marks derived names, and the names that a URL's path cannot hold.
func isPlain(user string) bool {
	return user != "" && user != "." && user != ".." && len(user) <= maxName && strings.Trim(user, nameChars) == ""
}

func isGuest(user string) bool {
	rest, ok := strings.CutPrefix(user, guestPrefix)
	return ok && len(rest) == guestLen && strings.Trim(rest, guestChars) == ""
}

// Owns reports whether a room (KIND/NAME) has the name of a user's room. An anonymous player owns none.
func Owns[ID ~string](room ID, user string) bool {
	_, name, _ := strings.Cut(string(room), "/")
	mayMatch := name == user || strings.HasPrefix(name, hashPrefix)
	return user != "" && mayMatch && name == Name(user)
}

// Refusal returns the reason why a user may not enter a room that the user does not own.
func Refusal(user string) string {
	if user == "" {
		return "rooms of this kind belong to users: sign in, or connect as a guest"
	}
	return "the room belongs to another user: join without a name to get your own"
}
