// Package migrationtest provides an in-memory migration.Host for the tests of packages drain and balance.
package migrationtest

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/rooms/internal/engine/migration"
	"github.com/limpet-games/limpet/wire"
)

// Pause is how long each migration takes.
const Pause = 2 * time.Millisecond

// Host is a migration.Host whose migrations only record their target.
type Host struct {
	// Down is the result of StoreDown.
	Down atomic.Bool
	// Reject, if not nil, returns the error of a migration. Set it before the first one.
	Reject func(id wire.RoomID, to directory.NodeID, patience time.Duration) error

	mu       sync.Mutex
	rooms    []*Room
	received map[directory.NodeID]int
}

// Room is a migration.Room without members. Set its fields before the host is used.
type Room struct {
	Hashed  bool      // result of Pinned
	Arrived time.Time // result of ArrivedAt

	id    wire.RoomID
	moved atomic.Bool
}

// NewHost returns a host with the rooms tally/0 to tally/n-1, and those rooms.
func NewHost(n int) (*Host, []*Room) {
	h := &Host{received: map[directory.NodeID]int{}}
	for i := range n {
		h.rooms = append(h.rooms, &Room{id: wire.Room("tally", strconv.Itoa(i))})
	}
	return h, slices.Clone(h.rooms)
}

// Received counts the rooms that have migrated to a host.
func (h *Host) Received(to directory.NodeID) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.received[to]
}

// Rooms implements migration.Host.
func (h *Host) Rooms() (all []migration.Room) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, r := range h.rooms {
		all = append(all, r)
	}
	return all
}

// Load implements migration.Host.
func (h *Host) Load() (rooms, members int) { return len(h.Rooms()), 0 }

// StoreDown implements migration.Host.
func (h *Host) StoreDown() bool { return h.Down.Load() }

// Migrate implements migration.Host.
func (h *Host) Migrate(_ context.Context, id wire.RoomID, to *directory.Node, patience time.Duration,
	_ migration.Cause) (time.Duration, error) {
	time.Sleep(Pause)
	if h.Reject != nil {
		if err := h.Reject(id, to.ID, patience); err != nil {
			return 0, err
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	i := slices.IndexFunc(h.rooms, func(r *Room) bool { return r.id == id })
	if i < 0 {
		return 0, errors.New("no such room")
	}
	h.rooms[i].moved.Store(true)
	h.rooms = slices.Delete(h.rooms, i, i+1)
	h.received[to.ID]++
	return Pause, nil
}

// ID implements migration.Room.
func (r *Room) ID() wire.RoomID { return r.id }

// Want implements migration.Room.
func (r *Room) Want() directory.Want { return directory.Want{Room: r.id} }

// Members implements migration.Room.
func (r *Room) Members() int { return 0 }

// HasEnded implements migration.Room.
func (r *Room) HasEnded() bool { return r.moved.Load() }

// Pinned implements migration.Room.
func (r *Room) Pinned() bool { return r.Hashed }

// ArrivedAt implements migration.Room.
func (r *Room) ArrivedAt() time.Time { return r.Arrived }
