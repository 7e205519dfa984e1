package outage

import (
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/rooms/internal/actor/parttest"
	"github.com/limpet-games/limpet/rooms/internal/actor/timer"
)

// stub is a Room with one deadline, which notes what it is asked to do.
type stub struct {
	Room
	due     time.Time
	dropped int
	fired   bool
}

func (s *stub) Due() time.Time { return s.due }
func (s *stub) Fire()          { s.fired = true }

func (s *stub) Drop(ms []*member.Member) {
	for _, m := range ms {
		m.Unbind()
		s.dropped++
	}
}

func TestDeadlineWaitsForMembersThatAreCutOff(t *testing.T) {
	for _, returns := range []bool{true, false} {
		b, room := parttest.New(t, rooms.Kind{}, rooms.Base{}), &stub{due: parttest.Start.Add(time.Second)}
		p := NewPart(b.Env, b.Calls, b.Members, new(timer.NewSet(b.Env, b.Calls, nil)), room)
		p.Configure(true, false)
		m := b.Join(1, "")
		p.CutOff(b.Members.Out.ClosePort(b.Port), GatewayLost)
		b.Pass(2 * time.Second)
		p.Tick()
		if room.fired || !m.Connected() || !b.Env.Clock.Shown().Before(room.due) {
			t.Fatalf("during the outage: fired %t, connected %t, at %v", room.fired, m.Connected(), b.Env.Clock.Shown())
		}
		if returns {
			b.Members.Connect(m, b.Port)
			p.NoteAttach(b.Port, &peer.Attach{Member: 1}, true)
		} else {
			b.Pass(MaxWait)
		}
		p.Tick()
		if !room.fired || p.Waits() || b.Env.Clock.HoldsTimers() || (room.dropped == 0) != returns {
			t.Errorf("returns %t: fired %t, waits %t, dropped %d", returns, room.fired, p.Waits(), room.dropped)
		}
	}
}
