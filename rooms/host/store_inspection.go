//go:build !limpetnoredis

package host

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/ops/health"
	"github.com/limpet-games/limpet/snapshot/redisstore"
)

// errNotInspected means that the store's settings have not been verified yet.
var errNotInspected = errors.New("store not inspected")

// inspection verifies the settings of Redis as soon as it is reachable, and then keeps watching it. A host can start
// without Redis, but is not ready until then.
type inspection struct {
	store   *redisstore.Store
	log     zerolog.Logger
	cluster *daemon.Cluster // set before run
	done    atomic.Bool
	why     atomic.Value // a string: why the inspection fails, once known
}

// ready returns an error until the inspection has succeeded.
func (i *inspection) ready() error {
	if i.done.Load() {
		return nil
	}
	if why, ok := i.why.Load().(string); ok {
		return fmt.Errorf("%w: %s", errNotInspected, why)
	}
	return errNotInspected
}

// joins names the host's cluster. i may be nil.
func (i *inspection) joins(c *daemon.Cluster) {
	if i != nil {
		i.cluster = c
		c.Keep(keptWaiting, new(bool), func() any { return !i.store.IsAdmitted() })
	}
}

// keptWaiting names the value by which a host tells its successor that the store has not admitted it yet.
const keptWaiting = "wait for the store"

// wasAdmitted reports whether a host restarts in place after it has run on its store. It must then start even if that is down.
func wasAdmitted(from *daemon.Inheritance) bool {
	return from != nil && string(from.Kept[keptWaiting]) != "true"
}

func (i *inspection) owner() redisstore.Owner {
	return redisstore.Owner{Name: i.cluster.Label, Secrets: i.cluster.Keys.IDs()}
}

// run blocks until ctx is done. Unsafe settings, or the store of another cluster, end the process.
func (i *inspection) run(ctx context.Context) error {
	host := redisstore.Tenant{Owner: i.owner, Visitor: underDev(), IfEmpty: adviceIfEmpty()}
	for {
		if err := i.admit(ctx, host); err != nil {
			return err
		}
		if err := i.store.Watch(ctx, host); err != nil { // the heartbeat reports an outage
			i.log.Debug().Err(err).Msg("failed to look at Redis")
		}
		if !retry.Sleep(ctx, redisstore.WatchInterval) {
			return nil
		}
	}
}

// admit makes one attempt, unless one has succeeded. It returns an error only if there must be no other.
func (i *inspection) admit(ctx context.Context, host redisstore.Tenant) error {
	if i.done.Load() {
		return nil
	}
	switch warnings, err := i.store.Admit(ctx, host); {
	case errors.Is(err, redisstore.ErrReplica): // a Redis failover may be in progress
		i.failed(err)
	case errors.Is(err, redisstore.ErrUnsuitable):
		return daemon.BadSetting(err)
	case err == nil:
		for _, line := range warnings {
			i.log.Warn().Msg(line)
		}
		i.done.Store(true)
	case ctx.Err() == nil:
		i.failed(err)
	}
	return nil
}

// check reports the ways in which Redis can lose confirmed data. i may be nil.
func (i *inspection) check(l *health.Findings) {
	if i == nil {
		return
	}
	risks := i.store.Risks()
	l.Wrong(health.StoreShared, risks.Shared)
	l.Wrong(health.StoreVolatile, risks.Volatile)
	l.Wrong(health.ReplicationAsync, risks.Unreplicated)
}

// failed logs why the inspection failed, once per cause.
func (i *inspection) failed(err error) {
	why, message := "store is unreachable", "store is unreachable"
	var t *redisstore.Trouble
	level := zerolog.WarnLevel
	switch {
	case errors.As(err, &t) && errors.Is(err, redisstore.ErrVolatile): // it waits, because a replica may be starting too
		why, message, level = t.Why, "this host refuses the store", zerolog.ErrorLevel
	case errors.As(err, &t):
		why, message = t.Why, "store rejects this host"
	case errors.Is(err, redisstore.ErrReplica):
		why, message = err.Error(), "store rejects writes"
	}
	if i.why.Swap(why) != why {
		i.log.WithLevel(level).Err(err).Msg(message + "; this host accepts no rooms until that is fixed")
	}
}
