package actor

import (
	"bytes"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/codec"
)

// This file reads what only the journals of earlier releases have. Those without results are replayed; see replayer.

// replayEpoch applies an EntryEpoch, which releases up to 0.13.0 write.
func (r *Room) replayEpoch(e *Entry) {
	r.succeedEpoch(e.Epoch)
	r.outage = nil
	r.dropConnected()
}

// replaysUnrecorded reports whether the room replays an entry from a release that wrote no records of effects.
func (r *Room) replaysUnrecorded() bool {
	return r.effects != nil && r.effects.replay != nil && r.effects.unrecorded
}

// skipAsBefore is failedPart.keeps for such an entry. It skips the calls that its release has skipped, and reports whether p is one.
func (r *Room) skipAsBefore(p Poison) bool {
	if !r.skipsCall(p) {
		return false
	}
	r.markSkipped(p)
	return true
}

// maxCheckedState is the size of the largest state that a replay compares after each write.
const maxCheckedState = 8 << 10

// stateCheck compares the state that a replay reaches with the original's, by the fingerprints in a journal of 0.10.0.
type stateCheck struct {
	known     uint64 // the original's last fingerprint; 0 if there is none
	large     bool   // the state had more than maxCheckedState bytes when it was last encoded
	converted bool   // this build has changed the checkpoint's state by loading it, so all fingerprints differ
	unchecked bool   // the replay's last state is not known to be the original's
}

// take returns the fingerprint of r's state, or 0 if it is too large or cannot be encoded. A checkpoint reports the latter.
func (c *stateCheck) take(r *Room) (fingerprint uint64) {
	if r.game.state == nil {
		return codec.Fingerprint(nil)
	}
	if c.large || r.failure != nil || r.effects.build == "" && !r.from.Offline { // tests compare states by themselves
		return 0
	}
	buf := bodies.Get().(*bytes.Buffer)
	defer release(buf)
	defer func(was bool) { r.readOnly = was }(r.readOnly)
	r.readOnly = true
	r.enter(nil, 0)
	defer r.guard()
	defer catch(new(error))
	if h, ok := r.game.handler.(rooms.Sharer); ok { // it may fill a part of the state, and is not called at the same times in a replay
		h.Shared()
	}
	buf.Grow(maxCheckedState)
	b, _, err := r.game.form.Append(buf.AvailableBuffer(), r.game.state)
	if c.large = len(b) > maxCheckedState; c.large || err != nil {
		return 0
	}
	return codec.Fingerprint(b)
}

// restored notes the state of the checkpoint that the room starts from.
func (c *stateCheck) restored(state []byte, replays bool) {
	if c.large = len(state) > maxCheckedState; replays && !c.large {
		c.known = codec.Fingerprint(state)
	}
}

// begin starts a replay.
func (c *stateCheck) begin(r *Room) { c.converted = c.known != 0 && c.take(r) != c.known }

// differs reports whether r's state is known to differ from one with the given fingerprint, which may be 0.
func (c *stateCheck) differs(r *Room, want uint64) bool {
	if want == 0 || c.converted {
		return false
	}
	c.known = want
	got := c.take(r)
	return got != 0 && got != want
}

// end ends a replay. The last events have no fingerprint if they have left the state unchanged, but also if the store has
// only a part of their batch.
func (c *stateCheck) end(r *Room) { c.unchecked = c.converted || c.known == 0 || c.take(r) != c.known }
