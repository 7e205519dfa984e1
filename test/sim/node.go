package sim

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"net/netip"
	"runtime/pprof"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/sys/pressure"
	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/program/gatewayd"
	"github.com/limpet-games/limpet/internal/program/roomd"
	"github.com/limpet-games/limpet/rooms"
	_ "github.com/limpet-games/limpet/rooms/host" // sets roomd.Embed
	"github.com/limpet-games/limpet/test/support/simnet"
)

// Ports of every node.
const (
	gossipPort  = ":7400"
	linkPort    = ":7401"
	opsPort     = ":7402"
	playersPort = ":8080"
)

// slowCall is a kind of call between nodes that takes a second. Enough of them make a link reject others.
const slowCall = 0xff

// node is a machine that runs a room host or a gateway.
type node struct {
	name, ip string
	host     bool
	ahead    version.Release // by which its next process pretends to be later than these sources
	beside   *node           // if not nil, the host whose shared memory this one uses too

	// supervised is set during a restart in place. That fault has claimed the node, but lets faults at points strike, and
	// starts the node again if they kill it.
	supervised atomic.Bool
	// stopping is set while the successor of a process that got SIGTERM may exit.
	stopping atomic.Bool

	// Guarded by simulation.mu.
	claimed bool // by a fault
	process *process
}

// process is one run of a node's daemon.
type process struct {
	*simnet.Process
	node    *node
	build   int     // see simulation.nextBuild
	release release // see rollouts

	broken atomic.Int32 // see restartReport
	// buildName is the build as the product sees it. It is set before the daemon starts.
	buildName string
	daemon    *daemon.Embedded
	stop      context.CancelFunc
	hurry     func()
	ended     chan struct{} // closed when its goroutines have returned
	exit      error         // set before that
	gone      chan struct{} // closed when it is killed or exits
	cutOff    func()        // from the network, the store and shared memory; closes gone

	memory           *sharedMemory
	installed        atomic.Int64           // the build that a restart in place runs
	successor        atomic.Pointer[launch] // after an exec
	refused, adopted chan restartReport     // capacity 1

	stuck       atomic.Pointer[[]string]  // the store's methods whose calls hang
	unanswered  atomic.Pointer[string]    // the method whose replies are lost
	rejoined    atomic.Pointer[time.Time] // after it was cut off from all other nodes
	cpu         atomic.Int64              // as a time.Duration: what workloads pretend that it has used
	storeErrors activity                  // of the calls that have failed
}

// network adapts a simulated process to daemon.Network.
type network struct {
	*simnet.Process
	rejected *atomic.Pointer[route]
	build    string
	cpu      func() pressure.CPU // may be nil
	ahead    version.Release
}

func (n network) LimpetRelease() version.Release { return version.Current + n.ahead }

func (n network) CPU() func() pressure.CPU { return n.cpu }

func (n network) Build() string { return n.build }

// buildName names a build. Programs whose state versions differ are different builds.
func buildName(build int, kinds []rooms.Kind) string {
	var version uint32
	for _, k := range kinds {
		version = max(version, k.StateVersion)
	}
	if version == 0 {
		return fmt.Sprint("build-", build)
	}
	return fmt.Sprintf("build-%d.%d", build, version)
}

// route is a direction between two IP addresses.
type route struct{ from, to string }

func (n network) Dial(ctx context.Context, addr string) (net.Conn, error) {
	if r := n.rejected.Load(); r != nil && r.from == n.IP() && r.to+linkPort == addr {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}
	}
	return n.Process.Dial(ctx, addr)
}

func port(addr string) int { return int(netip.MustParseAddrPort(addr).Port()) }

func (n network) Listen(addr string) (net.Listener, error) { return n.Process.Listen(port(addr)), nil }

func (n network) Gossip(addr string) memberlist.Transport { return n.Process.Gossip(port(addr)) }

// processLog drops what a process logs after it was killed.
type processLog struct {
	*history
	process *process
	sheds   *activity
}

func (l processLog) Write(p []byte) (int, error) {
	if l.process.Dead() {
		return len(p), nil
	}
	if err := l.process.watchRestarts(p); err != nil {
		l.failf(l.process.node.name, "logs %s: %v", p, err)
	}
	if bytes.Contains(p, []byte("connection imbalance")) {
		l.sheds.begin()()
	}
	return l.history.Write(p)
}

// start starts a process on a node, with the wiring and the flags of the real daemons.
func (s *simulation) start(n *node) {
	if !n.host && s.current(n) != nil {
		s.gatewayRestarts.begin()()
	}
	s.programs.abortTrial(n)
	s.launch(n, launch{sockets: s.net.Process(n.ip), build: s.pickBuild(n), release: s.programs.atStart(n)})
}

func (s *simulation) pickBuild(n *node) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !n.host || s.nextBuild == nil {
		return 0
	}
	return s.nextBuild()
}

func (s *simulation) kindsOf(p *process) []rooms.Kind {
	kinds := []rooms.Kind{racedKind}
	for _, w := range s.workloads {
		kinds = append(kinds, w.kinds(p)...)
	}
	return kinds
}

func (s *simulation) launch(n *node, l launch) *process {
	p := &process{
		Process: l.sockets, node: n, build: l.build, release: l.release, ended: make(chan struct{}), gone: make(chan struct{}),
		refused: make(chan restartReport, 1), adopted: make(chan restartReport, 1),
	}
	log := zerolog.New(processLog{s.history, p, &s.sheds}).Level(s.logLevel).With().Str("self", n.name).Logger()
	s.mu.Lock()
	s.processes = append(s.processes, p)
	label := fmt.Sprint(len(s.processes) - 1)
	s.mu.Unlock()
	p.memory = s.attachMemory(n, label)
	p.cutOff = sync.OnceFunc(func() {
		p.Kill()
		p.memory.detach()
		close(p.gone)
	})

	// Goroutines inherit the labels, which tell a fault point whose goroutine has reached it.
	labels := pprof.Labels("seed", fmt.Sprint(s.Seed), "node", n.name, processLabel, label)
	pprof.Do(context.Background(), labels, func(ctx context.Context) {
		var err error
		var kinds []rooms.Kind
		if n.host {
			kinds = s.kindsOf(p)
		}
		p.buildName = buildName(p.build, kinds) + string(p.release)
		net := network{p.Process, &s.rejected, p.buildName, nil, n.ahead}
		if s.measuresCPU {
			net.cpu = func() pressure.CPU {
				return pressure.CPU{Used: time.Duration(p.cpu.Load()), Procs: 1, Pool: n.name, Cores: 1}
			}
		} else if s.Busy && n.host {
			net.cpu = func() pressure.CPU { return pressure.CPU{Used: s.now(), Procs: 1, Pool: n.name, Cores: 1} }
		}
		if n.host {
			p.daemon, err = roomd.Embed(s.flags(p), s.machineOf(machine{net, s, p, l.inheritance}), s.store.connect(p, s.reached), log,
				s.routesOf(p), kinds...)
		} else {
			p.daemon, err = gatewayd.Embed(s.flags(p), net, log)
		}
		if err != nil {
			close(p.ended)
			panic(fmt.Sprintf("start %s: %v", n.name, err))
		}
		p.daemon.Mesh().OnCall(slowCall, func(ctx context.Context, _ *link.Link, _ []byte) ([]byte, error) {
			sleep(ctx, time.Second)
			return nil, nil
		})
		ctx, p.stop = context.WithCancel(ctx)
		p.hurry = sync.OnceFunc(p.daemon.Hurry)
		s.mu.Lock()
		n.process = p
		s.mu.Unlock()
		go s.watchView(p)
		go func() {
			defer close(p.ended)
			p.exit = p.daemon.Run(ctx)
			if ctx.Err() == nil && !n.stopping.Load() {
				s.failf(n.name, "exited: %v", p.exit)
			}
			p.cutOff()
		}()
	})
	return p
}

func (s *simulation) flags(p *process) []string {
	n := p.node
	var seeds []string
	for _, other := range s.nodes {
		seeds = append(seeds, other.ip+gossipPort)
	}
	flags := []string{
		"--name", n.name, "--gossip", n.ip + gossipPort, "--link", n.ip + linkPort, "--ops", n.ip + opsPort,
		"--join", strings.Join(seeds, ","), "--cluster-key-file", s.files.clusterKey, "--ops-token-file", s.files.opsTokens,
	}
	flags = append(flags, s.alertFlags()...)
	if n.host {
		flags = append(append(flags, s.hostFlags...), s.backupFlags(p)...)
		return append(flags, "--shared-memory", p.memory.link)
	}
	flags = append(flags, s.gatewayFlags...)
	return append(flags, "--listen", n.ip+playersPort, "--auth-keys", "HS256:"+s.files.playerKey, "--io-uring", "off", "--insecure-no-tls",
		"--guests", "--outbox-bytes", "65536", "--connection-joins", fmt.Sprint(s.joinRate))
}

// kill ends a process like SIGKILL. Goroutines can't be killed, so it is cut off from the network and the store, and
// then shuts down where nobody can see it.
func (p *process) kill() {
	p.cutOff()
	p.stop()
	p.hurry()
}

// powerOff is like kill, but peers are not told, and shared memory is lost.
func (p *process) powerOff() {
	p.PowerOff()
	p.kill()
	p.memory.erase()
}

// current returns the node's latest process.
func (s *simulation) current(n *node) *process {
	s.mu.Lock()
	defer s.mu.Unlock()
	return n.process
}

// awaitReady waits until all nodes are ready, as /readyz tells.
func (s *simulation) awaitReady() {
	for _, n := range s.nodes {
		if !eventually(time.Minute, s.current(n).daemon.Ready) {
			s.failf(n.name, "not ready a minute after the last fault")
		}
	}
}
