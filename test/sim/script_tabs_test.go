package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// openDesk starts the cluster, and returns a tab whose join is durable, and its first resume token.
func (s *script) openDesk(p *player) (*deskTab, []byte) {
	w := newTabs(s.simulation, s.r).(*tabs)
	w.kind.Durability = rooms.Checkpoint(time.Second)
	s.serveKindsOf(w)
	t, err := w.open(p, nil)
	s.must(err)
	time.Sleep(2 * time.Second)
	return t, *t.token.Load()
}

func TestScriptedTakeoverWithoutAResponse(t *testing.T) {
	runScript(t, 1, func(s *script) {
		laptop, phone := s.newPlayer("ann"), s.newPlayer("ann")
		old, token := s.openDesk(laptop)
		defer old.Close()
		laptop.Reset()
		time.Sleep(5 * time.Second)
		_, err := old.room.Request(s.t.Context(), nil)
		s.must(err)
		defer s.at("attach.done", func(*process) { phone.Reset() })()
		next, err := phone.open(deskRoom, nil, &wiretap{resume: token}, nil)
		s.must(err)
		next.Close()
	})
}

// The old tab has a token from a resume that the crash has undone.
func TestScriptedTakeoverAfterACrash(t *testing.T) {
	runScript(t, 1, func(s *script) {
		laptop, phone := s.newPlayer("ann"), s.newPlayer("ann")
		old, token := s.openDesk(laptop)
		defer old.Close()
		s.current(s.hosts[0]).stuck.Store(&[]string{"Save"})
		for range 3 {
			laptop.Reset()
			time.Sleep(5 * time.Second)
		}
		s.cut(15*time.Second, func(from, _ string) bool { return from == laptop.IP() })
		laptop.Reset()
		for _, n := range slices.Concat(s.gateways, s.hosts) { // a gateway would restore the old tab
			s.replace(n)
		}
		next, err := phone.open(deskRoom, nil, &wiretap{resume: token}, nil)
		s.must(err)
		defer next.Close()
		if time.Sleep(time.Minute); next.over() != nil || !hasCode(old.over(), wire.CodeReplaced) {
			s.failf(deskRoom, "the new tab has ended with %v, and the old one with %v", next.over(), old.over())
		}
	})
}
