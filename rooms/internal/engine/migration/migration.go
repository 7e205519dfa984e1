// Package migration defines what packages drain and balance need from a host in order to migrate its rooms. They
// decide which room goes where and when; package engine performs each migration.
package migration

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/wire"
)

// Host is the host that rooms migrate from.
type Host interface {
	// Rooms returns the live rooms.
	Rooms() []Room
	// Load counts the rooms, including those that are starting, and their members.
	Load() (rooms, members int)
	// StoreDown reports a store outage, during which no room can migrate.
	StoreDown() bool
	// Migrate moves a room to another host and returns how long the room was paused. If patience is positive, the room
	// may postpone the migration, and Migrate returns ErrNotReady.
	Migrate(ctx context.Context, id wire.RoomID, to *directory.Node, patience time.Duration, cause Cause) (time.Duration, error)
}

// Room is a live instance of a room.
type Room interface {
	// ID returns the room's ID.
	ID() wire.RoomID
	// Want returns the room's placement requirements.
	Want() directory.Want
	// Members counts the room's members.
	Members() int
	// HasEnded reports whether the instance has stopped or is stopping.
	HasEnded() bool
	// Pinned reports whether rebalancing must skip the room, because it is placed by hash, is already migrating, or
	// exchanges messages while builds differ.
	Pinned() bool
	// ArrivedAt returns when the room migrated to this host, or zero if it started here.
	ArrivedAt() time.Time
}

// Cause is the reason for a migration, as the label of limpet_host_moves_total has it.
type Cause = string

// The causes of a migration.
const (
	Command   Cause = "order"
	Drain     Cause = "drain"
	Rebalance Cause = "rebalance"
	Handover  Cause = "restart" // the room did not fit into shared memory
)

// ErrNotReady means that a room postponed its migration: its code asked to wait, for example until a round ends, or a
// task is running that the next host would repeat.
var ErrNotReady = errors.New("room postponed its migration")

// maxPauses is the maximum number of samples in Pauses. Later ones are dropped.
const maxPauses = 100_000

// Pauses collects how long migrated rooms were paused.
type Pauses []time.Duration

// Add records one pause.
func (p *Pauses) Add(d time.Duration) {
	if len(*p) < maxPauses {
		*p = append(*p, d)
	}
}

// Percentiles summarize pauses, in milliseconds.
type Percentiles struct{ P50, P99, Max float64 }

// Summary returns the percentiles of the pauses.
func (p Pauses) Summary() Percentiles {
	if len(p) == 0 {
		return Percentiles{}
	}
	sorted := slices.Sorted(slices.Values(p))
	at := func(q float64) float64 {
		return float64(sorted[int(q*float64(len(sorted)-1))].Microseconds()) / 1000
	}
	return Percentiles{P50: at(.5), P99: at(.99), Max: at(1)}
}
