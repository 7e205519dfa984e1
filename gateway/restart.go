package gateway

import (
	"context"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
)

// A gateway that restarts in place passes only its listener to its next process. It closes its connections first. Their
// clients resume as after any broken connection, and wait in the listener's queue until the next process accepts them.

// vacateTimeout is the time for the last connections to close.
const vacateTimeout = 2 * time.Second

// DrainForRestart is like Drain, but gives up on the clients that remain shortly after spread. Vacate must follow.
func (g *Gateway) DrainForRestart(ctx context.Context, spread time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, spread+g.cfg.timeouts.pathCheck+g.cfg.timeouts.vacate)
	defer cancel()
	_ = g.drain(ctx, spread, restarting) // Vacate closes the rest
}

// Vacate stops accepting connections and closes all that are open. It returns when the players began to wait. If no other
// process takes over the listener, the caller must call Reopen.
func (g *Gateway) Vacate(ctx context.Context) (since time.Time) {
	g.checkPaths(ctx)
	since = time.Now()
	g.sockets.PauseAccepting() // clients that return at once wait in the kernel's queue, instead of being refused
	g.closeAll(restarting)
	await(ctx, g.cfg.timeouts.vacate, func() bool { return g.Connections() == 0 })
	return since
}

// Reopen undoes Vacate.
func (g *Gateway) Reopen() {
	g.conns.setDraining(false) // before the clients in the listener's queue are accepted
	g.sockets.ResumeAccepting()
}

// OwnKey returns the key that the gateway has generated because Config.Keys was empty, or nil.
func (g *Gateway) OwnKey() []byte { return g.tokens.OwnKey() }

// stallThreshold is how long a 1 ms sleep may take before the process counts as stalled.
const stallThreshold = 10 * time.Millisecond

// await polls a condition every millisecond, until it holds or the time is up. Stalls of this process, such as CPU
// throttling in a container, extend the timeout, because no response could be received during them.
func await(ctx context.Context, within time.Duration, holds func() bool) {
	for end := time.Now().Add(within); !holds(); {
		now := time.Now()
		if !now.Before(end) || !retry.Sleep(ctx, time.Millisecond) {
			return
		}
		end = end.Add(max(0, time.Since(now)-stallThreshold))
	}
}
