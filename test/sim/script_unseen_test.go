package sim

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/rooms"
)

// treadmill has no shared state. It sends the number of each tick, and stops at Recovered.
type treadmill struct {
	rooms.Base
	state struct {
		Ticks   int
		Stopped bool
	}
}

var treadmillRoutes = []rooms.Route{rooms.OnInput((*treadmill).Input), rooms.OnCommand((*treadmill).Command)}

func (g *treadmill) State() any                                   { return &g.state }
func (g *treadmill) Input(rooms.Room, rooms.Member, []byte) error { return nil }
func (g *treadmill) Recovered(rooms.Room, time.Duration)          { g.state.Stopped = true }

func (g *treadmill) Command(rooms.Room, []byte) ([]byte, error) {
	return fmt.Append(nil, g.state.Ticks), nil
}

func (g *treadmill) Tick(r rooms.Room, _ time.Duration) {
	if !g.state.Stopped {
		g.state.Ticks++
		r.All().Latest(1, fmt.Append(nil, g.state.Ticks))
	}
}

func TestScriptedRecoveredFollowsTheLastTickThatWasSeen(t *testing.T) {
	runScript(t, 2, func(s *script) {
		const room = "treadmill/a"
		s.serve(rooms.Kind{
			Name: "treadmill", Durability: rooms.Checkpoint(5 * time.Second), New: func() rooms.Handler { return new(treadmill) }, Routes: treadmillRoutes,
		})
		var last atomic.Value
		tab, err := s.newPlayer("runner").open(room, nil, nil, func(_ *client.Room, e client.Event) {
			if m, ok := e.(*client.Message); ok {
				last.Store(string(m.Payload))
			}
		})
		s.must(err)
		defer tab.Close()
		host := s.hostOf(room)
		s.command(room, "save")
		time.Sleep(2 * time.Second)
		s.current(host).powerOff()
		s.cut(10*time.Second, func(from, to string) bool { return from == host.ip || to == host.ip })
		time.Sleep(time.Second)
		seen := last.Load()
		_, err = tab.room.Send([]byte("jump"))
		s.must(err)
		time.Sleep(10 * time.Second)
		if got := s.command(room, "count"); got != seen {
			s.failf(room, "G18: Recovered follows tick %s, but its player has seen %s", got, seen)
		}
	})
}
