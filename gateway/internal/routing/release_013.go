package routing

import (
	"encoding/binary"

	"github.com/limpet-games/limpet/wire"
)

// isLongListError reports whether a frame is the error that a host of 0.13.0 sends for a list of more than 65,536 rows. It
// concerns no client that this gateway accepts.
func isLongListError(msg []byte) bool {
	const codeAt = 1 + 4 + 4
	return len(msg) >= codeAt+2 && wire.Type(msg[0]) == wire.TypeError &&
		wire.Code(binary.BigEndian.Uint16(msg[codeAt:])) == wire.CodeOldClient
}
