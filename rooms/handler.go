// Package rooms is the API for writing game logic. A first game needs only these names:
//
//   - [Kind] describes a type of room. Its New function returns the room's handler: a
//     struct that embeds [Base], and whose methods get the [Room] and a [Member].
//   - [OnJoin], [OnInput] and [OnRequest] route each type of data from players to a
//     method; list them in [Kind.Routes]. [Refuse] rejects the data with a reason.
//   - The handler's method State returns what is saved ([Stateful]), and Shared what
//     players see ([Sharer]). [Own] shows a value to one player, and [Tell] sends an event.
//   - Its methods Leave, Tick ([Ticker]) and Timer ([Timed]) handle the other events.
//
// Package host runs the kinds, and package roomtest tests them. For a tutorial, see
// docs/tutorial/first-game.md.
//
// # Games of several rooms
//
//   - [Transfer] moves players to another room.
//   - [Send], [Forward], [OnMessage] and [OnFailure] move data and goods between rooms, exactly once.
//   - [Kind.PerUser] gives each player a room, such as a profile, and [OnAdmit] reads it
//     before a join. [Kind.Names] makes rooms global.
//   - A [Table] holds prices and rewards that a designer changes without a deploy.
//   - [Kind.UserSeats] and [SeatUser] keep seats for users who are away for days.
//   - [SetAlarm] starts a room at a given time, and [RunTask] calls other services.
//   - [OnConfigure] and [OnCommand] handle settings, and commands from HTTP routes.
//
// # Rules
//
// A room handles one event at a time, so a handler needs no locks. It must not start
// goroutines, and should return within milliseconds; a call times out after one second.
// Everything that must survive a crash, a migration or a deployment belongs in the value
// that State returns. Rebuild the rest in Start. Take time, timers and random numbers from
// the Room, so that tests can control them. "limpet vet" checks these rules.
//
// # Further callbacks
//
// A handler enables a callback by implementing its interface:
//
//   - Lifecycle: [Starter], [Stopper], [Drainer], [Recoverer]
//   - Reconnects: [Dropper], [Syncer]
//   - State migration: [Upgrader], [Downgrader]; areas of interest: [Looker]
//   - Outcomes of transfers and tasks: [Transferred], [Tasked]; metrics: [Measured]
//
// A host refuses to start if a handler has a method with the name of a callback but a
// different signature, or if a kind sets TickRate but has no Tick method. The exceptions
// are Shared, Eye and Recovered: the room then does not call them.
package rooms

import "time"

// Handler is the game logic of one room. Implement it by embedding [Base] in a
// struct, and list the methods for joins and inputs in [Kind.Routes].
//
// If a call panics, calls runtime.Goexit or blocks for a second, the room is
// restored as after a crash. A timer, a reply, or the result of a task or transfer
// is then retried: after a second, at growing intervals of up to 10 minutes, and
// at once under another build. Later events are handled meanwhile. Stopping the
// timer, setting it again or closing the room drops the call.
//
// A panic in an input, a request, a join, a command or a message fails that action.
// If a player has sent it, that route then fails for her for a second, or for up to
// eight if she goes on. A room with the durability [None] cannot be restored: it
// keeps what the action has changed, and plays on.
//
// Three failures of Start or Tick in ten minutes quarantine the room. If three rooms
// of a kind keep hanging whatever their inputs, the whole kind is quarantined. Another
// build ends a quarantine, but a restart does not.
type Handler interface {
	// Leave is called when a membership ends. Messages sent to m are no longer
	// delivered.
	Leave(r Room, m Member, why Reason)
}

// Base implements [Handler]. Embed it in every handler.
type Base struct{}

// Leave does nothing.
func (Base) Leave(Room, Member, Reason) {}

// Starter is implemented by handlers that need initialization. Start is called
// whenever the room starts, after its state is restored and before any event is
// handled.
type Starter interface {
	Start(r Room, why Start)
}

// Ticker is implemented by handlers that have a game loop. Tick is called
// [Kind.TickRate] times per second. dt is the time since the previous tick, as
// a multiple of the tick interval. It is more than one interval if the room
// fell behind and skipped ticks. While a host aligns the ticks of small rooms,
// the real interval may differ from dt by 2%.
type Ticker interface {
	Tick(r Room, dt time.Duration)
}

// Syncer is implemented by handlers that send their full state as messages,
// instead of leaving that to [Sharer]. Sync must send m everything that it needs
// to render the room. It is called after a join, and whenever the member may have
// missed messages because it was disconnected for too long or the room was
// restored from a checkpoint.
//
// Sync may send the member up to 8 MiB, counting what its join sent and 64 bytes of
// overhead per message. If it sends more, the member is kicked.
type Syncer interface {
	Sync(r Room, m Member)
}

// Dropper is implemented by handlers that track disconnects. Dropped is called
// when a member loses its connection, and Back when it reconnects within
// [Kind.Grace]. If the grace period expires, Leave is called instead of Back. With
// [Kind.UserSeats], they are called whenever a user goes away and returns.
//
// A crash or restart of a host or gateway is not a disconnect: its players count
// as connected, and Dropped is called only for those who do not return.
type Dropper interface {
	Dropped(r Room, m Member)
	Back(r Room, m Member)
}

// Recoverer is implemented by handlers whose clocks stop during an outage, such
// as a failover, a migration or a restart of the server.
//
// For such a handler, [Room.Now] stands still from the start of the outage until
// the members are back and their resent inputs are handled. It then advances by
// down, and Recovered is called, before any overdue timer or further tick:
//
//	func (g *game) Recovered(r rooms.Room, down time.Duration) {
//		g.TurnEnds = g.TurnEnds.Add(down)
//		r.SetTimer("turn", g.TurnEnds.Sub(r.Now()))
//	}
//
// After a crash, down counts from the room's last write to the store. To keep that
// recent, a room with connected members or timers writes once per second, or once
// per checkpoint interval if that is longer and it has no journal.
type Recoverer interface {
	Recovered(r Room, down time.Duration)
}

// Timed is implemented by handlers that use timers. Timer is called when a
// timer set with [Room.SetTimer] or [SetAlarm] expires.
type Timed interface {
	Timer(r Room, name string)
}

// Stateful is implemented by handlers whose state is persisted. State returns a
// pointer to the state, and must return the same pointer for the life of the
// handler.
//
// The room saves the state between calls, as CBOR, using exported fields or
// [encoding.BinaryMarshaler]. When the room is restored, the state is filled in
// before Start is called.
//
// A field that the saved state lacks keeps its value from [Kind.New]. A saved map
// or slice replaces the one from New.
//
// Only the tag `cbor:"-"` says that a field may be lost. A host refuses a kind with
// any other field that would not be saved: one of the state that is unexported, is
// a function or a channel, or holds a Member, and one of the handler beside the
// state, unless the durability is [None]. It also refuses a kind whose New gives
// the states of all rooms the same map, slice or pointer.
//
// Pointers of one type that have the same target keep it. Any other value with two
// names, such as a row of a slice and a pointer to it, becomes two copies when the
// room is loaded. Package roomtest fails on that, and a host logs it.
//
// A state with a cycle of pointers, or a year outside 0 to 9999, cannot be saved.
// The room's members are notified, and the host logs the value's path.
//
// An interface can hold numbers, strings, times, slices and maps of those, and the
// types that occur elsewhere in the state or that New puts there.
//
// A time keeps its zone, or only its offset if the next host's zone database lacks
// that zone or disagrees. Avoid time.Local, which can differ between hosts.
// time.Unix returns times in that zone, so call UTC on them.
type Stateful interface {
	State() any
}

// Upgrader is implemented by handlers that migrate state saved by an older
// build. Upgrade converts what has changed since the lower [Kind.StateVersion]
// from, which is 0 if none was set, into the value that State returns. decode
// decodes the old state into a pointer to any compatible type, which needs only
// the fields that have changed. It may be called more than once.
//
// A field that has the same name and type in both versions is carried over, unless
// Upgrade reads its old value. A list or a map is carried over only as a whole.
// The rehearsal fails if Upgrade empties such a field, or if data has no place,
// unless [Kind.Obsolete] names it.
//
// Upgrade must only change its handler: to find out what it reads, a room also
// calls it on other handlers, and with other values.
//
// If Upgrade returns an error, the room is unavailable and its checkpoint is
// left unchanged. Without an Upgrader, older state is decoded as if it had the
// current version.
type Upgrader interface {
	Upgrade(from uint32, decode func(into any) error) error
}

// Downgrader is implemented by handlers that support rolling back an upgrade.
// Downgrade returns the state in the format of version to, which is
// [Kind.StateVersion] minus one. The result needs only the fields that have
// changed: those that Downgrade does not read are carried over.
//
// Until the rollout is confirmed with "limpet rollout --confirm", checkpoints,
// migrations and handovers use that format.
// The previous build reads it directly. Each save also tries Upgrade on a new
// handler. If that does not restore the state, the state itself is saved too, so
// only a rollback loses what the older format cannot hold.
//
// The returned value is encoded immediately, like the value of State. Downgrade
// must not modify anything, and is also called with other values in the state. If
// it returns an error, the checkpoint is not stored, as if encoding had failed.
type Downgrader interface {
	Downgrade(to uint32) (any, error)
}

// Stopper is implemented by handlers that need cleanup, or a last word. Stop is called
// when the room stops on this host because it is empty, migrates, or ends. If it is
// [Ending], Stop can still [Send] what the room holds to other rooms.
type Stopper interface {
	Stop(r Room)
}

// Ending reports whether the room is ending for good: it has been closed, has expired
// after [Kind.KeepFor], or is empty and has the durability [None].
func Ending(r Room) bool {
	e, ok := r.(interface{ Ending() bool })
	return ok && e.Ending()
}

// Drainer is implemented by handlers that can delay their room's migration
// while its host is drained, for example until the end of a round. Drain
// reports whether the room is ready to migrate. If it returns false, it is
// called again several times per second until the operator's deadline; left is
// the time remaining.
//
// Drain must be read-only: anything that it changes or sends may be lost.
type Drainer interface {
	Drain(r Room, left time.Duration) (ready bool)
}

// Measured is implemented by handlers that publish metrics about their room,
// such as a score or the number of objects on a map. Operators filter and
// aggregate rooms by them, as num.NAME in queries.
//
// Measure is called at most once per second, and only after some activity. It
// calls set once for each metric, at most [MaxNumbers] times. A name consists
// of a-z, 0-9 and '_' and has at most [MaxLabelBytes] bytes; a value must be
// finite. Other metrics are dropped, and an error is logged.
//
// Measure must be read-only: messages and changes to the Room have no effect,
// and changes to the state may be lost.
type Measured interface {
	Measure(r Room, set func(name string, value float64))
}

// Start describes why a room is starting.
type Start struct {
	Why StartReason
	Age time.Duration // time since the room was last saved, if Why is Restored
}

// StartReason is the reason why a room starts.
type StartReason uint8

// Values of [Start.Why].
const (
	Created  StartReason = iota // the room is new
	Restored                    // loaded from the store, after a crash or after being unloaded
	// Replayed means that recorded events are about to be handled again: by "limpet
	// replay", or because the stored journal lacks their results.
	// A journaled room that has crashed while it closed also gets it, before Stop.
	// Start should only rebuild what the state does not hold, and has no other effect.
	Replayed
	Moved // migrated live from another host, with its members and without loss
)

// Reason is the reason why a membership ended.
type Reason uint8

// Reasons passed to [Handler.Leave].
const (
	Left      Reason = iota // the client left
	GraceOver               // the member was disconnected for longer than Kind.Grace
	Kicked                  // the room or an operator removed the member
	Closed                  // the room was closed
	Led                     // the member was transferred to another room; see Transfer
	// Returned means that the Transfer that brought the member has failed, because
	// another of its members was rejected. Undo the join: the member and its data stay
	// in the source room.
	Returned
)

// Refusal is an error that rejects a join, a request, a command or a room's
// settings. Its Text is sent to the player or the backend.
type Refusal struct{ Text string }

// Error returns Text.
func (r *Refusal) Error() string { return r.Text }

// Refuse returns a [*Refusal] with the given text. At most 256 bytes of the
// text are sent.
func Refuse(text string) error { return &Refusal{Text: text} }
