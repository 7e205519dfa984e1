// Package memstore is a snapshot.Store in memory, for tests and simulations. It answers as the Redis store does, except
// that tombstones, heartbeats and reminders never expire. It can lose its latest writes, or all of them.
//
// It starts no goroutine and waits for nothing but its mutex, so it works in a testing/synctest bubble.
package memstore

import (
	"context"
	"crypto/rand"
	"maps"
	"sync"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// Store holds the data. Its embedded Client is a connection that never fails.
type Store struct {
	*Client

	mu       sync.Mutex
	data     data
	mark     string
	server   string
	clock    func() time.Time
	maxBytes int
}

// data is what a rollback restores. The values of its maps are replaced, never modified, so copies can share them.
type data struct {
	rooms     map[wire.RoomID]*Room
	leases    map[snapshot.Holder]time.Time // when each expires; zero if it was ended
	beats     map[string]uint64
	reminders map[reminderKey]snapshot.Reminder
	versions  map[reminderKey]uint64 // of reminders, also of forgotten ones
	tables    map[string]snapshot.Table
	receipts  map[wire.RoomID][]snapshot.ReceiptBatch
	copies    map[wire.RoomID][]snapshot.Copy
}

func newData() data {
	return data{
		rooms: map[wire.RoomID]*Room{}, leases: map[snapshot.Holder]time.Time{}, beats: map[string]uint64{},
		reminders: map[reminderKey]snapshot.Reminder{}, versions: map[reminderKey]uint64{}, tables: map[string]snapshot.Table{},
		receipts: map[wire.RoomID][]snapshot.ReceiptBatch{}, copies: map[wire.RoomID][]snapshot.Copy{},
	}
}

func (d data) clone() data {
	return data{
		rooms: maps.Clone(d.rooms), leases: maps.Clone(d.leases), beats: maps.Clone(d.beats),
		reminders: maps.Clone(d.reminders), versions: maps.Clone(d.versions), tables: maps.Clone(d.tables),
		receipts: maps.Clone(d.receipts), copies: maps.Clone(d.copies),
	}
}

// New returns an empty store.
func New() *Store {
	s := &Store{data: newData(), mark: rand.Text(), server: rand.Text(), clock: time.Now, maxBytes: snapshot.DefaultMaxBytes}
	s.Client = s.Connect(func(_ context.Context, _ string, do func()) error {
		do()
		return nil
	})
	return s
}

// Snapshot is the content of a store at one moment. It can be restored any number of times.
type Snapshot struct{ data data }

// Snapshot returns the store's content. It copies no checkpoint and no journal.
func (s *Store) Snapshot() *Snapshot {
	s.mu.Lock()
	defer s.mu.Unlock()
	return &Snapshot{s.data.clone()}
}

// Rollback restores a snapshot, like a failover to a replica that lags. Leases expire when they would have at that
// moment. The store's mark stays, and its server is another.
func (s *Store) Rollback(to *Snapshot) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.data = to.data.clone(); s.server != "" {
		s.server = rand.Text()
	}
}

// HideServer makes the store one that does not name its server, like a Redis Cluster. Only a lost heartbeat reveals a
// rollback then, and claims are not guarded against one.
func (s *Store) HideServer() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.server = ""
}

// RollbackRooms is Rollback for rooms and heartbeats alone, on the same server: only a lost heartbeat reveals it.
func (s *Store) RollbackRooms(to *Snapshot) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.data.rooms, s.data.beats = maps.Clone(to.data.rooms), maps.Clone(to.data.beats)
}

// Flush loses all data and the mark, like a restart without persistence.
func (s *Store) Flush() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.data, s.mark = newData(), rand.Text()
}

// SetMark replaces the store's mark. Two stores with one mark look like a primary and a former primary.
func (s *Store) SetMark(mark string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mark = mark
}

// SetClock replaces time.Now as the source of epochs and of Beat.Time. Leases still expire by time.Now.
func (s *Store) SetClock(now func() time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clock = now
}

// SetMaxBytes replaces snapshot.DefaultMaxBytes as the limit of a checkpoint.
func (s *Store) SetMaxBytes(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.maxBytes = n
}

// Room returns the record of a room, and whether there is one. The caller must not modify its slices.
func (s *Store) Room(id wire.RoomID) (Room, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.room(id)
}

// Edit changes the record of a room, which must exist. edit may replace the record's slices, but not modify them.
func (s *Store) Edit(id wire.RoomID, edit func(*Room)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := *s.data.rooms[id]
	edit(&r)
	s.data.rooms[id] = &r
}

// DropShard loses some rooms and the mark, like a node of a Redis Cluster that restarts empty.
func (s *Store) DropShard(rooms ...wire.RoomID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, room := range rooms {
		delete(s.data.rooms, room)
	}
	s.mark = rand.Text()
}

// DropRooms loses all rooms and nothing else, like a node of a Redis Cluster that held only rooms.
func (s *Store) DropRooms() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.data.rooms)
}
