package engine

import (
	"errors"
	"sync"

	"github.com/limpet-games/limpet/snapshot"
)

// recoveryBeats is for how many successful heartbeats in a row the gate stays closed. They take as long as a lease
// lasts, so every host that still reaches the store has noticed the rollback, and has had three of them to restore its
// rooms.
const recoveryBeats = 4

var errRecovering = errors.New("the store may have lost writes, and hosts are restoring them")

// claimGate keeps rooms from starting from a store that has just rolled back. Such a room would get an old state and the
// highest epoch, and fence the host that has its latest state.
type claimGate struct {
	mu     sync.Mutex
	guard  snapshot.Guard // of the last heartbeat; guarded by mu
	closed int            // heartbeats until it opens; guarded by mu
}

// pass returns the guard for a claim, which covers a rollback that no heartbeat has shown yet, or errRecovering.
func (g *claimGate) pass() (snapshot.Guard, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.closed > 0 {
		return snapshot.Guard{}, errRecovering
	}
	return g.guard, nil
}

// beat records a successful heartbeat, and whether it showed that the store may have rolled back.
func (g *claimGate) beat(guard snapshot.Guard, rollback bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.guard, g.closed = guard, max(g.closed-1, 0)
	if rollback {
		g.closed = recoveryBeats
	}
}

// beatFailed restarts a recovery: nobody restores rooms during an outage.
func (g *claimGate) beatFailed() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.closed > 0 {
		g.closed = recoveryBeats + 1
	}
}
