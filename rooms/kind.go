package rooms

import (
	"fmt"
	"math"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/kind/route"
)

// Kind describes a type of room: its name, its handler and its settings. Most
// kinds need only these fields, because a zero field selects the default:
//
//	rooms.Kind{
//		Name:   "duel",
//		New:    func() rooms.Handler { return &duel{} },
//		Routes: []rooms.Route{rooms.OnInput((*duel).move)},
//	}
type Kind struct {
	// --- The name and the code ---

	Name string         // used in room IDs and URLs: 1 to 32 characters from a-z, 0-9, '-', '_' and '.'
	New  func() Handler // returns a new handler for each room
	// Routes lists a function for each type of input, request, message and reply.
	// The room decodes the data, and "limpet types" generates TypeScript types from
	// the functions.
	Routes []Route
	// Tells lists one value of each type that the room sends with [Tell], for
	// "limpet types".
	Tells []any

	// --- Basic settings ---

	TickRate   int        // calls of Ticker.Tick per second: 1 to 128; default 20
	MaxMembers int        // 1 to 100,000; default 50
	Durability Durability // default Journal(), or Checkpoint(time.Second) if the handler is a Ticker

	// --- Changing a live game ---

	// StateVersion is the version of the type that State returns. Increase it,
	// and implement [Upgrader], when this build cannot decode the state of an
	// older build directly. A build rejects checkpoints with a higher version
	// than its own.
	StateVersion uint32
	// OneWay allows a rollout that cannot be rolled back: once this build has
	// saved a room, builds with a lower StateVersion cannot load it. A rollout
	// that increases StateVersion is rejected unless OneWay is set or the handler
	// is a [Downgrader].
	OneWay bool
	// Obsolete names the stored data that this build discards on purpose, as
	// "limpet rehearse" prints it: "State.Players.Gold", for example. A name also
	// covers the fields within it. Other stored data that the build has no place
	// for fails the rehearsal. The list may also name what rooms of this kind ignore
	// when another build sends it: "message Give.Memo", "reply Give.Total",
	// "join.Pet" or "settings.Mode".
	//
	// Hosts reject the data of a client or a backend if it has a value in a field
	// that no earlier build had, or that looks renamed, because one deploy has
	// removed it and added another. The field's name here, such as "Sell.Price",
	// makes them ignore that value instead. A deploy that takes a field of the shared
	// state from open pages needs its name too, such as "shared.players.gold".
	Obsolete []string

	// --- Creating and joining rooms ---

	// Placement selects the host for each new room. The default is [LeastLoaded].
	Placement Placement
	// CreatedBy specifies who may create rooms; see [Creator].
	CreatedBy Creator
	// OptionalSettings says that the defaults from New will do. Otherwise a kind that
	// takes settings, with [OnCreate] or [OnConfigure], is never created without them.
	// It is implied if CreatedBy has Clients or Rooms, which bring none.
	OptionalSettings bool
	// Names makes the kind's rooms global, like a bank or an auction house. The
	// rooms with these names, at most 256, always exist: hosts create them when they
	// start, and again when one that has closed is used. No other room of the kind
	// can be created, so a misspelt name gives [ErrNoRoom]. Global rooms are joined by
	// name, and are never listed or found by matchmaking.
	Names []string
	// PerUser gives each user one room of this kind, which only that user can
	// join, such as a profile. Its ID is [UserRoom], and clients join it without a
	// name. Anonymous players are rejected. Such rooms are never listed or found
	// by matchmaking. Their user's join or transfer creates them, and so do the
	// backend and a message from a room in which she has played.
	PerUser bool
	// UserSeats makes each seat belong to a user, for games whose players come and go.
	// A user has one member, with one ID, until she leaves, is kicked or is deleted. Every
	// join of hers returns to it, whatever its data, and replaces her previous tab. Grace
	// then ends only the seats of anonymous players, and a room whose users are all
	// disconnected counts as empty. See [SeatUser].
	UserSeats bool
	// Codes names each new private room with a code that people read aloud and type,
	// such as K7QF-9XMD. Players get one from client.create, even without [OnCreate],
	// and so do the backend and [Transfer] if they give no name. A join or a transfer
	// by name takes the code in any letter case, with any spaces and hyphens, and
	// never creates a room. A player may try ten wrong codes, and then one every 10 s.
	// For a room that a message creates, see [NewCode].
	Codes bool

	// --- Lifetimes and buffers ---

	Grace time.Duration // how long a disconnected member keeps its seat: at least 1 ms; default 30 s
	// EmptyAfter is how long a room runs without members before it is unloaded: at
	// least 1 ms; default 30 s. A message from another room starts that time anew.
	//
	// With [ForEver], rooms always run: hosts start them again after a crash or a
	// restart. So they do until its end if it is over 5 minutes and the handler is a
	// [Ticker]. "limpet stop" stops such a room until the next player joins.
	EmptyAfter time.Duration
	// KeepFor is how long an empty room is kept in the store, at least 1 s. After
	// that the room is loaded once more: its timers fire, and it closes, so that
	// [Stopper.Stop] can pay out what it holds. A join then creates a new room with
	// the same name. The default is the host's --keep-rooms flag, whose default is
	// [ForEver]. A room is kept until its timers are due, and while it has an alarm.
	KeepFor time.Duration
	// ResumeMessages and ResumeBytes limit the reliable messages that the room
	// keeps for members that reconnect. ResumeMessages is 1 to 1,048,576, default
	// 1024. ResumeBytes is 1 KiB to 1 GiB, default 256 KiB.
	ResumeMessages int
	ResumeBytes    int
	// Mailbox is the maximum number of events queued for the room: 16 to
	// 1,048,576. The default is 4096 or MaxMembers, whichever is larger, because
	// all members may send at the same time. A full mailbox applies backpressure:
	// new inputs are rejected as "busy", and clients retry them.
	Mailbox int

	// --- Work outside the room ---

	// Tasks maps names to the functions that [RunTask] runs outside the room. Use
	// them for webhooks and anything else that takes longer than a tick. The
	// names follow the same rules as Name.
	Tasks map[string]TaskFunc

	// --- State sync and lag compensation ---

	// ShareRate is the number of state updates per second if the handler is a
	// [Sharer]: 1 to 128; default 20. Updates are also sent whenever the room
	// sends a message or a response, so the state never lags behind those.
	ShareRate int
	// MaxRewind enables lag compensation: the room measures each member's [RTT],
	// and [ViewTime] lies at most this far in the past. It is 1 ms to 1 s. A high
	// value favors players with slow connections, or who pretend to have one, over
	// their targets; 400 ms serves round trips of up to about 250 ms.
	MaxRewind time.Duration

	// --- Spectators ---

	// MaxSpectators is the number of spectators that a room accepts: at most
	// 100,000; default 0. Spectators take no seat, may enter a locked room, and
	// cannot send. They receive the shared state without its [Own] entries, and the
	// messages sent to All, or to AllBut another user. They are not members, but must pass the
	// checks of the join; see [OnSpectate].
	//
	// Watching loads a room and keeps it loaded, but never creates one. A spectator's
	// join fails with "refused" if MaxSpectators is 0, and with "room_full" at the
	// limit. A PerUser room accepts only its user.
	MaxSpectators int
	// SpectatorDelay delays everything that spectators receive, including the
	// room's close: at most 5 minutes.
	//
	// Labels and the errors of joins are not delayed. A join waits while the room, or
	// the saved state from which it was loaded, is younger than the delay.
	//
	// The delayed output survives a migration or a restart, except in roomtest, but
	// not a crash. Spectators then get "gap" or "rewound", and wait for up to the
	// delay. If the room had closed, they leave without seeing the end.
	SpectatorDelay time.Duration
	// SpectatorReach is the distance from (0, 0) within which spectators see the
	// entries of a [Near] field. By default they see none; use math.Inf(1) for all.
	SpectatorReach float64

	// --- Generated code for clients ---

	// Constants holds values that the page needs too, such as the size of the
	// map. "limpet types" writes them to a JavaScript module, as JSON. Values of
	// type time.Duration become milliseconds, at any depth. A deploy is refused if
	// it would take a saved constant of a named integer type for another one.
	Constants map[string]any
}

const (
	maxNames          = 256
	maxSpectators     = 100_000
	maxSpectatorDelay = 5 * time.Minute
)

// ForEver, as the value of [Kind.KeepFor], keeps rooms until they are closed,
// regardless of the host's --keep-rooms flag. As that of [Kind.EmptyAfter], it
// keeps them running.
const ForEver time.Duration = math.MaxInt64

// Durability determines which failures a kind's rooms survive. Create one with
// [None], [Checkpoint] or [Journal]. Most kinds need none: by default, a room that
// does not tick saves each change before anybody sees it, and a room that ticks
// saves every second, and before each response.
type Durability struct {
	none     bool
	interval time.Duration
	journal  bool
	degrades bool
}

// None keeps rooms in memory only. A host crash ends them.
func None() Durability { return Durability{none: true} }

// Checkpoint saves a changed room at most once per interval, which must be
// between 100 ms and 1 h. After a crash the room is rewound by at most that
// interval, and clients resend the lost inputs. The room also saves before each
// response, so no response is undone. A large room saves only what has changed.
func Checkpoint(interval time.Duration) Durability { return Durability{interval: interval} }

// JournalCheckpoints is the interval at which a journaled room replaces its
// journal with a checkpoint, if the journal has outgrown the last one. A busy
// host lengthens it for rooms without ticks.
const JournalCheckpoints = 5 * time.Second

// Journal saves each change before anybody sees it. After a crash the room
// continues where it was, and no member sees a rewind. The cost is that output
// waits for one write to the store, in a room with ticks for one per tick.
//
// Inputs that change nothing, such as those that the handler only relays with
// Latest or Ephemeral, share one write per 100 ms, for which few of them wait.
// After a crash, the handler may get those of the last 100 ms again.
//
// During a store outage the room pauses and queues its inputs; see
// [Durability.Degrading].
func Journal() Durability { return Durability{interval: JournalCheckpoints, journal: true} }

// Degrading returns a copy of d whose rooms keep running during a store outage.
// After the store has been unresponsive for one second, a room behaves as with
// Checkpoint(JournalCheckpoints). A crash during the outage rewinds the room to
// the last event that was stored.
func (d Durability) Degrading() Durability {
	d.degrades = true
	return d
}

// Journaled reports whether events are written to a journal.
func (d Durability) Journaled() bool { return d.journal }

// Degrades reports whether a journaled room keeps running during a store
// outage.
func (d Durability) Degrades() bool { return d.degrades }

// Interval returns the time between checkpoints, or 0 for None.
func (d Durability) Interval() time.Duration { return d.interval }

// Checked returns a copy of k with defaults filled in, or an error that names
// the first invalid field.
func (k Kind) Checked() (Kind, error) {
	if err := checkName(k.Name); err != nil {
		return k, err
	}
	if k.New == nil {
		return k, fmt.Errorf("kind %s: New is not set", k.Name)
	}
	if err := route.Check(k.Routes); err != nil {
		return k, fmt.Errorf("kind %s: Routes: %w", k.Name, err)
	}
	for i, v := range k.Tells {
		if err := route.CheckTold(v); err != nil {
			return k, fmt.Errorf("kind %s: element %d of Tells: %w", k.Name, i, err)
		}
	}
	for name, f := range k.Tasks {
		if err := checkName(name); err != nil || f == nil {
			return k, fmt.Errorf("kind %s: Tasks[%q]: want a non-nil function and a name of 1 to 32 characters from a-z, 0-9, '-', '_' and '.'", k.Name, name)
		}
	}
	if err := k.Placement.check(); err != nil {
		return k, fmt.Errorf("kind %s: %w", k.Name, err)
	}
	if k.CreatedBy > Clients|Backend|Rooms {
		return k, fmt.Errorf("kind %s: CreatedBy is %d, want rooms.Clients or rooms.Backend or rooms.Rooms", k.Name, k.CreatedBy)
	}
	if err := route.CheckCreating(k.Routes, k.CreatedBy&Rooms != 0 && !k.PerUser && len(k.Names) == 0); err != nil {
		return k, fmt.Errorf("kind %s: %w", k.Name, err)
	}
	if len(k.Names) > maxNames || len(k.Names) > 0 && k.PerUser {
		return k, fmt.Errorf("kind %s: Names: want at most %d, and none with PerUser", k.Name, maxNames)
	}
	if k.Codes && (k.PerUser || len(k.Names) > 0) {
		return k, fmt.Errorf("kind %s: Codes cannot name the rooms of a kind with PerUser or Names", k.Name)
	}
	if len(k.Names) > 0 && k.KeepFor == 0 {
		k.KeepFor = ForEver
	}
	if k.Durability == (Durability{}) {
		k.Durability = k.defaultDurability()
	}
	if k.UserSeats && k.Durability.none {
		return k, fmt.Errorf("kind %s: UserSeats needs a durability, because the seats last while their room is only in the store", k.Name)
	}
	if k.Mailbox == 0 && k.MaxMembers > 4096 {
		k.Mailbox = k.MaxMembers
	}
	for _, f := range []struct {
		what          string
		v             *int
		def, low, top int
	}{
		{"TickRate", &k.TickRate, 20, 1, 128},
		{"MaxMembers", &k.MaxMembers, 50, 1, 100_000},
		{"ResumeMessages", &k.ResumeMessages, 1024, 1, 1 << 20},
		{"ResumeBytes", &k.ResumeBytes, 256 << 10, 1 << 10, 1 << 30},
		{"Mailbox", &k.Mailbox, 4096, 16, 1 << 20},
		{"ShareRate", &k.ShareRate, 20, 1, 128},
		{"MaxSpectators", &k.MaxSpectators, 0, 0, maxSpectators},
	} {
		if *f.v == 0 {
			*f.v = f.def
		}
		if *f.v < f.low || *f.v > f.top {
			return k, fmt.Errorf("kind %s: %s is %d, want %d to %d", k.Name, f.what, *f.v, f.low, f.top)
		}
	}
	for _, f := range []struct {
		what string
		v    *time.Duration
	}{{"Grace", &k.Grace}, {"EmptyAfter", &k.EmptyAfter}} {
		if *f.v == 0 {
			*f.v = 30 * time.Second
		}
		if *f.v < time.Millisecond { // probably a number without a unit, which means nanoseconds
			return k, fmt.Errorf("kind %s: %s is %s, want 1ms or more", k.Name, f.what, *f.v)
		}
	}
	if k.MaxRewind != 0 && (k.MaxRewind < time.Millisecond || k.MaxRewind > maxRewind) {
		return k, fmt.Errorf("kind %s: MaxRewind is %s, want 1ms to 1s", k.Name, k.MaxRewind)
	}
	if d := k.SpectatorDelay; d != 0 && (d < time.Millisecond || d > maxSpectatorDelay) {
		return k, fmt.Errorf("kind %s: SpectatorDelay is %s, want 1ms to 5m", k.Name, d)
	}
	if !(k.SpectatorReach >= 0) {
		return k, fmt.Errorf("kind %s: SpectatorReach is %v, want 0 or more", k.Name, k.SpectatorReach)
	}
	if k.KeepFor != 0 && k.KeepFor < time.Second {
		return k, fmt.Errorf("kind %s: KeepFor is %s, want 1s or more", k.Name, k.KeepFor)
	}
	if d := k.Durability; !d.none && (d.interval < 100*time.Millisecond || d.interval > time.Hour) {
		return k, fmt.Errorf("kind %s: checkpoint interval is %s, want 100ms to 1h", k.Name, d.interval)
	}
	return k, nil
}

// defaultDurability returns the durability of a kind that chooses none.
func (k *Kind) defaultDurability() (d Durability) {
	d = Journal()
	defer func() { _ = recover() }() // a panic in New is reported when a room starts
	if _, ticks := k.New().(Ticker); ticks {
		d = Checkpoint(time.Second)
	}
	return d
}

func checkName(s string) error {
	for i := range len(s) {
		c := s[i]
		if !(c >= 'a' && c <= 'z' || c >= '0' && c <= '9' || c == '-' || c == '_' || c == '.') {
			return fmt.Errorf("kind %q: use a-z, 0-9, '-', '_' and '.'", s)
		}
	}
	if len(s) == 0 || len(s) > 32 {
		return fmt.Errorf("kind %q: want 1 to 32 characters", s)
	}
	return nil
}
