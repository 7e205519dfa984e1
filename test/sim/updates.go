package sim

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/base/clientversion"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// gameVersions is the number of versions of the game, which count from 1.
const gameVersions = 4

// updates installs higher and lower versions of the game, which a host gets whenever it restarts. Each accepts its own
// clients and those of the version before. Whenever the cluster is calm, clients must be treated as the lowest version
// among the hosts demands, whether they are new or have stayed connected.
type updates struct {
	s *simulation

	mu        sync.Mutex
	installed int
	running   map[*node]int
}

func newUpdates(s *simulation, _ random) workload {
	return &updates{s: s, installed: 1, running: map[*node]int{}}
}

func (*updates) needsRollouts() {}

func (*updates) kinds(*process) []rooms.Kind { return nil }

// Clients stands for the game's call of host.SetClientVersions.
func (m machine) Clients() clientversion.Release {
	for _, w := range m.s.workloads {
		if u, ok := w.(*updates); ok {
			return u.launch(m.p.node)
		}
	}
	return clientversion.Release{}
}

func (w *updates) launch(n *node) clientversion.Release {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.running[n] = w.installed
	r := clientversion.Release{Current: fmt.Sprint(w.installed)}
	if minimum := w.minimumOf(w.installed); minimum > 0 {
		r.Minimum = fmt.Sprint(minimum)
	}
	return r
}

// minimumOf returns 0 if a version has no minimum. One would lock out the clients of other workloads.
func (w *updates) minimumOf(version int) int {
	if len(w.s.workloads) > 1 {
		return 0
	}
	return version - 1
}

func (w *updates) install(version int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.installed = version
}

func (w *updates) hosts() []int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Sorted(maps.Values(w.running))
}

// installation is a client of some version, where 0 reports none.
type installation struct {
	*player
	version int
	client  *client.Client // nil if err is set
	err     error
	told    atomic.Int64 // the version of its last update
}

func (w *updates) connect(p *player, version int) *installation {
	x := &installation{player: p, version: version}
	cfg := client.Config{URLs: w.s.gatewayURLs(), Token: playerToken(p.name), NetDial: p.dial, OnUpdate: func(v string) {
		told, err := strconv.Atoi(v)
		if err != nil || told <= version {
			w.s.failf(p.name, "has version %d, and is told to update to %q", version, v)
		}
		x.told.Store(int64(told))
	}}
	if version > 0 {
		cfg.Version = fmt.Sprint(version)
	}
	ctx, cancel := context.WithTimeout(context.Background(), retryFor)
	defer cancel()
	x.client, x.err = client.Dial(ctx, cfg)
	return x
}

func (x *installation) refused() bool {
	err := x.err
	if err == nil {
		err = x.client.Err()
	}
	return err != nil && wire.CodeOf(err).Code == wire.CloseOutdated
}

func (x *installation) connected() bool { return x.client != nil && x.client.Stats().Connected }

func (x *installation) close() {
	if x.client != nil {
		x.client.Close()
	}
}

func (w *updates) connectAll() (all []*installation) {
	for version := range gameVersions + 1 {
		all = append(all, w.connect(w.s.newSparedPlayer(fmt.Sprint("version-", version)), version))
	}
	return all
}

func (w *updates) run(ctx context.Context, r random) {
	all := w.connectAll()
	for last := false; !last; {
		w.install(1 + r.IntN(gameVersions))
		last = !r.pause(ctx, time.Second, 10*time.Second)
		w.s.awaitCalm()
		w.verify(all)
	}
	for _, x := range all {
		x.close()
	}
}

// verify checks the clients that are still connected, and replaces all with new ones, which it checks too.
func (w *updates) verify(all []*installation) {
	began, hosts := time.Now().Add(-propagationTime), w.hosts()
	current, minimum := hosts[0], w.minimumOf(hosts[0])
	before := slices.Clone(all)
	stayed := slices.DeleteFunc(slices.Clone(all), func(x *installation) bool { return !x.connected() })
	for i, x := range before {
		defer x.close()
		all[i] = w.connect(x.player, x.version)
	}
	time.Sleep(time.Second)
	if !w.s.delayFaults.noneSince(began) || !slices.Equal(hosts, w.hosts()) {
		return
	}
	for _, x := range slices.Concat(stayed, all) {
		told, outdated := int(x.told.Load()), x.version > 0 && x.version < current
		switch {
		case x.refused() != (x.version < minimum):
			w.s.failf(x.name, "refused: %t, with hosts of the versions %v", x.refused(), hosts)
		case outdated && !x.refused() && told != current:
			w.s.failf(x.name, "knows of version %d, with hosts of the versions %v", told, hosts)
		case !outdated && told != 0 && !slices.Contains(stayed, x):
			w.s.failf(x.name, "is told of version %d too early, with hosts of the versions %v", told, hosts)
		}
		w.s.count("client versions", 1)
	}
}
