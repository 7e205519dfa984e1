package sim

import (
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// plodder is a room whose ticks can be made to lag or panic, and that panics on any input.
type plodder struct {
	rooms.Base
	tickTakes *atomic.Int64 `cbor:"-"`
	tickHangs *atomic.Bool  `cbor:"-"`
	ticks     int
}

var plodderRoutes = []rooms.Route{rooms.OnInput((*plodder).Input)}

func (p *plodder) State() any { return &p.ticks }

func (p *plodder) Tick(r rooms.Room, _ time.Duration) {
	if p.tickHangs.Load() {
		time.Sleep(1500 * time.Millisecond)
	}
	p.ticks++
	r.All().Send([]byte("tick"))
	if r.Name() == "ann" {
		time.Sleep(time.Duration(p.tickTakes.Load()))
	}
}

func (*plodder) Input(rooms.Room, rooms.Member, []byte) error { panic("poison") }

type plodders struct {
	workload
	tickTakes atomic.Int64
	tickHangs atomic.Bool
}

func (w *plodders) kinds(*process) []rooms.Kind {
	handler := func() rooms.Handler { return &plodder{tickTakes: &w.tickTakes, tickHangs: &w.tickHangs} }
	return []rooms.Kind{
		{Name: "journaled", New: handler, Routes: plodderRoutes, TickRate: 5, Durability: rooms.Journal()},
		{Name: "saved", New: handler, Routes: plodderRoutes, TickRate: 5, Durability: rooms.Checkpoint(time.Second)},
	}
}

// withHosts returns the scenario of a test that brings its own workload.
func withHosts(n int) scenario { return scenario{Seed: 1, Hosts: n, Workloads: []string{"timers"}} }

func startPlodders(s *simulation) (*plodders, random) {
	w := new(plodders)
	s.workloads = []workload{w}
	for _, n := range s.nodes {
		s.start(n)
	}
	s.awaitReady()
	return w, newRandom(1, "test")
}

// joinThrough has a player who knows only one gateway join a room with the player's name.
func (s *simulation) joinThrough(t *testing.T, gateway *node, name, kind string) (*player, *tab) {
	p := s.newPlayer(name)
	c, err := client.Dial(t.Context(), client.Config{URLs: []string{"ws://" + gateway.ip + playersPort}, Token: playerToken(name), NetDial: p.dial})
	if err != nil {
		t.Fatal(err)
	}
	for {
		room, err := c.Join(t.Context(), wire.ModeJoinOrCreate, kind, name, nil)
		if err == nil {
			return p, &tab{c, room}
		}
		if s.now() > time.Minute {
			c.Close()
			t.Fatal(err)
		}
		time.Sleep(500 * time.Millisecond)
	}
}

func TestHistoryBlamesAGatewayThatIsCutOff(t *testing.T) {
	simulateTest(t, withHosts(2), func(t *testing.T, s *simulation) {
		_, r := startPlodders(s)
		gateway := s.gateways[0]
		_, tab := s.joinThrough(t, gateway, "ann", "saved")
		defer tab.Close()
		time.Sleep(5 * time.Second)
		began := time.Now()
		s.partition(7*time.Second, func(from, to string) bool {
			return slices.ContainsFunc(s.hosts, func(h *node) bool { return from == h.ip && to == gateway.ip })
		})
		time.Sleep(10 * time.Second)
		if got := s.eventsOf(r, "ann", began); causesOf(got) != "gateway" || !strings.Contains(string(mustJSON(got)), "(cut_off)") {
			t.Errorf("%s", mustJSON(got))
		}
	})
}

// Each fault must be blamed on its cause alone, and only for the player who feels it. Ann plays in a journaled room
// through the first gateway, and Bob in a checkpointed one through the second.
func TestHistoryNamesTheCauseOfLag(t *testing.T) {
	simulateTest(t, withHosts(1), func(t *testing.T, s *simulation) {
		w, r := startPlodders(s)
		host, gateway := s.hosts[0], s.gateways[0]
		ann, annsTab := s.joinThrough(t, gateway, "ann", "journaled")
		defer annsTab.Close()
		_, bobsTab := s.joinThrough(t, s.gateways[1], "bob", "saved")
		defer bobsTab.Close()
		time.Sleep(5 * time.Second)

		during := func(d time.Duration, set func(time.Duration), to time.Duration) func() {
			return func() { set(to); time.Sleep(d); set(0) }
		}
		between := func(a, b string, d time.Duration) func() {
			return func() {
				s.partition(d, func(from, to string) bool { return from == a && to == b || from == b && to == a })
			}
		}
		for _, c := range []struct {
			name     string
			fault    func()
			ann, bob string // the causes of their lag
			text     string // in Ann's history
		}{
			{"slow line", during(5*time.Second, func(d time.Duration) { s.net.SetDelayOf(ann.IP(), d) }, 200*time.Millisecond),
				"connection", "", "by up to 40"},
			{"dead line", between(ann.IP(), gateway.ip, 5*time.Second), "connection", "", "cause: the player's connection"},
			{"slow link", between(gateway.ip, host.ip, 1300*time.Millisecond), "gateway", "", "its link to host-1 was slow"},
			{"lost link", between(gateway.ip, host.ip, 3*time.Second), "gateway", "", "it lost its link to host-1"},
			{"gateway's network", func() { s.pause(gateway, 3*time.Second) }, "gateway", "", "cause: the gateway"},
			{"slow tick", during(5*time.Second, func(d time.Duration) { w.tickTakes.Store(int64(d)) }, 300*time.Millisecond),
				"room", "", "it took long to handle its ticks and inputs"},
			{"store outage", func() { s.outage(r, 4*time.Second) }, "store", "", "the room waited for its journal"},
			{"host crash", func() { s.current(host).kill(); time.Sleep(3 * time.Second); s.start(host) },
				"room", "room", "its host, host-1, failed"},
			{"gateway crash", func() { s.current(gateway).kill(); s.start(gateway) },
				"", "", "gateway-1 crashed or lost its link to the room's host"},
		} {
			began := time.Now()
			c.fault()
			time.Sleep(14 * time.Second) // for the episodes to end
			anns, bobs := s.eventsOf(r, "ann", began), s.eventsOf(r, "bob", began)
			if causesOf(anns) != c.ann || causesOf(bobs) != c.bob || !strings.Contains(string(mustJSON(anns)), c.text) {
				t.Errorf("%s: want %q with %q for Ann, and %q for Bob:\n%s\n%s", c.name, c.ann, c.text, c.bob, mustJSON(anns), mustJSON(bobs))
			}
		}

		// A panic is no failover, and a store that loses data leaves a trace.
		began := time.Now()
		if _, err := bobsTab.room.Send([]byte("poison")); err != nil {
			t.Fatal(err)
		}
		time.Sleep(4 * time.Second)
		s.store.Flush()
		time.Sleep(2 * time.Second)
		got := s.call(r, http.MethodGet, "/v1/history?from="+began.UTC().Format(time.RFC3339), "", "").body
		has := func(what string) bool { return strings.Contains(got, `"what":"`+what+`"`) }
		if !slices.Equal([]bool{has("room_failed"), has("rooms_taken"), has("store_lost")}, []bool{true, false, true}) {
			t.Errorf("after a panic and the loss of all data: %s", got)
		}
		if s.failed() {
			t.Error(s.report())
		}
	})
}
