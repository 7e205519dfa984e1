package host

import (
	"context"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/certs"
	"github.com/limpet-games/limpet/internal/base/isolate"
	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/snapshot"
)

// isolateFlags select the kinds that run in child processes.
type isolateFlags struct {
	kinds  []string
	memory int // MiB
	ports  int // the first
}

func (i *isolateFlags) register(f *flags.Set) {
	f.List(&i.kinds, "isolate", "KIND",
		"run this kind in a child process, restarted if it hangs, crashes or exceeds its memory")
	f.Int(&i.memory, "isolate-memory", 0, 0, 1<<30,
		"memory limit per child process, in MiB (Linux only); 0 uses the container's or machine's")
	f.Int(&i.ports, "isolate-ports", 0, 0, 65_535-3*64,
		"first port for child processes, three each (gossip, links, operations); 0 picks free ports")
}

// split returns the kinds that the host runs itself, without the isolated ones.
func (i *isolateFlags) split(kinds []rooms.Kind) (own []rooms.Kind, err error) {
	served := []string{}
	for _, k := range kinds {
		served = append(served, k.Name)
		if !slices.Contains(i.kinds, k.Name) {
			own = append(own, k)
		}
	}
	slices.Sort(i.kinds)
	i.kinds = slices.Compact(i.kinds)
	for _, name := range i.kinds {
		if !slices.Contains(served, name) {
			return nil, fmt.Errorf("--isolate %s: this program serves %s", name, strings.Join(served, ", "))
		}
	}
	if err := isolate.Supported(); len(i.kinds) > 0 && err != nil {
		return nil, fmt.Errorf("--isolate: %w", err)
	}
	if err := isolate.CanLimitMemory(); i.memory > 0 && err != nil {
		return nil, fmt.Errorf("--isolate-memory: %w", err)
	}
	return own, nil
}

// isolatedStuckTimeout is how long room code may hang in an isolated kind's process. The process then exits, so that
// its other rooms can restart without losing the CPU or lock that the call holds.
const isolatedStuckTimeout = 500 * time.Millisecond

// child configures this process for an isolated kind, if it was started for one. It returns the kinds that the process
// runs itself.
func (s *settings) child(kinds []rooms.Kind) ([]rooms.Kind, error) {
	c, err := isolate.Join()
	if err != nil {
		return nil, err
	}
	name, is := c.Is()
	if !is {
		if strings.Contains(s.cluster.Name, certs.Part) {
			return nil, fmt.Errorf("--name %s: %s is reserved for the processes of isolated kinds", s.cluster.Name, certs.Part)
		}
		return s.isolate.split(kinds)
	}
	s.host.Isolated = c
	s.cluster.Proves, _, _ = strings.Cut(s.cluster.Name, certs.Part)
	s.cluster.LinkListener, s.opsListener = c.Listeners()
	if s.stuckTimeout > 0 {
		s.stuckTimeout = min(s.stuckTimeout, isolatedStuckTimeout)
	}
	at := slices.IndexFunc(kinds, func(k rooms.Kind) bool { return k.Name == name })
	if at < 0 {
		return nil, fmt.Errorf("kind %s is no longer served", name)
	}
	return kinds[at : at+1], nil
}

// isolation runs a host's isolated kinds in child processes, each of which joins the cluster as a host. It is nil if
// there are none.
//
// A child takes about 30 MB. Hung calls end there within two seconds, and an input that ends the process is skipped if
// it can be identified.
type isolation struct {
	cluster  *daemon.Cluster
	store    snapshot.Store
	detector *directory.FailureDetector
	wiring   *daemon.Wiring
	kinds    []rooms.Kind
	children []*isolate.Supervisor
}

// isolated creates the supervisors of a host's isolated kinds.
func (s *settings) isolated(p *daemon.Wiring, all []rooms.Kind, c *daemon.Cluster, store snapshot.Store,
	detector *directory.FailureDetector) (*isolation, error) {
	if len(s.isolate.kinds) == 0 || s.host.Isolated != nil {
		return nil, nil
	}
	i := &isolation{cluster: c, store: store, detector: detector, wiring: p, kinds: all}
	metrics := isolate.NewMetrics(p.Metrics, s.isolate.kinds...)
	for n, kind := range s.isolate.kinds {
		cfg, err := s.childConfig(c, kind, n)
		if err != nil {
			return nil, err
		}
		cfg.OnCrash, cfg.Log, cfg.Metrics = i.died, p.Log, metrics
		i.children = append(i.children, isolate.New(cfg))
	}
	return i, nil
}

// childConfig returns the configuration of the nth isolated kind, and opens the child's listeners.
func (s *settings) childConfig(c *daemon.Cluster, kind string, n int) (cfg isolate.Config, err error) {
	name := s.cluster.Name + certs.Part + kind
	if err := flags.NodeName(name); err != nil {
		return cfg, daemon.BadSetting(fmt.Errorf("--isolate %s: invalid process name %s: %w", kind, name, err))
	}
	ports := [3]int{}
	if s.isolate.ports > 0 {
		first := s.isolate.ports + 3*n
		ports = [3]int{first, first + 1, first + 2}
	}
	link, err := listenOnPort(s.cluster.LinkAddr(), ports[1])
	if err != nil {
		return cfg, err
	}
	ops, err := listenOnPort(s.ops.Addr, ports[2])
	if err != nil {
		link.Close()
		return cfg, err
	}
	gossip := withPort(s.cluster.Gossip, ports[0])
	return isolate.Config{
		Kind: kind, Parent: s.cluster.Name,
		Command: slices.Concat(os.Args[:1], daemon.Words(os.Args[1:]), []string{"--name", name}),
		Env:     func() []string { return s.childEnv(c, gossip, link, ops) },
		Output:  os.Stderr, Dir: s.shared, Link: link, Ops: ops,
		Slots: s.host.MaxRooms, Memory: int64(s.isolate.memory) << 20,
		HeartbeatTimeout: s.host.LeaseTTL, StopTimeout: s.drainTimeout + stopSlack,
	}, nil
}

// stopSlack is the time that a stopping process gets in addition to its drain.
const stopSlack = 15 * time.Second

func withPort(addr string, port int) string {
	host, _, _ := net.SplitHostPort(addr)
	return net.JoinHostPort(host, strconv.Itoa(port))
}

func listenOnPort(addr string, port int) (net.Listener, error) {
	ln, err := net.Listen("tcp", withPort(addr, port))
	if err != nil {
		return nil, fmt.Errorf("listen for an isolated kind: %w", err)
	}
	return ln, nil
}

// childEnv returns a child's settings: its host's, with overrides. They are variables rather than flags, so that a
// process listing reveals no more than it does for the host.
func (s *settings) childEnv(c *daemon.Cluster, gossip string, link, ops net.Listener) (env []string) {
	own := map[string]string{
		"NAME": "", "GOSSIP": gossip, "LINK": link.Addr().String(), "OPS": ops.Addr().String(),
		"JOIN":    strings.Join(append(slices.Clone(s.cluster.Join), c.Members.Addr()), ","),
		"ISOLATE": "", "ISOLATE_MEMORY": "", "ISOLATE_PORTS": "",
	}
	if s.isolate.memory > 0 {
		own["MEMORY"] = strconv.Itoa(s.isolate.memory)
	}
	for _, v := range s.flags.Environment() {
		name, _, _ := strings.Cut(strings.TrimPrefix(v, "LIMPET_"), "=")
		if _, is := own[name]; !is {
			env = append(env, v)
		}
	}
	for _, v := range os.Environ() {
		memory := strings.HasPrefix(v, "GOMEMLIMIT=") && s.isolate.memory > 0
		setting := strings.HasPrefix(v, "LIMPET_") && !strings.HasPrefix(v, flags.DevNodeVariable+"=")
		if !setting && !strings.HasPrefix(v, "NOTIFY_SOCKET=") && !memory {
			env = append(env, v)
		}
	}
	for name, v := range own {
		if v != "" {
			env = append(env, "LIMPET_"+name+"="+v)
		}
	}
	return env
}

// run keeps the children running until ctx is done.
func (i *isolation) run(ctx context.Context) error {
	if i == nil {
		<-ctx.Done()
		return nil
	}
	if !i.cluster.Opened(ctx) {
		return nil
	}
	select {
	case <-i.cluster.Members.Ready(): // children join at its address
	case <-ctx.Done():
		return nil
	}
	var all errgroup.Group
	for _, child := range i.children {
		all.Go(func() error { return child.Run(ctx, i.wiring.Hurry()) })
	}
	return all.Wait()
}

// hold stops all children until release.
func (i *isolation) hold(ctx context.Context) error {
	if i == nil {
		return nil
	}
	var all errgroup.Group
	for _, child := range i.children {
		all.Go(func() error { return child.Hold(ctx) })
	}
	return all.Wait()
}

func (i *isolation) release() {
	if i == nil {
		return
	}
	for _, child := range i.children {
		child.Release()
	}
}

// states describes the children.
func (i *isolation) states() []isolate.State {
	if i == nil {
		return nil
	}
	states := make([]isolate.State, len(i.children))
	for n, child := range i.children {
		states[n] = child.State()
	}
	return states
}
