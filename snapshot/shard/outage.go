// Package shard describes the outage of part of a sharded store, so that hosts can keep using the rest.
package shard

import (
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// Outage is the error of a heartbeat that some shards have recorded and others have not.
//
// An Outage is immutable. A nil Outage affects nothing.
type Outage struct {
	Shards string // names the shards that have failed
	Err    error  // of one of them

	// Beat reveals what the responding shards have lost, and shows the others as they last were. It is part of the error
	// because a wrapper of a store need not pass on the result of a call that has failed.
	Beat snapshot.Beat

	// Room and Reminder report whether a room's state, or its reminder, is on a shard that has failed. Reminder is
	// false for a shard that is only slow, because saves wait for their reminders.
	Room, Reminder func(wire.RoomID) bool
}

// Error names the shards and the cause.
func (o *Outage) Error() string { return "shard " + o.Shards + ": " + o.Err.Error() }

// Unwrap returns the cause.
func (o *Outage) Unwrap() error { return o.Err }

// HasRoom reports whether the outage keeps a room from being claimed or saved.
func (o *Outage) HasRoom(id wire.RoomID) bool { return o != nil && o.Room(id) }

// HasReminder reports whether the outage keeps a room's reminder from being written.
func (o *Outage) HasReminder(id wire.RoomID) bool { return o != nil && o.Reminder(id) }

// Same reports whether the same shards have failed in both.
func (o *Outage) Same(p *Outage) bool {
	if o == nil || p == nil {
		return o == p
	}
	return o.Shards == p.Shards
}
