package actor

import (
	"encoding/json"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/call"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/clock"
	"github.com/limpet-games/limpet/rooms/internal/actor/command"
	"github.com/limpet-games/limpet/rooms/internal/actor/ending"
	"github.com/limpet-games/limpet/rooms/internal/actor/env"
	"github.com/limpet-games/limpet/rooms/internal/actor/game"
	"github.com/limpet-games/limpet/rooms/internal/actor/lifetime"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/rooms/internal/actor/messaging"
	"github.com/limpet-games/limpet/rooms/internal/actor/outage"
	"github.com/limpet-games/limpet/rooms/internal/actor/record"
	"github.com/limpet-games/limpet/rooms/internal/actor/recovery"
	"github.com/limpet-games/limpet/rooms/internal/actor/retry"
	"github.com/limpet-games/limpet/rooms/internal/actor/seating"
	"github.com/limpet-games/limpet/rooms/internal/actor/share"
	"github.com/limpet-games/limpet/rooms/internal/actor/task"
	"github.com/limpet-games/limpet/rooms/internal/actor/timer"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

// This file answers the host's questions. Those that one part can answer go to that part. The host uses a part only to ask,
// or for what its comments offer to the host: whatever has a time is an event, and so a method of Room.

// API returns the room as its handler gets it.
func (r *Room) API() rooms.Room { return &r.api }

// Calls returns what calls the handler, and knows why that has failed.
func (r *Room) Calls() *call.Caller { return &r.calls }

// Game returns the handler and its state.
func (r *Room) Game() *game.Game { return &r.calls.Game }

// Roster returns the members and their output.
func (r *Room) Roster() *member.Roster { return &r.members }

// Commit returns what knows whether the room's changes are durable.
func (r *Room) Commit() *commit.Log { return &r.env.Commit }

// Encoder returns what encodes the room for the store.
func (r *Room) Encoder() *record.Encoder { return &r.encoder }

// Ticks returns the schedule of ticks.
func (r *Room) Ticks() *clock.Ticks { return &r.env.Ticks }

// Timers returns the timers and alarms.
func (r *Room) Timers() *timer.Set { return &r.timers }

// Seating returns the rules for the room's seats.
func (r *Room) Seating() *seating.Seating { return &r.seating }

// Ending returns how the room has ended.
func (r *Room) Ending() *ending.Ending { return &r.ending }

// Lifetime returns the part for a room without members.
func (r *Room) Lifetime() *lifetime.Part { return &r.lifetime }

// Outage returns the part for outages.
func (r *Room) Outage() *outage.Part { return &r.outage }

// Commands returns the part that has the receipts of commands.
func (r *Room) Commands() *command.Part { return &r.commands }

// Retry returns the part for failed calls.
func (r *Room) Retry() *retry.Part { return &r.retry }

// Mail returns the part for messages. It is nil unless this incarnation may have had any.
func (r *Room) Mail() *messaging.Part { return r.mail }

// Recovery returns the part that knows how a replay has gone. It is nil in a room without a journal.
func (r *Room) Recovery() *recovery.Part { return r.recovery }

// Sync returns the state sync, or nil if the room shares no state.
func (r *Room) Sync() *share.Sync { return r.env.Share }

// Origin returns how the instance has started.
func (r *Room) Origin() env.Origin { return r.env.Origin }

// Sequence returns the number of the last reliable message.
func (r *Room) Sequence() wire.Seq { return r.env.Seq }

// Failure returns a *panics.Error or call.ErrTimeout once a call of the handler has failed. A failed room ignores all events;
// its host ends or restores it.
func (r *Room) Failure() error { return r.env.Failure }

// Clock returns the room time that corresponds to the host time now.
func (r *Room) Clock(now time.Time) time.Time { return r.env.Clock.At(now) }

// NextTick returns the host time of the next tick, and the interval.
func (r *Room) NextTick() (due time.Time, every time.Duration) {
	return r.env.Clock.HostTime(r.env.Ticks.Due), r.env.Ticks.Every
}

// Ended reports whether the room was closed, and why. Members are notified when a later checkpoint is Saved, or immediately if
// the kind has no checkpoints.
func (r *Room) Ended() (code wire.Code, text string, ended bool) {
	if !r.env.Closed() {
		return wire.CodeNone, "", false
	}
	return wire.CodeRoomClosed, r.ending.Reason(), true
}

// Listing returns the room's listing, and resets its Changed flag.
func (r *Room) Listing() seating.Listing {
	applicants := 0
	if r.rare.admitting != nil {
		applicants = r.rare.admitting.queue.Seatless()
	}
	return r.seating.TakeListing(applicants)
}

// Waiting returns the number of pending functions of Durable.
func (r *Room) Waiting() int { return r.barriers.Len() }

// WaitingTasks returns the number of pending tasks.
func (r *Room) WaitingTasks() int { return r.tasks.pending().Len() }

// OrphanedTasks hands over the pending tasks of a closed room; see task.Queue.Orphans.
func (r *Room) OrphanedTasks() *task.Orphans {
	if r.tasks == nil {
		return newTaskQueue(&r.env).Orphans()
	}
	return r.tasks.queue.Orphans()
}

// Abandoned reports whether nobody has asked anything of the room since the instance of the given epoch, and no alarm keeps it.
func (r *Room) Abandoned(since wire.Epoch) bool {
	return !r.lifetime.Visited() && r.env.Base.Epoch <= since && r.Needs().Alarm.IsZero()
}

// RejectedCreator reports whether the room was created by a transfer, and has rejected a message. A room with tasks may be
// waiting for them to admit anyone.
func (r *Room) RejectedCreator() bool { return r.mail.RejectedCreator() && r.WaitingTasks() == 0 }

// WhyGone returns the reason why a membership ended, or nil if the room has no record of it.
func (r *Room) WhyGone(m wire.MemberID) *wire.Error {
	if r.env.Closed() {
		return wire.Refuse(wire.CodeRoomClosed, r.ending.Reason())
	}
	e := r.members.CheckReturn(m)
	if e != nil && e.Code == wire.CodeBusy { // the member itself gets this error until its removal is durable
		return wire.Refuse(wire.CodeKicked, r.members.KickedFor(m))
	}
	return e
}

// SavedBy returns the name of the build that has saved a room with messages or a journal, or "".
func (r *Room) SavedBy() string {
	if r.mail != nil {
		return r.mail.SavedBy()
	}
	return r.recovery.Writer()
}

// Unrouted returns what this build's OnReply routes have no place for, of the outcomes that the room awaits or keeps.
func (r *Room) Unrouted() (lost game.Losses) {
	r.mail.AddUnrouted(&lost)
	r.retry.AddUnrouted(&lost)
	return lost
}

// ExportRuntime returns the room's checkpoint.Runtime as JSON.
func (r *Room) ExportRuntime() json.RawMessage {
	b := checkpoint.Body{Timers: r.timers.Pending()}
	r.seating.Save(&b)
	for m := range r.members.Each {
		b.Members = append(b.Members, checkpoint.Member{ID: m.WireID, User: m.Identity.User})
	}
	return b.ExportRuntime(r.env.Clock.Now)
}

// SkipIDsTo makes rooms.Defer return the IDs that it would return in a later epoch, and reports whether it could. A test can
// then compare the room with one that has crashed.
func (r *Room) SkipIDsTo(epoch wire.Epoch) bool { return r.ownMail().Box().SkipToEpoch(epoch) }
