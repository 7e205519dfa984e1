package sim

import (
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// transferTo returns a cue that transfers the member, with join data.
func transferTo(room, data string) func(cue) {
	kind, name, _ := strings.Cut(room, "/")
	return func(c cue) {
		to := rooms.To{Kind: kind, Name: name, Join: func(rooms.Member) any { return []byte(data) }}
		if err := rooms.Transfer(c.Room, to, c.member); err != nil {
			c.notef("not started: %v", err)
		}
	}
}

// The source crashes during each transfer. It still learns why the target has refused, once, and the player plays on.
func TestScriptedRefusedTransfersAcrossCrashes(t *testing.T) {
	runDurableScript(t, func(s *script, d rooms.Durability) {
		const room = "pad/source"
		own, single := puppetKind("own", d, nil), puppetKind("single", d, nil)
		own.PerUser, single.MaxMembers = true, 1
		s.serve(own, single, puppetKind("pad", d, cues{
			"lock":       func(c cue) { c.SetLocked(true) },
			"kick":       func(c cue) { c.Kick(c.member, "go away") },
			"close":      func(c cue) { c.Close("enough") },
			"forget":     func(c cue) { *c.notes = nil },
			"to locked":  transferTo("pad/locked", ""),
			"to full":    transferTo("single/full", ""),
			"to taken":   transferTo("pad/taken", ""),
			"to kicking": transferTo("pad/kicking", "kick"),
			"to closing": transferTo("pad/closing", "close"),
			"to own":     transferTo("own/", ""),
			"kick in transit": func(c cue) {
				transferTo("pad/locked", "")(c)
				c.Kick(c.member, "go away")
			},
		}))
		s.joinAs("bob", "pad/locked").do("lock")
		s.joinAs("cat", "single/full")
		s.must(s.dialWithSeat("dan", "north").join(wire.ModeJoinOrCreate, "pad/taken", ""))
		ann, eve := s.dialWithSeat("ann", "north"), s.joinAs("eve", room)
		s.must(ann.join(wire.ModeJoinOrCreate, room, ""))
		time.Sleep(2 * time.Second) // until all of this is durable

		for _, c := range []struct{ cue, want string }{
			{"to locked", rooms.ErrLocked.Error()}, {"to full", rooms.ErrFull.Error()},
			{"to taken", "the seat named in the token is taken"}, {"to kicking", "go away"}, {"to closing", "the room has closed"},
		} {
			host := s.hostOf(room)
			ann.do(c.cue)
			s.replace(host)
			ann.do("stayed")
			s.wantNotes(room, "transfer: "+c.want, "stayed")
			s.command(room, "forget")
			time.Sleep(propagationTime)
		}

		eve.send("kick in transit")
		ann.do("to own")
		s.crashHostOf(room)
		s.wantCode("a kick during a transfer that fails", eve.over(), wire.CodeKicked)
		ann.do("arrived")
		s.wantNotes("own/ann", "arrived")
	})
}
