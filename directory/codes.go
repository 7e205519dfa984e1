package directory

import (
	"context"
	"encoding/binary"
	"slices"

	"github.com/limpet-games/limpet/wire"
)

// HasCodes reports whether a live host has announced that a kind names its rooms with codes. It waits and fails as PerUser does.
func (r *Resolver) HasCodes(ctx context.Context, kind string) (bool, error) {
	v, err := r.viewWithHosts(ctx)
	return err == nil && slices.ContainsFunc(v.Hosts, func(n *Node) bool { return slices.Contains(n.Codes, kind) }), err
}

// appendKindSet appends a bit for each of the node's kinds, which is set if the kind is in some.
func appendKindSet(b []byte, n *Node, some []string) []byte {
	var bits uint64
	for i, kind := range n.Kinds {
		if slices.Contains(some, kind) {
			bits |= 1 << i
		}
	}
	return binary.BigEndian.AppendUint64(b, bits)
}

// readKindSet returns nil if the metadata ends before the set.
func readKindSet(r *wire.Reader, n *Node, what string) (some []string) {
	if r.Err() != nil || r.Len() < 8 {
		return nil
	}
	bits := r.U64(what)
	for i, kind := range n.Kinds {
		if bits>>i&1 != 0 {
			some = append(some, kind)
		}
	}
	return some
}
