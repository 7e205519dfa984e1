package dev

import (
	"context"
	"net/http"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// resetTimeout limits how long a reset of the broken rooms may take.
const resetTimeout = 12 * time.Second

// handleResets handles reset commands from the terminal and from web clients until ctx is done.
func (c *Cluster) handleResets(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-c.drop:
			c.resetBrokenRooms(ctx)
		case line := <-c.cfg.Typed:
			if strings.TrimSpace(line) == "d" {
				c.resetBrokenRooms(ctx)
			}
		}
	}
}

// serveReset requests a reset. Web clients receive the outcome as a notice.
func (c *Cluster) serveReset(w http.ResponseWriter, r *http.Request) {
	select {
	case c.drop <- struct{}{}:
	default: // a reset is already pending
	}
	w.WriteHeader(http.StatusAccepted)
}

// resetBrokenRooms archives the saved state of each broken room and reloads the web clients. It waits until all hosts run
// the newest build, because an older one would save the room again in a form that the new build cannot read.
func (c *Cluster) resetBrokenRooms(ctx context.Context) {
	c.builds.Lock()
	defer c.builds.Unlock()
	ctx, cancel := context.WithTimeout(ctx, resetTimeout)
	defer cancel()
	rooms, didReset := c.advice.rooms(), false
	if len(rooms) == 0 {
		c.out.Event("dev", "no broken rooms to reset")
	}
	for _, room := range rooms {
		a, err := c.setAside(ctx, room)
		if err != nil {
			c.out.Event("dev", "cannot reset %s: %v", room, err)
			continue
		}
		didReset = true
		c.out.Event("dev", "%s was reset; \"%s put-back %s%s\" restores its saved state", room, c.cfg.Command, a.As, c.dataFlag())
	}
	c.advice.forget()
	if didReset {
		c.news.change(func(n *notice) { n.Resets++ })
	}
}

// setAside retries until ctx is done: a host may be starting the room, or still run a build that can load it.
func (c *Cluster) setAside(ctx context.Context, room string) (a api.Aside, err error) {
	backoff := retry.Backoff{Initial: 100 * time.Millisecond, Max: 500 * time.Millisecond, Jitter: 0.5}
	for range backoff.Attempts(ctx) {
		a, err = admin.SetAside.Call(ctx, c.operator(), api.RoomOrder{Room: room, Reason: "reset in limpet dev"})
		if err == nil {
			break
		}
	}
	return a, err
}

// operator returns an admin client for the cluster.
func (c *Cluster) operator() *admin.Client {
	ask := &admin.Client{Timeout: 5 * time.Second}
	for _, ch := range c.children() {
		ask.URLs = append(ask.URLs, "http://"+ch.ports.ops)
	}
	return ask
}
