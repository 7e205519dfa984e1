package sim

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/ops/restore"
	"github.com/limpet-games/limpet/rooms"
)

// moneybag is the room of a user, and also a table that pays.
type moneybag struct {
	rooms.Base
	Gold  int
	Owner string // to whom Stop pays
}

type (
	PayOut struct {
		To    string
		Gold  int
		Close bool
	}
	HoldFor struct {
		Owner string
		Gold  int
	}
)

func (b *moneybag) State() any { return b }

func (b *moneybag) payOut(r rooms.Room, in PayOut) (int, error) {
	if in.To == "" {
		return b.Gold, nil
	}
	err := rooms.Send(r, in.To, HoldFor{Gold: in.Gold})
	if in.Close {
		r.Close("paid")
	}
	return b.Gold, err
}

func (b *moneybag) hold(r rooms.Room, in HoldFor) (any, error) {
	b.Owner, b.Gold = in.Owner, in.Gold
	r.SetTimer("double", 3*time.Minute)
	return nil, nil
}

func (b *moneybag) take(_ rooms.Room, _ string, in HoldFor) (any, error) {
	b.Gold += in.Gold
	return nil, nil
}

func (b *moneybag) Timer(rooms.Room, string) { b.Gold *= 2 }

func (b *moneybag) Stop(r rooms.Room) {
	if rooms.Ending(r) && b.Owner != "" {
		mustWork(rooms.Send(r, b.Owner, HoldFor{Gold: b.Gold}))
	}
}

func (s *script) serveMoneybags(d rooms.Durability) {
	table := rooms.Kind{Name: "table", Durability: d, EmptyAfter: 5 * time.Second, New: func() rooms.Handler { return new(moneybag) },
		Routes: []rooms.Route{rooms.OnCommand((*moneybag).payOut), rooms.OnCommand((*moneybag).hold), rooms.OnMessage((*moneybag).take)}}
	bag, round := table, table
	bag.Name, bag.PerUser = "bag", true
	round.Name, round.KeepFor = "round", 30*time.Second
	s.serve(table, bag, round)
}

func (s *script) payOut(from, to string, closes bool) {
	s.t.Helper()
	s.command(from, fmt.Sprintf(`{"type":"PayOut","To":%q,"Gold":10,"Close":%t}`, to, closes))
	time.Sleep(15 * time.Second)
}

func (s *script) wantBag(room, want string) {
	s.t.Helper()
	if got := s.command(room, `{"type":"PayOut"}`); got != want {
		s.t.Errorf("%s has %s gold, want %s", room, got, want)
	}
}

func (s *script) wantFailedMessage(room string, want bool) {
	s.t.Helper()
	if got := s.request(http.MethodGet, "/v1/failed?room="+room, ""); strings.Contains(got, `"method":"Send"`) != want {
		s.t.Errorf("%s has the failed calls %s", room, got)
	}
}

func TestScriptedPrizeForANewcomer(t *testing.T) {
	runDurableScript(t, func(s *script, d rooms.Durability) {
		s.serveMoneybags(d)
		s.joinAs("bob", "table/a")
		s.must(s.joinAs("ann", "table/a").room.Leave(s.t.Context()))
		time.Sleep(2 * time.Second)
		s.crashHostOf("table/a")
		s.payOut("table/a", "bag/ann", false)
		s.wantBag("bag/ann", "10")
		s.wantFailedMessage("table/a", false)

		s.request(http.MethodPost, "/v1/delete-user", `{"user":"ann"}`)
		s.payOut("table/a", "bag/ann", false)
		s.payOut("table/a", "bag/typed", false)
		if saved := s.request(http.MethodGet, "/v1/saved", ""); strings.Contains(saved, "bag/") {
			s.t.Errorf("a deleted user or a typed name has got a room: %s", saved)
		}
		s.wantFailedMessage("table/a", true)
	})
}

// A message that fails waits for the operator, through a crash, and also if its sender has closed.
func TestScriptedFailedMessagesAreKept(t *testing.T) {
	runDurableScript(t, func(s *script, d rooms.Durability) {
		s.serveMoneybags(d)
		s.joinAs("bob", "table/open")
		s.createRoom("table/closed")
		s.payOut("table/open", "table/late", false)
		s.payOut("table/closed", "table/late", true)
		s.crashHostOf("table/open")
		s.createRoom("table/late")
		time.Sleep(15 * time.Minute)
		s.wantBag("table/late", "0")

		_, err := s.repairer(s.r).run(restore.Request{Action: restore.ActionUndo, Target: "table/closed"})
		s.must(err)
		for _, room := range []string{"table/open", "table/closed"} {
			s.wantFailedMessage(room, true)
			s.request(http.MethodPost, "/v1/failed/retry", fmt.Sprintf(`{"room":%q}`, room))
			time.Sleep(5 * time.Second)
			s.wantFailedMessage(room, false)
		}
		s.wantBag("table/late", "20")
	})
}

func TestScriptedExpiryPaysOut(t *testing.T) {
	runDurableScript(t, func(s *script, d rooms.Durability) {
		s.serveMoneybags(d)
		s.createRoom("table/ann")
		s.createRoom("round/a")
		s.command("round/a", `{"type":"HoldFor","Owner":"table/ann","Gold":10}`)
		time.Sleep(2 * time.Minute)
		s.wantBag("table/ann", "0") // the timer is not due yet
		time.Sleep(time.Minute)
		s.wantExpired("round/a")
		s.wantBag("table/ann", "20")
	})
}
