package sim

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

type greeter struct {
	rooms.Base
	joins  int
	onJoin func() `cbor:"-"`
}

func (g *greeter) State() any { return &g.joins }

func (g *greeter) Join(_ rooms.Room, m rooms.Member, _ []byte) error {
	g.joins++
	m.Send([]byte("hi"))
	g.onJoin()
	return nil
}

func (*greeter) Sync(_ rooms.Room, m rooms.Member) { m.Send([]byte("full")) }

type greeters struct {
	workload
	durability rooms.Durability
	joinedAt   chan *process
}

func (w *greeters) kinds(p *process) []rooms.Kind {
	return []rooms.Kind{{Name: "hall", Durability: w.durability, New: func() rooms.Handler {
		return &greeter{onJoin: func() { w.joinedAt <- p }}
	}, Routes: []rooms.Route{rooms.OnJoin((*greeter).Join)}}}
}

// The room accepts a join, but its response never reaches the gateway, which retries.
func TestScriptedLostJoinResponse(t *testing.T) {
	for name, c := range map[string]struct {
		durability rooms.Durability
		idle       time.Duration // before the join; an idle room saves its next change immediately
		crash      bool
		want       []string
	}{
		"link breaks":           {rooms.Checkpoint(time.Second), 5 * time.Second, false, []string{"hi", "full"}},
		"journaled failover":    {rooms.Journal(), 5 * time.Second, true, []string{"hi", "full"}},
		"truncated journal":     {rooms.Journal(), 20 * time.Second, true, []string{"hi", "full"}},
		"checkpointed failover": {rooms.Checkpoint(100 * time.Millisecond), 5 * time.Second, true, []string{"gap", "full"}},
	} {
		t.Run(name, func(t *testing.T) {
			simulateTest(t, withHosts(2), func(t *testing.T, s *simulation) {
				w := &greeters{durability: c.durability, joinedAt: make(chan *process, 16)}
				s.workloads = []workload{w}
				for _, n := range s.nodes {
					s.start(n)
				}
				s.awaitReady()
				gateway := s.gateways[0]
				_, ann := s.joinThrough(t, gateway, "ann", "hall")
				defer ann.Close()
				host := <-w.joinedAt
				time.Sleep(c.idle)

				heard := make(chan string, 16)
				bob, err := client.Dial(t.Context(), client.Config{
					URLs: []string{"ws://" + gateway.ip + playersPort}, Token: playerToken("bob"), NetDial: s.newPlayer("bob").dial,
					OnEvent: func(_ *client.Room, e client.Event) {
						switch e := e.(type) {
						case *client.Message:
							heard <- string(e.Payload)
						case *client.Gap:
							heard <- "gap"
						}
					},
				})
				if err != nil {
					t.Fatal(err)
				}
				defer bob.Close()
				var faults sync.WaitGroup
				faults.Go(func() {
					s.partition(3*time.Second, func(from, to string) bool { return from == host.IP() && to == gateway.ip })
				})
				if c.crash {
					faults.Go(func() { time.Sleep(500 * time.Millisecond); host.kill() })
				}
				synctest.Wait()
				_, err = bob.Join(t.Context(), wire.ModeJoin, "hall", "ann", nil)
				faults.Wait()
				time.Sleep(time.Second)
				var got []string
				for len(heard) > 0 {
					got = append(got, <-heard)
				}
				if err != nil || !slices.Equal(got, c.want) {
					t.Errorf("got %q and %v, want %q", got, err, c.want)
				}
			})
		})
	}
}
