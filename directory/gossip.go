package directory

import (
	"bytes"
	"context"
	"errors"
	"iter"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/limpet-games/limpet/internal/base/sys/quiet"
	"github.com/rs/zerolog"
)

// delegate receives memberlist's callbacks. They run under memberlist's locks, so they must not block or call back into
// it. They copy nodes into the mailbox.
type delegate struct{ m *Members }

func (d delegate) NodeMeta(int) []byte             { return *d.m.meta.Load() }
func (d delegate) GetBroadcasts(_, _ int) [][]byte { return nil }
func (d delegate) LocalState(bool) []byte          { return nil }
func (d delegate) MergeRemoteState([]byte, bool)   {}
func (d delegate) NotifyJoin(n *memberlist.Node)   { d.m.mailbox.put(n, true) }
func (d delegate) NotifyUpdate(n *memberlist.Node) { d.m.mailbox.put(n, true) }
func (d delegate) NotifyLeave(n *memberlist.Node)  { d.m.mailbox.put(n, false) }

// gossipEvent is the latest gossip about one node.
type gossipEvent struct {
	id    NodeID
	addr  string
	meta  []byte
	alive bool
}

// mailbox holds the latest event for each node, so it is no larger than memberlist's node list.
type mailbox struct {
	wake chan struct{} // capacity 1

	mu     sync.Mutex
	events map[NodeID]*gossipEvent // guarded by mu
	order  []NodeID                // keys of events, oldest first; guarded by mu
}

func newMailbox() *mailbox {
	return &mailbox{wake: make(chan struct{}, 1), events: map[NodeID]*gossipEvent{}}
}

func (b *mailbox) put(n *memberlist.Node, alive bool) {
	e := &gossipEvent{id: NodeID(n.Name), addr: n.Address(), meta: slices.Clone(n.Meta), alive: alive}
	b.mu.Lock()
	if b.events[e.id] == nil {
		b.order = append(b.order, e.id)
	}
	b.events[e.id] = e
	b.mu.Unlock()
	poke(b.wake)
}

func (b *mailbox) take() []*gossipEvent {
	b.mu.Lock()
	defer b.mu.Unlock()
	var all []*gossipEvent
	for _, id := range b.order {
		all = append(all, b.events[id])
	}
	clear(b.events)
	b.order = nil
	return all
}

func (m *Members) runMailbox(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-m.mailbox.wake:
			m.applyMailbox()
		}
	}
}

// applyMailbox applies the mailbox's events to the view.
func (m *Members) applyMailbox() {
	var removed []NodeID
	m.mu.Lock()
	for _, e := range m.mailbox.take() {
		removed = append(removed, m.applyLocked(e)...)
	}
	if m.dirty {
		m.publishLocked()
	}
	m.mu.Unlock()
	for _, id := range removed {
		m.tellRemoved(id)
	}
}

// applyLocked applies one event and returns the boots that it superseded.
func (m *Members) applyLocked(e *gossipEvent) []NodeID {
	if e.id == m.self { // only the address is new to this process
		if n := *m.nodes[m.self]; n.Gossip != e.addr {
			n.Gossip = e.addr
			m.nodes[m.self], m.dirty = &n, true
		}
		return nil
	}
	id, err := ParseNodeID(string(e.id))
	if err != nil {
		m.metrics.badMeta.Inc()
		m.rare.Warn().Err(err).Str("from", e.addr).Msg("node rejected: invalid name")
		return nil
	}
	if _, ok := m.removed.Get(id); ok {
		return nil
	}
	if !e.alive {
		if n := m.nodes[id]; n != nil {
			delete(m.nodes, id)
			m.dirty = true
			m.left.Put(id, n)
			if !m.endedLocked(id) {
				m.lost.Put(id, Lost{n, time.Now()})
			}
			m.cfg.Log.Info().Str("node", string(id)).Msg("node left the view")
		}
		return nil
	}
	return m.aliveLocked(id, e)
}

func (m *Members) aliveLocked(id NodeID, e *gossipEvent) []NodeID {
	n := &Node{ID: id, Gossip: e.addr}
	if err := decodeMeta(e.meta, n); err != nil {
		m.metrics.badMeta.Inc()
		if errors.Is(err, errMetaVersion) {
			m.metrics.stranger("version")
		}
		m.rare.Warn().Err(err).Str("node", string(id)).Msg("node rejected: invalid gossip metadata")
		return nil
	}
	old := m.nodes[id]
	if old == nil && len(m.nodes) >= maxNodes {
		m.metrics.tooMany.Inc()
		return nil
	}
	if old != nil {
		n.Reports, n.since = old.Reports+1, old.since
	} else {
		n.since = time.Now()
		if m.met.IsZero() {
			m.met = n.since
		}
		m.cfg.Log.Info().Str("node", string(id)).Stringer("role", n.Role).Str("link", n.Link).Msg("node joined the view")
	}
	m.nodes[id] = n
	m.dirty = true
	m.left.Remove(id)
	m.lost.Remove(id)
	m.died.Remove(id.Name())
	m.seeKindsLocked(n)
	return m.supersedeLocked(n, old == nil)
}

const (
	// predecessorWindow is the period, after a process first sees another node, in which it treats another boot of its
	// name as its predecessor, regardless of their start times.
	predecessorWindow = 2 * time.Second
	// supersededFor is how long a boot may coexist with one that has a later start time.
	supersededFor = 10 * time.Second
)

// supersedeLocked removes the earlier boots of n's name, because a process running under the name proves that they are
// gone. The announced start times order the boots. A newcomer with the earlier time is kept for a while, outside the
// view: either it is stale gossip, or its clock was set back and it will raise its start time (see meetNamesakeLocked).
func (m *Members) supersedeLocked(n *Node, newcomer bool) (removed []NodeID) {
	if n.ID.Name() == m.cfg.Name {
		return m.meetNamesakeLocked(n)
	}
	for _, o := range m.bootsLocked(n.ID.Name()) {
		switch {
		case n.started > o.started && m.removeLocked(o.ID):
			removed = append(removed, o.ID)
		case n.started < o.started && !newcomer && m.nodes[o.ID] != nil && m.removeLocked(n.ID):
			removed = append(removed, n.ID)
		}
	}
	return removed
}

// removeSuperseded removes boots that have coexisted with a later boot of their name for long enough to have raised
// their start times.
func (m *Members) removeSuperseded() {
	var removed []NodeID
	m.mu.Lock()
	for id, n := range m.nodes {
		superseded := slices.ContainsFunc(m.bootsLocked(id.Name()), func(o *Node) bool {
			return o.started > n.started && m.nodes[o.ID] != nil
		})
		if superseded && id != m.self && time.Since(n.since) > supersededFor && m.removeLocked(id) {
			removed = append(removed, id)
		}
	}
	m.mu.Unlock()
	for _, id := range removed {
		m.tellRemoved(id)
	}
}

// latestBootsLocked returns this process, and the live nodes whose names have no later boot.
func (m *Members) latestBootsLocked() map[NodeID]*Node {
	latest := make(map[string]uint64, len(m.nodes))
	for id, n := range m.nodes {
		latest[id.Name()] = max(latest[id.Name()], n.started)
	}
	if len(latest) == len(m.nodes) {
		return m.nodes
	}
	nodes := maps.Clone(m.nodes)
	maps.DeleteFunc(nodes, func(id NodeID, n *Node) bool { return id != m.self && n.started < latest[id.Name()] })
	return nodes
}

// bootsLocked returns the known boots of a name, including those that left the view.
func (m *Members) bootsLocked(name string) (all []*Node) {
	for _, known := range []iter.Seq2[NodeID, *Node]{maps.All(m.nodes), m.left.All()} {
		for id, n := range known {
			if id.Name() == name {
				all = append(all, n)
			}
		}
	}
	return all
}

// meetNamesakeLocked handles another boot of this process's own name. A boot that appears soon after the first other
// node is this process's predecessor.
func (m *Members) meetNamesakeLocked(n *Node) (removed []NodeID) {
	if time.Since(m.met) < predecessorWindow {
		m.suspectClash(n)
		if n.started >= m.local.started {
			m.local.started = n.started + 1
			m.announceLocked()
			poke(m.now)
		}
		if m.removeLocked(n.ID) {
			removed = append(removed, n.ID)
		}
		return removed
	}
	if n.started >= m.local.started {
		m.suspectClash(n)
		m.metrics.namesakes.Inc()
		m.cfg.Log.Error().Str("node", string(n.ID)).Msg("another process started with this node's name; give each node a unique name")
	}
	return nil
}

// gossipLog converts memberlist's log lines into log events. It is limited to ten per second, because most lines are
// about single packets, which anyone can send.
type gossipLog struct {
	log       zerolog.Logger
	strangers func(reason string)
}

func newGossipLog(log zerolog.Logger, strangers func(reason string)) gossipLog {
	return gossipLog{sampled(log).With().Str("area", "gossip").Logger(), strangers}
}

// sampled limits a logger to ten lines per second.
func sampled(log zerolog.Logger) zerolog.Logger {
	return quiet.Log(log, 10, time.Second)
}

// strangers maps substrings of log lines about peers from outside this cluster to the reason for rejecting them.
var strangers = []struct{ mark, reason string }{
	{"unacceptable label", "label"},
	{"no installed keys could decrypt", "key"},
	{"Decrypt packet failed", "key"},
	{"not encrypted", "key"},
	{"protocol version", "version"},
	{"protocol or delegate", "version"},
}

// Memberlist's errors are a peer's failures, not this process's, and its info lines duplicate what Members logs.
var gossipLevels = []struct {
	mark  []byte
	level zerolog.Level
}{
	{[]byte("[DEBUG]"), zerolog.DebugLevel},
	{[]byte("[INFO]"), zerolog.DebugLevel},
	{[]byte("[WARN]"), zerolog.WarnLevel},
	{[]byte("[ERR]"), zerolog.WarnLevel},
}

// expected holds substrings of the warnings that shutdowns, restarts, handovers and slow peers cause.
var expected = [][]byte{
	[]byte("use of closed network connection"),  // this process is shutting down
	[]byte("Refuting an alive message"),         // other nodes still gossip about the state before a handover
	[]byte("Got ping for unexpected node"),      // they still probe the previous process at this address
	[]byte("Failed fallback TCP ping: EOF"),     // the other end of that
	[]byte(`stream with unacceptable label ""`), // a slow peer has closed its connection before it wrote anything
}

// Write handles one line of the form "date time [LEVEL] memberlist: text".
func (g gossipLog) Write(line []byte) (int, error) {
	level, text := zerolog.InfoLevel, line
	for _, l := range gossipLevels {
		if i := bytes.Index(line, l.mark); i >= 0 {
			level, text = l.level, line[i+len(l.mark):]
			break
		}
	}
	text = bytes.TrimPrefix(bytes.TrimSpace(text), []byte("memberlist: "))
	text, _, _ = bytes.Cut(text, []byte(" meta:(")) // drop the raw metadata bytes
	if slices.ContainsFunc(expected, func(mark []byte) bool { return bytes.Contains(text, mark) }) {
		g.log.Debug().Bytes("text", text).Msg("gossip")
		return len(line), nil
	}
	for _, s := range strangers {
		if bytes.Contains(text, []byte(s.mark)) {
			g.strangers(s.reason)
			g.log.Warn().Str("reason", s.reason).Bytes("text", text).Msg("peer rejected: not in this cluster")
			return len(line), nil
		}
	}
	g.log.WithLevel(level).Bytes("text", text).Msg("gossip")
	return len(line), nil
}
