package sim

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// seatScript is a script with cabins, whose grace period is 30 s.
type seatScript struct {
	*script
	w     *seats
	lines []*joinLine
}

func runSeatScript(t *testing.T, name string, change func(*rooms.Kind), f func(*seatScript)) {
	t.Run(name, func(t *testing.T) {
		runScript(t, 3, func(base *script) {
			s := &seatScript{script: base, w: newSeats(base.simulation, base.r).(*seats)}
			s.w.kind.Grace = 30 * time.Second
			if change != nil {
				change(&s.w.kind)
			}
			s.serveKindsOf(s.w)
			defer func() {
				for _, l := range s.lines {
					l.close()
				}
			}()
			f(s)
		})
	})
}

func (s *seatScript) newCall(user string, mode wire.Mode, data string, flags wire.JoinFlags) *joinCall {
	return s.newPlayer(user).newJoinCall(cabinFrame(mode, "reef", data), flags)
}

func (s *seatScript) send(c *joinCall, gateway int, flags wire.JoinFlags) *joinLine {
	l := c.attempt(s.gateways[gateway], flags)
	s.lines = append(s.lines, l)
	return l
}

// sit is like send, for an attempt that must succeed. It waits for the room's first messages.
func (s *seatScript) sit(c *joinCall, gateway int, flags wire.JoinFlags) *joinLine {
	s.t.Helper()
	l := s.send(c, gateway, flags)
	s.must(l.wait())
	time.Sleep(100 * time.Millisecond)
	return l
}

// awaitRoom waits until a room runs and knows who is connected. A new matchmaker cannot learn of its held seats before.
func (s *seatScript) awaitRoom(room string) {
	s.request(http.MethodGet, roomPath(room), "")
	time.Sleep(time.Second)
}

func (s *seatScript) wantRefusal(l *joinLine, code wire.Code) {
	s.t.Helper()
	if err := l.wait(); !hasCode(err, code) {
		s.t.Errorf("got %s and %v, want %v", l.seat(), err, code)
	}
}

// wantOneSeat checks that ann's two lines have had her only seat, and that the second has heard something.
func (s *seatScript) wantOneSeat(first, second *joinLine, heard string) {
	s.t.Helper()
	if n := s.w.seatsOf("ann"); n != 1 || first.seat() != second.seat() {
		s.t.Errorf("ann has had %d seats: was %s, and is %s", n, first.seat(), second.seat())
	}
	if !eventually(5*time.Second, func() bool { return second.hasHeard(heard) }) {
		s.t.Errorf("ann has not heard %q", heard)
	}
}

// seatChanges can happen between two joins for one seat.
var seatChanges = map[string]func(s *seatScript, first *joinLine){
	"silent":    func(_ *seatScript, l *joinLine) { l.mute.Store(true) },
	"closed":    func(_ *seatScript, l *joinLine) { l.close() },
	"migration": func(s *seatScript, l *joinLine) { l.close(); s.moveOff(l.room(), s.hostOf(l.room())) },
	"silent migration": func(s *seatScript, l *joinLine) {
		l.mute.Store(true)
		s.moveOff(l.room(), s.hostOf(l.room()))
	},
	"host crash":    func(s *seatScript, l *joinLine) { l.close(); s.current(s.hostOf(l.room())).kill() },
	"gateway crash": func(s *seatScript, _ *joinLine) { s.current(s.gateways[0]).kill() },
	"all hosts replaced": func(s *seatScript, l *joinLine) {
		l.close()
		for _, n := range s.hosts {
			s.replace(n)
		}
	},
	"maintenance": func(s *seatScript, l *joinLine) {
		l.close()
		s.request(http.MethodPost, "/v1/maintenance", `{"on":true,"kind":"cabin"}`)
		time.Sleep(propagationTime)
		for _, mode := range seatModes {
			s.wantRefusal(s.send(s.newCall("cid", mode, "", wire.JoinReclaim), 1, wire.JoinRepeated), wire.CodeMaintenance)
		}
	},
}

var seatModes = map[string]wire.Mode{"by name": wire.ModeJoinOrCreate, "quick play": wire.ModeAny}

func TestScriptedSeatInAFullRoom(t *testing.T) {
	for how, mode := range seatModes {
		for name, change := range seatChanges {
			runSeatScript(t, how+"/repeated/"+name, nil, func(s *seatScript) {
				s.sit(s.newCall("bob", mode, "", 0), 1, 0)
				call := s.newCall("ann", mode, "hide", 0)
				first := s.sit(call, 0, 0)
				change(s, first)
				s.wantOneSeat(first, s.sit(call, 1, wire.JoinRepeated), "welcome")
			})
			runSeatScript(t, how+"/reclaimed/"+name, nil, func(s *seatScript) {
				s.sit(s.newCall("bob", mode, "", 0), 1, 0)
				first := s.sit(s.newCall("ann", mode, "", wire.JoinReclaim), 0, 0)
				change(s, first)
				s.awaitRoom(first.room())
				call := s.newCall("ann", mode, "", wire.JoinReclaim)
				s.wantOneSeat(first, s.sit(call, 1, 0), "back")
				if again := s.sit(call, 1, wire.JoinRepeated); again.seat() != first.seat() {
					s.t.Errorf("was %s, and after a lost response is %s", first.seat(), again.seat())
				}
			})
		}
	}
}

func TestScriptedSeatIsLeftForOtherData(t *testing.T) {
	for how, mode := range seatModes {
		for _, name := range []string{"silent", "closed", "migration", "host crash"} {
			runSeatScript(t, how+"/"+name, nil, func(s *seatScript) {
				s.sit(s.newCall("bob", mode, "", 0), 1, 0)
				first := s.sit(s.newCall("ann", mode, "knight", wire.JoinReclaim), 0, 0)
				seatChanges[name](s, first)
				s.awaitRoom(first.room())
				second := s.sit(s.newCall("ann", mode, "mage", wire.JoinReclaim), 1, 0)
				if second.seat() == first.seat() || !second.hasHeard("welcome") {
					s.t.Errorf("was %s, and with other data is %s", first.seat(), second.seat())
				}
			})
		}
	}
}

// A restarted room waits long for the clients that it had, but not if their players are back with new ones.
func TestScriptedSeatAfterARestartOfEverything(t *testing.T) {
	runSeatScript(t, "by name", nil, func(s *seatScript) {
		first := s.sit(s.newCall("ann", wire.ModeJoinOrCreate, "", wire.JoinReclaim), 0, 0)
		time.Sleep(2 * time.Second)
		s.restartEverythingAfter(time.Second)
		s.wantOneSeat(first, s.sit(s.newCall("ann", wire.ModeJoinOrCreate, "", wire.JoinReclaim), 0, 0), "back")
	})
}

func TestScriptedSeatInARelabeledRoom(t *testing.T) {
	for _, name := range []string{"silent", "silent migration", "all hosts replaced"} {
		runSeatScript(t, name, nil, func(s *seatScript) {
			s.sit(s.newCall("bob", wire.ModeAny, "", 0), 1, 0)
			first := s.sit(s.newCall("ann", wire.ModeAny, "hide", 0), 0, 0)
			seatChanges[name](s, first)
			s.awaitRoom(first.room())
			otherFilter := wire.Find{Ref: 1, Kind: "cabin", Filter: wire.Filter{Pool: "reef", Labels: map[string]string{"map": "kelp"}}}
			other := s.sit(s.newPlayer("ann").newJoinCall(otherFilter, wire.JoinReclaim), 0, 0)
			same := s.sit(s.newCall("ann", wire.ModeAny, "hide", wire.JoinReclaim), 0, 0)
			if other.room() == first.room() || same.seat() != first.seat() {
				s.t.Errorf("was %s, with another filter is %s, and with the same one %s", first.seat(), other.seat(), same.seat())
			}
		})
	}
}

// A new client numbers its inputs from 1, and keeps the seat through a crash that may undo its reclaim.
func TestScriptedSeatIsPlayableAfterAReclaim(t *testing.T) {
	for name, d := range map[string]rooms.Durability{"journal": rooms.Journal(), "checkpoint": rooms.Checkpoint(5 * time.Second)} {
		runSeatScript(t, name, func(k *rooms.Kind) { k.Durability = d }, func(s *seatScript) {
			play := func(inputs wire.Input) {
				c, err := client.Dial(s.t.Context(), client.Config{
					URLs: s.gatewayURLs(), Token: playerToken("ann"), NetDial: s.newPlayer("ann").dial, Reclaim: true,
					OnEvent: func(r *client.Room, e client.Event) { s.noteEvent("ann", string(r.ID()), e) },
				})
				s.must(err)
				defer c.Close()
				room, err := c.Join(s.t.Context(), wire.ModeAny, "cabin", "", nil)
				s.must(err)
				for range inputs {
					_, err := room.Send([]byte("move"))
					s.must(err)
				}
				s.replace(s.hostOf(string(room.ID())))
				if !eventually(time.Minute, func() bool { return room.Status().Durable == inputs }) {
					s.t.Errorf("after %d inputs, the status is %+v", inputs, room.Status())
				}
				s.awaitRoom(string(room.ID()))
			}
			play(3)
			time.Sleep(time.Second)
			play(2)
			if n := s.w.seatsOf("ann"); n != 1 {
				s.t.Errorf("ann has had %d seats", n)
			}
		})
	}
}

func slowAdmission(k *rooms.Kind) {
	k.MaxMembers = 1
	admit := func(ctx context.Context, _ rooms.Applicant) ([]byte, error) {
		sleep(ctx, time.Second)
		return nil, nil
	}
	k.Routes = []rooms.Route{rooms.OnAdmit(admit, func(c *cabin, r rooms.Room, m rooms.Member, data, _ []byte) error { return c.Join(r, m, data) })}
}

func TestScriptedSeatOfRacingAttempts(t *testing.T) {
	for _, mode := range []wire.Mode{wire.ModeJoinOrCreate, wire.ModeCreate, wire.ModeAny} {
		for gateway := range 2 {
			for _, lead := range []time.Duration{-3 * time.Second, -500 * time.Millisecond, 0, 500 * time.Millisecond, 3 * time.Second} {
				runSeatScript(t, fmt.Sprintf("mode %d gateway %d lead %v", mode, gateway, lead), slowAdmission, func(s *seatScript) {
					call := s.newCall("ann", mode, "hide", wire.JoinReclaim)
					if lead >= 0 {
						s.send(call, 0, 0)
						time.Sleep(lead)
					}
					live := s.send(call, gateway, wire.JoinRepeated)
					if lead < 0 {
						time.Sleep(-lead)
						s.send(call, 0, 0)
					}
					s.must(live.wait())
					select {
					case <-live.closed:
						s.t.Error("the first attempt has displaced the second")
					case <-time.After(5 * time.Second):
					}
					s.wantOneSeat(live, live, "welcome")
					if live.hasHeard(wire.CodeReplaced.String()) {
						s.t.Error("ann was replaced by herself")
					}
				})
			}
		}
	}
}

func TestScriptedSeatThatIsGone(t *testing.T) {
	for how, mode := range seatModes {
		runSeatScript(t, how+"/transferred", nil, func(s *seatScript) {
			call := s.newCall("ann", mode, "onward", wire.JoinReclaim)
			first := s.sit(call, 0, 0)
			time.Sleep(2 * time.Second)
			second := s.sit(call, 1, wire.JoinRepeated)
			s.wantOneSeat(first, second, "led")
			if second.joined.From == 0 {
				s.t.Error("the lost message was not reported")
			}
		})
		runSeatScript(t, how+"/expired", nil, func(s *seatScript) {
			s.sit(s.newCall("bob", mode, "", 0), 1, 0)
			call := s.newCall("ann", mode, "", 0)
			first := s.sit(call, 0, 0)
			first.close()
			time.Sleep(time.Minute)
			second, third := s.sit(call, 1, wire.JoinRepeated), s.sit(call, 0, wire.JoinRepeated)
			if second.seat() == first.seat() || third.seat() != second.seat() {
				s.t.Errorf("was %s, then %s, then %s", first.seat(), second.seat(), third.seat())
			}
		})
	}
}

func TestScriptedSeatStaysWithItsHolder(t *testing.T) {
	for how, mode := range seatModes {
		runSeatScript(t, how+"/second tab", nil, func(s *seatScript) {
			first := s.sit(s.newCall("ann", mode, "", wire.JoinReclaim), 0, 0)
			began := time.Now()
			second := s.sit(s.newCall("ann", mode, "", wire.JoinReclaim), 1, 0)
			if took := time.Since(began); second.seat() == first.seat() || second.room() != first.room() || took > time.Second {
				s.t.Errorf("the first tab is %s, and after %v the second is %s", first.seat(), took, second.seat())
			}
		})
	}
	runSeatScript(t, "another user", nil, func(s *seatScript) {
		s.sit(s.newCall("ann", wire.ModeCreate, "hide", 0), 0, 0).close()
		s.wantRefusal(s.send(s.newCall("bob", wire.ModeJoin, "", wire.JoinReclaim), 0, wire.JoinRepeated), wire.CodeRoomLocked)
		s.wantRefusal(s.send(s.newCall("bob", wire.ModeCreate, "", wire.JoinReclaim), 0, wire.JoinRepeated), wire.CodeRoomExists)
	})
	runSeatScript(t, "another creator", slowAdmission, func(s *seatScript) {
		ann := s.send(s.newCall("ann", wire.ModeCreate, "", 0), 0, 0)
		time.Sleep(500 * time.Millisecond)
		s.wantRefusal(s.send(s.newCall("bob", wire.ModeCreate, "", 0), 1, wire.JoinRepeated), wire.CodeRoomExists)
		s.must(ann.wait())
	})
	runSeatScript(t, "spectator", nil, func(s *seatScript) {
		s.sit(s.newCall("bob", wire.ModeCreate, "", 0), 0, 0)
		call := s.newCall("ann", wire.ModeSpectate, "", wire.JoinReclaim)
		s.sit(call, 0, 0)
		for _, gateway := range []int{0, 1, 1, 0} { // the room has space for one
			s.sit(call, gateway, wire.JoinRepeated)
		}
	})
}

func TestScriptedSeatIsSoughtOnlyIfThereIsOne(t *testing.T) {
	runSeatScript(t, "quick play", nil, func(s *seatScript) {
		wantSearches := func(n int) {
			s.t.Helper()
			want := fmt.Sprintf("\nlimpet_resolver_seat_searches_total %d", n)
			if !strings.Contains(s.callNode(s.gateways[0], http.MethodGet, "/metrics", "", "").body, want) {
				s.t.Errorf("the metrics lack %q", want)
			}
		}
		first := s.sit(s.newCall("ann", wire.ModeAny, "hide", wire.JoinReclaim), 0, 0)
		first.close()
		for range 3 {
			bob := s.sit(s.newCall("bob", wire.ModeAny, "", wire.JoinReclaim), 0, 0)
			bob.send(wire.Leave{Handle: bob.joined.Handle, N: 1}.Append(nil))
			time.Sleep(time.Second)
		}
		wantSearches(0)
		s.wantOneSeat(first, s.sit(s.newCall("ann", wire.ModeAny, "hide", wire.JoinReclaim), 0, 0), "back")
		wantSearches(1)
	})
}

func TestScriptedSeatBesideAnAbsentPlayer(t *testing.T) {
	play := func(s *seatScript, user string) *joinLine {
		return s.sit(s.newCall(user, wire.ModeAny, "", wire.JoinReclaim), 0, 0)
	}
	for _, absence := range []time.Duration{0, 5 * time.Second} {
		runSeatScript(t, fmt.Sprint("gone for ", absence), nil, func(s *seatScript) {
			play(s, "ann").close()
			time.Sleep(absence)
			if bob, cid := play(s, "bob"), play(s, "cid"); bob.room() != cid.room() {
				s.t.Error("bob and cid wait in different rooms")
			}
		})
	}
	runSeatScript(t, "fuller but absent", func(k *rooms.Kind) { k.MaxMembers = 8 }, func(s *seatScript) {
		for _, user := range []string{"ann", "bob"} {
			s.sit(s.newCall(user, wire.ModeJoinOrCreate, "show", 0), 0, 0).close()
		}
		cid := s.sit(s.newPlayer("cid").newJoinCall(cabinFrame(wire.ModeCreate, "tide", "show"), 0), 0, 0)
		dan := s.sit(s.newPlayer("dan").newJoinCall(wire.Join{Ref: 1, Mode: wire.ModeAny, Kind: "cabin"}, 0), 0, 0)
		if dan.room() != cid.room() {
			s.t.Errorf("dan is in %s", dan.room())
		}
	})
	runSeatScript(t, "reloading", nil, func(s *seatScript) {
		play(s, "ann").close()
		bob := s.send(s.newCall("bob", wire.ModeAny, "", 0), 1, 0)
		time.Sleep(2 * time.Second)
		ann := play(s, "ann")
		if s.must(bob.wait()); bob.room() != ann.room() {
			s.t.Error("ann and bob wait in different rooms")
		}
	})
	for name, change := range map[string]func(*rooms.Kind){
		"world":          func(k *rooms.Kind) { k.MaxMembers = 50 },
		"correspondence": func(k *rooms.Kind) { k.Grace = 24 * time.Hour },
		"no other room":  func(k *rooms.Kind) { k.CreatedBy = rooms.Backend },
	} {
		runSeatScript(t, name, change, func(s *seatScript) {
			s.request(http.MethodPost, "/api/v1/rooms", `{"kind":"cabin","name":"reef","public":true}`)
			s.sit(s.newCall("ann", wire.ModeJoin, "", 0), 0, 0).close()
			time.Sleep(5 * time.Second)
			bob := s.sit(s.newPlayer("bob").newJoinCall(wire.Join{Ref: 1, Mode: wire.ModeAny, Kind: "cabin"}, 0), 0, 0)
			if bob.room() != "cabin/reef" {
				s.t.Errorf("bob is in %s", bob.room())
			}
		})
	}
}
