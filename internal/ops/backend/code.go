package backend

import (
	"context"
	"fmt"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/roomcode"
	"github.com/limpet-games/limpet/wire"
)

// This file names the rooms of a kind with rooms.Kind.Codes.

// maxCodes is how many codes a request tries. Each is taken only by rare chance.
const maxCodes = 4

// codeFinder is a Finder that knows the kinds with codes.
type codeFinder interface {
	HasCodes(ctx context.Context, kind string) (bool, error)
}

var _ codeFinder = (*directory.Resolver)(nil)

func (s *server) hasCodes(ctx context.Context, kind string) (bool, error) {
	if f, ok := s.Rooms.(codeFinder); ok {
		return f.HasCodes(ctx, kind)
	}
	return false, nil
}

// readName returns the room name that a request means. In a kind with codes, it may be a code as a player has typed it.
func (s *server) readName(ctx context.Context, kind, name string) (string, error) {
	code, _ := roomcode.Parse(name)
	if code == name {
		return name, nil
	}
	hasCodes, err := s.hasCodes(ctx, kind)
	if hasCodes {
		return code, nil
	}
	return name, err
}

// code returns the nth code for the room that a request creates. It is keyed, because an Idempotency-Key may be easy to guess.
func (s *server) code(id wire.Instance, n int) string {
	return roomcode.Of(s.Digest(fmt.Appendf(nil, "code %d %x", n, id[:])))
}
