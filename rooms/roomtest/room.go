// Package roomtest runs a room in an ordinary Go test, with simulated players.
// The test controls the clock and injects crashes. There is no network and no
// sleeping, and tests are deterministic.
//
//	func TestScore(t *testing.T) {
//		rt := roomtest.New(t, mygame.Kind())
//		ann := rt.Join("ann", nil)
//		ann.Input(mygame.Shoot{Target: 1})
//		rt.Advance(time.Second)
//		if m := ann.Next(); m.String() != `{"hit":true}` { ... }
//		var arena mygame.Arena
//		if ann.Sees(&arena); arena.Shots != 1 { ... }
//	}
//
// The handler runs in the same room implementation as on a host. Players behave
// like real clients: they number their inputs, keep them until they are
// durable, and resend them to a restored room. The test fails if a guarantee of
// package rooms is violated, if the handler panics, or if its Shared, Eye or At
// methods are not read-only. So does a state or a join that is too large for a host.
//
// Tasks run on the test's goroutine, right after the event that scheduled them.
// Replace the task functions that call external services with fakes. Failed
// tasks are retried as the clock advances.
//
// The admit function runs there too, before the join returns. Its lookups reach the other rooms
// of a [World]; for a room from New, they fail with [rooms.ErrNoRoom].
//
// [New] runs one room, and [NewWorld] several that work together. [Load] and [LoadWorld]
// continue saved rooms. [Fuzz] plays a game at random, and finds its bugs.
//
// A Room and its players must be used only from the test's goroutine.
package roomtest

import (
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/actor/call"
	"github.com/limpet-games/limpet/rooms/internal/actor/creator"
	"github.com/limpet-games/limpet/rooms/internal/actor/game"
	"github.com/limpet-games/limpet/rooms/internal/actor/panics"
	"github.com/limpet-games/limpet/rooms/internal/actor/poison"
	"github.com/limpet-games/limpet/rooms/internal/kind/lint"
	"github.com/limpet-games/limpet/wire"
)

// T is the subset of [testing.TB] that this package uses.
type T interface {
	Helper()
	Logf(format string, args ...any)
	Errorf(format string, args ...any)
	Fatalf(format string, args ...any)
}

// Room is a room under test, with its players. It must be used only from the
// test's goroutine.
type Room struct {
	t            T
	w            *World
	kind         rooms.Kind
	actor        *actor.Room
	outside      outside
	epoch        wire.Epoch
	incarnation  wire.Incarnation
	gateways     [2]*gateway // two, so that audiences are split as in a real cluster
	players      []*Player
	saved        []byte
	savedAt      time.Time
	size         stateSize
	updates      updates
	commands     byte // number of commands sent
	led          map[wire.MemberID]Led
	transferErr  error // see FailTransfers
	name         string
	labels       map[string]string // of a new room
	request      wire.Instance     // that created the room
	creator      actor.Creator
	expiresAt    time.Time // of an unloaded room; zero if it is kept
	expiring     bool      // it was loaded for its end
	made         creator.Request
	wanted       bool // it stays even if it rejects its first player
	unloaded     bool
	down         bool                      // within CrashFor
	crashedAt    time.Time                 // zero once the room is restored
	unloadAt     time.Time                 // zero unless the room is idle
	unused       bool                      // a message or a transfer created it, and it has accepted none
	peers        map[wire.RoomID]*peerRoom // of a lone room
	sentMessages []sentMessage             // to peers
	stall        stall
	readTable    bool        // in the current event
	unrestorable bool        // checkRestorable has failed the test
	poisoned     []poison.ID // calls that timed out
}

// New starts a room named "test" with its clock at 2030-01-01 00:00 UTC. The
// test fails if a host would reject the kind, or once the state holds something
// that a load would not restore. A room of a PerUser kind admits only the user "test"; use
// [NewWith] or a [World] for others.
//
// If the state or a join is too large for a host, the test fails.
// It gets a warning if its state takes more than half of the limit
// without compression, or with each number at the full width of its type. If your hosts
// have another --checkpoint-bytes, set LIMPET_CHECKPOINT_BYTES for the tests too.
func New(t T, kind rooms.Kind) *Room {
	t.Helper()
	return NewWith(t, kind, "test", nil)
}

// NewWith is like [New], but sets the room's name and its initial labels,
// including "pool", as matchmaking would.
func NewWith(t T, kind rooms.Kind, name string, labels map[string]string) *Room {
	t.Helper()
	rt := newWorld(t).add(checkKind(t, kind), name)
	if err := errors.Join(wire.CheckName(name), wire.CheckLabels(labels)); err != nil {
		t.Fatalf("%v", err)
	}
	rt.labels, rt.made = labels, creator.Request{By: creator.QuickPlay}
	rt.create()
	return rt
}

// checkKind returns kind with its defaults. all holds the kinds of its world.
func checkKind(t T, kind rooms.Kind, all ...rooms.Kind) rooms.Kind {
	t.Helper()
	checked, err := kind.Checked()
	if err != nil {
		t.Fatalf("%v", err)
	}
	if err := game.Check(kind); err != nil {
		t.Fatalf("%v", err)
	}
	if err := lint.Refuse(checked, all, newWorld(t).now); err != nil {
		t.Fatalf("%v", err)
	}
	for _, field := range game.Exposed(checked) {
		t.Logf("a shared field looks private: %s", field)
	}
	for _, text := range lint.Find(kind, all) {
		t.Logf("likely mistake in kind %s: %s", kind.Name, text)
	}
	return checked
}

// add adds a room that has not started yet.
func (w *World) add(kind rooms.Kind, name string) *Room {
	rt := &Room{t: w.t, w: w, kind: kind, name: name}
	w.rooms, w.byID[rt.id()] = append(w.rooms, rt), rt
	if t, ok := w.t.(interface{ Cleanup(func()) }); ok {
		t.Cleanup(rt.measure)
	}
	return rt
}

// ID returns the room's ID, KIND/NAME.
func (rt *Room) ID() string { return string(rt.id()) }

func (rt *Room) id() wire.RoomID { return wire.Room(rt.kind.Name, rt.name) }

// create starts an incarnation of the room.
func (rt *Room) create() {
	rt.t.Helper()
	rt.begin()
	rt.startInstance()
}

func (rt *Room) begin() {
	rt.incarnation = wire.Incarnation(rt.epoch + 1)
	rt.saved, rt.poisoned = nil, nil
}

// startInstance starts an instance of the room from its saved state.
func (rt *Room) startInstance() {
	rt.t.Helper()
	if err := rt.startWith(nil); err != nil {
		rt.t.Fatalf("%v", err)
	}
}

// startWith is like startInstance, and passes settings if the room is new.
func (rt *Room) startWith(settings []byte) error {
	rt.t.Helper()
	rt.epoch++
	for i := range rt.gateways {
		rt.gateways[i] = &gateway{rt: rt, handle: wire.Handle(i + 1)}
	}
	rt.stall.running = rt.w.inHandler
	cfg := actor.Config{
		Kind: new(rt.kind), Room: rt.id(), Host: "test", Seed: rt.seed(), Request: rt.request, Creator: rt.creator,
		Access: rt.made.Access(), ByMessage: rt.made.ByMessage(),
		Incarnation: rt.incarnation, Epoch: rt.epoch, Labels: rt.labels, Calls: &rt.stall, Poisoned: rt.poisoned,
		Saved: rt.saved, Age: rt.w.now.Sub(rt.savedAt), Settings: settings,
		PerUser:  func(kind string) bool { return rt.w.kinds[kind].PerUser },
		Tables:   tableReader{rt.w, rt},
		Log:      slog.New(rt.w.observer.log(rt)),
		HasCodes: func(kind string) bool { return rt.w.kinds[kind].Codes }, RepeatableCodes: true,
	}
	if !rt.w.lone() {
		cfg.Log = cfg.Log.With("in", rt.id())
	}
	cfg.HidesOutages, cfg.DownSince = !rt.w.exposesCrashes, rt.crashedAt
	cfg.StateVersion = rt.kind.StateVersion
	cfg.Kind.Routes = slices.Clone(rt.kind.Routes) // an instance runs one build, even if the test prepares the next
	room, err := actor.Prepare(cfg, rt.w.now)
	if err == nil {
		rt.w.observer.restored(rt, room.Game().Handler)
		err = room.Begin(cfg.Epoch, rt.w.now)
	}
	if err == nil {
		err = room.Unrouted().OfReplies() // a host would keep the outcome, and report it
	}
	if err != nil {
		return err
	}
	rt.actor, rt.unloaded = room, false
	rt.w.observer.started(rt)
	rt.endEvent()
	return nil
}

// Now returns the room's time.
func (rt *Room) Now() time.Time { return rt.w.now }

// Handler returns the room's current handler, for tests in the game's own
// package. A crash or restart replaces it.
func (rt *Room) Handler() rooms.Handler { return rt.actor.Game().Handler }

// State returns the state of a room's current handler, which must be a *T; see [rooms.Stateful].
func State[T any](rt *Room) *T {
	rt.t.Helper()
	var state any
	if h, saves := rt.Handler().(rooms.Stateful); saves {
		state = h.State()
	}
	typed, is := state.(*T)
	if !is {
		rt.t.Fatalf("the state of %s is %T, not %T", rt.ID(), state, typed)
	}
	return typed
}

// Len returns the number of members, including disconnected ones.
func (rt *Room) Len() int { return rt.actor.Roster().Len() }

// Players returns the room's members, including disconnected ones. An invariant of [Fuzz] can
// check with them what each player sees. A user whom [rooms.SeatUser] has seated is missing
// until she joins, and one who has returned to her seat is there as her latest Player.
func (rt *Room) Players() []*Player {
	latest := map[wire.MemberID]*Player{}
	for _, p := range rt.players {
		latest[p.id] = p
	}
	return slices.DeleteFunc(slices.Clone(rt.players), func(p *Player) bool { return p.Member() == nil || latest[p.id] != p })
}

// Labels returns the room's labels. The caller must not modify them.
func (rt *Room) Labels() map[string]string { return rt.actor.Listing().Labels }

// Numbers calls the handler's Measure and returns its metrics.
func (rt *Room) Numbers() map[string]float64 {
	rt.t.Helper()
	rt.load()
	numbers := map[string]float64{}
	for _, n := range rt.actor.Measure(rt.w.now, nil) {
		numbers[n.Name] = n.Value
	}
	rt.endEvent()
	return numbers
}

// Open reports whether matchmaking may add members to the room.
func (rt *Room) Open() bool { return rt.actor.Listing().Open }

// Locked reports whether the room rejects new members.
func (rt *Room) Locked() bool { return rt.actor.Seating().Locked() }

// Private reports whether the room is hidden from matchmaking and room lists.
func (rt *Room) Private() bool { return rt.actor.Seating().Private() }

// Closed reports whether the room was closed, and returns the reason.
func (rt *Room) Closed() (reason string, closed bool) {
	_, reason, closed = rt.actor.Ended()
	return reason, closed
}

// Advance advances the clock by d. Ticks, timers and the expiry of grace
// periods happen at their scheduled times, and bots run. In a [World], the
// clock advances for all rooms.
func (rt *Room) Advance(d time.Duration) {
	rt.t.Helper()
	rt.w.Advance(d)
}

// Checkpoint saves the room, as a host does periodically. The test fails if the
// state does not survive encoding and decoding, or if the kind's durability is
// None.
func (rt *Room) Checkpoint() {
	rt.t.Helper()
	if rt.kind.Durability.Interval() == 0 {
		rt.t.Fatalf("kind %s has no checkpoints: its durability is None", rt.kind.Name)
	}
	rt.load()
	rt.save()
	rt.endEvent()
}

func (rt *Room) save() {
	rt.t.Helper()
	rt.checkRestorable(rt.actor.Encoder().CheckAliases)
	body, cut, err := rt.actor.Encoder().Encode()
	if err != nil {
		rt.t.Fatalf("%v", err)
	}
	if err := game.CheckState(rt.kind, body); err != nil {
		rt.t.Fatalf("checkpoint of kind %s: %v", rt.kind.Name, err)
	}
	if err := rt.actor.Game().CheckOlder(); err != nil {
		rt.t.Fatalf("checkpoint of kind %s in the previous state version: %v", rt.kind.Name, err)
	}
	rt.checkCheckpoint(body)
	rt.saved, rt.savedAt = body, rt.w.now
	rt.actor.Saved(rt.w.now, cut)
}

// endEvent runs after every event, and finishes what it has caused in this room
// and in others.
func (rt *Room) endEvent() {
	rt.t.Helper()
	if !rt.unloaded && !rt.down {
		rt.w.observer.event(rt)
		rt.flush()
		rt.watchSize()
		rt.watchTables()
		rt.noteIdle()
	}
	rt.w.deliver()
}

// flush sends acks and calls to other rooms, saves urgent checkpoints, runs
// tasks, and resends the inputs that the room asked for.
func (rt *Room) flush() {
	rt.t.Helper()
	for ran := 0; ; {
		rt.check()
		rt.applyStall()
		if rt.actor.Commit().Journaling() { // calls the functions of Durable, which no checkpoint can contain
			rt.actor.Flush(rt.w.now)
		}
		if rt.actor.Urgent() {
			rt.save()
		}
		rt.actor.Flush(rt.w.now)
		rt.share()
		rt.storeEntries()
		rt.dispatch()
		if rt.completeTransfers() || rt.actor.Urgent() || rt.stopClosed() {
			continue
		}
		if rt.runTasks() {
			if ran++; ran > 1000 {
				rt.t.Fatalf("infinite loop of tasks that schedule more tasks at %s", rt.w.now)
			}
			continue
		}
		i := slices.IndexFunc(rt.players, func(p *Player) bool { return p.resendFrom > 0 })
		if i < 0 {
			return
		}
		rt.players[i].resend()
	}
}

// check fails the test if the handler panicked or sent an oversized message.
func (rt *Room) check() {
	rt.t.Helper()
	if err := rt.actor.Failure(); err != nil && err != call.ErrTimeout {
		rt.fail(err)
	}
	if n := rt.actor.Roster().Out.Oversize(); n > 0 {
		rt.t.Fatalf("the room sent a message of more than %d bytes, which a host would drop", wire.MaxPayload)
	}
}

// fail fails the test with err, and prints the stack if it is a panic.
func (rt *Room) fail(err error) {
	rt.t.Helper()
	var p *panics.Error
	if errors.As(err, &p) {
		rt.t.Fatalf("%v\n%s", err, p.Stack)
	}
	rt.t.Fatalf("%v", err)
}
