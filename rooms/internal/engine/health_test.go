package engine

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/snapshot"
)

// replicated is a store with replicas that writes do not wait for.
type replicated struct {
	snapshot.Store
	replicas int
}

func (s replicated) Fill(context.Context) ([]snapshot.Fill, error) {
	return []snapshot.Fill{{Part: "first"}, {Part: "second", AsyncReplicas: s.replicas}}, nil
}

func TestKindsOnAsynchronousReplicasAreReported(t *testing.T) {
	withTask := fleetingKind()
	withTask.Tasks = map[string]rooms.TaskFunc{"report": rooms.Post("http://127.0.0.1:1/", nil)}
	for name, tc := range map[string]struct {
		own, isolated []rooms.Kind
		replicas      int
		want          string
	}{
		"journaled":      {own: []rooms.Kind{journaled(tallyKind()), fleetingKind()}, replicas: 1, want: "kinds at risk: tally"},
		"isolated":       {[]rooms.Kind{fleetingKind()}, []rooms.Kind{journaled(tallyKind())}, 1, "kinds at risk: tally"},
		"checkpoints":    {own: []rooms.Kind{tallyKind()}, replicas: 1, want: "kinds at risk: tally"},
		"only tasks":     {own: []rooms.Kind{withTask}, replicas: 1, want: "kinds at risk: " + withTask.Name},
		"nothing stored": {own: []rooms.Kind{fleetingKind()}, replicas: 1},
		"no replica":     {own: []rooms.Kind{journaled(tallyKind())}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				v := newView(newMemStore())
				cfg := testConfig(replicated{v, tc.replicas}, "a#1", tc.own)
				cfg.Served = tc.isolated
				h := startWith(t, v, cfg)
				synctest.Wait()
				got := ""
				if err := h.CheckReplication(); err != nil {
					got = err.Error()
				}
				if got != tc.want {
					t.Errorf("got %q, want %q", got, tc.want)
				}
			})
		})
	}
}
