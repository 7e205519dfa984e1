package actor

import (
	"bytes"
	"cmp"
	"errors"
	"time"

	"github.com/limpet-games/limpet/internal/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/commit"
	"github.com/limpet-games/limpet/rooms/internal/effect"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/wire"
)

// This file connects package effect to the Room.

// effects is the state of a room that has a journal, or replays one.
type effects struct {
	effect.Recorder
	results *recording // nil if it writes none
	build   string     // of this instance; "" if it writes no records
	// writer is the build that has written the journal up to the current entry, or "" if it writes no records.
	writer string

	unrecorded bool // that entry is from a release without records

	replay   *effect.Replay // nil unless the room is replaying
	closed   bool           // the journal has all effects of the event that is being replayed
	diverged string
	rewinds  bool // the replay's output has differed
	state    stateCheck
	// stored covers the effects that a replay has issued without a record. Until it is
	// durable nothing leaves the room, because the next replay may issue others.
	stored commit.Promise
}

// savedEffects is part of the checkpoint format.
type savedEffects struct {
	_        struct{} `cbor:",toarray"`
	Build    string
	Checksum uint64
}

// effectPart is the part for effects. Unlike its duties, its other methods may be called in any room.
type effectPart struct{ r *Room }

var errNotReplayed = errors.New("the journal that is being replayed has no such transfer")

// issue is the only way from the handler to an effect. It returns the effect that has taken place.
func (p effectPart) issue(e effect.Effect) (effect.Effect, error) {
	r, s := p.r, p.r.effects
	if s == nil || s.replay == nil && s.build == "" {
		return e, p.carryOut(&e)
	}
	if e.Call = r.blame.identity(); r.depth == 0 {
		e.Call = 0
	}
	if s.replay == nil || !s.closed {
		err := p.carryOut(&e)
		if errors.Is(err, rooms.ErrOutboxFull) {
			p.record(&effect.Effect{Kind: effect.Overflow, To: e.To})
		}
		return e, err
	}
	if was := s.replay.Claim(&e); was != nil {
		return *was, nil
	}
	switch {
	case e.Kind == effect.Cancel, e.Kind == effect.Kick: // the handler's state relies on them at once
		s.replay.Differ("adds", &e)
		return e, p.carryOut(&e)
	case e.Kind == effect.Close: // the room has run on, and would lose all of that
		s.replay.Differ("adds", &e)
		return e, nil
	case e.Kind == effect.Group, e.Kind == effect.Redirect: // the members may have a recorded transfer ahead
		s.replay.Differ("adds", &e)
		return e, errNotReplayed
	case (e.Kind == effect.Message || e.Kind == effect.Offer) && s.replay.Has(effect.Overflow, e.To):
		return e, rooms.ErrOutboxFull
	}
	s.replay.Postpone(e)
	return e, nil
}

// carryOut passes an effect to its part, and records it.
func (p effectPart) carryOut(e *effect.Effect) (err error) {
	switch r := p.r; e.Kind {
	case effect.Message:
		err = r.messaging().send(mail.Game, e)
	case effect.Offer:
		err = r.messaging().send(mail.Transfer, e)
	case effect.Response:
		err = r.messaging().sendResponse(e)
	case effect.Task:
		taskPart{r}.add(e)
	case effect.Alarm:
		alarmPart{r}.set(e)
	case effect.Cancel:
		r.stopTimer(e.To)
	case effect.Kick:
		p.record(e) // before the effects of Leave
		r.kick(r.members[wire.MemberID(e.N)], string(e.Data))
		return nil
	case effect.Close:
		p.record(e)
		r.close(string(e.Data))
		return nil
	case effect.Group:
		err = source{partRoom{r}}.startGroup(e)
	case effect.Redirect:
		p.record(e) // before the effects of Leave
		return source{partRoom{r}}.lead(e)
	case effect.Timer:
		r.hastenTimer(e.To, int64(e.N))
		return nil
	}
	if err == nil {
		p.record(e)
	}
	return err
}

// record adds an effect to the record of the current event, if the journal has that event.
func (p effectPart) record(e *effect.Effect) {
	switch r, s := p.r, p.r.effects; {
	case s == nil:
	case s.replay != nil:
		if !s.closed && e.Kind < effect.Timer && s.build != "" {
			s.stored = r.commit.Unjournaled()
		}
	case s.build == "", !r.commit.Journaling(), r.commit.Stopping(), r.inCall(callDrain), r.ending.on && e.Kind == effect.Offer:
	default:
		s.Add(e)
	}
}

// endMessage ends the call for a received message, whose reply the handler has deferred or
// not. It reports whether the sender must be told that it is.
func (p effectPart) endMessage(m *mail.Event, deferred bool) bool {
	s := p.r.effects
	if s == nil || s.replay == nil && !deferred {
		return deferred
	}
	e := effect.Effect{Kind: effect.Deferral, To: messageName(m.Peer, m.N)}
	if !s.closed {
		if deferred {
			p.record(&e)
		}
		return deferred
	}
	if deferred && s.replay.Claim(&e) == nil {
		s.replay.Differ("adds", &e)
	}
	s.replay.IssueRest() // the outcome's number follows theirs
	return deferred || s.replay.Has(e.Kind, e.To)
}

// conclude returns the immediate outcome of the message that is being received. In a replay that is the
// recorded one, because the sender may have acted on it.
func (p effectPart) conclude(code mail.Code, data []byte) (mail.Code, []byte) {
	s, e := p.r.effects, effect.Effect{Kind: effect.Outcome, N: uint64(code), Data: data}
	if s == nil || !s.closed {
		if code != mail.Replied || len(data) > 0 {
			p.record(&e)
		}
		return code, data
	}
	was := cmp.Or(s.replay.Outcome(), &effect.Effect{N: uint64(mail.Replied)})
	if was.N != e.N || !bytes.Equal(was.Data, data) {
		s.replay.Differ("has changed", &e)
	}
	return mail.Code(was.N), was.Data
}

// endEvent journals the record of the last event or tick. If compare is set, that
// includes a record without effects, by which a replay compares its output.
func (p effectPart) endEvent(compare bool) {
	r := p.r
	if r.effects == nil || r.depth > 0 {
		return
	}
	var last uint64
	if r.mail != nil {
		last = r.mail.box.LastNumber()
	}
	records := r.effects.build != "" && r.commit.Journaling() && !r.commit.Stopping()
	r.appendPieces(EntryEffects, r.effects.Take(last, compare && records))
}

// holdsWork reports whether nothing may leave the room yet; see effects.stored.
func (p effectPart) holdsWork() bool {
	return p.r.effects != nil && !p.r.commit.Durable(p.r.effects.stored)
}

// markJournal adds the checksum only to entries that are written anyway.
func (p effectPart) markJournal() {
	s := p.r.recorder()
	p.endEvent(s != nil && p.r.commit.LastEntry() > s.covered)
}

func (p effectPart) save(s *saved) {
	if e := p.r.effects; e.build != "" && p.r.cfg.Kind.Durability.Journaled() {
		s.Effects = &savedEffects{Build: e.build, Checksum: e.Checksum}
	}
}

func (p effectPart) restore(s *saved) error {
	if e := p.r.effects; e != nil && s.Effects != nil {
		e.writer, e.Checksum = s.Effects.Build, s.Effects.Checksum
	}
	if e := p.r.effects; e != nil {
		e.state.restored(s.State, len(p.r.from.Journal) > 0)
	}
	return nil
}

func (effectPart) needs() needs                  { return needs{} }
func (effectPart) next() time.Time               { return time.Time{} }
func (effectPart) tick()                         {}
func (effectPart) flush()                        {}
func (effectPart) dispatch(Outside)              {}
func (effectPart) forget(wire.MemberID)          {}
func (effectPart) disconnect(Port, *peer.Who)    {}
func (effectPart) close()                        {}
func (effectPart) stored(*saved, [][]byte) needs { return needs{} }

// noteOutput adds a reliable message or a response to the checksum of the room's output.
func (r *Room) noteOutput(data []byte) {
	if r.effects != nil {
		r.effects.Output(data)
	}
}
