package directory

import (
	"context"
	"math"
	"time"

	"github.com/hashicorp/memberlist"
)

// Update sets this node's drain state and load. A change of the drain state is announced immediately. Load is announced
// at most every 2 s, and less often in clusters of more than about 30 nodes. Changes of less than 5 percentage points
// of CPU or memory, or less than 5% of connections, are not announced.
func (m *Members) Update(draining bool, load Load) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if draining != m.local.Draining {
		m.local.Draining, m.local.Load = draining, load
		m.announceLocked()
		poke(m.now)
	} else if load.tells(m.local.Load) {
		m.local.Load = load
		poke(m.soon)
	}
}

// minLoadChange is the smallest change of CPU or memory that is announced, in percentage points.
const minLoadChange = 5

// tells reports whether l differs enough from was to be announced.
func (l Load) tells(was Load) bool {
	counts := l.Rooms != was.Rooms || l.Members != was.Members || l.MaxConnections != was.MaxConnections
	state := l.Full != was.Full || l.Crowded != was.Crowded || l.Store != was.Store
	usage := distance(l.CPU, was.CPU) >= minLoadChange || distance(l.Memory, was.Memory) >= minLoadChange
	connections := 20*uint64(distance(l.Connections, was.Connections)) > uint64(max(l.Connections, was.Connections))
	return counts || state || usage || connections
}

func distance[T uint8 | uint32](a, b T) T { return max(a, b) - min(a, b) }

const (
	loadEvery  = 2 * time.Second
	loadSize   = 250       // approximate bytes of one report in gossip
	loadBudget = 56 * 1024 // bytes per second per node: half of gossip's capacity, so that failure notices do not queue behind load
)

// LoadPace returns the interval between a node's load reports in a cluster of n nodes. It accounts for memberlist's
// retransmissions of each report by each node.
func LoadPace(n int) time.Duration {
	times := gossipRetransmits * math.Ceil(math.Log10(float64(n+1)))
	return max(loadEvery, time.Duration(float64(n)*loadSize*times/loadBudget*float64(time.Second)))
}

// announce broadcasts this node's metadata when it has changed.
func (m *Members) announce(ctx context.Context, g *memberlist.Memberlist) {
	next := time.Now()
	var due <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-m.soon:
			if due == nil {
				due = time.After(max(1, time.Until(next))) // never 0; see retry.Sleep
			}
			continue
		case <-m.now:
		case <-due:
		}
		if due != nil { // also if m.now came first: the load may be newer than that change
			m.mu.Lock()
			m.announceLocked()
			m.mu.Unlock()
		}
		due, next = nil, time.Now().Add(LoadPace(len(m.View().Nodes)))
		// A longer timeout would block until several nodes had the update, and delay the next one.
		_ = g.UpdateNode(1)
	}
}
