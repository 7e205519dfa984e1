// Package envelope reads and writes what surrounds a room's own encoding in the store: the room's clock, and the deltas that
// follow its checkpoint. Package snapshot has the outer layer, with the header and the compression.
package envelope

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/actor/journal"
	"github.com/limpet-games/limpet/snapshot"
)

// Checkpoint is the latest checkpoint of a stored room, which includes the deltas in its journal.
type Checkpoint struct {
	snapshot.Header
	Body    []byte           // nil if the room has no checkpoint
	Journal snapshot.Journal // what follows the body
	At      time.Time        // of the room's last write; zero if it has no checkpoint
}

// Open decodes a stored room. Whatever reads the state of a stored room must use it, or ApplyDeltas.
// If a delta does not fit, the error is a *snapshot.Damage.
func Open(kind string, data []byte, j snapshot.Journal) (c Checkpoint, err error) {
	if data == nil {
		return Checkpoint{Journal: j}, nil
	}
	head, state, err := snapshot.Decode(data, kind, 0)
	if err != nil {
		return Checkpoint{}, err
	}
	c, err = openState(state, j)
	c.Header = head
	return c, err
}

// ApplyDeltas is like Open, for a checkpoint that is already decoded. It returns the new state and the rest of the journal.
func ApplyDeltas(state []byte, j snapshot.Journal) ([]byte, snapshot.Journal, error) {
	if state == nil || len(j.Entries) == 0 {
		return state, j, nil
	}
	c, err := openState(state, j)
	if err != nil || c.Journal.Base == j.Base {
		return state, j, err
	}
	return SealState(nil, c.At, c.Body), c.Journal, nil
}

func openState(state []byte, j snapshot.Journal) (c Checkpoint, err error) {
	if c.At, c.Body, err = OpenState(state); err != nil {
		return Checkpoint{}, err
	}
	body, covered, err := journal.ApplyDeltas(c.Body, j.Base, j.Entries)
	if err != nil {
		return Checkpoint{}, &snapshot.Damage{Entry: covered + 1, Err: fmt.Errorf("%w: %w", snapshot.ErrDamaged, err)}
	}
	c.Body, c.Journal = body, j.After(covered)
	if n := len(j.Entries); n > 0 {
		// A replay reports an entry that cannot be decoded.
		if last, err := journal.Decode(0, j.Entries[n-1]); err == nil && last.Now.After(c.At) {
			c.At = last.Now.Truncate(time.Millisecond)
		}
	}
	return c, nil
}

// OpenState splits the state in a checkpoint's envelope into the room's clock and the room's own encoding.
func OpenState(state []byte) (at time.Time, body []byte, err error) {
	if len(state) < 8 {
		return at, nil, errors.New("checkpoint state is truncated")
	}
	return time.UnixMilli(int64(binary.BigEndian.Uint64(state))), state[8:], nil
}

// SealState appends the state in a checkpoint's envelope:
//
//	u64 the room's clock, in Unix milliseconds | the room's own encoding.
func SealState(b []byte, now time.Time, body []byte) []byte {
	return append(binary.BigEndian.AppendUint64(b, uint64(now.UnixMilli())), body...)
}
