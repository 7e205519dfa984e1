package cli

import (
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
)

func TestCanaryComparesErrors(t *testing.T) {
	type rates struct{ step, buy, invalid float64 }
	for name, c := range map[string]struct {
		was, is rates
		outage  bool   // the rates change on all hosts when the rollout begins
		halts   string // the reason
	}{
		"every input fails":         {is: rates{step: 1, buy: 1}, halts: `most often with "no rules" [errors:reef/input-Step]`},
		"a rare type fails":         {was: rates{step: 0.3}, is: rates{step: 0.3, buy: 1}, halts: "input Buy of kind reef failed"},
		"a few new errors":          {is: rates{step: 0.03}, halts: "input Step of kind reef failed"},
		"habitual errors take over": {was: rates{step: 0.6}, is: rates{step: 1}, halts: "input Step of kind reef failed"},
		"a type is renamed":         {is: rates{invalid: 0.9}, halts: "rooms of kind reef cannot decode"},
		"habitual errors":           {was: rates{0.5, 1, 0.1}, is: rates{0.5, 1, 0.1}},
		"a clumsy player":           {was: rates{step: 0.01}, is: rates{0.15, 0, 0.1}},
		"a service is down":         {outage: true, is: rates{step: 1, buy: 1}},
		"fewer errors":              {was: rates{step: 1, buy: 1}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m, random := newModelCluster(t), rand.New(rand.NewPCG(1, 2))
				m.install("v2", "g1")
				m.behave = func(n *modelNode, age time.Duration, s *second) {
					r := c.was
					if n.build == "v2" || c.outage && age > time.Hour+6*time.Second {
						r = c.is
					}
					step := api.Calls{Handler: api.Handler{Kind: "reef", Name: "input", Type: "Step"}, Text: "no rules"}
					buy := step
					buy.Type = "Buy"
					for i := range 21 {
						call, rate := &step, r.step
						if i == 0 {
							call, rate = &buy, r.buy
						}
						if random.Float64() < r.invalid {
							call.Invalid++
							continue
						}
						call.Calls++
						if random.Float64() < rate {
							call.Errors++
						}
					}
					for _, c := range []api.Calls{step, buy} {
						s.counts = append(s.counts,
							api.Count{Topic: c.Topic(api.Errors), Events: c.Errors, Others: c.Calls - c.Errors, Text: c.Text},
							api.Count{Topic: api.Handler{Kind: c.Kind, Name: c.Name}.Topic(api.Undecodable), Events: c.Invalid, Others: c.Calls})
					}
				}
				if c.halts == "" {
					m.rollout("", 0, "v2 v2 v2 g1", "no regression")
				} else {
					m.rollout("", 1, "v2 v1 v1 g1", "build v2 is worse than build v1", c.halts)
				}
			})
		})
	}
}
