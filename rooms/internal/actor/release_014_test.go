package actor

import (
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/backlog"
	"github.com/limpet-games/limpet/wire"
)

func TestEmptyCopyDoesNotReplaceALostRequest(t *testing.T) {
	for _, request := range []string{"buy", ""} {
		before := openTeller(t, rooms.Checkpoint(time.Second))
		before.joins(before.a, 1)
		st := before.succeeds(before.saves(), func(c *Config) { c.HidesOutages = true })
		st.attach(st.a, 1, 1, peer.WhyReattach, wire.Position{Epoch: 5})
		for _, payload := range []string{"", request} {
			st.Receive(st.now, backlog.Input{Kind: backlog.Request, Port: st.a, Who: st.members.Get(1).Who(), N: 1, Payload: []byte(payload)})
		}
		st.sleep(5 * time.Second)
		st.saves()
		if sent := st.a.took(); !strings.Contains(sent, "expect") || !strings.Contains(sent, "answer1:none:"+request+"!") {
			t.Errorf("for the request %q, the room has sent %s", request, sent)
		}
	}
}
