package sim

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/test/support/oldlead"
	"github.com/limpet-games/limpet/wire"
)

func (s *script) dialWithSeat(user, seat string) *caller {
	claims := jwt.MapClaims{"sub": user, "exp": time.Now().Add(time.Hour).Unix(), "limpet": map[string]string{"seat": seat}}
	token, err := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString([]byte(playerKey))
	s.must(err)
	return s.dialAs(user, client.Config{Token: []byte(token)})
}

func TestScriptedSeatsAndLocksSurviveACrash(t *testing.T) {
	runDurableScript(t, func(s *script, d rooms.Durability) {
		const room = "bridge/b"
		k := puppetKind("bridge", d, cues{
			"sit":  func(c cue) { c.notef("%s sits %s", c.member.User(), c.member.Seat()) },
			"lock": func(c cue) { c.SetLocked(true) },
		})
		k.MaxMembers, k.MaxSpectators = 2, 1
		s.serve(k)
		ann, bob, cat := s.dialWithSeat("ann", "north"), s.dialWithSeat("bob", "north"), s.dialWithSeat("cat", "south")
		s.must(ann.join(wire.ModeJoinOrCreate, room, "sit"))
		s.wantNotes(room, "ann sits north")
		ann.Close() // she keeps her seat
		s.crashHostOf(room)
		s.wantCode("a taken seat", bob.join(wire.ModeJoinOrCreate, room, "sit"), wire.CodeRoomFull)
		s.must(cat.join(wire.ModeJoinOrCreate, room, "sit"))
		dan := s.dialAs("dan", client.Config{})
		s.wantCode("a full room", dan.join(wire.ModeJoinOrCreate, room, "sit"), wire.CodeRoomFull)

		s.request(http.MethodPost, "/v1/kick", fmt.Sprintf(`{"room":%q,"member":%d,"reason":"idle"}`, room, ann.room.Status().Member))
		s.crashHostOf(room)
		s.must(bob.join(wire.ModeJoinOrCreate, room, "sit"))
		s.must(cat.room.Leave(s.t.Context()))
		s.command(room, "lock")
		s.crashHostOf(room)
		s.wantCode("a locked room", dan.join(wire.ModeJoinOrCreate, room, "sit"), wire.CodeRoomLocked)

		s.must(dan.join(wire.ModeSpectate, room, ""))
		s.moveOff(room, s.hostOf(room))
		time.Sleep(time.Second)
		s.wantCode("a second spectator", cat.join(wire.ModeSpectate, room, ""), wire.CodeRoomFull)
		s.must(dan.room.Leave(s.t.Context()))
		s.must(cat.join(wire.ModeSpectate, room, ""))
		s.wantNotes(room, "ann sits north", "cat sits south", "bob sits north")
	})
}

// The client's buffer overflows while it is cut off. It learns exactly which inputs are lost, and the others apply once.
func TestScriptedDiscardedInputsAreSkipped(t *testing.T) {
	runDurableScript(t, func(s *script, d rooms.Durability) {
		const room = "pad/p"
		s.serve(puppetKind("pad", d, nil))
		ann := s.dialAs("ann", client.Config{MaxInputs: 3})
		s.must(ann.join(wire.ModeJoinOrCreate, room, ""))
		ann.do("1")
		s.must(ann.room.Settle(s.t.Context()))
		ip := s.players[0].IP()
		s.cut(3*time.Second, func(from, to string) bool { return from == ip || to == ip })
		ann.Drop()
		time.Sleep(time.Second)
		for n := 2; n <= 9; n++ {
			ann.send(fmt.Sprint(n))
		}
		s.must(ann.room.Settle(s.t.Context()))
		s.crashHostOf(room)
		ann.do("10")
		s.wantNotes(room, "1", "7", "8", "9", "10")
		ann.wantEvents("Skipped &{From:2 To:6}", 1)
	})
}

// A kick reaches its client only once it is durable. Until then the gateway still has the member, but the room's
// messages must not reach it.
func TestScriptedKickedMembersHearNothingDuringAnOutage(t *testing.T) {
	runScript(t, 1, func(s *script) {
		const room, crowd = "club/c", 150
		k := puppetKind("club", rooms.Checkpoint(time.Second), cues{"clear": func(c cue) {
			for m := range c.Members {
				if m != c.member {
					c.Kick(m, "closing time")
				}
			}
			c.All().Send([]byte("secret"))
		}})
		k.MaxMembers = crowd + 1
		s.serve(k)
		owner := s.joinAs("owner", room)
		var guests []*caller
		for i := range crowd {
			guests = append(guests, s.joinAs(fmt.Sprint("guest-", i), room))
		}
		s.store.outages.Add(1)
		time.Sleep(propagationTime)
		owner.send("clear")
		time.Sleep(time.Second)
		owner.wantEvents("secret", 1)
		s.must(guests[0].over())
		s.store.outages.Add(-1)
		time.Sleep(2 * propagationTime)
		for _, g := range guests {
			g.wantEvents("secret", 0)
			s.wantCode("a guest's membership", g.over(), wire.CodeKicked)
		}
	})
}

func TestScriptedJoinsThatEndAtOnceLeaveNoMember(t *testing.T) {
	runDurableScript(t, func(s *script, d rooms.Durability) {
		const room = "door/d"
		s.serve(puppetKind("door", d, cues{
			"kick":    func(c cue) { c.Kick(c.member, "go away") },
			"panic":   func(cue) { panic("on purpose") },
			"close":   func(c cue) { c.Close("enough") },
			"shout":   func(c cue) { c.member.Send(make([]byte, wire.MaxPayload+1)) },
			"members": func(c cue) { c.notef("%d members", c.Len()) },
			"lead": func(c cue) {
				_, err := oldlead.Start(c.Room, rooms.To{Kind: "door", Name: "next"}, c.member)
				c.notef("led: %v", err)
			},
		}))
		ann, bob := s.dialAs("ann", client.Config{}), s.dialAs("bob", client.Config{})
		s.must(ann.join(wire.ModeJoinOrCreate, room, "shout"))
		s.wantNotes(room)
		s.wantCode("a join that kicks", bob.join(wire.ModeJoinOrCreate, room, "kick"), wire.CodeKicked)
		s.wantCode("a join that panics", bob.join(wire.ModeJoinOrCreate, room, "panic"), wire.CodeInputFailed)
		s.wantCode("a spectator", bob.join(wire.ModeSpectate, room, ""), wire.CodeRefused)
		time.Sleep(2 * time.Second) // his cooldown
		s.must(bob.join(wire.ModeJoinOrCreate, room, "lead"))
		s.crashHostOf(room)
		ann.do("members")
		bob.do("members")
		s.wantNotes(room, "led: <nil>", "1 members")
		s.wantNotes("door/next", "1 members")
		ann.wantEvents("exceeds 64 KiB", 1)
		s.wantCode("a join that closes", s.dialAs("cat", client.Config{}).join(wire.ModeJoin, room, "close"), wire.CodeBusy) // until the close is durable
		time.Sleep(time.Second)
		s.wantCode("the last membership", ann.over(), wire.CodeRoomClosed)
	})
}

// An operator reads the state and the members of a room that no host has run since a crash.
func TestScriptedStoredRoomShowsWhatWasConfirmed(t *testing.T) {
	runScript(t, 2, func(s *script) {
		const room = "pad/p"
		s.serve(puppetKind("pad", rooms.Checkpoint(time.Minute), nil))
		ann := s.joinAs("ann", room)
		s.command(room, "confirmed")
		ann.send("unsaved")
		time.Sleep(time.Second)
		s.current(s.hostOf(room)).kill()
		ann.Close()
		time.Sleep(propagationTime)
		got := string(mustJSON(json.RawMessage(s.request(http.MethodGet, "/v1/saved/room?room="+room, ""))))
		if !strings.Contains(got, `{"Notes":["confirmed"]}`) || !strings.Contains(got, `"ann"`) {
			s.t.Errorf("the stored room is %s", got)
		}
	})
}
