package actor

import (
	"bytes"
	"maps"
	"slices"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/save/result"
)

// maxCheckedState is the size of the largest state that a replay compares after each write.
const maxCheckedState = 8 << 10

// resultCheck compares a replay with the results in its journal.
type resultCheck struct {
	chain *result.Chain
	ahead []recorded
}

func newResultCheck(c *Config) (k resultCheck, err error) {
	if c.unfit == nil {
		k.ahead = resultsIn(c.Journal)
	}
	if len(k.ahead) > 0 {
		k.chain, err = result.NewChain(c.Saved, c.StateVersion)
	}
	return k, err
}

// at returns what r has that differs from the result that ends with an entry, if there is one. Of a large state, only the
// last result is compared.
func (k *resultCheck) at(r *Room, entry uint64) (differs string) {
	if len(k.ahead) == 0 || r.from.JournalBase+uint64(k.ahead[0].end) != entry {
		return ""
	}
	err := k.chain.Apply(k.ahead[0].data)
	k.ahead = k.ahead[1:]
	costly := len(k.ahead) > 0 && k.chain.StateBytes() > maxCheckedState
	if err == nil && !costly && r.journaled.diverged == "" {
		differs, err = k.compare(r)
	}
	if err != nil {
		return "a state that cannot be compared: " + err.Error()
	}
	return differs
}

// compare compares what the handler decides.
func (k *resultCheck) compare(r *Room) (differs string, err error) {
	body, err := k.chain.Body()
	if err != nil {
		return "", err
	}
	s, err := decodeCheckpoint(body)
	if err != nil {
		return "", err
	}
	state, version, missed := s.stateFor(r.cfg.Kind.StateVersion, k.chain.Version)
	r.from.Lost.add(r.cfg.Kind, missed...)
	same, err := r.hasState(state, version)
	random, _ := r.source.MarshalBinary() // never fails
	otherResponse := func(was Receipt) bool {
		var id [16]byte
		copy(id[:], was.ID)
		is := r.receipts.find(id)
		return is == nil || is.Refused != was.Refused || !bytes.Equal(is.Answer, was.Answer)
	}
	knowsAccess := r.from.Saved != nil // no entry says whom a new room is for
	switch {
	case !same:
		return "another state", err
	case len(s.Members) != len(r.members):
		return "other members", nil
	case !bytes.Equal(s.Rand, random):
		return "other random numbers", nil
	case !slices.Equal(s.Timers, r.timers):
		return "other timers", nil
	case !maps.Equal(s.Labels, r.labels), s.Locked != r.locked, knowsAccess && s.Private != r.private, s.Seating.Max != r.seating.get().Max:
		return "another listing", nil
	case slices.ContainsFunc(s.Commands, otherResponse):
		return "other responses to commands", nil
	}
	return "", nil
}

// hasState reports whether the room's state is the one that this build would load from s.
func (r *Room) hasState(s savedState, version uint32) (same bool, err error) {
	defer catch(&err)
	if version != r.cfg.Kind.StateVersion { // s may be a downgrade, which has lost something
		if own, err := r.encodeOlder(version); err == nil && bytes.Equal(own.cbor, s.cbor) {
			return true, nil
		}
	}
	draft, lost, err := draftOf(r.cfg.Kind, s, version)
	r.from.Lost.add(r.cfg.Kind, lost...)
	if err != nil {
		return false, err
	}
	other := &Room{game: draft.game}
	same, err = equalStates(r, other)
	if h, shares := r.game.handler.(rooms.Sharer); shares && !same { // Shared may fill a part of the state, at any time
		h.Shared()
		if own, err := r.encodeState(); err == nil && bytes.Equal(own.cbor, s.cbor) {
			return true, nil
		}
		other.game.handler.(rooms.Sharer).Shared()
		return equalStates(r, other)
	}
	return same, err
}

func equalStates(a, b *Room) (bool, error) {
	x, err := a.encodeState()
	if err != nil {
		return false, err
	}
	y, err := b.encodeState()
	return err == nil && bytes.Equal(x.cbor, y.cbor), err
}
