package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/opshttp"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/dispatch"
	"github.com/limpet-games/limpet/wire"
)

// Call is a node-to-node command with the argument O and the result A. Any node can send it to any other.
// Its methods are compiled once for each command, so they leave all they can to functions without type parameters.
type Call[O, A any] struct {
	name string
	do   func(*server, context.Context, O) (A, error)

	large bool // it or its response may not fit a frame; see call_parts.go
}

// calls holds the handlers of commands from other nodes, by name.
var calls = map[string]func(*server, context.Context, []byte) (any, error){}

// nodeCall declares a command that any node can execute. Its name is sent to nodes of other releases, so it must not
// change.
func nodeCall[O, A any](name string, do func(*server, context.Context, O) (A, error)) Call[O, A] {
	calls[name] = func(s *server, ctx context.Context, body []byte) (any, error) {
		var o O
		if len(body) > 0 {
			if err := json.Unmarshal(body, &o); err != nil {
				return nil, wire.Refuse(wire.CodeBadRequest, name+": "+err.Error())
			}
		}
		return do(s, ctx, o)
	}
	return Call[O, A]{name: name, do: do}
}

// reads holds the names of read-only calls that clients poll. The audit log omits them.
var reads = map[string]bool{}

// readCall is like nodeCall, for a read-only call that is not audited.
func readCall[O, A any](name string, do func(*server, context.Context, O) (A, error)) Call[O, A] {
	reads[name] = true
	return nodeCall(name, do)
}

// withState marks a call whose command or response may have a room's state.
func (c Call[O, A]) withState() Call[O, A] {
	c.large = true
	return c
}

// hostCall declares a command that only room hosts execute.
func hostCall[O, A any](name string, do func(api.Host, context.Context, O) (A, error)) Call[O, A] {
	return nodeCall(name, func(s *server, ctx context.Context, o O) (a A, err error) {
		if s.Host == nil {
			return a, reason.RefuseFor(reason.NotAHost, name)
		}
		return do(s.Host, ctx, o)
	})
}

// none is the argument of a command that needs none.
type none *struct{}

func plain[A any](do func(api.Host, context.Context) (A, error)) func(api.Host, context.Context, none) (A, error) {
	return func(h api.Host, ctx context.Context, _ none) (A, error) { return do(h, ctx) }
}

// done adapts a method without a result: the response echoes the command.
func done[O any](do func(api.Host, context.Context, O) error) func(api.Host, context.Context, O) (O, error) {
	return func(h api.Host, ctx context.Context, o O) (O, error) { return o, do(h, ctx, o) }
}

// at executes the command on n, which may be this node.
func (c Call[O, A]) at(ctx context.Context, s *server, n *directory.Node, cmd O) (a api.Relayed[A], err error) {
	if n.ID == s.Cluster.ID {
		a.V, err = c.do(s, ctx, cmd)
		return a, err
	}
	send := callWhole
	if c.large {
		send = s.parts.call
	}
	err = forward(ctx, s.Cluster, n, send, c.name, cmd, &a)
	return a, err
}

// atAll executes the command on all the given nodes concurrently.
func atAll[O, A any](ctx context.Context, s *server, c Call[O, A], nodes []*directory.Node, cmd O) []dispatch.Result[api.Relayed[A]] {
	return dispatch.All(ctx, nodes, func(n *directory.Node) (api.Relayed[A], error) {
		return c.at(ctx, s, n, cmd)
	})
}

// atAny executes the command on one host, as tryHosts picks it.
func (c Call[O, A]) atAny(ctx context.Context, s *server, cmd O) (a api.Relayed[A], err error) {
	return c.atOneOf(ctx, s, s.hosts(), cmd)
}

// atOneOf is like atAny, for some of the hosts.
func (c Call[O, A]) atOneOf(ctx context.Context, s *server, hosts []*directory.Node, cmd O) (a api.Relayed[A], err error) {
	err = s.tryHosts(ctx, hosts, func(n *directory.Node) (err error) {
		a, err = c.at(ctx, s, n, cmd)
		return err
	})
	return a, err
}

// tryHosts calls ask for one host. It prefers this node, then hosts with the same build, unless they drain. It tries the next host
// if one is unreachable, or runs a release that does not support the command.
func (s *server) tryHosts(ctx context.Context, hosts []*directory.Node, ask func(*directory.Node) error) (err error) {
	hosts = slices.Clone(hosts)
	mine := version.Build()
	rank := func(n *directory.Node) int {
		switch {
		case n.Draining: // it may be leaving, or wait for its build to be accepted
			return 3
		case n.ID == s.Cluster.ID:
			return 0
		case n.Build == mine:
			return 1
		}
		return 2
	}
	slices.SortStableFunc(hosts, func(x, y *directory.Node) int { return rank(x) - rank(y) })
	err = wire.Refuse(wire.CodeUnavailable, "no room host is known")
	var sent dispatch.Delivery
	for _, n := range hosts {
		if err = ask(n); err == nil {
			break
		}
		sent.Failed(err)
		if errors.As(err, new(*wire.Error)) && !dispatch.IsUnsupported(err) || ctx.Err() != nil {
			break
		}
	}
	return sent.Outcome(err)
}

// Ask executes the command on another node.
func (c Call[O, A]) Ask(ctx context.Context, from *daemon.Cluster, n *directory.Node, cmd O) (a A, err error) {
	err = forward(ctx, from, n, callWhole, c.name, cmd, &a)
	return a, err
}

// callCommand is the link call that forwards a command to the node that executes it.
const callCommand = 0x3e

type forwardedCall struct {
	Op    string          `json:"op"`
	Body  json.RawMessage `json:"body,omitempty"`
	Parts uint64          `json:"parts,omitempty"` // the ID under which the sender exchanges parts, if it does
}

func (c forwardedCall) encode() ([]byte, error) {
	call, err := json.Marshal(c)
	if err != nil {
		return nil, fmt.Errorf("encode command: %w", err)
	}
	return call, nil
}

// sender sends a command over a link, and returns the response.
type sender func(context.Context, *link.Link, forwardedCall) ([]byte, error)

// callWhole is the sender of commands that fit a frame, as do their responses.
func callWhole(ctx context.Context, l *link.Link, cmd forwardedCall) ([]byte, error) {
	call, err := cmd.encode()
	if err != nil {
		return nil, err
	}
	return l.Call(ctx, callCommand, call)
}

// forward sends the command op to n, and decodes the response into result.
func forward(ctx context.Context, from *daemon.Cluster, n *directory.Node, send sender, op string, cmd, result any) error {
	body, err := json.Marshal(cmd)
	if err != nil {
		return fmt.Errorf("encode command: %w", err)
	}
	l, err := reach(ctx, from.Mesh, n)
	if err != nil {
		return &dispatch.NotSentError{Err: err}
	}
	reply, err := send(ctx, l, forwardedCall{Op: op, Body: body})
	if err != nil {
		return fmt.Errorf("call %s: %w", n.ID.Name(), err)
	}
	if err := json.Unmarshal(reply, result); err != nil {
		return fmt.Errorf("decode response of %s: %w", n.ID.Name(), err)
	}
	return nil
}

const reachTimeout = 5 * time.Second

// reach returns the link to a node. It redials after a timeout, because the node may only be busy and nothing has been
// sent yet.
func reach(ctx context.Context, mesh *link.Mesh, n *directory.Node) (*link.Link, error) {
	ctx, cancel := context.WithTimeout(ctx, reachTimeout)
	defer cancel()
	for {
		l, err := mesh.Link(ctx, string(n.ID), n.Link)
		var late net.Error
		switch {
		case err == nil:
			return l, nil
		case ctx.Err() != nil || !errors.As(err, &late) || !late.Timeout():
			return nil, fmt.Errorf("reach %s: %w", n.ID.Name(), err)
		}
	}
}

// audited reports whether the receiving node logs the call. Backends read a room for every ticket, so a read of a room
// is logged only if it takes a member's view.
func (c forwardedCall) audited() bool {
	if c.Op == hostRoom.name || c.Op == hostShownState.name {
		var o api.RoomOrder
		return json.Unmarshal(c.Body, &o) != nil || o.Member != 0
	}
	return !strings.HasPrefix(c.Op, backendCallPrefix) && !reads[c.Op]
}

// handleCommands registers the handler for commands that other nodes forward.
func (s *server) handleCommands() {
	s.parts.serve(s.Cluster.Mesh)
	s.Cluster.Mesh.OnCall(callCommand, func(ctx context.Context, from *link.Link, body []byte) ([]byte, error) {
		call, err := receiveCall(ctx, from, body)
		if err != nil {
			return nil, err
		}
		if call.audited() {
			s.Cluster.Log.Info().Str("audit", call.Op).Str("by_node", from.Peer()).Str("body", opshttp.Logged(call.Body)).
				Msg("executing forwarded admin command")
		}
		do := calls[call.Op]
		if do == nil {
			return nil, reason.RefuseFor(reason.NoSuchCommand, call.Op)
		}
		v, err := do(s, ctx, call.Body)
		if err != nil {
			return nil, err
		}
		response, err := json.Marshal(v)
		if err != nil || call.Parts == 0 {
			return response, err
		}
		return deliverParts(ctx, from, call.Parts, response)
	})
}

// receiveCall decodes a forwarded command, and fetches it if it comes in parts.
func receiveCall(ctx context.Context, from *link.Link, body []byte) (call forwardedCall, err error) {
	if err = json.Unmarshal(body, &call); err == nil && call.Op == opInParts {
		if body, err = fetchParts(ctx, from, call.Parts); err != nil {
			return call, fmt.Errorf("fetch the command: %w", err)
		}
		err = json.Unmarshal(body, &call)
	}
	if err != nil {
		return call, wire.Refuse(wire.CodeBadRequest, "admin call: "+err.Error())
	}
	return call, nil
}
