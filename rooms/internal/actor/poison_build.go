package actor

import (
	"encoding/binary"
	"slices"

	"github.com/cespare/xxhash/v2"
)

// A call that keeps failing is skipped on every occasion. That must end with the build that caused it, or a rollback would
// leave the room without that handler. So an entry that names the build accompanies such a Poison, in notes and checkpoints.

// buildInput is the N of an entry that names a build. It matches no input and no call.
const buildInput = callInput + 2

// Lasting reports whether p skips a call on every occasion.
func (p Poison) Lasting() bool {
	return p.N == callInput && p == p.always() && callKind(p.Instance[0]) != callLeave
}

// FailedIn returns the entry that says that a build has caused p, which is lasting.
func (p Poison) FailedIn(build string) Poison {
	entry := Poison{N: buildInput}
	binary.BigEndian.PutUint64(entry.Instance[8:], xxhash.Sum64String(build)+p.identity())
	return entry
}

func (p Poison) namesBuild() bool { return p.N == buildInput }

// loadPoison adds the failures that the host knows to those of the checkpoint. A replay must skip the same calls as the
// original, so a room that has one ahead calls pardon after it.
func (r *Room) loadPoison() {
	replays := r.origin == recoveredFromJournal || (len(r.from.Journal) > 0 && !r.origin.migrated())
	if r.from.Offline || replays {
		r.addNoted(r.from.Poisoned)
	} else {
		r.pardon()
	}
}

func (r *Room) addNoted(noted []Poison) {
	for _, p := range noted {
		r.addPoison(p)
		r.commit.Unjournaled()
	}
}

// pardon drops the lasting entries that other builds have caused, and adds the remaining failures that the host knows.
func (r *Room) pardon() {
	noted, build := r.from.Poisoned, r.from.Build
	all := slices.Concat(r.poison, noted)
	ownFailure := func(p Poison) bool {
		switch {
		case slices.Contains(all, p.FailedIn(build)):
			return true
		case r.journaled != nil && !slices.Contains(noted, p): // markSkipped has added it, and names no build
			return r.journaled.writer == build
		}
		return !slices.ContainsFunc(all, Poison.namesBuild)
	}
	var own []Poison
	for _, p := range all {
		if p.Lasting() && ownFailure(p) {
			own = append(own, p, p.FailedIn(build))
		}
	}
	pardoned := func(p Poison) bool { return (p.Lasting() || p.namesBuild()) && !slices.Contains(own, p) }
	if slices.ContainsFunc(r.poison, pardoned) {
		r.poison = slices.DeleteFunc(r.poison, pardoned)
		r.commit.Unjournaled()
	}
	r.addNoted(slices.DeleteFunc(slices.Clone(noted), pardoned))
}
