package sim

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// inn is a room that transfers all members to the inn that a command names. Admission takes innDelay.
type inn struct {
	rooms.Base
	state int
}

const innDelay = 2 * time.Second

func (n *inn) State() any { return &n.state }

func (n *inn) Command(r rooms.Room, name []byte) ([]byte, error) {
	return nil, rooms.Transfer(r, rooms.To{Kind: "inn", Name: string(name)}, slices.Collect(r.Members)...)
}

// lodger is a member of inn/a without an open tab.
type lodger struct {
	*player
	stays stayChecker
	first []byte // the token of its join
	lost  []byte // a token that a crash has left far ahead of the room
}

func (s *script) newLodger() *lodger {
	admit := func(ctx context.Context, _ rooms.Applicant) ([]byte, error) { sleep(ctx, innDelay); return nil, nil }
	s.serve(rooms.Kind{
		Name: "inn", New: func() rooms.Handler { return &inn{} }, Grace: longGrace,
		Routes: []rooms.Route{rooms.OnAdmit(admit, admitAll), rooms.OnCommand((*inn).Command)},
	})
	p := s.newPlayer("ann")
	tab, first := s.openWithToken(p, "inn/a")
	time.Sleep(settleTime)
	tab.Close()
	s.replace(s.hosts[0])
	s.current(s.hosts[0]).stuck.Store(&[]string{"Save"})
	l := &lodger{player: p, first: first}
	var err error
	l.lost, err = l.visit(first) // a takeover in a restored room skips generations
	s.must(err)
	s.replace(s.hosts[0])
	return l
}

// visit opens a tab with a token, closes it when it has the member, and returns its last token.
func (l *lodger) visit(token []byte) (last []byte, err error) {
	tap := &wiretap{resume: token, received: func(msg []byte) {
		if token := resumeToken(msg); token != nil {
			last = token
		}
	}}
	tab, err := l.open("inn/a", nil, l.stays.watch(l.player, tap), nil)
	if err != nil {
		return nil, err
	}
	time.Sleep(innDelay / 4)
	err = tab.over()
	tab.Close()
	return last, err
}

func TestScriptedLostTokenInTransit(t *testing.T) {
	runScript(t, 1, func(s *script) {
		ann := s.newLodger()
		s.command("inn/a", "b")
		token, err := ann.visit(ann.lost)
		s.must(err)
		time.Sleep(2 * innDelay)
		s.command("inn/b", "c")
		time.Sleep(3 * innDelay)
		token, err = ann.visit(token)
		s.must(err)
		if at, err := decodeToken(token); err != nil || at.room != "inn/c" {
			s.failf(ann.name, "has the token %+v: %v", at, err)
		}
	})
}

func TestScriptedLostTokenOfAnEarlierStay(t *testing.T) {
	runScript(t, 1, func(s *script) {
		ann := s.newLodger()
		s.command("inn/a", "b")
		time.Sleep(2 * innDelay)
		s.command("inn/b", "a")
		time.Sleep(2 * innDelay)
		_, err := ann.visit(ann.first)
		s.must(err)
		if _, err := ann.visit(ann.lost); !hasCode(err, wire.CodeReplaced) {
			s.failf(ann.name, "the token of the earlier stay was answered: %v", err)
		}
	})
}

// admitAll is a join that accepts whomever its admission has.
func admitAll(rooms.Handler, rooms.Room, rooms.Member, []byte, []byte) error { return nil }
