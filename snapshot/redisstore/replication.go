package redisstore

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

const (
	// replicaTimeout is how long one WAIT lasts. It must be below ioTimeout.
	replicaTimeout = 500 * time.Millisecond
	// replicaPatience is how long writes wait for replicas that have stopped answering. With the last WAIT and a caller's
	// retry, that stays below five seconds.
	replicaPatience = 3500 * time.Millisecond
	// refusalPause is the time between attempts on a server that rejects WAIT.
	refusalPause = time.Minute
	// replicaMissedFor is how long a replica is reported as silent after Redis has stopped listing it. By then it may have
	// been removed on purpose.
	replicaMissedFor = time.Hour
)

var (
	errNotReplicated  = errors.New("too few replicas acknowledged the write")
	errPrimaryChanged = errors.New("the redis primary has changed during the write")
)

// replication makes the writes to one primary wait for its replicas. It is safe for concurrent use.
//
// A replica counts from its first answer to WAIT, because Redis also lists replicas that are frozen, or are no servers at all.
// If it stops answering, writes wait for replicaPatience, and then go on without it until it answers again.
//
// The writes do not send WAIT themselves, or a silent replica would occupy all connections, and the host would lose its lease.
// They share a probe that begins after them: a replica that has the probe's write has all earlier ones.
type replication struct {
	required int // replicas without which no write is confirmed; usually 0
	send     func(replicas int) (probeResult, error)

	mu          sync.Mutex
	standing    standing
	server      string    // ID of the primary at the last probe; empty if unknown
	anyListed   bool      // Redis lists a replica
	listedAt    time.Time // when it last did
	missedSince time.Time // start of the first of the probes that a counted replica has missed; zero if it answers
	refusal     error     // with which the server has rejected the last WAIT, or nil
	refusedAt   time.Time
	next        *probe // for the writes that have ended since the running probe began; nil without any
	latest      *probe // next, or else the last that has begun
	probing     bool
}

// standing is what writes expect of a primary's replicas.
type standing int

const (
	noReplica      standing = iota // none has ever answered
	replicaCounted                 // writes wait
	replicaSilent                  // it has counted, and writes have given up on it
)

// probeResult is a primary's response to a write and a WAIT.
type probeResult struct {
	server  string
	acks    int
	refusal error // the server has rejected the WAIT
}

// probe is one round trip, on which any number of writes wait.
type probe struct {
	done chan struct{} // closed when the other fields are set

	server  string
	settled bool // the earlier writes to server count as durable
	err     error
}

// before is called before a write. It reports whether the write must be confirmed, and to which server it goes.
func (r *replication) before() (server string, waits bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.server, r.required > 0 || r.standing == replicaCounted
}

// confirm waits until a write that has succeeded on a server counts as durable.
func (r *replication) confirm(ctx context.Context, server string) error {
	for {
		p := r.nextProbe()
		select {
		case <-p.done:
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", errNotReplicated, context.Cause(ctx))
		}
		switch {
		case p.err != nil:
			return p.err
		case server != "" && p.server != server:
			return errPrimaryChanged
		case p.settled:
			return nil
		}
	}
}

// look probes the replicas in the background if there may be any, so that no write has to discover them, or their silence.
// replicas is their number according to INFO, or "" if that does not tell.
func (r *replication) look(replicas string) {
	r.mu.Lock()
	r.anyListed = replicas != "" && replicas != "0"
	if r.anyListed {
		r.listedAt = time.Now()
	}
	if r.standing == replicaSilent && time.Since(r.listedAt) > replicaMissedFor {
		r.standing = noReplica
	}
	isPaused := r.refusal != nil && time.Since(r.refusedAt) < refusalPause
	needed := r.standing == replicaCounted || replicas != "0" && !isPaused
	r.mu.Unlock()
	if needed {
		r.nextProbe()
	}
}

// awaitProbes waits for the probes that look has started, or until ctx is done.
func (r *replication) awaitProbes(ctx context.Context) {
	r.mu.Lock()
	p := r.latest
	r.mu.Unlock()
	if p == nil {
		return
	}
	select {
	case <-p.done:
	case <-ctx.Done():
	}
}

// nextProbe returns a probe that has not begun.
func (r *replication) nextProbe() *probe {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.next == nil {
		r.next = &probe{done: make(chan struct{})}
		r.latest = r.next
	}
	if !r.probing {
		r.probing = true
		go r.run()
	}
	return r.next
}

// run sends probes while there is demand. Each ends with a timeout, or when the client is closed.
func (r *replication) run() {
	for {
		r.mu.Lock()
		p := r.next
		r.next, r.probing = nil, p != nil
		r.mu.Unlock()
		if p == nil {
			return
		}
		began := time.Now()
		got, err := r.send(max(1, r.required))
		if p.err = err; err == nil {
			p.server = got.server
			p.settled, p.err = r.record(got, began)
		}
		close(p.done)
	}
}

// record updates the standing with the result of a probe, and returns what that means for the writes before it.
func (r *replication) record(got probeResult, began time.Time) (settled bool, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	isOtherServer := got.server != r.server
	r.server, r.refusal, r.refusedAt = got.server, got.refusal, began
	if got.acks >= max(1, r.required) {
		r.standing, r.missedSince, r.listedAt = replicaCounted, time.Time{}, time.Now()
		return true, nil
	}
	if r.standing == replicaCounted {
		if r.missedSince.IsZero() {
			r.missedSince = began
		}
		// The replicas of a new primary have yet to give their first answer. Often the only one has just been promoted.
		if isOtherServer || got.refusal != nil || time.Since(r.missedSince) >= replicaPatience {
			r.standing = replicaSilent
		}
	}
	switch {
	case got.refusal != nil && (r.required > 0 || !forbidden(got.refusal)): // such as a primary that is being demoted
		return false, fmt.Errorf("%w: WAIT: %w", errNotReplicated, got.refusal)
	case r.required > 0:
		return false, fmt.Errorf("%w: acknowledged by %d", errNotReplicated, got.acks)
	}
	return r.standing != replicaCounted, nil
}

// problem says why writes do not wait for a replica that Redis has, or had. It returns nil if there is no such replica.
func (r *replication) problem() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.refusal != nil && (r.anyListed || r.standing == replicaSilent):
		return fmt.Errorf("%w: %w", errWaitRejected, &Trouble{"allow the command if you can", r.refusal})
	case r.standing == replicaSilent:
		return errors.New("has no replica that answers any more")
	}
	return nil
}

var errWaitRejected = errors.New("rejects WAIT")
