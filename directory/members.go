package directory

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/quiet"
	"github.com/limpet-games/limpet/internal/base/sys/recent"
)

// Limits of what Members remembers. The oldest entry is evicted first.
const (
	maxNodes   = 4096 // live nodes; further nodes are kept out of the view
	maxRemoved = 4096
	maxGone    = 256
	maxSeen    = 1024 // kinds; a further one is unknown once its host leaves
)

// Members maintains the view of which nodes appear to be alive. The view is a hint: a node in it may be gone, and a
// node outside it may be alive.
type Members struct {
	// Immutable.
	cfg      MembersConfig
	self     NodeID
	metrics  memberMetrics
	ready    chan struct{}
	onRemove []func(NodeID)
	rare     zerolog.Logger      // rate-limited, for events that outsiders can cause
	seedLog  zerolog.Logger      // rate-limited, for seeds that do not resolve
	keys     *memberlist.Keyring // nil if gossip is not encrypted

	view    atomic.Pointer[View]
	meta    atomic.Pointer[[]byte]                // this node's gossip metadata
	gossip  atomic.Pointer[memberlist.Memberlist] // nil before Run
	mailbox *mailbox
	soon    chan struct{} // capacity 1: the load changed
	now     chan struct{} // capacity 1: draining or the start time changed
	doubt   chan struct{} // capacity 1: Doubt was called
	lingers atomic.Bool

	ping      atomic.Pointer[pinger] // set by the failure detector; nil: names are not checked
	namesakes chan *Node             // other boots of this node's name, to be checked

	mu      sync.Mutex
	nodes   map[NodeID]*Node          // guarded by mu, as all below
	local   Node                      // this node as it should be announced
	removed recent.Map[NodeID, *Node] // nil for a node that was never seen
	left    recent.Map[NodeID, *Node] // left the view, but may return
	lost    recent.Map[NodeID, Lost]  // nodes in left that did not announce a shutdown
	ended   recent.Map[NodeID, bool]  // nodes that announced a shutdown
	died    recent.Map[string, Lost]  // by name: removed without announcing a shutdown, and not restarted
	doubted recent.Map[NodeID, time.Time]
	kinds   map[string]bool // copy-on-write, shared with views
	changed chan struct{}
	dirty   bool      // nodes is newer than the view
	met     time.Time // when this process first saw another node
}

// NewMembers validates cfg and returns a Members whose view contains only this process.
func NewMembers(cfg MembersConfig) (*Members, error) {
	cfg.setDefaults()
	if err := cfg.check(); err != nil {
		return nil, err
	}
	m := &Members{
		cfg: cfg, self: MakeNodeID(cfg.Name, cfg.Boot),
		ready: make(chan struct{}), soon: make(chan struct{}, 1), now: make(chan struct{}, 1), doubt: make(chan struct{}, 1),
		mailbox: newMailbox(), namesakes: make(chan *Node, maxNamesakes),
		nodes:   map[NodeID]*Node{},
		removed: recent.NewMap[NodeID, *Node](maxRemoved),
		left:    recent.NewMap[NodeID, *Node](maxGone),
		lost:    recent.NewMap[NodeID, Lost](maxGone),
		ended:   recent.NewMap[NodeID, bool](maxGone),
		died:    recent.NewMap[string, Lost](maxGone),
		doubted: recent.NewMap[NodeID, time.Time](maxGone),
		changed: make(chan struct{}),
	}
	m.rare, m.seedLog = sampled(cfg.Log), quiet.Log(cfg.Log, 1, 30*time.Second)
	if len(cfg.Keys) > 0 {
		var err error
		if m.keys, err = memberlist.NewKeyring(cfg.Keys, cfg.Keys[0]); err != nil {
			return nil, fmt.Errorf("gossip keys: %w", err)
		}
	}
	m.local = Node{
		ID: m.self, Role: cfg.Role, Link: cfg.LinkAddr, Ops: cfg.OpsAddr, Routes: cfg.Routes, Release: cfg.Release,
		PerUser: cfg.PerUser, Codes: cfg.Codes,
		Kinds: cfg.Kinds, Build: cfg.Build, Executable: cfg.Executable,
		Placements: cfg.Placements, Labels: cfg.Labels, started: uint64(cfg.clock().UnixMilli()),
	}
	if err := checkMeta(&m.local); err != nil {
		return nil, err
	}
	m.metrics = newMemberMetrics(cfg.Metrics, m)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.announceLocked()
	return m, nil
}

// Self returns this process's ID.
func (m *Members) Self() NodeID { return m.self }

// View returns the current view.
func (m *Members) View() *View { return m.view.Load() }

// Changed returns a channel that is closed when the view is replaced. To miss no change, call it before View.
func (m *Members) Changed() <-chan struct{} {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.changed
}

// Ready returns a channel that is closed when Run has bound its gossip address.
func (m *Members) Ready() <-chan struct{} { return m.ready }

// Addr returns this node's gossip address. It is empty until Ready.
func (m *Members) Addr() string { return m.View().Node(m.self).Gossip }

// OnRemove registers a function that is called once for every removed node, after the node has left the view, on the
// goroutine that removed it. Call OnRemove before Run.
func (m *Members) OnRemove(f func(NodeID)) { m.onRemove = append(m.onRemove, f) }

// Find returns a node that is in the view or left it recently, or nil. A node that gossip has lost may still respond.
func (m *Members) Find(id NodeID) *Node {
	if n := m.View().Node(id); n != nil {
		return n
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	n, _ := m.left.Get(id)
	return n
}

// Lost is a node that has stopped gossiping but is not known to be gone: it is hung or unreachable.
type Lost struct {
	*Node
	Since time.Time // when it left the view
}

// lostFor is how long a lost or crashed node is reported.
const lostFor = 30 * time.Minute

// Lost returns the nodes that were lost in the last 30 minutes, oldest first.
func (m *Members) Lost() []Lost { return lately(m, &m.lost) }

// Died returns the nodes that crashed in the last 30 minutes and have not been restarted under the same name.
func (m *Members) Died() []Lost { return lately(m, &m.died) }

func lately[K comparable](m *Members, list *recent.Map[K, Lost]) (all []Lost) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, l := range list.All() {
		if time.Since(l.Since) < lostFor {
			all = append(all, l)
		}
	}
	return all
}

// record returns the last known description of a node, alive or not, or nil.
func (m *Members) record(id NodeID) *Node {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.recordLocked(id)
}

func (m *Members) recordLocked(id NodeID) *Node {
	if n := m.nodes[id]; n != nil {
		return n
	}
	if n, ok := m.left.Get(id); ok {
		return n
	}
	n, _ := m.removed.Get(id)
	return n
}

// Removed reports whether the node is known to be permanently gone.
func (m *Members) Removed(id NodeID) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	_, ok := m.removed.Get(id)
	return ok
}

// Remove removes a node from the view immediately and permanently, because its process is known to be gone. If id is
// this process, Remove only logs an error.
func (m *Members) Remove(id NodeID) {
	if id == m.self {
		m.metrics.selfRemoved.Inc()
		m.cfg.Log.Error().Msg("another node reports that this process is gone: " +
			"its link address refused connections or belongs to another process")
		return
	}
	m.mu.Lock()
	fresh := m.removeLocked(id)
	m.mu.Unlock()
	if fresh {
		m.tellRemoved(id)
	}
}

func (m *Members) removeLocked(id NodeID) (fresh bool) {
	if _, old := m.removed.Get(id); old {
		return false
	}
	m.removed.Put(id, m.recordLocked(id))
	m.noteCrashLocked(id)
	m.left.Remove(id)
	m.lost.Remove(id)
	m.metrics.removed.Inc()
	if _, ok := m.nodes[id]; ok {
		delete(m.nodes, id)
		m.publishLocked()
	}
	return true
}

// noteCrashLocked records a node that is being removed as crashed, unless it announced a shutdown or has restarted.
func (m *Members) noteCrashLocked(id NodeID) {
	l, lost := m.lost.Get(id)
	if !lost {
		l = Lost{m.nodes[id], time.Now()}
	}
	back := slices.ContainsFunc(m.bootsLocked(id.Name()), func(o *Node) bool { return o.ID != id && m.nodes[o.ID] != nil })
	if l.Node != nil && !back && !m.endedLocked(id) {
		m.died.Put(id.Name(), l)
	}
}

func (m *Members) tellRemoved(id NodeID) {
	m.cfg.Log.Info().Str("node", string(id)).Msg("node removed permanently")
	for _, f := range m.onRemove {
		f(id)
	}
}

// announceLocked publishes local to gossip and to the view.
func (m *Members) announceLocked() {
	n := m.local
	if old := m.nodes[m.self]; old != nil {
		n.Gossip, n.Reports = old.Gossip, old.Reports+1
	}
	meta := appendMeta(nil, &n)
	m.meta.Store(&meta)
	m.nodes[m.self] = &n
	m.seeKindsLocked(&n)
	m.publishLocked()
}

// publishLocked replaces the view with one built from nodes.
func (m *Members) publishLocked() {
	old := m.view.Load()
	m.view.Store(newView(old, m.cfg.partitions, m.latestBootsLocked(), m.kinds, time.Now()))
	m.dirty = false
	close(m.changed)
	m.changed = make(chan struct{})
	m.metrics.changes.Inc()
}

func (m *Members) seeKindsLocked(n *Node) {
	fresh := slices.DeleteFunc(slices.Clone(n.Kinds), func(k string) bool { return m.kinds[k] })
	if n.Role != RoleHost || len(fresh) == 0 || len(m.kinds)+len(fresh) > maxSeen {
		return
	}
	next := maps.Clone(m.kinds)
	if next == nil {
		next = map[string]bool{}
	}
	for _, k := range fresh {
		next[k] = true
	}
	m.kinds = next
}

// Linger stops Run from announcing a shutdown, so that other nodes expect this node to return.
func (m *Members) Linger() { m.lingers.Store(true) }

// Run gossips until ctx is done, then leaves the cluster. It returns an error if it cannot bind the gossip address, or
// if another process is running with this node's name.
func (m *Members) Run(ctx context.Context) error {
	var loops sync.WaitGroup
	defer loops.Wait()
	predecessors, err := m.checkName(ctx, &loops)
	if err != nil {
		return err
	}
	g, err := m.startGossip()
	if err != nil {
		return fmt.Errorf("gossip on %s: %w", net.JoinHostPort(m.cfg.BindAddr, strconv.Itoa(m.cfg.BindPort)), err)
	}
	m.bound(g)
	ctx, stop := context.WithCancel(ctx)
	loops.Go(func() { m.runMailbox(ctx) })
	loops.Go(func() { m.announce(ctx, g) })
	loops.Go(func() { m.rejoin(ctx, g) })
	clash := m.awaitClash(ctx, predecessors)
	stop()
	if !m.lingers.Load() {
		m.leave(g)
		if err := g.Leave(500 * time.Millisecond); err != nil {
			m.cfg.Log.Debug().Err(err).Msg("cannot broadcast leave message")
		}
	}
	if err := g.Shutdown(); err != nil {
		return errors.Join(clash, fmt.Errorf("stop gossip: %w", err))
	}
	return clash
}

func (m *Members) startGossip() (*memberlist.Memberlist, error) {
	cfg := m.cfg.gossip(m.self)
	cfg.Keyring, cfg.LogOutput = m.keys, newGossipLog(m.cfg.Log, m.metrics.stranger)
	cfg.Delegate, cfg.Events = delegate{m}, delegate{m}
	if cfg.Transport != nil {
		return memberlist.Create(cfg)
	}
	t, err := listenForGossip(cfg.BindAddr, cfg.BindPort, quiet.Log(m.cfg.Log, 1, 10*time.Second))
	if err != nil {
		return nil, err
	}
	cfg.Transport, cfg.BindPort = t, t.bound().Port
	g, err := memberlist.Create(cfg)
	if err != nil {
		return nil, errors.Join(err, t.Shutdown())
	}
	return g, nil
}

// bound publishes this node's own address, which memberlist.Create has put in the mailbox.
func (m *Members) bound(g *memberlist.Memberlist) {
	m.gossip.Store(g)
	m.applyMailbox()
	close(m.ready)
	m.cfg.Log.Info().Str("node", string(m.self)).Str("gossip", m.Addr()).Msg("gossip started")
}

func poke(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
