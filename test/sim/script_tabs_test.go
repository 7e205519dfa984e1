package sim

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/limpet-games/limpet/client"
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

// The old tab has a token from resumes that the crash has undone. It has taken over after an earlier crash, so it has
// skipped as many generations as the new tab will.
func TestScriptedTakeoverAfterACrash(t *testing.T) {
	runScript(t, 1, func(s *script) {
		laptop, phone := s.newPlayer("ann"), s.newPlayer("ann")
		first, token := s.openDesk(laptop)
		first.Close()
		s.replace(s.hosts[0])
		s.current(s.hosts[0]).stuck.Store(&[]string{"Save"})
		old, err := laptop.open(deskRoom, nil, &wiretap{resume: token}, nil)
		s.must(err)
		defer old.Close()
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

// A page is reloaded twice, and the first resume reaches the room after the second.
func TestScriptedLateResumeOfAClosedPage(t *testing.T) {
	for _, mode := range []wire.Mode{wire.ModeJoin, wire.ModeSpectate} {
		runScript(t, 1, func(s *script) {
			s.serve(rooms.Kind{Name: "desk", New: func() rooms.Handler { return &desk{} }, Routes: deskRoutes, Grace: longGrace, MaxSpectators: 4})
			s.createRoom(deskRoom)
			p := s.newPlayer("reloader")
			load := func(via *node, tap *wiretap, patience time.Duration) (*tab, error) {
				ctx, cancel := context.WithTimeout(context.Background(), patience)
				defer cancel()
				c, err := client.Dial(ctx, client.Config{
					URLs: []string{"ws://" + via.ip + playersPort}, Token: playerToken(p.name), NetDial: tap.wrap(p.dial),
				})
				s.must(err)
				r, err := c.Join(ctx, mode, "desk", "d1", nil)
				if err != nil {
					c.Close()
					return nil, err
				}
				return &tab{c, r}, nil
			}
			slow, fast := s.gateways[0], s.gateways[1]
			var token []byte
			first, err := load(slow, &wiretap{received: func(msg []byte) {
				if token == nil {
					token = resumeToken(msg)
				}
			}}, retryFor)
			s.must(err)
			first.Close()

			s.cut(500*time.Millisecond, func(from, to string) bool { return from == slow.ip && to == s.hosts[0].ip })
			if second, err := load(slow, &wiretap{resume: token}, 100*time.Millisecond); err == nil {
				second.Close()
				s.t.Fatal("the first resume was not delayed")
			}
			third, err := load(fast, &wiretap{resume: token}, retryFor)
			s.must(err)
			defer third.Close()
			if time.Sleep(5 * time.Second); third.over() != nil {
				s.failf(p.name, "mode %v: the only open page has lost the membership: %v", mode, third.over())
			}

			// The same resume from a page that stays open wins, and needs no retry.
			fourth, err := load(slow, &wiretap{resume: token}, retryFor)
			s.must(err)
			defer fourth.Close()
			if time.Sleep(time.Second); !hasCode(third.over(), wire.CodeReplaced) {
				s.failf(p.name, "mode %v: the earlier page was not replaced: %v", mode, third.over())
			}
		})
	}
}
