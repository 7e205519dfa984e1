package sim

import (
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/test/support/oldlead"
	"github.com/limpet-games/limpet/wire"
)

// hall is a room that transfers all members, with as much data as they can carry, to the hall that a command names.
type hall struct {
	rooms.Base
	transferred int
}

func (h *hall) State() any { return &h.transferred }

func (h *hall) Command(r rooms.Room, name []byte) ([]byte, error) {
	if members := slices.Collect(r.Members); string(name) != "count" {
		to := rooms.To{Kind: "hall", Name: string(name), Join: func(rooms.Member) any { return make([]byte, wire.MaxJoinData) }}
		if _, err := oldlead.Start(r, to, members...); err != nil {
			return nil, err
		}
		h.transferred += len(members)
	}
	return mustJSON(h.transferred), nil
}

var hallKind = rooms.Kind{Name: "hall", New: func() rooms.Handler { return &hall{} }, Routes: []rooms.Route{rooms.OnCommand((*hall).Command)}, Durability: rooms.Journal()}

// The second transfer fits only because the first has ended, which the replay must know.
func TestScriptedReplayOfFullTransfers(t *testing.T) {
	runScript(t, 1, func(s *script) {
		const room, full = "hall/lobby", 128 << 10 / wire.MaxJoinData
		s.serve(hallKind)
		for match, players := range []int{full, 1} {
			time.Sleep(time.Second)
			for n := range players {
				tab, err := s.newPlayer(fmt.Sprint("player-", match, "-", n)).open(room, nil, nil, nil)
				s.must(err)
				defer tab.Close()
			}
			if match == 1 { // it is only in the journal
				s.current(s.hosts[0]).stuck.Store(&[]string{"Save"})
			}
			s.command(room, fmt.Sprint("match-", match))
		}
		s.replace(s.hosts[0])
		if n := s.command(room, "count"); n != fmt.Sprint(full+1) {
			s.failf(room, "has transferred %s players, want %d", n, full+1)
		}
	})
}

// openWithToken joins a room, and returns the first resume token.
func (s *script) openWithToken(p *player, room string) (*tab, []byte) {
	var first atomic.Pointer[[]byte]
	t, err := p.open(room, nil, &wiretap{received: func(msg []byte) {
		if token := resumeToken(msg); token != nil {
			first.CompareAndSwap(nil, &token)
		}
	}}, nil)
	s.must(err)
	return t, *first.Load()
}

// crowd has so many members come and go that a room forgets the earlier ones.
func (s *script) crowd(room wire.RoomID) {
	t, err := s.newPlayer("bob").open(string(room), nil, nil, nil)
	s.must(err)
	defer t.Close()
	for range 1100 {
		s.must(t.room.Leave(s.t.Context()))
		time.Sleep(20 * time.Millisecond)
		t.room, err = t.Join(s.t.Context(), wire.ModeJoin, room.Kind(), room.Name(), nil)
		s.must(err)
	}
	s.must(t.room.Leave(s.t.Context()))
}

// wantOneMembership opens another tab with the only player's old token, which must not add a member.
func (s *script) wantOneMembership(p *player, room string, token []byte) {
	if t, err := p.open(room, nil, &wiretap{resume: token}, nil); err == nil {
		defer t.Close()
	}
	time.Sleep(settleTime)
	var occupied []liveRoom
	for _, n := range s.hosts {
		live, err := s.liveRooms(n)
		s.must(err)
		occupied = append(occupied, slices.DeleteFunc(live, func(r liveRoom) bool { return r.Members == 0 })...)
	}
	if len(occupied) != 1 {
		s.failf(p.name, "is in the rooms %v", occupied)
	}
}

func TestScriptedTokenOfAForgottenMember(t *testing.T) {
	runScript(t, 1, func(s *script) {
		const room = "hall/lobby"
		s.serve(hallKind)
		ann := s.newPlayer("ann")
		tab, token := s.openWithToken(ann, room)
		defer tab.Close()
		s.command(room, "match")
		s.crowd(room)
		s.wantOneMembership(ann, room, token)
	})
}

// finalHall is a hall that closes when it has transferred its members.
type finalHall struct{ hall }

var finalHallRoutes = []rooms.Route{rooms.OnCommand((*finalHall).Command)}

func (h *finalHall) Command(r rooms.Room, name []byte) ([]byte, error) {
	defer r.Close("over")
	return h.hall.Command(r, name)
}

// A closed room stays loaded until a member that it transferred has followed.
func TestScriptedCommandForAClosedSource(t *testing.T) {
	for name, durability := range map[string]rooms.Durability{"journal": rooms.Journal(), "checkpoint": rooms.Checkpoint(time.Second)} {
		t.Run(name, func(t *testing.T) {
			runScript(t, 2, func(s *script) {
				const room = "final/one"
				s.serve(hallKind, rooms.Kind{Name: "final", New: func() rooms.Handler { return &finalHall{} }, Routes: finalHallRoutes, Durability: durability})
				tab, _ := s.openWithToken(s.newPlayer("ann"), room)
				tab.Close()
				for _, c := range []struct {
					key  string
					want int
				}{{"closes", http.StatusOK}, {"", http.StatusNotFound}, {"new", http.StatusNotFound}, {"closes", http.StatusOK}} {
					began := time.Now()
					res := s.retry(s.r, http.MethodPost, commandPath(room), c.key, "match")
					if took := time.Since(began); res.status != c.want || took > time.Second {
						s.failf(room, "a command with the key %q was answered %s after %s", c.key, res, took)
					}
				}
				if s.hostOf(room) == nil {
					t.Error("the room has not waited for its member")
				}
			})
		})
	}
}

// The source cannot save the target's response, and asks for a seat again after a crash.
func TestScriptedRepeatedSeatRequest(t *testing.T) {
	runScript(t, 2, func(s *script) {
		const source, target = "porch/one", "hall/match"
		s.serve(hallKind, rooms.Kind{Name: "porch", New: hallKind.New, Routes: hallKind.Routes})
		ann := s.newPlayer("ann")
		tab, token := s.openWithToken(ann, source)
		defer tab.Close()
		host := s.hostOf(source)
		for _, room := range []string{target, "hall/final"} {
			s.createRoom(room)
			s.moveOff(room, host)
		}
		time.Sleep(settleTime)
		defer s.at("save.before-ack", func(*process) { s.current(host).stuck.Store(&[]string{"Save"}) })()
		s.command(source, "match")
		if time.Sleep(2 * time.Second); tab.room.ID() == target {
			s.command(target, "final")
		}
		s.crowd(target)
		s.replace(host)
		s.wantOneMembership(ann, source, token)
	})
}

// The source loses its host and its last writes, and repeats a request for a player whom the target has forgotten.
func TestScriptedSeatRequestAfterARollback(t *testing.T) {
	runScript(t, 2, func(s *script) {
		const source, target = "porch/one", "hall/match"
		s.serve(hallKind, rooms.Kind{Name: "porch", New: hallKind.New, Routes: hallKind.Routes})
		ann := s.newPlayer("ann")
		var latest atomic.Pointer[[]byte]
		tab, err := ann.open(source, nil, &wiretap{received: func(msg []byte) {
			if token := resumeToken(msg); token != nil {
				latest.Store(&token)
			}
		}}, nil)
		s.must(err)
		defer tab.Close()
		host := s.hostOf(source)
		for _, room := range []string{target, "hall/final"} {
			s.createRoom(room)
			s.moveOff(room, host)
		}
		time.Sleep(settleTime)
		var before *replica
		requested := s.at("save.before-ack", func(*process) { before = s.replicate() })
		s.command(source, "match")
		requested()
		time.Sleep(2 * time.Second)
		token := *latest.Load()
		s.command(target, "final")
		s.crowd(target)
		s.current(host).kill()
		s.failOver(before)
		time.Sleep(repairTime)
		s.start(host)
		s.awaitReady()
		s.acceptLoss()
		s.command(source, "count")
		time.Sleep(2 * time.Second)
		s.wantOneMembership(ann, target, token)
	})
}

// No client asks for a closed room again, so only a reminder can finish its close after a crash.
func TestScriptedCrashOfAClosedSource(t *testing.T) {
	for name, durability := range map[string]rooms.Durability{"journal": rooms.Journal(), "checkpoint": rooms.Checkpoint(time.Second)} {
		for what, after := range map[string]func(*script, *tab, func()){
			"while its player is away": func(_ *script, tab *tab, lead func()) { tab.Close(); lead() },
			"before its tombstone": func(s *script, _ *tab, lead func()) {
				s.current(s.hosts[0]).stuck.Store(&[]string{"Close"})
				lead()
			},
		} {
			t.Run(name+" "+what, func(t *testing.T) {
				runScript(t, 1, func(s *script) {
					const room = "final/one"
					s.serve(hallKind, rooms.Kind{Name: "final", New: func() rooms.Handler { return &finalHall{} }, Routes: finalHallRoutes, Durability: durability})
					tab, _ := s.openWithToken(s.newPlayer("ann"), room)
					defer tab.Close()
					after(s, tab, func() { s.command(room, "match") })
					time.Sleep(2 * time.Second)
					s.replace(s.hosts[0])
					s.wantExpired(room)
				})
			})
		}
	}
}
