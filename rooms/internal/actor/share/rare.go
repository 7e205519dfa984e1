package share

import (
	"time"

	"github.com/limpet-games/limpet/rooms/internal/actor/deadline"
)

// This file schedules the fields that are sent more rarely than the rest. Messages do not hurry them.

// NoteJoin makes the next update include the rare fields, in which the new member may look for its row. It accepts a nil receiver.
func (s *Sync) NoteJoin() {
	if s != nil {
		s.hurried = true
	}
}

// heldUntil returns when a rare field that may have changed can be sent, or zero.
func (s *Sync) heldUntil() time.Time {
	if s.shadow == nil {
		return time.Time{}
	}
	return s.shadow.HeldUntil()
}

// releaseHeld requests a comparison if a rare field is due. If last is set, all are.
func (s *Sync) releaseHeld(last bool) {
	s.hurried = s.hurried || last
	if at := s.heldUntil(); !at.IsZero() && (s.hurried || !s.room.Wall().Before(at)) {
		s.stale = true
	}
}

// nextRare returns when releaseHeld is due although nothing happens, or zero.
func (s *Sync) nextRare() time.Time {
	at := s.heldUntil()
	if at.IsZero() || s.room.Paced() {
		return time.Time{}
	}
	return deadline.NotBefore(at, s.at.Add(s.every))
}
