package overload

import (
	"crypto/sha256"
	"encoding/binary"
	"time"
)

// Player identifies a person across connections and gateways.
type Player uint64

// User returns the Player with a user ID.
func User(id string) Player {
	sum := sha256.Sum256([]byte(id))
	return Player(binary.BigEndian.Uint64(sum[:]))
}

const (
	rememberFor   = 2 * time.Minute
	maxRemembered = 100_000 // players whose turn or departure is known; the oldest count as newcomers
)

// memory keeps a value for each player, for between one and two periods. A period ends after rememberFor, or with
// maxRemembered players. The zero value is empty.
type memory[V any] struct {
	current, previous map[Player]V
	began             time.Time // the current period
}

func (m *memory[V]) get(p Player) (v V, ok bool) {
	if v, ok = m.current[p]; !ok {
		v, ok = m.previous[p]
	}
	return v, ok
}

func (m *memory[V]) put(p Player, v V) {
	m.expire()
	m.current[p] = v
}

func (m *memory[V]) forget(p Player) {
	delete(m.current, p)
	delete(m.previous, p)
}

// expire begins the next period if it is due. It must be called regularly.
func (m *memory[V]) expire() {
	if time.Since(m.began) >= rememberFor || len(m.current) >= maxRemembered {
		m.previous, m.current, m.began = m.current, map[Player]V{}, time.Now()
	}
}
