package actor

import (
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

// journalState is the state of a room that has a journal, or replays one.
type journalState struct {
	results *recording // nil if it writes none
	build   string     // of this instance; "" if it writes no results
	writer  string     // the build that has written the journal up to the current entry, or "" if that is unknown

	skipsFailed bool // that entry is of a release that skips failed calls; see skipAsBefore
	diverged    string
	rewinds     bool // the replay's output has differed

	// replayed covers what a replay has issued. Until it is durable nothing leaves the room, because the next replay may
	// issue something else.
	replayed commit.Promise
}

// savedWriter is part of the checkpoint format.
type savedWriter struct {
	_      struct{} `cbor:",toarray"`
	Build  string
	Unused uint64
}

// journalPart is the part for journalState. Unlike its duties, holdsWork may be called in any room.
type journalPart struct{ r *Room }

// holdsWork reports whether nothing may leave the room yet; see journalState.replayed.
func (p journalPart) holdsWork() bool {
	return p.r.journaled != nil && !p.r.commit.Durable(p.r.journaled.replayed)
}

func (p journalPart) save(s *saved) {
	if j := p.r.journaled; j.build != "" && p.r.cfg.Kind.Durability.Journaled() {
		s.Writer = &savedWriter{Build: j.build}
	}
}

func (p journalPart) restore(s *saved) error {
	if j := p.r.journaled; j != nil && s.Writer != nil {
		j.writer = s.Writer.Build
	}
	return nil
}

func (journalPart) markJournal()                  {}
func (journalPart) needs() needs                  { return needs{} }
func (journalPart) next() time.Time               { return time.Time{} }
func (journalPart) tick()                         {}
func (journalPart) flush()                        {}
func (journalPart) dispatch(Outside)              {}
func (journalPart) forget(wire.MemberID)          {}
func (journalPart) disconnect(Port, *peer.Who)    {}
func (journalPart) close()                        {}
func (journalPart) stored(*saved, [][]byte) needs { return needs{} }
