package merge

import (
	"bytes"
	"cmp"
	"errors"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/storeloss"
	"github.com/limpet-games/limpet/wire"
)

// A claim changes nothing in a room, so its epoch does not say which of two states is later. That follows from the incarnation,
// the epoch and the number with which the checkpoint was saved, and the last entry of the journal, none of which needs a key.
//
// Two histories have diverged if the store has started a room from less than the backup has. Once the room has saved a checkpoint
// since, the states no longer show that. So a room also counts as diverged if it may have been started so, because the store was
// behind while hosts did not know, or after the loss was accepted.

// judge compares rooms, given what is known of the store's history.
type judge struct {
	damaged map[wire.RoomID]storeloss.Damage
	// isWatched is set if no room can have started from an outdated state, and mayHaveForked if any may have.
	isWatched, mayHaveForked bool
	// isOlder is set if the store may be an earlier state of the backup's, and not one that was emptied.
	isOlder bool
	// mayLackTombstones is set if the store continues the backup, which is older than any tombstone.
	mayLackTombstones bool
}

// newJudge takes the store's record, which is zero unless it is open or accepted, and its stamp.
func newJudge(loss storeloss.Record, damaged map[wire.RoomID]storeloss.Damage, stamp storeloss.Stamp, b Backup, now time.Time) judge {
	j := judge{damaged: damaged, isWatched: loss.Watched && !loss.Settled}
	lacksStamp := stamp < b.Stamp
	wasGivenUp := loss.Settled && (loss.Cause != "" || loss.Was != 0) // and not only single rooms were
	j.mayHaveForked = !j.isWatched && (lacksStamp || wasGivenUp)
	j.isOlder = loss.Older || lacksStamp && stamp != 0
	j.mayLackTombstones = loss.Store == 0 && stamp != 0 && !lacksStamp && !b.Time.IsZero() && now.Sub(b.Time) > snapshot.TombstonesKept
	return j
}

// verdict is the result of comparing a room.
type verdict struct {
	restores bool // the backup's state wins
	diverged bool
	damaged  bool // the store's state is, and the backup's replaces it
	expired  bool // see Result
}

// position says how far one incarnation of a room has come.
type position struct {
	epoch wire.Epoch // of the checkpoint; 0 if there is none
	seq   uint64
	entry uint64
}

// positionOf reports false if the room has no state, or its checkpoint fails its checksum.
func positionOf(l snapshot.LoadResult) (p position, usable bool) {
	p.entry = l.Journal.Last()
	if l.Data == nil {
		return p, p.entry > 0
	}
	var err error
	p.epoch, p.seq, err = snapshot.SavedAs(l.Data)
	return p, err == nil || errors.Is(err, snapshot.ErrNewerFormat)
}

func (j judge) compare(stored snapshot.LoadResult, r room) verdict {
	backup := r.state()
	there, hasState := positionOf(backup)
	here, isUsable := positionOf(stored)
	isUsable = isUsable && stored.Err == nil
	damage, isDamaged := j.damaged[r.Claim.Room]
	if isDamaged = isDamaged && !damage.Settled; isDamaged && damage.Entry > 0 {
		here.entry = min(here.entry, damage.Entry-1)
	} else if isDamaged && !bytes.Equal(stored.Data, backup.Data) {
		isUsable = false
	}
	// The backup does not know the store's claim.
	hasRunSince := stored.Claim.Epoch > r.Claim.Epoch && !j.isWatched

	switch incarnation := cmp.Compare(stored.Claim.Incarnation, r.Claim.Incarnation); {
	case stored.Claim.Epoch == 0 && j.mayLackTombstones:
		return verdict{expired: !backup.Closed}
	case stored.Claim.Epoch == 0, incarnation < 0 && !hasRunSince:
		return verdict{restores: true}
	case stored.Closed:
		return verdict{restores: incarnation < 0 && hasState}
	case backup.Closed:
		return verdict{restores: incarnation <= 0}
	case !hasState, snapshot.IsAside(r.Claim.Room) && stored.Err == nil: // an archive never changes, and may be damaged on purpose
		return verdict{}
	case !isUsable && incarnation > 0 && !j.mayHaveForked: // the backup has a room that has ended
		return verdict{}
	case !isUsable:
		return verdict{restores: true, damaged: stored.Data != nil}
	case incarnation != 0:
		return verdict{diverged: incarnation < 0 || j.mayHaveForked}
	}

	checkpoint, journal := cmp.Or(cmp.Compare(here.epoch, there.epoch), cmp.Compare(here.seq, there.seq)), cmp.Compare(here.entry, there.entry)
	// Without the key, other bytes under the same numbers are the only sign of a seal that fails.
	if checkpoint == 0 && !bytes.Equal(stored.Data, backup.Data) && snapshot.KeyOf(stored.Data) == snapshot.KeyOf(backup.Data) && journal <= 0 {
		return verdict{restores: true, damaged: true}
	}
	differs := !isDamaged && entriesDiffer(stored.Journal, backup.Journal)
	backupHasMore, storeHasMore := checkpoint < 0 || journal < 0 || differs, checkpoint > 0 || journal > 0 || differs
	switch {
	case backupHasMore && hasRunSince && !isDamaged:
		return verdict{restores: !storeHasMore, diverged: true}
	case backupHasMore:
		return verdict{restores: checkpoint <= 0, damaged: isDamaged && checkpoint <= 0}
	}
	return verdict{diverged: checkpoint > 0 && hasRunSince && j.mayHaveForked && j.isOlder}
}

// entriesDiffer reports whether two journals have different entries with one number.
func entriesDiffer(a, b snapshot.Journal) bool {
	from := max(a.Base, b.Base)
	a, b = a.After(from), b.After(from)
	for i := range min(len(a.Entries), len(b.Entries)) {
		if !bytes.Equal(a.Entries[i], b.Entries[i]) {
			return true
		}
	}
	return false
}
