package spectate

import (
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/sys/recent"
	"github.com/limpet-games/limpet/wire"
)

// Spectators learn of a pause when their picture stands still, which is after the delay. Pauses are not part of the
// recording, because they do not migrate: the next instance would not end one that is under way.

// maxPauseChanges limits the changes that wait for the delay. The oldest is dropped.
const maxPauseChanges = 64

// pauseChange is the beginning or the end of a pause.
type pauseChange struct {
	due    time.Time
	paused bool
}

// SetPaused records that the room waits for its players, or goes on.
func (f *Feed) SetPaused(paused bool) {
	f.pauses = recent.Append(f.pauses, pauseChange{f.room.Wall().Add(f.rec.delay), paused}, maxPauseChanges)
}

// nextPauseChange returns when playPauses is due, or zero.
func (f *Feed) nextPauseChange() time.Time {
	if len(f.pauses) == 0 {
		return time.Time{}
	}
	return f.pauses[0].due
}

// playPauses sends the changes that have passed the delay.
func (f *Feed) playPauses(now time.Time) {
	for len(f.pauses) > 0 && !f.pauses[0].due.After(now) {
		f.paused, f.pauses = f.pauses[0].paused, f.pauses[1:]
		f.out.Frame = wire.Paused{Paused: f.paused}.Append(f.out.Frame[:0])
		f.broadcast()
	}
}

// repeatPause tells a spectator that has just attached of a pause that the others know of.
func (f *Feed) repeatPause(s *spectator) {
	if f.paused {
		f.out.Frame = wire.Paused{Paused: true}.Append(f.out.Frame[:0])
		f.send(s.port, peer.ToOnly, []wire.MemberID{s.who.Member})
	}
}
