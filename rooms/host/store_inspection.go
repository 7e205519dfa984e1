package host

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/snapshot/redisstore"
)

// inspectEvery is the time between two attempts to reach Redis.
const inspectEvery = time.Second

// errNotInspected means that the store's settings have not been verified yet.
var errNotInspected = errors.New("store not inspected")

// inspection verifies the settings of Redis as soon as it is reachable. A host can start without Redis, but is not
// ready until then.
type inspection struct {
	store *redisstore.Store
	log   zerolog.Logger
	done  atomic.Bool
	why   atomic.Value // a string: why the inspection fails, once known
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

// run blocks until ctx is done. Unsafe settings end the process.
func (i *inspection) run(ctx context.Context) error {
	for {
		warnings, err := i.store.Inspect(ctx)
		switch {
		case errors.Is(err, redisstore.ErrReplica): // a Redis failover may be in progress
			i.failed(err)
		case errors.Is(err, redisstore.ErrUnsuitable):
			return daemon.BadSetting(err)
		case err == nil:
			for _, line := range warnings {
				i.log.Warn().Msg(line)
			}
			i.done.Store(true)
			<-ctx.Done()
			return nil
		case ctx.Err() == nil:
			i.failed(err)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(inspectEvery):
		}
	}
}

// failed logs why the inspection failed, once per cause.
func (i *inspection) failed(err error) {
	why, message := "store is unreachable", "store is unreachable"
	var t *redisstore.Trouble
	switch {
	case errors.As(err, &t):
		why, message = t.Why, "store rejects this host"
	case errors.Is(err, redisstore.ErrReplica):
		why, message = err.Error(), "store rejects writes"
	}
	if i.why.Swap(why) != why {
		i.log.Warn().Err(err).Msg(message + "; this host accepts no rooms until that is fixed")
	}
}
