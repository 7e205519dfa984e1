package sim

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// A new build closes a user's room by mistake. The room comes back with its state, and learns the outcomes that it has missed.
func TestScriptedRoomThatANewBuildClosesCanBePutBack(t *testing.T) {
	runDurableScript(t, func(s *script, d rooms.Durability) {
		const room = "own/ann"
		own := puppetKind("own", d, cues{"close": func(c cue) {
			c.notef("sent: %v, %v", rooms.Send(c.Room, "pad/p", []byte("gift")), rooms.Send(c.Room, "pad/p", []byte("offer")))
			c.Close("a bug")
		}})
		own.PerUser = true
		s.serve(own, puppetKind("pad", d, cues{"offer": func(c cue) { rooms.Defer(c.Room) }}))
		s.createRoom(room)
		s.command(room, "treasure")
		s.nextBuild = func() int { return 1 }
		old, upgraded := s.hostOf(room), s.hostAfter(s.hostOf(room))
		s.replace(upgraded)
		time.Sleep(propagationTime)
		s.moveOff(room, old)
		s.command(room, "close")
		time.Sleep(propagationTime)
		s.nextBuild = nil
		s.replace(upgraded)
		time.Sleep(propagationTime)

		s.request(http.MethodPost, "/v1/data/bring-back", fmt.Sprintf(`{"room":%q}`, room))
		time.Sleep(time.Minute)
		s.wantNotes(room, "treasure", "sent: <nil>, <nil>", "gift: <nil>") // the offer is still open
		s.wantNotes("pad/p", "gift")
	})
}

// Only the journal knows of the command when the room is closed. A retry must not be told that nothing has happened.
func TestScriptedCommandIsRememberedAfterACrashAndAClose(t *testing.T) {
	runScript(t, 2, func(s *script) {
		const room = "pad/p"
		s.serve(puppetKind("pad", rooms.Journal(), nil))
		s.createRoom(room)
		time.Sleep(time.Second)
		first := s.retry(s.r, http.MethodPost, commandPath(room), "key", "pay")
		s.crashHostOf(room)
		s.request(http.MethodPost, "/v1/close", fmt.Sprintf(`{"room":%q}`, room))
		again := s.retry(s.r, http.MethodPost, commandPath(room), "key", "pay")
		remembered := again == first || strings.Contains(again.body, "applied this command")
		if !first.ok() || !remembered {
			s.t.Errorf("the command was answered %s, and then %s", first, again)
		}
	})
}

func TestScriptedRoomWithoutDurabilityMigratesAndEndsInACrash(t *testing.T) {
	runScript(t, 2, func(s *script) {
		const room = "pad/p"
		s.serve(puppetKind("pad", rooms.None(), cues{"promise": func(c cue) {
			c.Durable(func() { c.notef("durable") })
			c.notef("alarm set: %t", rooms.SetAlarm(c.Room, "alarm", c.Now()) == nil)
		}}))
		ann := s.joinAs("ann", room)
		ann.do("promise")
		s.moveOff(room, s.hostOf(room))
		ann.do("moved")
		s.must(ann.room.Settle(s.t.Context()))
		s.wantNotes(room, "alarm set: false", "durable", "moved")
		s.crashHostOf(room)
		s.wantCode("the membership", ann.over(), wire.CodeEnded)
		s.joinAs("bob", room)
		s.wantNotes(room)
	})
}

// The task's service is down until the room has closed and all hosts have crashed.
func TestScriptedTaskOutlivesItsRoom(t *testing.T) {
	runDurableScript(t, func(s *script, d rooms.Durability) {
		const room, downFor = "pad/p", 90 * time.Second
		k := puppetKind("pad", d, cues{"finish": func(c cue) {
			c.notef("%v", rooms.RunTask(c.Room, "report", []byte("result")))
			c.Close("over")
		}})
		k.Tasks = map[string]rooms.TaskFunc{"report": func(_ context.Context, t rooms.Task) ([]byte, error) {
			if t.Age < downFor {
				return nil, context.DeadlineExceeded
			}
			s.count("reported "+string(t.Payload), 1)
			return nil, nil
		}}
		s.serve(k)
		s.createRoom(room)
		s.command(room, "finish")
		time.Sleep(downFor - 2*propagationTime)
		for _, n := range s.hosts {
			s.replace(n)
		}
		if !eventually(10*time.Minute, func() bool { return s.counted("reported result") > 0 }) {
			s.t.Error("the task is lost")
		}
	})
}
