package sim

import (
	"context"
	"testing"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// jammedTurnstile sleeps before it counts an input that is a duration.
type jammedTurnstile struct{ turnstile }

func (t *jammedTurnstile) Input(r rooms.Room, m rooms.Member, data []byte) error {
	if d, err := time.ParseDuration(string(data)); err == nil {
		time.Sleep(d)
	}
	_ = t.turnstile.Input(r, m, data)
	return nil
}

var jammedKind = rooms.Kind{Name: "jammed", Mailbox: 16, New: func() rooms.Handler { return &jammedTurnstile{} }, Routes: []rooms.Route{rooms.OnInput((*jammedTurnstile).Input)}}

// A room whose code hangs starts again without that input, on another host if there is one. The call's late return changes nothing.
func TestScriptedHangingInputIsSkipped(t *testing.T) {
	for hosts := 1; hosts <= 2; hosts++ {
		runScript(t, hosts, func(s *script) {
			s.serve(jammedKind)
			c := s.newCommuter("jammed/a")
			defer c.Close()
			c.pass()
			want := s.hostAfter(s.hostOf("jammed/a"))
			_, err := c.room.Send([]byte("10s"))
			s.must(err)
			time.Sleep(3 * time.Second) // for the watchdog, and then her cooldown
			c.pass()
			if s.hostOf("jammed/a") != want {
				s.t.Errorf("the room does not run on %s", want.name)
			}
			time.Sleep(10 * time.Second)
			c.pass()
			s.replace(want)
			c.pass()
		})
	}
}

func TestScriptedFullMailboxLosesNoInput(t *testing.T) {
	runScript(t, 1, func(s *script) {
		s.serve(jammedKind)
		c := s.newCommuter("jammed/a")
		defer c.Close()
		c.sent++
		_, err := c.room.Send([]byte("800ms"))
		s.must(err)
		for range 3 * jammedKind.Mailbox {
			time.Sleep(10 * time.Millisecond)
			c.send()
		}
		c.pass()
		commuters{c}.wantUndisturbed()
	})
}

// Quick match keeps seats for a player's friends, also during an outage, and gives them to others once they expire.
func TestScriptedSeatsForFriends(t *testing.T) {
	runScript(t, 2, func(s *script) {
		s.serve(rooms.Kind{Name: "table", MaxMembers: 3, New: newTurnstile, Routes: turnstileRoutes, Durability: rooms.Checkpoint(time.Second)})
		ctx, cancel := context.WithTimeout(context.Background(), retryFor)
		defer cancel()
		clients := map[string]*client.Client{}
		for _, name := range []string{"leader", "friend", "stranger", "latecomer"} {
			c, err := client.Dial(ctx, client.Config{URLs: s.gatewayURLs(), Token: playerToken(name), NetDial: s.newPlayer(name).dial})
			s.must(err)
			defer c.Close()
			clients[name] = c
		}
		find := func(name string, seats int) wire.RoomID {
			room, err := clients[name].Find(ctx, "table", wire.Filter{Seats: seats}, nil)
			s.must(err)
			return room.ID()
		}
		table := find("leader", 3)
		if find("stranger", 1) == table {
			s.t.Error("a stranger has got a reserved seat")
		}
		s.store.outages.Add(1)
		_, err := clients["friend"].Join(ctx, wire.ModeJoin, "table", table.Name(), nil)
		s.must(err)
		time.Sleep(2 * directory.ReservedFor)
		if got := find("latecomer", 1); got != table {
			s.t.Errorf("a latecomer is in %s, want the expired seat in the fuller %s", got, table)
		}
	})
}
