package actor

// origin is how an instance of a room has started. It is decided once, when the checkpoint has been read.
type origin uint8

const (
	created  origin = iota // nothing was saved
	reloaded               // from the checkpoint of a clean stop
	rewound                // from the checkpoint of a running room, whose later events are lost
	moved                  // by a live migration

	movedWithJournal     // likewise, and the room was journaling
	recoveredFromJournal // from the checkpoint of a room that was journaling, and any entries after it

	// An earlier instance has started in one of the first three ways, and has left a journal but no checkpoint. The replay
	// begins with its call of Start.
	createdThenJournaled
	reloadedThenJournaled
	rewoundThenJournaled
)

// originOf returns the origin of the room that c describes. s is its checkpoint, or nil.
func originOf(c *Config, s *saved) origin {
	wasJournaling := s != nil && s.Now != 0 && s.Live != nil
	migrates, hasEntries := c.MigrationState != nil, len(c.Journal) > 0
	switch {
	case migrates && wasJournaling:
		return movedWithJournal
	case migrates:
		return moved
	case wasJournaling:
		return recoveredFromJournal
	case s == nil && hasEntries:
		return createdThenJournaled
	case s == nil:
		return created
	case s.Stopped && hasEntries:
		return reloadedThenJournaled
	case s.Stopped:
		return reloaded
	case hasEntries:
		return rewoundThenJournaled
	}
	return rewound
}

// migrated reports whether the previous instance has handed the room over. The store may have an older checkpoint then.
func (o origin) migrated() bool { return o == moved || o == movedWithJournal }

// hasCheckpoint reports whether the room has started from saved state.
func (o origin) hasCheckpoint() bool { return o != created && o != createdThenJournaled }

// followsCleanStop reports whether the checkpoint was the end of its epoch, so that nothing in that epoch was undone.
func (o origin) followsCleanStop() bool { return o == reloaded || o == reloadedThenJournaled }

// ReloadedWithMembers reports whether the room had members when its previous instance was stopped and saved.
func (r *Room) ReloadedWithMembers() bool { return r.origin.followsCleanStop() && len(r.members) > 0 }
