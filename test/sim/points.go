package sim

import (
	"bytes"
	"maps"
	"runtime"
	"runtime/debug"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/fault"
)

// processLabel is the goroutine label that holds a process's index in simulation.processes.
const processLabel = "process"

// trap acts once, when a process reaches a named fault point.
type trap struct {
	point string
	skip  atomic.Int32          // how many more times the point is passed first
	act   func(p *process) bool // runs at the point; false leaves the trap set
	state atomic.Bool           // set while act runs, and after it has returned true
}

// points returns the fault points that the simulation can reach.
func points() map[string]fault.Where {
	all := maps.Clone(fault.Points)
	maps.DeleteFunc(all, func(_ string, where fault.Where) bool { return where == fault.Pass }) // needs real sockets
	maps.Copy(all, storePoints)
	return all
}

// reached is the simulation's fault.Hook.
func (s *simulation) reached(point string) {
	t := s.trap.Load()
	if t == nil || t.point != point || t.skip.Add(-1) >= 0 {
		return
	}
	if p := s.caller(); p == nil {
		s.failf(point, "is reached without the label of a process, so no fault can be placed there:\n%s", debug.Stack())
	} else if !p.Dead() && t.state.CompareAndSwap(false, true) && !t.act(p) {
		t.state.Store(false)
	}
}

// caller returns the process to which the calling goroutine belongs, or nil. A traceback's first line ends with the
// goroutine's labels, as in {node: "host-1", process: 3, seed: 7}.
func (s *simulation) caller() *process {
	buf := make([]byte, 512)
	_, rest, _ := bytes.Cut(buf[:runtime.Stack(buf, false)], []byte(" "+processLabel+": "))
	number, _, _ := bytes.Cut(rest, []byte(","))
	i, err := strconv.Atoi(string(number))
	if err != nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.processes[i]
}

// atPoint picks a fault point, provokes what leads to it, and calls act on the goroutine that reaches it. act returns
// the rest of the fault, which atPoint runs, or nil to wait for another process.
func (s *simulation) atPoint(r random, act func(p *process, point string) (rest func())) {
	t := &trap{point: pick(r, s.Points)}
	where := points()[t.point]
	t.skip.Store(int32(r.IntN(3)))
	if where == fault.Fail || where == fault.Adopt {
		t.skip.Store(0)
	}
	sprung := make(chan func(), 1)
	t.act = func(p *process) bool {
		rest := act(p, t.point)
		if rest != nil {
			s.count("point "+t.point, 1)
			s.count("fault points", 1)
			sprung <- rest
		}
		return rest != nil
	}
	if !s.trap.CompareAndSwap(nil, t) {
		return
	}
	provoked, cause := make(chan struct{}), r.fork()
	go func() {
		defer close(provoked)
		s.provoke(cause, where)
	}()
	defer func() { <-provoked }()
	defer s.trap.Store(nil)
	for timeout := time.After(8 * time.Second); ; timeout = time.After(time.Second) {
		select {
		case rest := <-sprung:
			rest()
			return
		case <-timeout:
			if t.state.CompareAndSwap(false, true) {
				return
			}
		}
	}
}

// provoke brings about what leads to a group of fault points. Workloads reach the other groups by themselves.
func (s *simulation) provoke(r random, where fault.Where) {
	switch {
	case where == fault.Move || where == fault.Arrive:
		s.migrate(r)
	case where == fault.Resume:
		s.dropClients(r)
	case s.hostsMustLive.Load():
	case where == fault.Fail:
		s.poison(r)
	case where == fault.Take:
		s.crashHost(r)
	case where == fault.Wake:
		s.pauseHost(r)
	case where == fault.Adopt:
		defer s.nodeFaults.begin()() // an outage can outlast the time for which the others wait
		s.restartHost(r)
	}
}

// crashAtPoint kills a host exactly at a fault point, or a moment later.
func (s *simulation) crashAtPoint(r random) {
	after := pick(r, []time.Duration{0, 0, r.between(time.Millisecond, 200*time.Millisecond)})
	s.atPoint(r, func(p *process, point string) func() {
		if p.node.supervised.Load() {
			s.faultf("kill %s at %s", p.node.name, point)
			p.kill()
			return func() {}
		}
		if !s.claim(p.node) {
			return nil
		}
		s.faultf("kill %s %v after %s", p.node.name, after, point)
		if after == 0 {
			p.kill()
		}
		return func() {
			defer s.release(p.node)
			time.Sleep(after)
			p.kill()
			s.restart(r, p.node)
		}
	})
}

// pauseAtPoint pauses a host exactly at a fault point.
func (s *simulation) pauseAtPoint(r random) {
	d := r.between(500*time.Millisecond, 6*time.Second)
	s.atPoint(r, func(p *process, point string) func() {
		if s.claim(p.node) {
			defer s.release(p.node)
		} else if !p.node.supervised.Load() {
			return nil
		}
		s.faultf("%s reaches %s", p.node.name, point)
		s.pause(p.node, d)
		return func() {}
	})
}

// cutAtPoint resets a host's connections exactly at a fault point, and cuts it off from the other nodes.
func (s *simulation) cutAtPoint(r random) {
	d := r.between(500*time.Millisecond, pick(r, []time.Duration{3 * time.Second, 30 * time.Second}))
	s.atPoint(r, func(p *process, point string) func() {
		s.faultf("reset the connections of %s at %s", p.node.name, point)
		p.Reset()
		return func() { s.cutFromNodes(r, p.node, d) }
	})
}

// stallAtPoint delays one goroutine at a fault point, while the rest of its host continues.
func (s *simulation) stallAtPoint(r random, longest time.Duration) {
	d := r.between(longest/80, longest)
	s.atPoint(r, func(p *process, point string) func() {
		s.faultf("stall a goroutine of %s at %s for %v", p.node.name, point, d)
		time.Sleep(d)
		return func() {}
	})
}
