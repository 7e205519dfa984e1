package sim

import (
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
)

// In a hall of 200 behind one address, one player sends a panicking input ten times a second for a minute. With many
// guests she can slow the room down, but the others still lose nothing.
func TestScriptedHallOutlastsAHeckler(t *testing.T) {
	checkpointed, journaled := auditoriumKinds[0], auditoriumKinds[1]
	for name, h := range map[string]heckling{
		"one member":                {kind: checkpointed},
		"one member with a journal": {kind: journaled, varies: true},
		"a mob":                     {kind: checkpointed, accomplices: 79},
		"a mob with a journal":      {kind: journaled, accomplices: 79},
		"new guests and data":       {kind: journaled, returns: true, varies: true},
		"guests that go silent":     {kind: checkpointed, returns: true, varies: true, vanishes: true},
	} {
		t.Run(name, func(t *testing.T) {
			runScript(t, 2, func(s *script) {
				w := newHecklers(s.simulation, s.r).(*hecklers)
				s.serveKindsOf(w)
				s.store.latency.Store(int64(5 * time.Millisecond))
				h.audience, h.lasts, h.watches, h.action, h.latecomer = 199, time.Minute, noticeableWait, "input", true
				alone := !h.returns && h.accomplices == 0
				if !alone || testing.Short() {
					h.audience, h.lasts = 3, 10*time.Second
				}
				waited, panics := w.show(s.r, h)
				t.Logf("%d panics; no other player has waited for more than %v in all", panics, waited)
				if panics == 0 || (alone && waited >= 2*time.Second) {
					t.Error("want some panics, and a wait of less than 2s")
				}
				var reported int64
				for _, n := range s.hosts {
					var state api.RestartState
					s.must(s.get(s.gateways[0], "/v1/restart?host="+n.name, &state))
					reported += state.Failures.Panics
				}
				if reported != int64(panics) {
					t.Errorf("the hosts report %d panics", reported)
				}
			})
		})
	}
}
