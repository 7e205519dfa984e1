package env

import "github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"

// Origin is how an instance of a room has started. It is decided once, when the checkpoint has been read.
type Origin uint8

// The values of Origin.
const (
	Created  Origin = iota // nothing was saved
	Reloaded               // from the checkpoint of a clean stop
	Rewound                // from the checkpoint of a running room, whose later events are lost
	Moved                  // by a live migration

	MovedWithJournal     // likewise, and the room was journaling
	RecoveredFromJournal // from the checkpoint of a room that was journaling, and any entries after it

	// An earlier instance has started in one of the first three ways, and has left a journal but no checkpoint. The replay
	// begins with its call of Start.
	CreatedThenJournaled
	ReloadedThenJournaled
	RewoundThenJournaled
)

// OriginOf returns the origin of a room. s is its checkpoint, or nil, and hasEntries is set if a journal follows that.
func OriginOf(s *checkpoint.Body, migrates, hasEntries bool) Origin {
	wasJournaling := s != nil && s.Now != 0 && s.Live != nil
	switch {
	case migrates && wasJournaling:
		return MovedWithJournal
	case migrates:
		return Moved
	case wasJournaling:
		return RecoveredFromJournal
	case s == nil && hasEntries:
		return CreatedThenJournaled
	case s == nil:
		return Created
	case s.Stopped && hasEntries:
		return ReloadedThenJournaled
	case s.Stopped:
		return Reloaded
	case hasEntries:
		return RewoundThenJournaled
	}
	return Rewound
}

// Migrated reports whether the previous instance has handed the room over. The store may have an older checkpoint then.
func (o Origin) Migrated() bool { return o == Moved || o == MovedWithJournal }

// HasCheckpoint reports whether the room has started from saved state.
func (o Origin) HasCheckpoint() bool { return o != Created && o != CreatedThenJournaled }

// FollowsCleanStop reports whether the checkpoint was the end of its epoch, so that nothing in that epoch was undone.
func (o Origin) FollowsCleanStop() bool { return o == Reloaded || o == ReloadedThenJournaled }
