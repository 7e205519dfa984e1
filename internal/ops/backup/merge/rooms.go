package merge

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/storedump"
	"github.com/limpet-games/limpet/wire"
)

// holder holds the claims that a merge makes. It never has a lease.
const holder = "restore"

// anyNumber is above the number of any save or entry.
const anyNumber = 1 << 53

// add writes a batch.
func (m *merge) add(ctx context.Context, b batch) error {
	ctx, cancel := context.WithTimeout(ctx, batchTimeout)
	defer cancel()
	for _, row := range b.rows {
		m.tables.collect(row)
	}
	if len(b.rooms) > 0 { // all rows have come
		if err := m.tables.addTo(ctx, m.store, m.isOlder, precedesRooms); err != nil {
			return err
		}
	}
	if err := m.addOthers(ctx, b.others); err != nil {
		return err
	}
	var before []snapshot.LoadResult
	for rooms := b.rooms; len(rooms) > 0; {
		var err error
		if rooms, before, err = m.addRooms(ctx, rooms, before); err != nil {
			return err
		}
	}
	m.progress(m.result)
	return nil
}

// addOthers leaves out the records of rooms that have closed since, because their tasks have run, and their copies may have been
// deleted with a user.
func (m *merge) addOthers(ctx context.Context, records []storedump.Record) error {
	var names []wire.RoomID
	for _, record := range records {
		if name := roomOf(record); name != "" {
			names = append(names, name)
		}
	}
	names = slices.Compact(names)
	stored, err := m.loadNamed(ctx, names)
	if err != nil {
		return err
	}
	closed := map[wire.RoomID]wire.Incarnation{}
	for i, l := range stored {
		if l.Closed {
			closed[names[i]] = l.Claim.Incarnation
		}
	}
	records = slices.DeleteFunc(records, func(record storedump.Record) bool {
		reminder, _ := record.(storedump.Reminder)
		return closed[roomOf(record)] >= max(1, reminder.Incarnation)
	})
	if len(records) == 0 {
		return nil
	}
	return m.store.AddMissing(ctx, records)
}

// roomOf returns the room whose data a record has, or "".
func roomOf(record storedump.Record) wire.RoomID {
	switch r := record.(type) {
	case storedump.Reminder:
		return r.Room
	case storedump.Copy:
		return r.Room
	}
	return ""
}

func (m *merge) load(ctx context.Context, rooms []room) ([]snapshot.LoadResult, error) {
	names := make([]wire.RoomID, len(rooms))
	for i, r := range rooms {
		names[i] = r.Claim.Room
	}
	return m.loadNamed(ctx, names)
}

// loadNamed fails unless the store has a result for each room.
func (m *merge) loadNamed(ctx context.Context, names []wire.RoomID) ([]snapshot.LoadResult, error) {
	if len(names) == 0 {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, batchTimeout)
	defer cancel()
	stored, err := m.store.Load(ctx, names)
	for i, l := range stored {
		if l.Err != nil && !errors.Is(l.Err, snapshot.ErrNoRoom) && !errors.Is(l.Err, snapshot.ErrMissing) {
			return nil, fmt.Errorf("read %s: %w", names[i], l.Err)
		}
	}
	return stored, err
}

// addRooms compares rooms, and stores those of the backup that win. It returns the ones that have changed in between, with what it
// has read of them, and takes that as before in the next call.
func (m *merge) addRooms(ctx context.Context, rooms []room, before []snapshot.LoadResult) (again []room, read []snapshot.LoadResult, err error) {
	stored, err := m.load(ctx, rooms)
	if err != nil {
		return nil, nil, err
	}
	verdicts, archives := make([]verdict, len(rooms)), make([]wire.RoomID, len(rooms))
	var kept, winners []storedump.Replacement
	for i, r := range rooms {
		v := m.compare(stored[i], r)
		if v.diverged || v.damaged {
			archive, err := archiveOf(v, stored[i], r)
			if err != nil {
				return nil, nil, err
			}
			kept, archives[i] = append(kept, archive), archive.Room.Claim.Room
		}
		if verdicts[i] = v; v.restores {
			winners = append(winners, replacement(v, stored[i], r, before != nil && isSame(before[i], stored[i])))
		}
	}
	var replaced []bool
	for _, some := range [][]storedump.Replacement{kept, winners} { // an archive that exists is from an earlier attempt
		if len(some) == 0 {
			continue
		}
		if replaced, err = m.store.ReplaceRooms(ctx, some); err != nil {
			return nil, nil, err
		}
	}
	for i, v := range verdicts {
		if v.restores {
			done := replaced[0]
			if replaced = replaced[1:]; !done {
				again, read = append(again, rooms[i]), append(read, stored[i])
				continue
			}
		}
		if m.count(v); v.diverged {
			m.result.Diverged = append(m.result.Diverged, Divergence{rooms[i].Claim.Room, v.restores, archives[i]})
		}
	}
	return again, read, nil
}

func (m *merge) count(v verdict) {
	switch {
	case v.restores:
		m.result.Restored++
	case v.expired:
		m.result.Expired++
	default:
		m.result.Kept++
	}
}

// replacement returns the request that gives the store a room of the backup. A store does not tell the numbers of a room whose data
// is unreadable, so those are ignored once the room has been read twice alike.
//
// With the backup's claim, a host that runs the room takes it for lost, and saves it again. That is wanted, unless it runs a history
// that has lost. A higher epoch fences it then.
func replacement(v verdict, stored snapshot.LoadResult, r room, isUnchanged bool) storedump.Replacement {
	at, _ := positionOf(stored)
	seen := storedump.Seen{Epoch: stored.Claim.Epoch, Seq: at.seq, Entry: at.entry, Closed: stored.Closed}
	if isUnchanged {
		seen.Seq, seen.Entry = anyNumber, anyNumber
	}
	endsRunningRoom := !r.Closed.IsZero() && stored.Claim.Epoch > r.Claim.Epoch
	if v.diverged || endsRunningRoom {
		r.Claim.Epoch, r.Claim.Nonce, r.Holder, r.Seq, r.Created = stored.Claim.Epoch+1, 0, holder, 0, false
	} else if v.damaged && stored.Claim.Epoch > r.Claim.Epoch { // epochs must not go back, because gateways know this one
		r.Claim.Epoch, r.Claim.Nonce, r.Holder, r.Seq, r.Created = stored.Claim.Epoch, stored.Claim.Nonce, stored.Holder, 0, false
	}
	return storedump.Replacement{Room: r.Room, Entries: r.entries, Seen: seen}
}

func isSame(a, b snapshot.LoadResult) bool {
	return a.Claim == b.Claim && a.Closed == b.Closed && a.Journal.Last() == b.Journal.Last() && bytes.Equal(a.Data, b.Data)
}

// archiveOf returns the request that keeps the state of a room which loses.
func archiveOf(v verdict, stored snapshot.LoadResult, r room) (storedump.Replacement, error) {
	loser, why := r.state(), "the backup's state, over which a restore has kept the store's"
	if v.restores {
		loser, why = stored, "the store's state, which a restore has replaced"
	}
	name, note, err := snapshot.ArchiveOf(loser, why)
	j, epoch := loser.Journal, loser.Claim.Epoch
	return storedump.Replacement{Entries: j.Entries, Room: storedump.Room{
		Claim: snapshot.Claim{Room: name, Incarnation: wire.Incarnation(epoch), Epoch: epoch}, Holder: holder,
		Data: loser.Data, Base: j.Base, Entries: uint64(len(j.Entries)), Noted: 1, Note: note,
	}}, err
}
