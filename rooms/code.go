package rooms

import (
	"fmt"

	"github.com/limpet-games/limpet/internal/base/roomcode"
)

// NewCode returns a random code, as the name for a room that a message creates; see
// [Kind.Codes]. It comes from the system's cryptographic source, not from [Room.Rand],
// except in roomtest.
//
// It does not ask whether a room has that code. With 100,000 rooms of a kind, about one
// code in 800,000 is taken, so let a room refuse a second message that would open it.
func NewCode(r Room) string {
	c, ok := r.(interface{ NewCode() string })
	if !ok {
		panic(fmt.Sprintf("%T does not support codes", r))
	}
	return c.NewCode()
}

// ParseCode returns the code that a player has typed, in any letter case, and with any
// spaces and hyphens. It returns false if the text is no code. Joins, [Transfer] and the
// backend API do that themselves, but [Send] takes only a room's exact name.
func ParseCode(text string) (code string, ok bool) {
	if code, ok = roomcode.Parse(text); !ok {
		return "", false
	}
	return code, true
}
