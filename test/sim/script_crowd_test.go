package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// A gateway crashes, and the others need several times the grace period to accept its players.
func TestScriptedNobodyLosesHerSeatInACrowd(t *testing.T) {
	runDurableScript(t, func(s *script, d rooms.Durability) {
		const players, grace = 50, 4 * time.Second
		s.gatewayFlags = append(s.gatewayFlags, "--accepts", "3")
		kind := puppetKind("hall", d, cues{"Leave": func(c cue) { c.notef("%s has left", c.member.User()) }})
		kind.Grace, kind.MaxMembers = grace, players
		s.serve(kind)
		for _, n := range s.gateways[1:] {
			s.current(n).kill()
		}
		var all []*caller
		for i := range players {
			all = append(all, s.joinAs(fmt.Sprint("player-", i), "hall/one"))
		}
		s.start(s.gateways[1])
		time.Sleep(time.Minute) // the joins were a crowd too

		s.current(s.gateways[0]).kill()
		all[0].Close()
		time.Sleep(3 * time.Minute)
		for _, c := range all[1:] {
			c.do("")
		}
		s.wantNotes("hall/one", "player-0 has left")
	})
}
