package gatewayd

import (
	"context"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/gateway"
	"github.com/limpet-games/limpet/internal/base/sys/pressure"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/base/sys/timer"
)

const (
	reportInterval = 2 * time.Second
	imbalanceRatio = 1.25                  // multiple of its fair share above which a gateway sheds connections
	minShed        = 10                    // minimum number of connections worth shedding
	shedInterval   = 10 * time.Millisecond // between two clients
	maxShedWait    = time.Hour
)

// rebalance publishes this gateway's load to the cluster, and moves players to other gateways while it has far more
// than its share.
func (s *settings) rebalance(ctx context.Context, g *gateway.Gateway, members *directory.Members, p *pressure.Monitor,
	log zerolog.Logger) error {
	shed := shedder{after: s.shed}
	for {
		load := directory.Load{
			CPU: p.CPU(), Memory: p.Memory(), Full: g.Ready() != nil, Crowded: g.Crowded(),
			Connections: uint32(g.Connections()), MaxConnections: uint32(s.limits.Connections),
		}
		members.Update(g.Draining(), load)
		nodes := members.View().Nodes
		if n := shed.due(time.Now(), g.Connections(), excess(members.Self(), nodes)); n > 0 {
			spread := time.Duration(n) * shedInterval
			told := time.Now().Add(spread + 3*directory.LoadPace(len(nodes))) // gossip has caught up by then
			shed.begin(told, int(load.Connections), g.Shed(n, spread))
			log.Info().Int("connections", int(load.Connections)).Int("sent", n).Dur("spread_ms", spread).
				Msg("connection imbalance: moving players to other gateways")
		}
		if !timer.Tick(ctx, reportInterval) {
			members.Update(true, load)
			return nil
		}
	}
}

// excess returns how many connections a gateway has above its share, or 0 if the imbalance is small. Shares are
// proportional to the gateways' connection limits. Gateways that accept no connections are ignored.
func excess(self directory.NodeID, nodes []*directory.Node) int {
	var own directory.Load
	connections, most := 0.0, 0.0
	for _, n := range nodes {
		if n.Role != directory.RoleGateway || n.Draining || n.Load.Full && n.ID != self {
			continue
		}
		if n.ID == self {
			own = n.Load
		}
		connections += float64(n.Load.Connections)
		most += float64(n.Load.MaxConnections)
	}
	if own.MaxConnections == 0 {
		return 0
	}
	share := connections * float64(own.MaxConnections) / most
	if over := float64(own.Connections) - share; float64(own.Connections) > imbalanceRatio*share && over >= minShed {
		return int(over)
	}
	return 0
}

// shedder decides when to move players to other gateways.
type shedder struct {
	after time.Duration // how long an excess must last; 0 disables shedding
	since time.Time     // start of the excess; zero if there is none

	checkAt  time.Time // when to evaluate the last round; zero once that is done
	had      int       // connections before the last round
	sent     int
	failures int // consecutive rounds in which most clients came back
}

// due returns how many connections to shed now.
func (s *shedder) due(now time.Time, connections, excess int) int {
	if s.after == 0 || now.Before(s.checkAt) {
		return 0
	}
	if !s.checkAt.IsZero() {
		if s.had-connections >= s.sent/4 {
			s.failures = 0
		} else {
			s.failures++
		}
		s.checkAt = time.Time{}
	}
	if excess == 0 {
		s.since = time.Time{}
		return 0
	}
	if s.since.IsZero() {
		s.since = now
	}
	if now.Sub(s.since) < s.wait() {
		return 0
	}
	return excess
}

// wait returns how long an excess must last. It backs off exponentially while clients keep returning, which means that
// the load balancer wants them here.
func (s *shedder) wait() time.Duration {
	return retry.Backoff{Initial: s.after, Max: max(s.after, maxShedWait)}.Delay(s.failures)
}

// begin records a round of shedding, and when to evaluate it.
func (s *shedder) begin(judge time.Time, had, sent int) {
	s.since, s.checkAt, s.had, s.sent = time.Time{}, judge, had, sent
}
