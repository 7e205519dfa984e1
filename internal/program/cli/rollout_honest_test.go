package cli

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/base/callstats"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// These tests have the harmless deploys that look most like bad ones.

func (s *second) count(e callstats.EventType, of string, events, repeats, others int64) {
	s.counts = append(s.counts, callstats.Count{Topic: callstats.Topic{Kind: "reef", Event: e, Of: of}, Events: events, Repeats: repeats, Others: others})
}

func TestPanicsOfFewPlayersHaltNoRollout(t *testing.T) {
	for name, c := range map[string]struct {
		players       time.Duration // one more in each second
		worked, works int64         // calls of that handler every 20 s, with each build
		halts         bool
	}{
		"a heckler":                     {players: 1, worked: 1, works: 1},
		"two players meet an old bug":   {players: 2, worked: 1, works: 1},
		"a handler that nobody needs":   {players: 1},
		"three players":                 {players: 3, worked: 1, works: 1, halts: true},
		"the only player can never buy": {players: 1, worked: 1, halts: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := newModelCluster(t)
				m.install("v2", "g1")
				m.behave = func(n *modelNode, age time.Duration, s *second) {
					calls := c.worked
					if n.build == "v2" {
						calls, s.panics = c.works, 1
						s.count(callstats.Panicked, "request Buy", 1, min(1, int64(age/time.Second/c.players)), 0)
					}
					if age%(20*time.Second) == 19*time.Second {
						s.count(callstats.Errors, "request Buy", 0, 0, calls)
					}
				}
				if c.halts {
					m.rollout("", 1, "v1 v1 v1 g1", "is failing")
				} else {
					m.rollout("", 0, "v2 v2 v2 g1")
				}
			})
		})
	}
}

func TestAnHourlyPanicMayComeAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModelCluster(t)
		m.install("v2", "g1")
		m.behave = func(n *modelNode, age time.Duration, s *second) {
			if age == time.Second && !n.isGateway() {
				s.panics = 1
			}
		}
		m.rollout("", 0, "v2 v2 v2 g1")
	})
}

func TestSharedFieldsOfOpenPagesAreProtected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModelCluster(t)
		m.install("v2", "g1")
		m.rejections = []api.Rejection{{Handler: callstats.Handler{Kind: "reef", Name: api.SharedState}, Obsolete: "shared.gold"}}
		m.rollout("", 1, "v1 v1 v1 g1", `json:"OLD,renamed"`, `Obsolete: []string{"shared.gold"}`)
		m.rejections[0].Kind = "deserted"
		m.rollout("", 0, "v2 v2 v2 g1")
	})
}

func TestOnlyTypesInUseAreProtected(t *testing.T) {
	sell := callstats.Handler{Kind: "reef", Name: "request", Type: "Sell"}
	renamed, removed := api.Rejection{Handler: sell, Obsolete: "Sell.Price"}, api.Rejection{Handler: sell, TypeRemoved: true}
	for i, c := range []struct {
		change  api.Rejection
		sentFor time.Duration // from the start of the hosts, an hour ago
		refusal string
	}{
		{renamed, 0, ""},
		{renamed, time.Minute, `Obsolete: []string{"Sell.Price"}`},
		{removed, time.Minute, ""},
		{removed, 2 * time.Hour, "keep its route"},
	} {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := newModelCluster(t)
				m.install("v2", "g1")
				m.rejections = []api.Rejection{c.change}
				m.behave = func(_ *modelNode, age time.Duration, s *second) {
					if age < c.sentFor {
						s.count(callstats.Errors, "request Sell", 0, 0, 1)
					}
				}
				if c.refusal == "" {
					m.rollout("", 0, "v2 v2 v2 g1")
					return
				}
				m.rollout("", 1, "v1 v1 v1 g1")
				if _, _, text := say("rollout", "--ops", m.url); strings.Count(text, c.refusal) != 1 ||
					!strings.Contains(text, "open pages may fail until they update, run: limpet rollout --ops "+m.url+" --accept undecodable:reef\n") {
					t.Errorf("want %q once, and the command that accepts it, with its cost:\n%s", c.refusal, text)
				}
				m.rollout("--accept undecodable:reef", 0, "v2 v2 v2 g1")
				m.rollout("--undo", 0, "v1 v1 v1 g1")
			})
		})
	}
}

func TestOldPanicsDoNotExcuseARoomThatStopsLoading(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModelCluster(t)
		m.install("v2", "g1")
		m.behave = func(n *modelNode, _ time.Duration, s *second) {
			if s.panics = 1; n.build == "v2" {
				n.failures.Loads = 1
			}
		}
		m.rollout("", 1, "v1 v1 v1 g1", "1 rooms did not load")
	})
}
