package actor

import (
	"log/slog"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/call"
	"github.com/limpet-games/limpet/rooms/internal/actor/cooldown"
	"github.com/limpet-games/limpet/rooms/internal/actor/creator"
	"github.com/limpet-games/limpet/rooms/internal/actor/game"
	"github.com/limpet-games/limpet/rooms/internal/actor/journal"
	"github.com/limpet-games/limpet/rooms/internal/actor/outage"
	"github.com/limpet-games/limpet/rooms/internal/actor/poison"
	"github.com/limpet-games/limpet/rooms/internal/kind/compat"
	"github.com/limpet-games/limpet/rooms/internal/kind/gametable"
	"github.com/limpet-games/limpet/wire"
)

// Config configures a room.
type Config struct {
	Kind        *rooms.Kind // as returned by Kind.Checked; shared by its rooms
	Room        wire.RoomID
	Incarnation wire.Incarnation
	Epoch       wire.Epoch
	Host        string
	Log         *slog.Logger      // nil disables logging
	Seed        uint64            // random seed of a new room
	Saved       []byte            // body of a checkpoint; nil for a new room
	Labels      map[string]string // for a new room
	Settings    []byte            // for a new room
	Creator     Creator           // set if Settings are a player's
	Access      creator.Access    // for a new room
	ByMessage   bool              // a message has asked for the new room
	Request     wire.Instance     // ID of the request that created the room, for its receipt; may be zero
	Age         time.Duration     // of Saved
	Time        time.Time         // initial room time, unless the room is already later; zero means the host's clock
	Poisoned    []poison.ID       // inputs and calls to skip, from Caller.Poisoned of failed instances
	Cooldowns   *cooldown.Table   // from Caller.AddCooldown of failed instances; may be nil
	Rewind      outage.Rewind     // of the last failed instance
	Survived    call.Survivor     // if set, the room continues after a panic in an action
	Build       string            // of this program; without it, the journal gets no results

	StateVersion uint32       // of Saved's state
	Lost         *game.Losses // receives the parts of Saved that this build has no place for; may be nil
	WasStored    bool         // the instance that has made MigrationState had checkpoints
	// Writes returns the state version to encode: the kind's, or the previous one
	// if the handler is a rooms.Downgrader. If Writes is nil, the kind's version
	// is used.
	Writes      func() uint32
	Journal     [][]byte // entries after Saved
	JournalBase uint64   // the number of the entry before the first
	Progress    func()   // called after each step of the recovery from Journal; may be nil
	// Offline stops at the end of the journal: no new epoch starts, and reserved
	// ticks do not run.
	Offline bool
	// Trace, if set, is called before each entry and tick takes effect.
	// With Offline, the whole journal is then replayed, and
	// compared with its results.
	Trace          func(journal.Entry, *Room)
	MigrationState []byte        // from Room.Pack, in a live migration
	MaxTransit     time.Duration // upper limit on the duration of the migration; 0 if unknown
	Calls          call.Watcher  // observes calls of the handler; may be nil
	// PerUser reports whether the program has a PerUser kind of that name; it may
	// be nil. A replay must get the same results, so gossip cannot be the source.
	PerUser func(kind string) bool
	// HasCodes is like PerUser, for Kind.Codes.
	HasCodes func(kind string) bool
	// RepeatableCodes makes new codes depend only on Seed and the room's ID, for tests.
	RepeatableCodes bool

	Builds  compat.Checker   // nil if the game has no other build
	Tables  gametable.Source // nil if the program has no tables
	Aliases *game.AliasWatch // shared by the kind's rooms; if nil, the room does not search its state by itself

	// HidesOutages makes the room wait for the members that a fault has cut off. The host must serve TakeRollCall.
	HidesOutages bool
	// DownSince is the room time at which the previous instance stopped. A host that cannot know that sets Pulses instead,
	// which makes the room store its time regularly if its handler needs that.
	DownSince time.Time
	Pulses    bool
}

// Creator is the player who creates a room.
type Creator struct {
	Member wire.MemberID // as which it will join; 0 if there is no such player
	Player string        // see member.Member.PlayerKey
}
