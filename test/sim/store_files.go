package sim

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
	"github.com/limpet-games/limpet/snapshot/storedump"
	"github.com/limpet-games/limpet/test/support/simdisk"
	"github.com/limpet-games/limpet/wire"
)

// verifyFiles checks a copy of the SQLite store. It must be intact, and have the checkpoints and journals of one moment that
// is not before durable.
func (s *simulation) verifyFiles(where, dir string, log *writeLog, durable simdisk.Position) {
	writes := log.list()
	withLogs := s.sqlite.newDir() // an export moves their records to the rows
	mustWork(os.CopyFS(withLogs, os.DirFS(dir)))
	stored, err := exportRooms(dir)
	if err == nil {
		err = compareLoads(withLogs, stored)
	}
	mustWork(os.RemoveAll(withLogs))
	if err != nil {
		s.failf(sqlitestore.FileName, "%s: %v", where, err)
		return
	}
	moment := max(durable, latestSave(stored, writes))
	for _, w := range writes {
		room := stored[w.claim.Room]
		data, holds := room.dataOf(w)
		switch {
		case !w.confirmed:
		case holds && xxhash.Sum64(data) != w.hash:
			s.failf(string(w.claim.Room), "%s, it has other data than the write %+v", where, w)
		case room.includes(w):
		case w.ended <= moment:
			s.failf(string(w.claim.Room), "%s, it lacks the write %+v, but must have all up to %d", where, w, moment)
		}
	}
}

// latestSave returns a position that the files have provably passed: where the first attempt began to write the newest of
// their checkpoints.
func latestSave(stored map[wire.RoomID]storedRoom, writes []storeWrite) (latest simdisk.Position) {
	seen := map[wire.RoomID]bool{}
	for _, w := range writes {
		if _, holds := stored[w.claim.Room].dataOf(w); holds && w.seq > 0 && !seen[w.claim.Room] {
			latest, seen[w.claim.Room] = w.began, true
		}
	}
	return latest
}

// storedRoom is a room in a copy of the store. The zero value is a missing one.
type storedRoom struct {
	storedump.Room
	entries [][]byte
}

// includes reports whether the room has a write, or something that supersedes it.
func (r storedRoom) includes(w storeWrite) bool {
	switch {
	case r.Claim.Epoch < w.claim.Epoch:
		return false
	case !r.Closed.IsZero() || r.Claim.Incarnation != w.claim.Incarnation:
		return true
	case r.Owed && r.Claim.Epoch > w.claim.Epoch: // it was archived since, and its journal comes back in several steps
		return true
	case w.entry > 0:
		return w.entry <= r.Base+r.Entries
	}
	return r.Claim.Epoch > w.claim.Epoch || r.Seq >= w.seq
}

// dataOf returns what the room holds in the very place of a write, if anything.
func (r storedRoom) dataOf(w storeWrite) (data []byte, holds bool) {
	switch {
	case r.Claim != w.claim || !r.Closed.IsZero():
		return nil, false
	case w.seq > 0:
		return r.Data, r.Seq == w.seq
	case r.Base < w.entry && w.entry <= r.Base+r.Entries:
		return r.entries[w.entry-r.Base-1], true
	}
	return nil, false
}

// exportRooms reads a store as a move to Redis does, which includes SQLite's integrity check.
func exportRooms(dir string) (stored map[wire.RoomID]storedRoom, err error) {
	ctx := context.Background()
	stored = map[wire.RoomID]storedRoom{}
	entries := map[wire.RoomID][][]byte{}
	add := func(record storedump.Record) error {
		switch r := record.(type) {
		case storedump.Entry:
			entries[r.Room] = append(entries[r.Room], r.Data)
		case storedump.Room:
			stored[r.Claim.Room] = storedRoom{r, entries[r.Claim.Room]}
		}
		return nil
	}
	eventually(storedump.MaxProcessLease+time.Second, func() bool { // until the leases in the copy have expired
		err = sqlitestore.Export(ctx, dir, func(from storedump.Source) error { return from.Each(ctx, add) })
		return !errors.Is(err, sqlitestore.ErrInUse)
	})
	return stored, err
}

// compareLoads checks that loading the rooms yields what was exported.
func compareLoads(dir string, exported map[wire.RoomID]storedRoom) error {
	s, err := sqlitestore.OpenReadOnly(context.Background(), dir, sqlitestore.Config{})
	if err != nil {
		return err
	}
	ids := slices.Sorted(maps.Keys(exported))
	loaded, err := s.Load(context.Background(), ids)
	if err := errors.Join(err, s.Shut()); err != nil {
		return err
	}
	for i, got := range loaded {
		unwritten := errors.Is(got.Err, snapshot.ErrMissing) && exported[ids[i]].awaitsState()
		if got.Err != nil && !unwritten {
			return fmt.Errorf("load %s: %w", ids[i], got.Err)
		}
		if !exported[ids[i]].equals(got) {
			return fmt.Errorf("%s loads with another checkpoint or journal than it is exported with", ids[i])
		}
	}
	return nil
}

// awaitsState reports whether the room is between its claim and its first write, while it is being archived or unarchived.
func (r storedRoom) awaitsState() bool { return r.Owed && r.Data == nil && r.Entries == 0 }

func (r storedRoom) equals(l snapshot.LoadResult) bool {
	sameJournal := r.Base == l.Journal.Base && slices.EqualFunc(r.entries, l.Journal.Entries, bytes.Equal)
	return r.Claim == l.Claim && bytes.Equal(r.Data, l.Data) && sameJournal
}
