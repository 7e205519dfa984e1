package engine

import (
	"context"

	"github.com/limpet-games/limpet/wire"
)

// A Gate keeps a host from running rooms until its build is accepted. Until then the host keeps its lease and serves the
// directory, but it neither changes nor deletes a stored room, and records nothing about its build.
type Gate interface {
	// Check returns nil once the gate is open, and otherwise the reason why not.
	Check() error
	// Holds reports whether the gate will stay closed for a while, so that other nodes should avoid this host.
	Holds() bool
	// Opened returns a channel that is closed when the gate opens.
	Opened() <-chan struct{}
}

func (c *Config) checkGate() error {
	if c.Gate == nil {
		return nil
	}
	return c.Gate.Check()
}

func (c *Config) gateHolds() bool { return c.Gate != nil && c.Gate.Holds() }

// gateOpened returns nil if the gate is open already.
func (c *Config) gateOpened() <-chan struct{} {
	if c.checkGate() == nil {
		return nil
	}
	return c.Gate.Opened()
}

// awaitGate reports whether the gate has opened before ctx was done.
func (c *Config) awaitGate(ctx context.Context) bool {
	if opened := c.gateOpened(); opened != nil {
		await(ctx, opened)
	}
	return c.checkGate() == nil
}

// afterGate returns a service that begins when the gate opens.
func (c *Config) afterGate(run func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		if !c.awaitGate(ctx) {
			return nil
		}
		return run(ctx)
	}
}

// refusalAtGate returns the error for a request that needs an accepted build, or nil.
func (c *Config) refusalAtGate() error {
	if c.checkGate() == nil {
		return nil
	}
	return &wire.Error{Code: wire.CodeUnavailable, RetryMS: 200, Text: "host's build is not accepted yet"}
}

// AwaitGate reports whether the host's gate has opened before ctx was done.
func (h *Host) AwaitGate(ctx context.Context) bool { return h.cfg.awaitGate(ctx) }

// CheckGate returns the error for a request that needs an accepted build, or nil.
func (h *Host) CheckGate() error { return h.cfg.refusalAtGate() }
