package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/node/keyring"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/access"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/dispatch"
	"github.com/limpet-games/limpet/internal/ops/guest"
	"github.com/limpet-games/limpet/wire"
)

// callSecrets is the link call that applies a keyring.Step. It returns the IDs of the node's resulting secrets.
const callSecrets = 0x3b

const secretsTimeout = 5 * time.Second // for all nodes to apply a step

// GetSecrets reports which cluster secrets each node accepts.
var GetSecrets = route(opshttp.RoleRead, "GET /v1/secrets",
	func(s *server, ctx context.Context, _ Nothing) (api.SecretsAnswer, error) { return s.secrets(ctx), nil })

// ChangeSecrets runs one step of a key rotation on all nodes. Only a room host can serve it, because nodes do not
// accept steps from a gateway.
var ChangeSecrets = route(opshttp.RoleDestroy, "POST /v1/secrets", (*server).changeSecrets)

// handleSecrets registers the handler for callSecrets, which only room hosts may call.
func (s *server) handleSecrets() {
	s.Cluster.Mesh.Only(directory.RoleHost.String(), callSecrets)
	s.Cluster.Mesh.OnCall(callSecrets, func(_ context.Context, from *link.Link, body []byte) ([]byte, error) {
		var step keyring.Step
		if err := json.Unmarshal(body, &step); err != nil {
			return nil, wire.Refuse(wire.CodeBadRequest, "step: "+err.Error())
		}
		s.Cluster.Log.Info().Str("audit", "secrets "+step.Do).Str("by_node", from.Peer()).Str("id", step.ID).
			Msg("executing forwarded admin command")
		ids, err := s.Cluster.Keys.Apply(step)
		if err != nil {
			return nil, err
		}
		return json.Marshal(ids)
	})
}

func (s *server) secrets(ctx context.Context) api.SecretsAnswer {
	o := s.overview(ctx, 1)
	a := api.SecretsAnswer{Nodes: []api.NodeSecrets{}, Asked: o.Asked, Answered: o.Answered, Missing: []api.Unreached{}}
	for _, n := range slices.Concat(o.Hosts, o.Gateways) {
		a.Nodes = append(a.Nodes, api.NodeSecrets{Node: n.Node, Role: n.Role, Secrets: n.Secrets})
	}
	for _, m := range o.Missing {
		a.Missing = append(a.Missing, api.Unreached{Node: m.Node, Role: m.Role, Why: m.Error})
	}
	return a
}

// changeSecrets applies a step on all nodes, provided that all of them are ready for it.
func (s *server) changeSecrets(ctx context.Context, o api.SecretsOrder) (a api.SecretsAnswer, err error) {
	if s.Host == nil {
		return a, reason.Refuse(reason.AskAHost)
	}
	nodes := s.nodes()
	now := s.overview(ctx, 1)
	if len(now.Missing) > 0 {
		m := now.Missing[0]
		return a, wire.Refuse(wire.CodeBusy, fmt.Sprintf("%s does not respond (%s): a key rotation step needs all nodes",
			m.Node, m.Error))
	}
	var holders []keyring.Holder
	for _, n := range slices.Concat(now.Hosts, now.Gateways) {
		holders = append(holders, keyring.Holder{Node: n.Name, Secrets: n.Secrets, TokensUntil: n.TokensUntil})
	}
	step, err := s.Cluster.Keys.Plan(o.Do, o.ID, o.Force, holders)
	if err != nil {
		return a, err
	}
	if step.Do == keyring.StepDrop && !o.Force {
		if err := s.checkAddressBans(step.ID); err != nil {
			return a, err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, secretsTimeout)
	defer cancel()
	a = api.SecretsAnswer{ID: step.ID, Nodes: []api.NodeSecrets{}, Asked: len(nodes), Missing: []api.Unreached{}}
	for _, got := range dispatch.All(ctx, nodes, func(n *directory.Node) ([]string, error) { return s.step(ctx, n, step) }) {
		if got.Err != nil {
			a.Missing = append(a.Missing, got.Missing())
			continue
		}
		a.Answered++
		a.Nodes = append(a.Nodes, api.NodeSecrets{Node: string(got.Node.ID), Role: got.Node.Role.String(),
			Secrets: got.Value})
	}
	return a, nil
}

// checkAddressBans returns an error if dropping a secret would end bans of addresses that it has hashed.
func (s *server) checkAddressBans(id string) error {
	if s.Access == nil {
		return nil
	}
	keys := guest.NewKeys(s.Cluster.Keys.TokensOf(id))
	bans := slices.DeleteFunc(s.Access.Rules().Bans(s.Access.Now()), func(b access.Ban) bool { return !keys.Made(b.User) })
	if len(bans) == 0 {
		return nil
	}
	last := slices.MaxFunc(bans, func(a, b access.Ban) int { return a.Until.Compare(b.Until) })
	return wire.Refuse(wire.CodeBadRequest, fmt.Sprintf("bans of addresses that %s hashed (%d) last until %s: drop it then, "+
		"or force it now and those bans stop applying", id, len(bans), last.Until.Format(time.RFC3339)))
}

// step applies a step on n, which may be this node.
func (s *server) step(ctx context.Context, n *directory.Node, step keyring.Step) (ids []string, err error) {
	if n.ID == s.Cluster.ID {
		return s.Cluster.Keys.Apply(step)
	}
	raw, err := json.Marshal(step)
	if err != nil {
		return nil, fmt.Errorf("encode step: %w", err)
	}
	l, err := reach(ctx, s.Cluster.Mesh, n)
	if err != nil {
		return nil, err
	}
	reply, err := l.Call(ctx, callSecrets, raw)
	if err != nil {
		return nil, err
	}
	return ids, json.Unmarshal(reply, &ids)
}
