package ratelimit

import (
	"sync"
	"time"
)

// A player may try freeGuesses wrong room codes, and then one per guessInterval. Addresses play no part, so nobody waits for
// her neighbor's guesses.
const (
	freeGuesses   = 10
	guessInterval = 10 * time.Second
	// maxGuessers limits the table. When it is full, a random player is forgotten.
	maxGuessers = 1 << 14
)

// Guesses counts the wrong room codes of players. The zero value is ready, and it is safe for concurrent use. Callers pass
// the time since a start of their choice.
type Guesses struct {
	mu       sync.Mutex
	forgiven map[string]time.Duration // by player: when all her guesses are free again; guarded by mu
}

// Wait returns how long a player must wait before she tries a code, or 0.
func (g *Guesses) Wait(player string, now time.Duration) time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	return max(0, g.forgiven[player]-now-(freeGuesses-1)*guessInterval)
}

// Wrong counts a wrong code. Those that were tried at once may exceed the free ones, and lengthen the wait.
func (g *Guesses) Wrong(player string, now time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.forgiven == nil {
		g.forgiven = map[string]time.Duration{}
	}
	at, known := g.forgiven[player]
	if !known && len(g.forgiven) >= maxGuessers {
		for other := range g.forgiven {
			delete(g.forgiven, other)
			break
		}
	}
	g.forgiven[player] = max(at, now) + guessInterval
}
