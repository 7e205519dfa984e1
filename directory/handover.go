package directory

import (
	"context"
	"errors"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/wire"
)

// A host that starts a handover (a restart in place) announces it to all nodes, with a deadline. Until then, being
// unreachable does not prove that the host is gone. The host also records the handover in the store, for nodes that
// missed the announcement.

// MaxRestart is the maximum time for which a handover can keep other hosts from taking over a host's rooms.
const MaxRestart = 5 * time.Minute

// maxRestarting is the maximum number of handovers that are tracked. The oldest is evicted first; its record in the
// store still applies.
const maxRestarting = 256

// notifyInterval is the delay before an announcement is repeated to nodes that did not respond.
const notifyInterval = time.Second

// ErrRestarting is returned instead of ending the lease of a host that is in a handover.
var ErrRestarting = errors.New("host is in a handover")

// restartingCall announces that a node's handover takes at most ForMS or, if that is 0, that it has finished.
type restartingCall struct {
	Node  NodeID `cbor:"1,keyasint"`
	ForMS uint32 `cbor:"2,keyasint"`
}

func (c *restartingCall) check() error {
	if _, err := ParseNodeID(string(c.Node)); err != nil {
		return err
	}
	if time.Duration(c.ForMS)*time.Millisecond > MaxRestart {
		return errors.New("handover timeout exceeds 5 minutes")
	}
	return nil
}

// Restarting returns the deadline of a node's handover, or zero if the node is not in a handover.
func (d *FailureDetector) Restarting(id NodeID) time.Time {
	d.mu.Lock()
	defer d.mu.Unlock()
	until, _ := d.restarting.Get(id)
	if !time.Now().Before(until) {
		return time.Time{}
	}
	return until
}

// OnBack registers a function that is called for every node that finishes a handover. The function must not block. Call
// OnBack before Mesh.Run.
func (d *FailureDetector) OnBack(f func(NodeID)) { d.onBack = append(d.onBack, f) }

// TellRestarting announces to all nodes that node is in a handover that takes at most within. node is this process, or
// its predecessor of the same name. TellRestarting returns when all nodes have responded or ctx is done. Unreachable
// nodes find the handover in the store.
func (d *FailureDetector) TellRestarting(ctx context.Context, node NodeID, within time.Duration) {
	mine := d.announcements.Add(1)
	d.notifyEach(ctx, mine, restartingCall{Node: node, ForMS: uint32(within.Milliseconds())}, map[NodeID]bool{})
}

// TellBack announces to all nodes, in the background, that node has finished its handover. A new process knows few
// nodes, so TellBack continues for within, and also notifies nodes that join the view later or did not respond. Another
// handover stops it.
func (d *FailureDetector) TellBack(node NodeID, within time.Duration) {
	mine := d.announcements.Add(1)
	d.probes.begin(func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, within)
		defer cancel()
		told := map[NodeID]bool{}
		for {
			changed := d.cfg.Members.Changed()
			round, end := context.WithTimeout(ctx, notifyTimeout)
			latest := d.notifyEach(round, mine, restartingCall{Node: node}, told)
			end()
			select {
			case <-changed:
			case <-time.After(notifyInterval):
			case <-ctx.Done():
			}
			if !latest || ctx.Err() != nil {
				return
			}
		}
	})
}

// notifyEach calls all nodes in the view that are not in told, and adds those that respond. It returns false, without
// calling any, if there is a newer announcement.
func (d *FailureDetector) notifyEach(ctx context.Context, telling uint64, call restartingCall, told map[NodeID]bool) (latest bool) {
	d.tell <- struct{}{}
	defer func() { <-d.tell }()
	if d.announcements.Load() != telling {
		return false
	}
	body := encode(call)
	nodes := d.cfg.Members.View().Nodes
	answered := make([]bool, len(nodes))
	var all errgroup.Group
	all.SetLimit(64)
	for i, n := range nodes {
		if n.ID == d.cfg.Members.Self() || told[n.ID] {
			continue
		}
		all.Go(func() error {
			_, err := d.cfg.Mesh.Call(ctx, string(n.ID), n.Link, callRestarting, body)
			if answered[i] = err == nil; err != nil {
				d.cfg.Log.Debug().Err(err).Str("node", string(n.ID)).Msg("cannot notify node of handover")
			}
			return nil
		})
	}
	_ = all.Wait() // each call has logged its own failure
	for i, n := range nodes {
		if answered[i] {
			told[n.ID] = true
		}
	}
	return true
}

func (d *FailureDetector) handleRestarting(_ context.Context, from *link.Link, body []byte) ([]byte, error) {
	call, err := decode[restartingCall](body)
	if err != nil {
		return nil, err
	}
	if NodeID(from.Peer()).Name() != call.Node.Name() {
		return nil, wire.Refuse(wire.CodeBadRequest, "a node can announce only its own handover")
	}
	if within := time.Duration(call.ForMS) * time.Millisecond; within > 0 {
		d.expectBack(call.Node, within)
		return nil, nil
	}
	d.mu.Lock()
	d.restarting.Remove(call.Node)
	d.mu.Unlock()
	for _, f := range d.onBack {
		f(call.Node)
	}
	return nil, nil
}

// expectBack suspends probes of a node for the duration of its handover, and then checks that it has returned.
func (d *FailureDetector) expectBack(id NodeID, within time.Duration) {
	d.mu.Lock()
	_, waits := d.restarting.Get(id)
	d.restarting.Put(id, time.Now().Add(within))
	d.mu.Unlock()
	d.cfg.Log.Info().Str("node", string(id)).Dur("for_ms", within).Msg("node started a handover")
	if !waits {
		d.probes.begin(func(ctx context.Context) { d.awaitBack(ctx, id) })
	}
}

// awaitBack probes a node whose handover times out.
func (d *FailureDetector) awaitBack(ctx context.Context, id NodeID) {
	for {
		d.mu.Lock()
		until, waits := d.restarting.Get(id)
		left := time.Until(until)
		if waits && left <= 0 {
			d.restarting.Remove(id)
		}
		d.mu.Unlock()
		switch {
		case !waits:
			return
		case left <= 0:
			d.cfg.Log.Warn().Str("node", string(id)).Msg("node did not finish its handover in time")
			d.suspectHost(id)
			return
		case !retry.Sleep(ctx, left):
			return
		}
	}
}
