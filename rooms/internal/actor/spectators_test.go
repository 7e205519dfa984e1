package actor

import (
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

const fanID = peer.SpectatorBit | 9

// watched opens a room with a player at port a, and a spectator at port b. It broadcasts inputs, and "end" closes it.
func watched(t *testing.T, d rooms.Durability) *stage {
	s := &script{input: func(r rooms.Room, _ rooms.Member, data []byte) {
		if r.All().Send(data); string(data) == "end" {
			r.Close("over")
		}
	}}
	st := open(t, s, func(c *Config) { c.Kind.MaxSpectators, c.Kind.SpectatorDelay, c.Kind.Durability = 5, time.Minute, d })
	st.joins(st.a, 1)
	st.attach(st.b, fanID, 1, peer.WhyJoin, wire.Position{})
	st.b.took()
	st.s.took() // the copy on which the spectator's join was tried has the same script
	return st
}

func (st *stage) says(n wire.Input, text string) {
	st.input(st.a, 1, 1, n, text)
	st.Share(st.now)
}

// wantFan checks what the spectator gets within d.
func (st *stage) wantFan(d time.Duration, want string) {
	st.t.Helper()
	st.sleep(d)
	if got := strings.ReplaceAll(st.b.took(), "9007199254741001", "fan"); got != want {
		st.t.Errorf("the spectator got %.200q, want %q", got, want)
	}
}

func TestFeedMigratesAndIsNeverEarly(t *testing.T) {
	for _, d := range []rooms.Durability{rooms.Checkpoint(time.Second), rooms.Journal()} {
		st := watched(t, d)
		st.says(1, "one")
		st.sleep(40 * time.Second)
		st.says(2, "end")
		st.wantFan(30*time.Second, "spectators=1:one")
		body := st.saves()
		packed, err := st.Pack(st.now)
		if err != nil {
			t.Fatal(err)
		}
		st.Roster().Out.Feed.Moved()
		if st.Share(st.now.Add(time.Hour)); st.b.took() != "" {
			t.Error("the previous instance has played on")
		}
		next := st.again(body, &script{}, func(c *Config) { c.MigrationState, c.Time = packed, st.now.Add(time.Hour) })
		next.now = start // when it was opened
		next.attach(next.b, fanID, 1, peer.WhyReattach, wire.Position{Epoch: st.cfg.Epoch})
		next.wantFan(30*time.Second-1, "resumed:fan.1@0#0(0,0)[0..0] only+fan=1:one")
		next.wantFan(1, "spectators=2:end left:fan.1:room_closed:over")
		if next.members.Out.Feed.Lingers() {
			t.Error("the room still lingers")
		}

		crashed := st.again(body, &script{}, nil)
		crashed.attach(crashed.b, fanID, 1, peer.WhyReattach, wire.Position{Epoch: st.cfg.Epoch})
		crashed.wantFan(0, "refused:fan.1:room_closed:")
	}
}

func TestNewerConnectionReplacesSpectator(t *testing.T) {
	st := watched(t, rooms.None())
	st.attach(st.a, fanID, 1, peer.WhyResume, wire.Position{})
	st.attach(st.b, fanID, 1, peer.WhyReattach, wire.Position{})
	st.Detach(st.now, st.b, peer.Who{Handle: st.b.handle, Member: fanID, Generation: 1})
	st.wantFan(0, "left:fan.1:replaced:"+peer.ReplacedByItself+" refused:fan.1:replaced:"+peer.ReplacedByItself)
	if st.Roster().Out.Feed.Len() != 1 || st.Roster().Len() != 1 || st.s.took() != "" {
		t.Errorf("%d spectators and %d members", st.Roster().Out.Feed.Len(), st.Roster().Len())
	}
}
