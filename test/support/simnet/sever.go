package simnet

import "time"

// Direction is a set of directions, as seen from a process.
type Direction uint8

// The directions.
const (
	Up   Direction = 1 << iota // from the process
	Down                       // to the process
)

// retransmitAfter is how long a stream waits for an acknowledgment. From then on it only repeats its oldest segment.
const retransmitAfter = 300 * time.Millisecond

// Sever makes the process's present connections go silent, as a change of network does. New ones work. If only one direction
// is lost, the other carries a few more writes, and then stalls for lack of acknowledgments.
//
// After heal, everything that was written arrives, also if its sender has closed the connection since. Call it at most once.
func (p *Process) Sever(lost Direction) (heal func()) {
	p.net.mu.Lock()
	defer p.net.mu.Unlock()
	var pipes []*pipe
	for c := range p.conns {
		c.out.sever(lost&Up != 0)
		c.in.sever(lost&Down != 0)
		pipes = append(pipes, c.out, c.in)
	}
	return func() {
		p.net.update(func() {
			for _, x := range pipes {
				x.severed--
			}
		})
	}
}

func (p *pipe) sever(isLost bool) {
	switch {
	case isLost:
		p.stallsAt = time.Now()
	case p.severed == 0:
		p.stallsAt = time.Time{}
	}
	p.severed++
}

// delivered records that a segment has arrived.
func (p *pipe) delivered() {
	if p.severed > 0 && p.stallsAt.IsZero() {
		p.stallsAt = time.Now().Add(retransmitAfter)
	}
}

func (p *pipe) isStalled() bool { return p.severed > 0 && expired(p.stallsAt) }
