package engine

import (
	"context"
	"crypto/rand"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/roomcode"
	"github.com/limpet-games/limpet/wire"
)

// unusedCode returns the ID for the new room of a transfer: the given one, unless another room has that code.
func (t *transfers) unusedCode(ctx context.Context, id wire.RoomID) wire.RoomID {
	for {
		if _, err := t.cfg.Locate(ctx, directory.Request{Room: id, Mode: wire.ModeJoin}); err != nil {
			return id
		}
		id = wire.Room(id.Kind(), roomcode.Of([]byte(rand.Text())))
	}
}
