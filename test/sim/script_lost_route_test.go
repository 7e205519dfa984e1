package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// borrower asks for a loan on the command "borrow", and returns the number of replies that it has had.
type borrower struct {
	rooms.Base
	replies int
}

func (b *borrower) State() any { return &b.replies }

func (b *borrower) Command(r rooms.Room, data []byte) (_ []byte, err error) {
	if string(data) == "borrow" {
		err = rooms.Send(r, "lender/one", remittance{ID: r.Kind()})
	}
	return fmt.Append(nil, b.replies), err
}

// lender replies after two minutes.
type lender struct{ payee }

func (*lender) receive(r rooms.Room, _ string, _ remittance) (string, error) {
	return "", rooms.SetAlarm(r, string(rooms.Defer(r)), r.Now().Add(2*time.Minute))
}

// loans has a route for replies in build 0 only.
type loans struct{ workload }

func (loans) kinds(p *process) []rooms.Kind {
	routes := []rooms.Route{rooms.OnReply(func(b *borrower, _ rooms.Room, _ string, _ remittance, _ string, _ error) { b.replies++ })}
	if p.build != 0 {
		routes = nil
	}
	routes = append(routes, rooms.OnCommand((*borrower).Command))
	newBorrower := func() rooms.Handler { return new(borrower) }
	return []rooms.Kind{
		{Name: "borrower", New: newBorrower, Routes: routes, EmptyAfter: 20 * time.Second},
		{Name: "journaled-borrower", New: newBorrower, Routes: routes, EmptyAfter: 20 * time.Second, Durability: rooms.Journal()},
		{Name: "lender", New: func() rooms.Handler { return new(lender) }, CreatedBy: rooms.Rooms, Routes: []rooms.Route{rooms.OnMessage((*lender).receive), rooms.OnCommand((*lender).Command)}},
	}
}

// A reply arrives after a rollback to a build without its route, and waits through a crash for the next deploy.
func TestScriptedReplyWaitsForItsRoute(t *testing.T) {
	runScript(t, 1, func(s *script) {
		borrowers := []string{"borrower/one", "journaled-borrower/one"}
		s.nextBuild = nil
		s.serveKindsOf(loans{})
		for _, room := range borrowers {
			s.createRoom(room)
			s.command(room, "borrow")
		}
		time.Sleep(time.Minute)
		for _, step := range []struct {
			build    int
			minutes  int // an unloaded room starts for its failed calls within ten
			replies  string
			reported int
		}{{1, 2, "0", 2}, {1, 1, "0", 2}, {0, 10, "1", 0}, {0, 1, "1", 0}} {
			s.nextBuild = func() int { return step.build }
			s.replace(s.hosts[0])
			time.Sleep(time.Duration(step.minutes) * time.Minute)
			for _, room := range borrowers {
				if got := s.command(room, "{}"); got != step.replies {
					s.t.Errorf("%+v: %s has had %s replies", step, room, got)
				}
			}
			time.Sleep(5 * time.Second)
			if p := s.problem("calls_failed"); p.Count != step.reported {
				s.t.Errorf("%+v: the problem is %s", step, mustJSON(p))
			}
		}
	})
}
