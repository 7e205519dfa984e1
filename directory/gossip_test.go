package directory

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/test/support/wait"
)

// network is gossip's network in memory. Ends that are cut off from each other
// lose packets and can't connect.
type network struct {
	mu   sync.Mutex
	ends map[string]*end
	cut  func(a, b string) bool // nil: whole
}

// end is one node's transport.
type end struct {
	net     *network
	addr    string
	packets chan *memberlist.Packet
	streams chan net.Conn
}

func newNetwork() *network { return &network{ends: map[string]*end{}} }

func (n *network) end(i int) *end {
	e := &end{net: n, addr: fmt.Sprintf("10.0.0.%d:7946", i), packets: make(chan *memberlist.Packet, 1024), streams: make(chan net.Conn, 64)}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.ends[e.addr] = e
	return e
}

// settle lets memberlist's last probes and dials time out: a bubble's clock
// stops with its test.
func (n *network) settle() { time.Sleep(time.Minute) }

// split cuts the network; nil heals it.
func (n *network) split(cut func(a, b string) bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cut = cut
}

func (n *network) reach(from, to string) *end {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.cut != nil && n.cut(from, to) {
		return nil
	}
	return n.ends[to]
}

func (e *end) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	host, _, _ := net.SplitHostPort(e.addr)
	return net.ParseIP(host), 7946, nil
}

func (e *end) WriteTo(b []byte, addr string) (time.Time, error) {
	if to := e.net.reach(e.addr, addr); to != nil {
		from, _ := net.ResolveUDPAddr("udp", e.addr)
		select {
		case to.packets <- &memberlist.Packet{Buf: slices.Clone(b), From: from, Timestamp: time.Now()}:
		default: // lost, as packets may be
		}
	}
	return time.Now(), nil
}

func (e *end) PacketCh() <-chan *memberlist.Packet { return e.packets }
func (e *end) StreamCh() <-chan net.Conn           { return e.streams }

func (e *end) DialTimeout(addr string, d time.Duration) (net.Conn, error) {
	to := e.net.reach(e.addr, addr)
	if to == nil {
		time.Sleep(d)
		return nil, errors.New("no route")
	}
	here, there := net.Pipe()
	select {
	case to.streams <- there:
		return here, nil
	default:
		return nil, errors.New("backlog is full")
	}
}

func (e *end) Shutdown() error {
	e.net.mu.Lock()
	defer e.net.mu.Unlock()
	delete(e.net.ends, e.addr)
	return nil
}

// gossiper starts a node on the network and returns what stops it.
func gossiper(t *testing.T, n *network, i int, name string, boot uint64, log zerolog.Logger) (*Members, context.CancelFunc) {
	t.Helper()
	m, err := NewMembers(MembersConfig{
		Name: name, Boot: boot, Role: RoleHost, Kinds: []string{"chat"}, LinkAddr: fmt.Sprintf("10.0.0.%d:1", i),
		Seeds: []string{"10.0.0.1:7946", "10.0.0.99:7946"}, Transport: n.end(i), Log: log,
	})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err := m.Run(ctx); err != nil {
			t.Error(err)
		}
	}()
	<-m.Ready()
	return m, func() { cancel(); <-done }
}

func sees(m *Members, n int) bool { return len(m.View().Nodes) == n }

func all(ms []*Members, ok func(*Members) bool) func() bool {
	return func() bool { return !slices.ContainsFunc(ms, func(m *Members) bool { return !ok(m) }) }
}

func TestSplitHeals(t *testing.T) {
	for _, long := range []time.Duration{10 * time.Second, 2 * time.Minute} {
		t.Run(long.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newNetwork()
				defer n.settle()
				var ms []*Members
				for i := 1; i <= 6; i++ {
					m, stop := gossiper(t, n, i, fmt.Sprint("h", i), uint64(i), zerolog.Nop())
					defer stop()
					ms = append(ms, m)
				}
				t.Logf("all see all after %s", wait.Within(t, "all see all", time.Minute, all(ms, func(m *Members) bool { return sees(m, 6) })))
				left := func(addr string) bool { return addr < "10.0.0.4" }
				n.split(func(a, b string) bool { return left(a) != left(b) })
				took := wait.Within(t, "each side sees itself", 10*time.Second, all(ms, func(m *Members) bool { return sees(m, 3) }))
				t.Logf("the split was seen after %s", took)
				time.Sleep(long)
				n.split(nil)
				took = wait.Within(t, "all see all again", 15*time.Second, all(ms, func(m *Members) bool { return sees(m, 6) }))
				t.Logf("healed after %s", took)
				for _, m := range ms {
					if !slices.Equal(m.View().Ring.owners, ms[0].View().Ring.owners) {
						t.Error("rings differ after the split")
					}
				}
			})
		})
	}
}

// A process dies without a word and its successor starts under the same name
// elsewhere: the boot before is removed as soon as the new one is seen, and
// never comes back, also for a node that hears of both at once.
func TestSuccessorBuriesItsPredecessor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork()
		defer n.settle()
		a, stopA := gossiper(t, n, 1, "a", 1, zerolog.Nop())
		defer stopA()
		old, stopOld := gossiper(t, n, 2, "b", 2, zerolog.Nop())
		defer stopOld()
		wait.Within(t, "a sees b", 10*time.Second, func() bool { return sees(a, 2) })
		time.Sleep(predecessorWindow)
		n.split(func(x, y string) bool { return x == "10.0.0.2:7946" || y == "10.0.0.2:7946" })
		fresh, stopFresh := gossiper(t, n, 3, "b", 3, zerolog.Nop())
		defer stopFresh()
		took := wait.Within(t, "a buries the boot before", 10*time.Second, func() bool { return a.Removed(old.Self()) })
		t.Logf("removed after %s", took)
		third, stopThird := gossiper(t, n, 4, "c", 4, zerolog.Nop())
		defer stopThird()
		wait.Within(t, "a newcomer sees the new boot alone", 30*time.Second, func() bool {
			return third.View().Node(fresh.Self()) != nil && third.View().Node(old.Self()) == nil && sees(third, 3)
		})
		n.split(nil)
		time.Sleep(30 * time.Second)
		for _, m := range []*Members{a, third} {
			if m.View().Node(old.Self()) != nil || m.View().Node(fresh.Self()) == nil {
				t.Errorf("%s sees %d nodes, the removed one among them", m.Self(), len(m.View().Nodes))
			}
		}
	})
}

// The clock was set back between two boots: the new one outdoes the old one's
// start time and is not removed in its stead.
func TestSuccessorWithAnEarlierClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork()
		defer n.settle()
		a, stopA := gossiper(t, n, 1, "a", 1, zerolog.Nop())
		defer stopA()
		old, stopOld := gossiper(t, n, 2, "b", 2, zerolog.Nop())
		defer stopOld()
		old.mu.Lock()
		old.local.started += uint64(time.Hour.Milliseconds())
		old.announceLocked()
		old.mu.Unlock()
		poke(old.now)
		wait.Within(t, "a knows b's start", 10*time.Second, func() bool {
			b := a.View().Node(old.Self())
			return b != nil && b.started == old.View().Node(old.Self()).started
		})
		n.split(func(x, y string) bool { return x == "10.0.0.2:7946" || y == "10.0.0.2:7946" })
		fresh, stopFresh := gossiper(t, n, 3, "b", 3, zerolog.Nop())
		defer stopFresh()
		wait.Within(t, "a has the new boot alone", 10*time.Second, func() bool {
			return a.View().Node(fresh.Self()) != nil && a.View().Node(old.Self()) == nil
		})
		time.Sleep(3 * supersededFor) // one that stayed outdone would be removed by now
		if a.Removed(fresh.Self()) || a.View().Node(fresh.Self()) == nil {
			t.Error("the new boot was removed")
		}
		if fresh.View().Node(fresh.Self()).started <= old.View().Node(old.Self()).started {
			t.Error("the new boot did not raise its start time")
		}
	})
}

// A node that has just started can hear of a dead boot after its successor. The name must still denote one process.
func TestStaleBootStaysOutOfTheView(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork()
		defer n.settle()
		a, stopA := gossiper(t, n, 1, "a", 1, zerolog.Nop())
		defer stopA()
		b, stopB := gossiper(t, n, 2, "b", 2, zerolog.Nop())
		defer stopB()
		wait.Within(t, "a sees b", 10*time.Second, func() bool { return sees(a, 2) })
		stale := *a.View().Node(b.Self())
		stale.ID = MakeNodeID("b", 3)
		hear := func(started uint64) {
			stale.started = started
			a.mailbox.put(&memberlist.Node{Name: string(stale.ID), Meta: appendMeta(nil, &stale)}, true)
			synctest.Wait()
		}
		if hear(stale.started - 1); !sees(a, 2) || a.View().Node(b.Self()) == nil {
			t.Errorf("the view has %d nodes, want a and the later boot of b", len(a.View().Nodes))
		}
		if hear(stale.started + 2); !sees(a, 2) || a.View().Node(stale.ID) == nil {
			t.Error("the boot has raised its start time, but has not replaced the other")
		}
	})
}

func TestUpdatesArePaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork()
		defer n.settle()
		a, stopA := gossiper(t, n, 1, "a", 1, zerolog.Nop())
		defer stopA()
		b, stopB := gossiper(t, n, 2, "b", 2, zerolog.Nop())
		defer stopB()
		wait.Within(t, "a sees b", 10*time.Second, func() bool { return sees(a, 2) })
		reports := func() uint64 { return a.View().Node(b.Self()).Reports }
		before := reports()
		for i := range 200 { // 20 s
			b.Update(false, Load{Rooms: uint16(i + 1)})
			time.Sleep(100 * time.Millisecond)
		}
		if got := reports() - before; got < 8 || got > 11 {
			t.Errorf("%d load reports in 20 s, want one each 2 s", got)
		}
		b.Update(true, Load{Rooms: 200})
		took := wait.Within(t, "a knows that b drains", 10*time.Second, func() bool { return a.View().Node(b.Self()).Draining })
		if took > 500*time.Millisecond {
			t.Errorf("draining was known after %s", took)
		}
		if a.View().Node(b.Self()).Load.Rooms != 200 {
			t.Errorf("load %+v", a.View().Node(b.Self()).Load)
		}
	})
}

func TestViewsAndChanges(t *testing.T) {
	m, err := NewMembers(MembersConfig{Name: "a", Boot: 1, Role: RoleHost, Kinds: []string{"chat"}})
	if err != nil {
		t.Fatal(err)
	}
	var removed []NodeID
	m.OnRemove(func(id NodeID) { removed = append(removed, id) })
	hear := func(name string, alive bool, meta []byte) {
		m.mu.Lock()
		m.applyLocked(&gossipEvent{id: NodeID(name), addr: "10.0.0.2:1", meta: meta, alive: alive})
		m.publishLocked()
		m.mu.Unlock()
	}
	other := someNode()
	id := MakeNodeID("b", 2)
	changed, before := m.Changed(), m.View()
	hear(string(id), true, appendMeta(nil, &other))
	select {
	case <-changed:
	default:
		t.Error("a change was not told")
	}
	if before.Node(id) != nil || m.View().Node(id) == nil || !m.View().Known("arena") {
		t.Error("the old view changed, or the new one did not")
	}
	ring := m.View().Ring
	hear(string(id), true, appendMeta(nil, &other))
	if &ring.owners[0] != &m.View().Ring.owners[0] {
		t.Error("a load report made a new ring")
	}
	for _, bad := range []string{"nonsense", "b#12", ""} {
		hear(bad, true, appendMeta(nil, &other))
	}
	hear(string(MakeNodeID("c", 3)), true, []byte("nonsense"))
	if !sees(m, 2) {
		t.Errorf("%d nodes, want 2: gossip that can't be read was taken in", len(m.View().Nodes))
	}
	hear(string(id), false, nil)
	if n := m.Find(id); m.View().Node(id) != nil || n == nil || n.Link != other.Link {
		t.Error("a node that left is in the view, or its address is forgotten")
	}
	if !m.View().Known("arena") {
		t.Error("a kind is forgotten with its last host")
	}
	hear(string(id), true, appendMeta(nil, &other))
	m.Remove(id)
	m.Remove(id)
	m.Remove(m.Self())
	hear(string(id), true, appendMeta(nil, &other))
	if !sees(m, 1) || !slices.Equal(removed, []NodeID{id}) || m.Find(id) != nil {
		t.Errorf("after the removal: %d nodes, told of %v", len(m.View().Nodes), removed)
	}
}

func TestLostNodesAreTold(t *testing.T) {
	m, err := NewMembers(MembersConfig{Name: "a", Boot: 1, Role: RoleHost, Kinds: []string{"arena"}})
	if err != nil {
		t.Fatal(err)
	}
	other := someNode()
	hear := func(id NodeID, alive bool) {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.applyLocked(&gossipEvent{id: id, addr: "10.0.0.2:1", meta: appendMeta(nil, &other), alive: alive})
	}
	silent, ended := MakeNodeID("b", 2), MakeNodeID("c", 3)
	hear(silent, true)
	hear(ended, true)
	hear(silent, false)
	delegate{m}.NotifyMsg(append([]byte{msgEnds}, ended...))
	hear(ended, false)
	if lost := m.Lost(); len(lost) != 1 || lost[0].ID != silent || time.Since(lost[0].Since) > time.Minute {
		t.Errorf("lost %v, want %s only", lost, silent)
	}
	hear(silent, true)
	if lost := m.Lost(); len(lost) != 0 {
		t.Errorf("back, and still lost: %v", lost)
	}
	hear(silent, false)
	m.Remove(silent)
	if lost := m.Lost(); len(lost) != 0 {
		t.Errorf("removed, and still lost: %v", lost)
	}
	m.Remove(ended)
	if died := m.Died(); len(died) != 1 || died[0].ID != silent {
		t.Errorf("died %v, want %s only: the other had said that it ends", died, silent)
	}
	hear(MakeNodeID("b", 4), true)
	if died := m.Died(); len(died) != 0 {
		t.Errorf("back with another process, and still missed: %v", died)
	}
}

func TestPlannedEndIsNoCrash(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2, 0)
		stays, ends := c.nodes[0], c.nodes[1]
		ends.stop()
		c.until("the end is known as planned", func() bool { return stays.Ended(ends.Self()) && stays.View().Node(ends.Self()) == nil })
		if missed := append(stays.Lost(), stays.Died()...); len(missed) != 0 {
			t.Errorf("a node that ended as it was told to is missed: %v", missed)
		}
	})
}

func TestGossipLog(t *testing.T) {
	var out bytes.Buffer
	log := newGossipLog(zerolog.New(&out).Level(zerolog.InfoLevel), func(string) {})
	fmt.Fprintf(log, "2026/01/02 03:04:05 [ERR] memberlist: Push/Pull with x failed: EOF\n")
	fmt.Fprintf(log, "2026/01/02 03:04:05 [DEBUG] memberlist: detail\n")
	fmt.Fprintf(log, "2026/01/02 03:04:05 [WARN] memberlist: Refuting an alive message for 'a#1' (10.0.0.1:1) meta:([1 2] VS [1 3]), detail\n")
	fmt.Fprintf(log, "2026/01/02 03:04:05 [WARN] memberlist: Got ping for unexpected node 'a#1' detail\n")
	fmt.Fprintf(log, "2026/01/02 03:04:05 [ERR] memberlist: Failed fallback TCP ping: EOF detail\n")
	if got := out.String(); !strings.Contains(got, `"level":"warn"`) || !strings.Contains(got, `"text":"Push/Pull with x failed: EOF"`) || strings.Contains(got, "detail") {
		t.Errorf("logged %s", got)
	}
	out.Reset()
	for range 1000 {
		fmt.Fprintf(log, "2026/01/02 03:04:05 [ERR] memberlist: Decrypt packet failed\n")
	}
	if n := strings.Count(out.String(), "\n"); n > 20 {
		t.Errorf("a flood of packets gave %d lines", n)
	}
}
