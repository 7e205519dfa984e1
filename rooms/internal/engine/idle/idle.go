// Package idle decides when a room that nobody uses rests and is unloaded, and whether it is then saved or deleted.
//
// A room exists before its handler sees the first join. If a client or a rooms.Transfer created it, it is unused until it admits
// a member, receives a command, or sends or accepts a message. Only the instance that created the room can know this: a restored
// room may have had members that its checkpoint does not show.
//
// These invariants hold:
//
//  1. A room that has been used stays so. Only an unused room is deleted instead of saved.
//  2. A room rests only after it has been empty, and has received nothing, for its EmptyAfter.
//  3. It does not rest shortly before an alarm, for which its reminder would start it again.
package idle

import (
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/sys/timer"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/engine/reminder"
)

// Usage is whether a room has been used.
type Usage uint8

// The usages.
const (
	Used    Usage = iota
	Unused        // it is deleted when it would be unloaded
	Refused       // it is unused and has rejected a join, so it is deleted now
)

// alarmHorizon is how long before an alarm its room is no longer unloaded.
const alarmHorizon = reminder.AlarmLead + time.Second

// Room is what a [Watch] reads of its room.
type Room interface {
	Needs() actor.Needs
	EmptyAfter(unused bool) time.Duration
	Clock(now time.Time) time.Time

	Admitted() bool
	HasRedirects() bool
	MayBeFor(*peer.Attach) bool
	UsedByMessages() bool
	RejectedCreator() bool
}

// Watch follows the use of one instance. The zero value is that of a room that has been used. The room's loop owns it.
type Watch struct {
	emptySince time.Time // zero while the room is in use
	usage      Usage
	joined     bool // the instance has had a member
}

// Created returns the watch of a room that has not been used yet.
func Created() Watch { return Watch{usage: Unused} }

// Usage returns whether the room has been used.
func (w *Watch) Usage() Usage { return w.usage }

// Use records that the room has been used, for example by a command.
func (w *Watch) Use() { w.usage = Used }

// Attached updates the usage after an attach. A room with tasks stays until it is idle, because it may be rejecting
// joins until they have loaded something.
func (w *Watch) Attached(room Room, a *peer.Attach) {
	if w.usage == Used {
		return
	}
	switch n := room.Needs(); {
	case room.Admitted() || room.HasRedirects():
		w.usage = Used
	case room.MayBeFor(a) && !n.Due && !n.Undecided:
		w.usage = Refused
	}
}

// Exchanged updates the usage after a step of a room that uses messages.
func (w *Watch) Exchanged(room Room) {
	if room.UsedByMessages() {
		w.usage = Used
	} else if w.usage == Unused && room.RejectedCreator() {
		w.usage = Refused
	}
}

// FirstJoin reports whether the instance has members for the first time.
func (w *Watch) FirstJoin(members int) bool {
	first := !w.joined && members > 0
	w.joined = w.joined || first
	return first
}

// Step starts or ends the room's EmptyAfter. It starts again if the room has received something.
func (w *Watch) Step(now time.Time, inUse, received bool) {
	switch {
	case inUse:
		w.emptySince = time.Time{}
	case received || w.emptySince.IsZero():
		w.emptySince = now
	}
}

// Skip ends the room's EmptyAfter now.
func (w *Watch) Skip(room Room, now time.Time) {
	w.emptySince = now.Add(-room.EmptyAfter(w.usage != Used))
}

// EmptySince returns when the room's EmptyAfter began, or zero if it is in use.
func (w *Watch) EmptySince() time.Time { return w.emptySince }

// RestAt returns when the room's EmptyAfter is over, or zero if it is in use or stays for an alarm.
func (w *Watch) RestAt(room Room) time.Time {
	if w.emptySince.IsZero() {
		return time.Time{}
	}
	at := w.emptySince.Add(room.EmptyAfter(w.usage != Used))
	if alarm := room.Needs().Alarm; !alarm.IsZero() && alarm.Sub(room.Clock(timer.Later(at, time.Now()))) < alarmHorizon {
		return time.Time{}
	}
	return at
}
