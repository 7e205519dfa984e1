package sim

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms"
)

// Rooms reach a build that loses no data by a migration, by a failover and from the store. The build then crashes, and is
// rolled back.
func TestScriptedDeployHasACopyOfEachRoomThatItRuns(t *testing.T) {
	runDurableScript(t, func(s *script, d rooms.Durability) {
		a, b, touched := s.hosts[0], s.hosts[1], []string{"purse/moved", "purse/crashed", "purse/stored"}
		s.nextBuild = nil
		s.serve(rooms.Kind{Name: "purse", Durability: d, EmptyAfter: time.Minute, New: func() rooms.Handler {
			return &purse[gold]{coins: func(s *gold) *int { return &s.Gold }}
		}, Routes: purseRoutes})
		s.current(b).kill()
		time.Sleep(15 * time.Second)
		s.fill("purse/stored", "purse/away")
		time.Sleep(70 * time.Second)
		s.fill("purse/moved", "purse/crashed")
		s.nextBuild = func() int { return 1 }
		s.replace(b)
		time.Sleep(propagationTime)
		s.moveOff("purse/moved", a)
		for range 2 {
			for _, n := range s.hosts {
				s.replace(n)
			}
			for _, room := range touched {
				s.command(room, "1")
			}
		}
		s.nextBuild = nil
		for _, n := range s.hosts {
			s.replace(n)
		}
		for _, room := range append(touched, "purse/away") {
			s.command(room, "1")
		}

		var list api.ChangeList
		s.must(s.get(s.gateways[0], "/v1/changes", &list))
		deploy := list.Changes[1].ID // the latest is its rollback
		for _, room := range touched {
			copies := s.copiesOf(s.r, room, api.CauseDeploy)
			first := copies[slices.IndexFunc(copies, func(c api.Copy) bool { return c.Change == deploy })]
			if got := s.exported(api.ExportOrder{Room: room, Field: "Gold", Copy: first.Key}); string(got.State) != "2" {
				s.t.Errorf("%s had %s coins before the deploy, want 2", room, got.State)
			}
		}
		found := s.request(http.MethodPost, "/v1/data/copies", fmt.Sprintf(`{"kind":"purse","change":%q}`, deploy))
		if strings.Contains(found, "purse/away") || strings.Count(found, `"after"`) != len(touched) {
			s.t.Errorf("the deploy has touched %s", found)
		}
	})
}
