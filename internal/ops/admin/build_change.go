package admin

import (
	"context"
	"encoding/json"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// TargetOf returns the program that a restart command selects.
func TargetOf(o api.RestartOrder) daemon.Target {
	return daemon.Target{Undo: o.Undo, RollsBack: o.RollsBack, Rollout: o.Rollout, KeepOlder: o.KeepOlder}
}

// ChangeOf returns the change that led to a node's build, or nil if the node has no record of one.
func ChangeOf(w *daemon.Wiring) *api.BuildChange {
	c, ok := w.Builds.Last()
	if !ok {
		return nil
	}
	change := &api.BuildChange{From: c.From.Name, To: c.To.Name, AgoMS: time.Since(c.At).Milliseconds(), Rollout: c.Rollout, Undone: c.Undone}
	var halt api.Halt
	if !c.Undone && json.Unmarshal(c.Halt, &halt) == nil {
		change.Halt = &halt
	}
	return change
}

// Halt records at a host that it has failed as a canary.
var Halt = toNode(opshttp.RoleDrain, "POST /v1/halt", hostHalt,
	func(s *server, _ context.Context, q api.HaltRequest) (*directory.Node, api.Halt, error) {
		n, err := s.host(q.Host)
		return n, q.Halt, err
	})

var hostHalt = nodeCall("halt", func(s *server, _ context.Context, halt api.Halt) (Nothing, error) {
	raw, err := json.Marshal(halt)
	if err != nil {
		return Nothing{}, err
	}
	return Nothing{}, s.Builds.Halt(raw)
})
