package gatewayd

import (
	"context"
	"time"

	"github.com/limpet-games/limpet/internal/node/daemon"
)

const (
	clockRetryInterval = time.Second // for a host to report the time once it is linked
	maxClockHosts      = 8           // some may not respond
)

// syncClock links to one host after another until one has reported the cluster time. That time, not the system clock,
// is used to verify the first players' tokens.
func syncClock(ctx context.Context, c *daemon.Cluster) error {
	if !c.Opened(ctx) {
		return nil
	}
	again := time.NewTicker(clockRetryInterval)
	defer again.Stop()
	for asked := 0; asked < maxClockHosts && !c.Mesh.Clock().Known(); {
		changed := c.Members.Changed()
		if hosts := c.Members.View().Hosts; len(hosts) > 0 {
			host := hosts[asked%len(hosts)]
			_, _ = c.Mesh.Link(ctx, string(host.ID), host.Link) // the next one may answer
			asked, changed = asked+1, nil
		}
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		case <-again.C:
		}
	}
	<-ctx.Done() // returning would stop the process
	return nil
}
