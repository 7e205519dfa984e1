package quarantine

import (
	"fmt"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/actor/cooldown"
	"github.com/limpet-games/limpet/rooms/internal/actor/poison"
	"github.com/limpet-games/limpet/rooms/internal/engine/hostcall"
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
func (f *Table) noteFor(id wire.RoomID, now time.Time) *failureNote {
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
func decodeNote(raw []byte) (n failureNote, failures []poison.ID, err error) {
	if o, aside := snapshot.ReadOrigin(raw); aside {
		raw = o.Note
	}
	if len(raw) == 0 {
		return n, nil, nil
	}
	if err := hostcall.Unmarshal(raw, &n); err != nil {
		return n, nil, fmt.Errorf("decode note: %w", err)
	}
	for _, p := range n.Poison {
		q := poison.ID{Member: p.Member, N: p.N}
		if copy(q.Instance[:], p.Instance) != len(q.Instance) {
			return n, nil, fmt.Errorf("decode note: client instance of %d bytes", len(p.Instance))
		}
		failures = append(failures, q)
	}
	return n, failures, nil
}

// LearnNote merges a stored note into the quarantine.
func (f *Table) LearnNote(id wire.RoomID, raw []byte) error {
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

// Note returns the request that stores what this host knows about a room's failures, or false if there are none.
func (f *Table) Note(c snapshot.Claim, now time.Time) (snapshot.NoteRequest, bool) {
	n := f.noteFor(c.Room, now)
	if n == nil {
		return snapshot.NoteRequest{}, false
	}
	return snapshot.NoteRequest{Claim: c, Number: n.Number, Note: hostcall.Encode(n)}, true
}

// PoisonIn returns the inputs that a room with the given note skips.
func PoisonIn(note []byte) ([]poison.ID, error) {
	_, poison, err := decodeNote(note)
	return poison, err
}

// Lift returns the request that replaces a room's note with one without its failures, if it has any.
func Lift(c snapshot.Claim, note []byte) (_ snapshot.NoteRequest, needed bool, err error) {
	n, _, err := decodeNote(note)
	if err != nil || len(n.Failed) == 0 {
		return snapshot.NoteRequest{}, false, err
	}
	n.Number, n.Failed, n.Builds, n.Hangs = n.Number+1, nil, nil, nil
	return snapshot.NoteRequest{Claim: c, Number: n.Number, Note: hostcall.Encode(n)}, true, nil
}
