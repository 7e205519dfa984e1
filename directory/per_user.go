package directory

import (
	"context"
	"slices"

	"github.com/limpet-games/limpet/wire"
)

// PerUser reports whether a live host has announced that a kind has one room per user. While no host is known, it
// waits, as Resolve does. It returns an error only if ctx is done.
func (r *Resolver) PerUser(ctx context.Context, kind string) (bool, error) {
	v, err := r.viewWithHosts(ctx)
	return err == nil && v.perUser(kind), err
}

func (r *Resolver) viewWithHosts(ctx context.Context) (*View, error) {
	for {
		changed := r.cfg.Members.Changed()
		if v := r.cfg.Members.View(); len(v.Hosts) > 0 {
			return v, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil, wire.Refuse(wire.CodeUnavailable, "no room host responds")
		}
	}
}

func (v *View) perUser(kind string) bool {
	return slices.ContainsFunc(v.Hosts, func(n *Node) bool { return slices.Contains(n.PerUser, kind) })
}

// errPerUser is the result of matchmaking for such a kind. The gateway that asks for it is old, or its view is late.
var errPerUser = &wire.Error{Code: wire.CodeUnavailable, RetryMS: 1000,
	Text: "the gateway does not know yet that each user has a room of this kind: retry, or finish the rolling upgrade"}

// appendPerUser appends a bit for each of the node's kinds, unless all are 0 and no field follows.
func appendPerUser(b []byte, n *Node) []byte {
	if !n.hasFieldsAfterPlacing() {
		return b
	}
	return appendKindSet(b, n, n.PerUser)
}
