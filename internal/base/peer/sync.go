package peer

import "github.com/limpet-games/limpet/wire"

// MaxSync limits what a room sends to a member in one Sync, counted as payload bytes plus SyncMessageCost per message.
const (
	MaxSync         = 8 << 20
	SyncMessageCost = 64
)

// AppendSync encodes a body of KindSync, which marks the start (begins is true) or the end of a member's Sync. The
// gateway queues the output between the two beyond its usual limits.
func AppendSync(b []byte, w Who, begins bool) []byte {
	if begins {
		return append(appendWho(b, w), 1)
	}
	return append(appendWho(b, w), 0)
}

// DecodeSync decodes a body of KindSync.
func DecodeSync(p []byte) (w Who, begins bool, err error) {
	r := wire.NewReader(p)
	w, begins = readWho(&r), r.U8("begins") == 1
	return w, begins, named(&r, "sync")
}
