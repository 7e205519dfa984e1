package engine

import (
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/directory"
)

// sided are hosts of one cluster, each on a store, as gossip shows them to each other.
type sided struct {
	hosts []*node

	mu    sync.Mutex
	shown []*node                   // guarded by mu
	older map[directory.NodeID]bool // who does not tell of its store; guarded by mu
}

func newSided(t *testing.T, stores ...*memStore) *sided {
	w := &sided{}
	for i, mem := range stores {
		v := newView(mem)
		cfg := testConfig(v, directory.NodeID(string(rune('a'+i))+"#1"), nil)
		cfg.Bare, cfg.Peers = true, w.peers
		w.hosts = append(w.hosts, startWith(t, v, cfg))
	}
	w.shows(w.hosts, "")
	return w
}

// shows has gossip tell of some hosts, one of which is of an older build.
func (w *sided) shows(hosts []*node, older directory.NodeID) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.shown, w.older = hosts, map[directory.NodeID]bool{older: true}
}

func (w *sided) peers() (all []*directory.Node) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, h := range w.shown {
		n := &directory.Node{ID: h.cfg.Node, Role: directory.RoleHost}
		if !w.older[n.ID] {
			n.Load.Store = h.Host.Health.SplitReport()
		}
		all = append(all, n)
	}
	return all
}

// say lists who says that stores differ, in capitals where it takes no rooms for that.
func (w *sided) say() (who string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, h := range w.shown {
		name := h.cfg.Node.Name()
		switch {
		case w.older[h.cfg.Node]: // its build does not look
		case h.Health.InMinority():
			who += strings.ToUpper(name)
		case h.Health.CheckSplit() != nil:
			who += name
		}
	}
	return who
}

func TestHostsOnTwoStores(t *testing.T) {
	other := func() *memStore { // that was never the same
		s := newMemStore()
		s.Flush()
		return s
	}
	for name, tc := range map[string]struct {
		stores func() []*memStore
		want   string
	}{
		"one store": {func() []*memStore { s := newMemStore(); return []*memStore{s, s, s} }, ""},
		"one host on another": {func() []*memStore {
			s := newMemStore()
			return []*memStore{other(), s, s}
		}, "Abc"},
		"one host on a former primary": {func() []*memStore { // with the same mark
			s := newMemStore()
			return []*memStore{s, s, newMemStore()}
		}, "abC"},
		"two hosts": {func() []*memStore { return []*memStore{newMemStore(), newMemStore()} }, "aB"},
		"each on its own": {func() []*memStore {
			return []*memStore{other(), newMemStore(), other()}
		}, "aBC"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newSided(t, tc.stores()...)
				time.Sleep(5 * time.Second)
				if who := w.say(); who != "" {
					t.Errorf("%q say at once that stores differ", who)
				}
				time.Sleep(time.Minute)
				if who := w.say(); who != tc.want {
					t.Errorf("%q say that stores differ, want %q", who, tc.want)
				}
			})
		})
	}
}

// Neither a store that loses its data, nor one that is away, nor a host that does not tell
// makes hosts of one store fall out.
func TestHostsOfOneStoreAgree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem := newMemStore()
		w := newSided(t, mem, mem, newMemStore())
		w.shows(w.hosts, w.hosts[2].cfg.Node)
		agree := func(during string) {
			t.Helper()
			for range 60 {
				time.Sleep(time.Second)
				if who := w.say(); who != "" {
					t.Fatalf("%s: %q say that stores differ", during, who)
				}
			}
		}
		agree("with a host of an older build")
		mem.Flush()
		agree("after the store lost its data")
		w.hosts[0].store.fail(errDown)
		agree("while one host can't reach the store")
		w.hosts[0].store.fail(nil)
		agree("when it can again")

		w.shows(w.hosts, "")
		time.Sleep(time.Minute)
		if err := w.hosts[0].Health.CheckSplit(); err == nil || err.Error() != "this host uses a different store from c, so rooms can run twice" {
			t.Errorf("it says %v", err)
		}
		w.hosts[2].stop()
		w.hosts = w.hosts[:2]
		w.shows(w.hosts, "")
		time.Sleep(4 * time.Second)
		agree("once the other is gone")
	})
}
