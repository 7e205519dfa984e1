package admin

import (
	"context"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/node/undo"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// TargetOf returns the program that a restart command selects. build is its name, if that is known yet.
func TargetOf(o api.RestartOrder, build string) daemon.Target {
	return daemon.Target{Undo: o.Undo, RollsBack: o.RollsBack,
		Handover: undo.Handover{Build: build, Rollout: o.Rollout, Trial: o.Trial, KeepOlder: o.KeepOlder}}
}

// ChangeOf returns the change that led to a node's build, or nil if the node has no record of one.
func ChangeOf(w *daemon.Wiring) *api.BuildChange {
	c, ok := w.Builds.Last()
	if !ok {
		return nil
	}
	return &api.BuildChange{From: c.From.Name, To: c.To.Name, AgoMS: time.Since(c.At).Milliseconds(), Rollout: c.Rollout,
		Undone: c.Undone, OnTrial: c.OnTrial() && !c.Undone}
}

// Verdict tells a node how its rollout has ended.
var Verdict = toNode(opshttp.RoleDrain, "POST /v1/verdict", nodeVerdict,
	func(s *server, _ context.Context, q api.VerdictRequest) (*directory.Node, api.Verdict, error) {
		n, err := find(s.nodes(), "node", q.Host)
		return n, q.Verdict, err
	})

var nodeVerdict = nodeCall("verdict", func(s *server, _ context.Context, v api.Verdict) (Nothing, error) {
	if v.Passed {
		return Nothing{}, s.Builds.Pass()
	}
	return Nothing{}, s.Builds.Refuse()
})
