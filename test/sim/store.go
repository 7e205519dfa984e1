package sim

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/internal/testkit/memstore"
	"github.com/limpet-games/limpet/internal/testkit/simnet"
)

// storeIP is the store's address, by which partitions name it.
const storeIP = "10.0.2.1"

var errStoreDown = errors.New("connection to the store refused")

// store is the cluster's store, as hosts reach it over the network.
type store struct {
	*memstore.Store
	net     *simnet.Network
	outages atomic.Int32 // while there is any, calls fail
	latency atomic.Int64 // one way, as a time.Duration
}

func (st *store) connect(p *simnet.Process) *memstore.Client {
	return st.Connect(func(ctx context.Context, _ string, do func()) error {
		if err := st.send(ctx, p, p.IP(), storeIP); err != nil {
			return err
		}
		do()
		return st.send(ctx, p, storeIP, p.IP())
	})
}

// send waits until a request or its reply has arrived.
func (st *store) send(ctx context.Context, p *simnet.Process, from, to string) error {
	sleep(ctx, time.Duration(st.latency.Load()))
	for {
		blocked, changed := st.net.Blocked(from, to)
		switch {
		case p.Dead():
			return errStoreDown
		case st.net.Paused(p.IP()): // a paused process does not see its calls time out
			<-changed
		case ctx.Err() != nil:
			return ctx.Err()
		case blocked:
			select {
			case <-changed:
			case <-ctx.Done():
			}
		case st.outages.Load() > 0:
			return errStoreDown
		default:
			return nil
		}
	}
}
