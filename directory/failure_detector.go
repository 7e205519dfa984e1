package directory

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"
	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/sys/metric"
	"github.com/limpet-games/limpet/internal/base/sys/recent"
	"github.com/limpet-games/limpet/wire"
)

// FailureDetectorConfig configures a FailureDetector.
type FailureDetectorConfig struct {
	Members *Members
	Mesh    *link.Mesh
	// EndLease ends a crashed host's lease in the store immediately. It returns ErrRestarting if the host is in a
	// handover; its rooms are then left alone until the handover ends, even if the process is gone. Nodes without a
	// store leave EndLease nil, and ask a host instead.
	EndLease func(ctx context.Context, node NodeID) error

	Log     zerolog.Logger
	Metrics prometheus.Registerer
}

// FailureDetector determines whether a process is permanently gone. Neither gossip nor silence proves that, because a
// paused or partitioned process is silent too. The proof is that two nodes had a connection refused at its link
// address, or found another boot of the same name there.
//
// Every process has one detector. It also confirms other nodes' suspicions, and probes a host automatically when a link
// to it breaks or a later boot of its name appears.
type FailureDetector struct {
	cfg        FailureDetectorConfig
	probes     *probeGroup
	suspicions *prometheus.CounterVec
	onBack     []func(NodeID)

	mu     sync.Mutex
	proven recent.Map[NodeID, struct{}] // nodes that this or another node proved gone; guarded by mu
	// restarting holds the nodes that are in a handover, with their deadlines; guarded by mu.
	restarting recent.Map[NodeID, time.Time]
	presumed   recent.Map[NodeID, time.Time] // when nodes were last presumed gone; guarded by mu

	tell          chan struct{} // capacity 1; full while announcing the start or end of a handover
	announcements atomic.Uint64 // number of such announcements so far
}

// Timeouts and limits of probes.
const (
	pingTimeout     = 300 * time.Millisecond // for a dial and a response
	pingPause       = 10 * time.Millisecond
	endLeaseTimeout = time.Second
	confirmTimeout  = pingTimeout + endLeaseTimeout + 200*time.Millisecond
	probeTimeout    = 4 * time.Second
	notifyTimeout   = time.Second
	maxProbes       = 256 // concurrent probes; further suspects are left to gossip
	maxConfirmers   = 3
)

// NewFailureDetector returns a detector. It registers handlers with the mesh, so call it before Mesh.Run.
func NewFailureDetector(cfg FailureDetectorConfig) *FailureDetector {
	d := &FailureDetector{cfg: cfg, probes: newProbeGroup(maxProbes), proven: recent.NewMap[NodeID, struct{}](maxRemoved),
		restarting: recent.NewMap[NodeID, time.Time](maxRestarting), presumed: recent.NewMap[NodeID, time.Time](maxGone),
		tell: make(chan struct{}, 1)}
	d.suspicions = metric.Counters(prometheus.CounterOpts{
		Name: "limpet_directory_suspicions_total", Help: "Probes of whether a host is gone, by result.",
	}, metric.By("result", "gone", "unproven"))
	register(cfg.Metrics, d.suspicions)
	cfg.Mesh.OnCall(callPing, func(context.Context, *link.Link, []byte) ([]byte, error) { return nil, nil })
	cfg.Mesh.OnCall(callConfirm, d.handleConfirm)
	cfg.Mesh.OnCall(callRemoved, d.handleRemoved)
	cfg.Mesh.OnCall(callRestarting, d.handleRestarting)
	// A boot that was removed because its successor appeared may still have a lease.
	cfg.Members.OnRemove(d.suspectHost)
	cfg.Members.ping.Store(new(pinger(d.ping)))
	cfg.Mesh.OnDown(func(l *link.Link, cause error) { d.linkDown(NodeID(l.Peer()), cause) })
	return d
}

// Run waits until ctx is done, then cancels all probes and waits for them to finish.
func (d *FailureDetector) Run(ctx context.Context) error {
	<-ctx.Done()
	d.probes.end()
	return nil
}

// Suspect probes a node and reports whether it is proven gone. If so, the node has been removed from this view, and its
// lease has been ended or will expire. False proves nothing. Call Suspect when a link to the node breaks. Concurrent
// calls for one node share one probe, which takes at most 4 s, and about 5 ms if connections are refused.
func (d *FailureDetector) Suspect(ctx context.Context, id NodeID) bool {
	if d.isProven(id) {
		return true
	}
	n := d.cfg.Members.record(id)
	if n == nil || id == d.cfg.Members.Self() || !d.Restarting(id).IsZero() {
		return false
	}
	return d.probes.share(ctx, "suspect "+string(id), func(ctx context.Context) bool { return d.probe(ctx, n) })
}

// suspectSoon is like Suspect, but does not wait for the result.
func (d *FailureDetector) suspectSoon(id NodeID) {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	d.Suspect(ended, id)
}

// callFailed suspects a node if a call's error suggests that it is gone. It does nothing on a nil detector.
func (d *FailureDetector) callFailed(id NodeID, err error) {
	var other *link.OtherNodeError
	if d != nil && (link.Refused(err) || errors.As(err, &other)) {
		d.suspectSoon(id)
	}
}

func (d *FailureDetector) linkDown(id NodeID, cause error) {
	if !errors.Is(cause, link.ErrClosed) {
		d.suspectHost(id)
	}
}

func (d *FailureDetector) suspectHost(id NodeID) {
	if n := d.cfg.Members.record(id); n != nil && n.Role == RoleHost {
		d.suspectSoon(id)
	}
}

func (d *FailureDetector) isProven(id NodeID) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	_, ok := d.proven.Get(id)
	return ok
}

// remove permanently removes a node that is proven gone from the view.
func (d *FailureDetector) remove(id NodeID) {
	d.mu.Lock()
	d.proven.Put(id, struct{}{})
	d.mu.Unlock()
	d.cfg.Members.Remove(id)
}

func (d *FailureDetector) probe(ctx context.Context, n *Node) bool {
	refused := d.refused(ctx, n.ID, n.Link)
	if refused && d.confirmedByOthers(ctx, n) {
		d.suspicions.WithLabelValues("gone").Inc()
		d.remove(n.ID)
		return true
	}
	d.suspicions.WithLabelValues("unproven").Inc()
	if refused {
		d.cfg.Members.Doubt(n.ID)
	}
	return false
}

// refused reports whether addr refuses connections or responds as another boot of the node. It retries if a connection
// breaks, because the socket of an exiting process may still accept some.
func (d *FailureDetector) refused(ctx context.Context, id NodeID, addr string) bool {
	ctx, cancel := context.WithTimeout(ctx, pingTimeout)
	defer cancel()
	for {
		err := d.ping(ctx, id, addr)
		var other *link.OtherNodeError
		var refusal *wire.Error
		switch {
		case err == nil, errors.As(err, &refusal):
			return false // the node responded
		case link.Refused(err):
			return true
		case errors.As(err, &other):
			// A different name at the address indicates a misconfiguration, not a crash.
			return NodeID(other.Got).Name() == id.Name()
		}
		select {
		case <-ctx.Done():
			return false
		case <-time.After(pingPause):
		}
	}
}

func (d *FailureDetector) ping(ctx context.Context, id NodeID, addr string) error {
	l, err := d.cfg.Mesh.Link(ctx, string(id), addr)
	if err == nil {
		_, err = l.Call(ctx, callPing, nil)
	}
	return err
}

// confirmedByOthers asks other nodes to probe too. A host that confirms has also ended the lease. Gateways are asked
// only if no other host responds, and their word is proof only for a host, which can end the lease itself.
func (d *FailureDetector) confirmedByOthers(ctx context.Context, n *Node) bool {
	hosts, gateways := d.confirmers(n.ID)
	for _, h := range hosts {
		if gone, err := d.askToConfirm(ctx, h, n); err == nil {
			return gone
		}
	}
	if d.cfg.EndLease == nil {
		d.presume(ctx, n, gateways)
		return false
	}
	for _, g := range gateways {
		if gone, err := d.askToConfirm(ctx, g, n); err == nil {
			return gone && d.ConfirmGone(ctx, n.ID)
		}
	}
	return false
}

// confirmers ranks the nodes to ask about a suspect, so that all suspecting nodes ask the same host first.
func (d *FailureDetector) confirmers(id NodeID) (hosts, gateways []*Node) {
	for _, n := range d.cfg.Members.View().Nodes {
		switch {
		case n.ID == id || n.ID == d.cfg.Members.Self():
		case n.Role == RoleHost:
			hosts = append(hosts, n)
		default:
			gateways = append(gateways, n)
		}
	}
	rank := func(n *Node) uint64 {
		return mix(xxhash.Sum64String(string(n.ID)) ^ xxhash.Sum64String(string(id)))
	}
	byRank := func(a, b *Node) int { return cmp.Compare(rank(a), rank(b)) }
	slices.SortFunc(hosts, byRank)
	slices.SortFunc(gateways, byRank)
	return hosts[:min(len(hosts), maxConfirmers)], gateways[:min(len(gateways), maxConfirmers)]
}

func (d *FailureDetector) askToConfirm(ctx context.Context, confirmer, n *Node) (gone bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	call := encode(confirmCall{Node: n.ID, Addr: n.Link})
	body, err := d.cfg.Mesh.Call(ctx, string(confirmer.ID), confirmer.Link, callConfirm, call)
	if err != nil {
		return false, err
	}
	reply, err := decodeReply[confirmReply](body)
	return reply.Gone, err
}

func (d *FailureDetector) handleConfirm(ctx context.Context, _ *link.Link, body []byte) ([]byte, error) {
	call, err := decode[confirmCall](body)
	if err != nil {
		return nil, err
	}
	gone := d.isProven(call.Node) ||
		d.probes.share(ctx, "confirm "+string(call.Node), func(ctx context.Context) bool { return d.confirm(ctx, call) })
	return encode(confirmReply{Gone: gone}), nil
}

// confirm probes a node that another node suspects.
func (d *FailureDetector) confirm(ctx context.Context, call confirmCall) bool {
	addr := call.Addr
	if n := d.cfg.Members.record(call.Node); n != nil {
		addr = n.Link // prefer the address that the node announced to the caller's
	}
	if call.Node == d.cfg.Members.Self() || !d.Restarting(call.Node).IsZero() || !d.refused(ctx, call.Node, addr) {
		return false
	}
	return d.cfg.EndLease == nil || d.ConfirmGone(ctx, call.Node)
}

// ConfirmGone acts on proof that a process is gone: it ends the node's lease, removes the node, and notifies all other
// nodes. Outside this package, only the supervisor of an exited child process may call it. It returns false if the host
// is in a handover and must be left alone. If the store is unreachable, the lease is left to expire.
func (d *FailureDetector) ConfirmGone(ctx context.Context, id NodeID) bool {
	ctx, cancel := context.WithTimeout(ctx, endLeaseTimeout)
	defer cancel()
	switch err := d.cfg.EndLease(ctx, id); {
	case errors.Is(err, ErrRestarting):
		d.cfg.Log.Info().Str("node", string(id)).Msg("host is in a handover: not failing over its rooms")
		return false
	case err != nil:
		d.cfg.Log.Warn().Err(err).Str("node", string(id)).Msg("cannot end the crashed host's lease; it will expire")
	}
	d.remove(id)
	d.probes.begin(func(ctx context.Context) { d.broadcastRemoved(ctx, id) })
	return true
}

// broadcastRemoved notifies all nodes that a node is gone. Unreachable nodes learn it from gossip.
func (d *FailureDetector) broadcastRemoved(ctx context.Context, id NodeID) {
	ctx, cancel := context.WithTimeout(ctx, notifyTimeout)
	defer cancel()
	var all errgroup.Group
	all.SetLimit(32)
	body := encode(removedCall{Node: id})
	for _, n := range d.cfg.Members.View().Nodes {
		if n.ID == d.cfg.Members.Self() {
			continue
		}
		all.Go(func() error {
			if _, err := d.cfg.Mesh.Call(ctx, string(n.ID), n.Link, callRemoved, body); err != nil {
				return fmt.Errorf("notify %s: %w", n.ID, err)
			}
			return nil
		})
	}
	if err := all.Wait(); err != nil {
		d.cfg.Log.Debug().Err(err).Str("node", string(id)).Msg("cannot notify all nodes of a removed node")
	}
}

func (d *FailureDetector) handleRemoved(_ context.Context, _ *link.Link, body []byte) ([]byte, error) {
	call, err := decode[removedCall](body)
	if err != nil {
		return nil, err
	}
	d.remove(call.Node)
	return nil, nil
}
