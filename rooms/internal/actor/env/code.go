package env

import (
	"crypto/rand"
	"fmt"

	"github.com/limpet-games/limpet/internal/base/roomcode"
)

// NewCode returns a random room code. Rand alone is not enough, because players can predict it from what they see of it.
func (e *Env) NewCode() string {
	seed := fmt.Appendf(nil, "%s %d ", e.Room, e.Rand.Uint64())
	if !e.Host.RepeatableCodes {
		seed = append(seed, rand.Text()...)
	}
	return roomcode.Of(seed)
}

// NewCode implements rooms.NewCode.
func (b Basics) NewCode() string { return b.env.NewCode() }
