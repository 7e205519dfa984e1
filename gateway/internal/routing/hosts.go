package routing

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/gateway/internal/rungroup"
	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
)

// hostTable holds the links to room hosts, and dials hosts.
type hostTable struct {
	// Static.
	mesh          *link.Mesh
	directory     Directory
	group         *rungroup.Group
	log           zerolog.Logger
	redialTimeout time.Duration

	mu    sync.RWMutex
	links map[*link.Link]*hostLink // guarded by mu

	probes   nodeJobs // asking the directory whether a node has crashed
	redials  nodeJobs // reconnecting for rooms that lost their link
	restarts nodeJobs // waiting for the end of a node's handover
}

func (t *hostTable) init(cfg *Config, group *rungroup.Group) {
	t.mesh, t.directory, t.group, t.log, t.redialTimeout = cfg.Mesh, cfg.Directory, group, cfg.Log, cfg.Limits.RedialWithin
	t.links = map[*link.Link]*hostLink{}
}

// findOrCreate returns the hostLink of a link, or nil if the link is down.
func (t *hostTable) findOrCreate(l *link.Link) *hostLink {
	t.mu.Lock()
	defer t.mu.Unlock()
	if h := t.links[l]; h != nil {
		return h
	}
	select {
	case <-l.Done():
		return nil // remove may already have been called
	default:
	}
	h := newHostLink(l)
	t.links[l] = h
	return h
}

// remove removes a link that is down and returns its hostLink, or nil if it had none.
func (t *hostTable) remove(l *link.Link) *hostLink {
	t.mu.Lock()
	defer t.mu.Unlock()
	h := t.links[l]
	delete(t.links, l)
	return h
}

// onBatch flushes the frames that a link's batch has queued, with one write per socket.
func (t *hostTable) onBatch(from *link.Link) {
	t.mu.RLock()
	h := t.links[from]
	t.mu.RUnlock()
	if h != nil {
		h.batch.Flush()
	}
}

// dial returns the link to the host at a location. It waits for a host that is in a handover, and reports an
// unreachable one to the directory.
func (t *hostTable) dial(ctx context.Context, at directory.Location) (*hostLink, error) {
	l, err := t.mesh.Link(ctx, string(at.Node), at.Addr)
	for err != nil && ctx.Err() == nil && t.restarting(at.Node) {
		select {
		case <-t.restarts.start(t.group, at.Node, func() { t.awaitRestart(at) }): // one dialer for all the host's rooms
		case <-ctx.Done():
		}
		l, err = t.mesh.Link(ctx, string(at.Node), at.Addr)
	}
	if err != nil {
		var other *link.OtherNodeError
		if link.Refused(err) || errors.As(err, &other) {
			t.suspect(at.Node)
		}
		t.directory.Forget(at.Room, at.Epoch)
		return nil, err
	}
	if h := t.findOrCreate(l); h != nil {
		return h, nil
	}
	return nil, errNoHost
}

// restartPoll paces the dials to a host that is in a handover. Its players are waiting, so the delay does not grow.
var restartPoll = retry.Backoff{Initial: 15 * time.Millisecond, Max: 15 * time.Millisecond}

// awaitRestart returns when the host is reachable or no longer in a handover. The caller's dial has just failed.
func (t *hostTable) awaitRestart(at directory.Location) {
	for attempt := range restartPoll.Attempts(t.group.Context()) {
		if attempt > 0 && t.reachable(at) || !t.restarting(at.Node) {
			return
		}
	}
}

func (t *hostTable) reachable(at directory.Location) bool {
	ctx, cancel := context.WithTimeout(t.group.Context(), t.redialTimeout)
	defer cancel()
	_, err := t.mesh.Link(ctx, string(at.Node), at.Addr)
	return err == nil
}

// restarting reports whether a node is in a handover, and so keeps its rooms.
func (t *hostTable) restarting(node directory.NodeID) bool {
	return !t.directory.Restarting(node).IsZero()
}

// suspect asks the directory, in the background, to check whether a node has crashed.
func (t *hostTable) suspect(node directory.NodeID) {
	t.probes.start(t.group, node, func() {
		if t.directory.Suspect(t.group.Context(), node) {
			t.log.Warn().Str("host", string(node)).Msg("host is gone")
		}
	})
}

// redial runs f in the background if gossip reports the node alive and no other redial of it is in flight.
func (t *hostTable) redial(node directory.NodeID, f func()) {
	if t.directory.Up(node) {
		t.redials.start(t.group, node, f)
	}
}

// nodeJobs runs at most one job per node at a time. The zero value is ready to use.
type nodeJobs struct {
	mu      sync.Mutex
	running map[directory.NodeID]chan struct{} // guarded by mu
}

// start runs f in the group, unless the node already has a job. The returned channel is closed when the node's job
// ends, or immediately if the group is closed.
func (j *nodeJobs) start(group *rungroup.Group, node directory.NodeID, f func()) <-chan struct{} {
	j.mu.Lock()
	defer j.mu.Unlock()
	if done := j.running[node]; done != nil {
		return done
	}
	done := make(chan struct{})
	if !group.Spawn(func() {
		defer close(done)
		f()
		j.mu.Lock()
		defer j.mu.Unlock()
		delete(j.running, node)
	}) {
		close(done)
		return done
	}
	if j.running == nil {
		j.running = map[directory.NodeID]chan struct{}{}
	}
	j.running[node] = done
	return done
}
