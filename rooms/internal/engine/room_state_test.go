package engine

import (
	"reflect"
	"testing"
	"testing/synctest"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/state/statesync"
	"github.com/limpet-games/limpet/wire"
)

// TestShownStateForOperators: what a live room shows all, and one of its members.
func TestShownStateForOperators(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		kind := showingKind(nil)
		room := wire.Room(kind.Name, "one")
		a := startLinked(t, newMemStore(), "a#1", kind)
		activate(t, a.Host, room, wire.ModeJoinOrCreate, 0)
		g := dialGateway(t, "g#1", "a#1", a.addr)
		ann := newPlayer(g, g.ear, room, 7, 100)
		ann.attach(t, peer.WhyJoin, wire.Attach{})
		ann.moves(1, 2)
		ann.waitAck(t, 2, 2)
		for member, last := range map[wire.MemberID]bool{0: false, 100: true} {
			shown, err := a.admin().ShownState(t.Context(), aboutMember(room, member, ""))
			if err != nil {
				t.Fatal(err)
			}
			var c statesync.Client
			if err := c.Take(shown.State); err != nil {
				t.Fatal(err)
			}
			_, there := c.Tree()["last"]
			if c.Tree()["count"] != 2.0 || there != last || shown.Sent == 0 || len(shown.Fields) == 0 {
				t.Errorf("member %d sees %v, %+v", member, c.Tree(), shown.Fields)
			}
			sum := 0.0
			for _, f := range shown.Fields {
				sum += f.Share
			}
			if sum <= 0 || sum > 1 {
				t.Errorf("the fields take %v of what the room sent", sum)
			}
		}
		if a, err := a.admin().ShownState(t.Context(), aboutMember(room, 999, "")); wire.CodeOf(err).Code != wire.CodeBadRequest || !reflect.ValueOf(a).IsZero() {
			t.Errorf("a member that isn't there: %v", err)
		}
	})
}
