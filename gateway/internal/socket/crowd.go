package socket

import (
	"sync"
	"time"
)

const (
	// crowdAfter is how long connections must have queued without a break to be a crowd.
	crowdAfter = time.Second
	// crowdLingers is how long a crowd outlasts its queue. Some of its clients are between two attempts, for up to 10 s.
	crowdLingers = 15 * time.Second
	// maxCrowd is the time after which a crowd counts as an overload, which nobody can wait out.
	maxCrowd = 5 * time.Minute
)

// crowd tells whether clients are waiting to be accepted. It is safe for concurrent use.
type crowd struct {
	mu          sync.Mutex
	queue       period // in which each connection has had to wait; zero if the last one has not
	lastCrowded period // of the latest crowd
}

type period struct{ from, to time.Time }

// accepted notes a connection, and whether it or another has had to wait.
func (c *crowd) accepted(now time.Time, queued bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !queued {
		c.queue = period{}
		return
	}
	c.queue.extend(now, crowdAfter)
	if now.Sub(c.queue.from) >= crowdAfter {
		c.lastCrowded.extend(now, crowdLingers)
	}
}

// extend makes now the end of the period, and also its start if it has ended more than gap ago.
func (p *period) extend(now time.Time, gap time.Duration) {
	if now.Sub(p.to) > gap {
		p.from = now
	}
	p.to = now
}

func (c *crowd) waits(now time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return now.Sub(c.lastCrowded.to) < crowdLingers && now.Sub(c.lastCrowded.from) < maxCrowd
}

// CrowdWaits reports whether clients are waiting to be accepted, or have just done so.
func (srv *Server) CrowdWaits() bool { return srv.crowd.waits(time.Now()) }
