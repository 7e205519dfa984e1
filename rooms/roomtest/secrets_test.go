package roomtest_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

type spyTable struct{ rooms.Base }

func spyKind(delay time.Duration) rooms.Kind {
	return rooms.Kind{Name: "table", MaxSpectators: 10, SpectatorDelay: delay, New: func() rooms.Handler { return new(spyTable) },
		Routes: []rooms.Route{rooms.OnInput(func(_ *spyTable, r rooms.Room, spy rooms.Member, word []byte) error {
			r.AllBut(spy).Send(word)
			r.All().Send([]byte("go"))
			return nil
		})}}
}

func TestAllButLeavesOutTheUser(t *testing.T) {
	for _, delay := range []time.Duration{0, time.Minute} {
		t.Run(fmt.Sprint(delay), func(t *testing.T) {
			rt := roomtest.New(t, spyKind(delay))
			ann, bob := rt.Join("ann", nil), rt.Join("bob", nil)
			bob.Input("warm") // before her other tabs exist
			rt.Advance(delay + time.Second)
			tab, away := rt.Join("ann", nil), rt.Join("ann", nil)
			watching, stranger, anonymous := rt.Spectate("ann", nil), rt.Spectate("eve", nil), rt.Spectate("", nil)
			ann.Messages()
			bob.Messages()
			away.Drop()
			ann.Input("word")
			away.Back()
			rt.Advance(delay + time.Second)
			players := map[string]*roomtest.Player{"ann": ann, "her tab": tab, "her tab that was away": away, "bob": bob,
				"her spectator": watching, "eve": stranger, "anonymous": anonymous}
			for name, p := range players {
				want := "[go]"
				if p == bob || p == stranger || p == anonymous {
					want = "[word go]"
				}
				if got := fmt.Sprint(p.Messages()); got != want {
					t.Errorf("%s got %s, want %s", name, got, want)
				}
			}
		})
	}
}

func TestSpyCannotWatchTheDelayedWord(t *testing.T) {
	rt := roomtest.New(t, spyKind(time.Minute))
	ann := rt.Join("ann", nil)
	rt.Advance(time.Minute)
	ann.Input("word")
	watching, stranger := rt.Spectate("ann", nil), rt.Spectate("eve", nil)
	rt.Advance(time.Minute + time.Second)
	if got := fmt.Sprint(watching.Messages(), stranger.Messages()); got != "[go] [word go]" {
		t.Errorf("she and a stranger got %s", got)
	}
	watching.Drop()
	if watching.Back(); watching.Resyncs() != 1 {
		t.Error("she has resumed, although her count of messages differs from her position")
	}
}

func TestOnlyQuickPlayMakesARoomPublic(t *testing.T) {
	w := roomtest.NewWorld(t, spyKind(0))
	if ann := w.Join("table/link", "ann", nil); !ann.Room().Private() {
		t.Error("the room of an invite link is public")
	}
	eve, bob := w.Join("table", "eve", nil), w.Join("table", "bob", nil)
	if eve.Room().ID() == "table/link" || bob.Room() != eve.Room() {
		t.Errorf("quick play seats strangers in %s and %s", eve.Room().ID(), bob.Room().ID())
	}
}
