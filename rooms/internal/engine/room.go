package engine

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/engine/claim"
	"github.com/limpet-games/limpet/rooms/internal/engine/exchange"
	"github.com/limpet-games/limpet/rooms/internal/engine/idle"
	"github.com/limpet-games/limpet/rooms/internal/engine/mailbox"
	"github.com/limpet-games/limpet/rooms/internal/engine/meter"
	"github.com/limpet-games/limpet/rooms/internal/engine/pacing"
	"github.com/limpet-games/limpet/rooms/internal/engine/receipts"
	"github.com/limpet-games/limpet/rooms/internal/engine/reminder"
	"github.com/limpet-games/limpet/rooms/internal/engine/roster"
	"github.com/limpet-games/limpet/rooms/internal/engine/seats"
	"github.com/limpet-games/limpet/rooms/internal/engine/tasks"
	"github.com/limpet-games/limpet/rooms/internal/save"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// room is one live instance of a room. It lasts as long as its claim: when the room migrates, restarts or is reclaimed,
// a new instance replaces it.
type room struct {
	// Constant, or set before the loop runs.
	host        *Host
	id          wire.RoomID
	kind        *rooms.Kind
	claim       snapshot.Claim // has the instance's epoch and incarnation
	holder      snapshot.Holder
	box         *eventBox
	metrics     *kindMetrics
	began       time.Time
	lastUsed    wire.Incarnation // see claimer.Start
	createdBy   directory.NodeID // the node whose matchmaking created it, or ""
	ctx         context.Context  // done when the instance must end
	cancel      context.CancelCauseFunc
	done        chan struct{} // closed when the instance has left the room table
	restoredAge time.Duration // see Started.Age
	origin      Origin

	// Owned by the room's loop. The comments name the file that handles each field.
	actor    *actor.Room // the room's logic and state
	ports    map[*port]struct{}
	in       intake            // loop.go
	out      outputBox         // outbox.go
	save     save.Saver        // saving.go
	close    *closeRequest     // closing.go; nil until the room closes
	reserved seats.Reserved    // seats.go
	tasks    *tasks.Set        // reminders_room.go; nil if there can be none
	reminded reminder.Keeper   // reminders_room.go
	messages *exchange.State   // messages.go; nil until needed
	stats    meter.Meter       // stats.go
	archiver receipts.Archiver // receipts.go
	pacing   *pacing.Pacer     // pacing.go; nil unless it ticks often
	commands []*roomCommand
	timer    mailbox.Timer       // sleep.go
	idle     idle.Watch          // empty.go, unused.go
	movedTo  *directory.Location // nil unless it has migrated away
	rev      uint64              // revision of the listing for matchmaking

	// Read by other goroutines.
	claimed claim.Tracker // claim_state.go
	moving  atomic.Bool   // a migration has been requested
	checked atomic.Bool   // a check whether it was superseded is in flight
	status  status
	members roster.Roster // stats.go
	calls   *callWatch
}

// intake holds the events that the loop has taken from the mailbox, and the pending resend requests.
type intake struct {
	batch    eventBatch
	internal []event
	counts   [eventKinds]int32
	handled  int32 // events of batch
	answers  bool  // the outbox has output that an event produced
	answered bool  // an input has produced output immediately, since the last call of pace

	resends mailbox.Resends[event, inputSender]
}

// post puts one of the host's own events into the room's mailbox. There is at most one per kind, plus the commands in
// flight.
func (r *room) post(ev event) {
	if ev.eventData == nil {
		ev.eventData = new(eventData)
	}
	r.box.Post(ev)
}

func (r *room) location() directory.Location {
	return directory.Location{
		Room: r.id, Node: r.host.cfg.Node, Addr: r.host.cfg.Addr,
		Epoch: r.claim.Epoch, Incarnation: r.claim.Incarnation,
	}
}

// tag adds the room to log lines. A zerolog context would cost 512 bytes per room.
type tag struct {
	room  wire.RoomID
	epoch wire.Epoch // omitted if 0
}

// Run implements zerolog.Hook.
func (t tag) Run(e *zerolog.Event, _ zerolog.Level, _ string) {
	e.Str("room", string(t.room))
	if t.epoch != 0 {
		e.Uint64("epoch", uint64(t.epoch))
	}
}

// log returns a logger for this instance. Rooms rarely log, so it is not cached.
func (r *room) log() *zerolog.Logger {
	l := r.host.log.Hook(tag{r.id, r.claim.Epoch})
	return &l
}
