package engine

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/internal/base/isolate"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/actor/cooldown"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// failureNote is the stored record of a room's failures. It survives a host that crashes right after the room failed.
type failureNote struct {
	Number uint64       `cbor:"1,keyasint"`
	Failed []int64      `cbor:"2,keyasint,omitempty"` // when, in Unix milliseconds
	Poison []notedInput `cbor:"3,keyasint,omitempty"` // the last maxNoted
	Builds []string     `cbor:"4,keyasint,omitempty"` // one for each entry of Failed

	Hangs  []cooldown.Hang `cbor:"5,keyasint,omitempty"`
	HungIn string          `cbor:"6,keyasint,omitempty"` // their build
}

type notedInput struct {
	_        struct{} `cbor:",toarray"`
	Member   wire.MemberID
	Instance []byte
	N        wire.Input
}

// maxNoted is the maximum number of inputs in a note. A later checkpoint contains the older ones.
const maxNoted = 64

// noteFor returns what this host knows about a room's failures, or nil if there are none.
func (f *quarantine) noteFor(id wire.RoomID, now time.Time) *failureNote {
	f.mu.Lock()
	defer f.mu.Unlock()
	n := failureNote{Number: uint64(now.UnixMilli())}
	if r, known := f.rooms.Get(id); known {
		n.Number = max(r.number+1, n.Number)
		for _, one := range r.failures {
			n.Failed, n.Builds = append(n.Failed, one.at.UnixMilli()), append(n.Builds, one.build)
		}
		if r.cooldowns != nil {
			n.Hangs, n.HungIn = r.cooldowns.Hangs(), f.build
		}
	}
	for _, p := range f.poison {
		if p.room == id {
			n.Poison = append(n.Poison, notedInput{Member: p.input.Member, Instance: p.input.Instance[:], N: p.input.N})
		}
	}
	n.Poison = n.Poison[max(0, len(n.Poison)-maxNoted):]
	if n.Failed == nil && n.Poison == nil {
		return nil
	}
	return &n
}

// decodeNote decodes a note. Empty input is an empty note.
func decodeNote(raw []byte) (n failureNote, poison []actor.Poison, err error) {
	if o, aside := snapshot.ReadOrigin(raw); aside {
		raw = o.Note
	}
	if len(raw) == 0 {
		return n, nil, nil
	}
	if err := movesDecoding.Unmarshal(raw, &n); err != nil {
		return n, nil, fmt.Errorf("decode note: %w", err)
	}
	for _, p := range n.Poison {
		q := actor.Poison{Member: p.Member, N: p.N}
		if copy(q.Instance[:], p.Instance) != len(q.Instance) {
			return n, nil, fmt.Errorf("decode note: client instance of %d bytes", len(p.Instance))
		}
		poison = append(poison, q)
	}
	return n, poison, nil
}

// learnNote merges a stored note into the quarantine.
func (f *quarantine) learnNote(id wire.RoomID, raw []byte) error {
	n, poison, err := decodeNote(raw)
	if err != nil || n.Number == 0 {
		return err
	}
	for _, p := range poison {
		f.addPoison(id, p)
	}
	if n.HungIn == f.build {
		for _, h := range n.Hangs {
			f.ownCooldowns(id).Hung(h)
		}
	}
	failures := make([]failureTime, len(n.Failed))
	for i, ms := range n.Failed {
		failures[i].at = time.UnixMilli(ms)
		if i < len(n.Builds) {
			failures[i].build = n.Builds[i]
		}
	}
	f.learnFailures(id, failures, n.Number)
	return nil
}

// storeNote writes a room's failures to the store, so that every later start sees them. After an error they may not be
// stored.
func (s *Supervisor) storeNote(ctx context.Context, c snapshot.Claim) error {
	n := s.quarantine.noteFor(c.Room, s.clock.At(time.Now()))
	if n == nil {
		return nil
	}
	req := snapshot.NoteRequest{Claim: c, Number: n.Number, Note: must(movesEncoding.Marshal(n))}
	var word, err error
	for range storeBackoff.Attempts(ctx) {
		word, err = s.claims.notes.Do(ctx, req)
		switch {
		case err == nil && errors.Is(word, snapshot.ErrUnknown):
		case err == nil:
			return word
		}
	}
	return fmt.Errorf("record failure of room %s: %w", c.Room, errors.Join(err, word, context.Cause(ctx)))
}

// NoteDeath returns a request that records one more failure of a room: it crashed its process. in is the input that the
// room was handling, or nil if that is unknown.
func NoteDeath(id wire.RoomID, l snapshot.LoadResult, in *isolate.Input, now time.Time) (snapshot.NoteRequest, error) {
	f := newQuarantine("")
	if err := f.learnNote(id, l.Note); err != nil {
		return snapshot.NoteRequest{}, fmt.Errorf("room %s: %w", id, err)
	}
	f.record(id, now, in == nil)
	if in != nil {
		f.blame(id, actor.Poison{Member: wire.MemberID(in.Member), Instance: wire.Instance(in.Instance),
			N: wire.Input(in.N)})
	}
	n := f.noteFor(id, now)
	return snapshot.NoteRequest{Claim: l.Claim, Number: n.Number, Note: must(movesEncoding.Marshal(n))}, nil
}
