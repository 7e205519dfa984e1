package storehealth

import (
	"context"
	"errors"
	"sync"

	"github.com/limpet-games/limpet/snapshot"
)

// recoveryBeats is the number of consecutive successful heartbeats for which the gate stays closed. They span one lease
// TTL, so every connected host has noticed the rollback and has had three heartbeats to restore its rooms.
const recoveryBeats = 4

// ErrRecovering is the error of a closed Gate.
var ErrRecovering = errors.New("the store may have lost writes, and hosts are restoring them")

// Gate prevents rooms from starting from a store that has just rolled back. Such a room would get an old state and
// the highest epoch, and fence the host that has the latest state. The zero value is open, and the methods are safe for
// concurrent use.
type Gate struct {
	mu     sync.Mutex
	guard  snapshot.Guard // of the last heartbeat; guarded by mu
	closed int            // heartbeats until it opens; guarded by mu

	open       context.Context // canceled when the gate closes; nil until needed; guarded by mu
	cancelOpen context.CancelFunc
}

// WhileOpen returns a context that is canceled with ErrRecovering when the gate closes, or now if it is closed. It is
// for claims that depend on an earlier read, which a rollback may have falsified.
func (g *Gate) WhileOpen(parent context.Context) (context.Context, func()) {
	ctx, cancel := context.WithCancelCause(parent)
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.closed > 0 {
		cancel(ErrRecovering)
		return ctx, func() {}
	}
	if g.open == nil {
		g.open, g.cancelOpen = context.WithCancel(context.Background())
	}
	stop := context.AfterFunc(g.open, func() { cancel(ErrRecovering) })
	return ctx, func() {
		stop()
		cancel(nil)
	}
}

// Pass returns ErrRecovering, or a guard that protects a claim against a rollback that no heartbeat has detected yet.
func (g *Gate) Pass() (snapshot.Guard, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.closed > 0 {
		return snapshot.Guard{}, ErrRecovering
	}
	return g.guard, nil
}

// beat records a successful heartbeat, and whether it showed that the store may have rolled back.
func (g *Gate) beat(guard snapshot.Guard, rollback bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.guard, g.closed = guard, max(g.closed-1, 0)
	if rollback {
		g.closed = recoveryBeats
	}
	if rollback && g.open != nil {
		g.cancelOpen()
		g.open = nil
	}
}

// beatFailed restarts a recovery, because no host can restore rooms during an outage.
func (g *Gate) beatFailed() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.closed > 0 {
		g.closed = recoveryBeats + 1
	}
}
