package coins

import (
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// Initial is the number of coins in a new purse.
const Initial = 1_000_000

// The kinds of rooms.
var (
	PurseKinds = []string{"purse", "journaled-purse", "slow-purse", "degrading-purse", "ticking-purse"}
	// PotKinds are created by messages, except for vaults. A "volatile-pot" has no durability, and gets no coins.
	PotKinds = []string{"pot", "journaled-pot", "vault", "volatile-pot"}
)

// anyPurse is a purse with or without ticks.
type anyPurse interface {
	rooms.Handler
	Request(rooms.Room, rooms.Member, []byte) ([]byte, error)
	Receive(rooms.Room, string, []byte) ([]byte, error)
	Reply(rooms.Room, string, []byte, []byte, error)
	Command(rooms.Room, []byte) ([]byte, error)
}

var (
	purseRoutes = []rooms.Route{
		rooms.OnRequest(anyPurse.Request), rooms.OnMessage(anyPurse.Receive), rooms.OnReply(anyPurse.Reply), rooms.OnCommand(anyPurse.Command),
	}
	potRoutes = []rooms.Route{rooms.OnMessage((*pot).Receive), rooms.OnCommand((*pot).Command)}
)

// KindsWith returns all kinds, with the given handlers. Empty rooms unload after the given time.
func KindsWith(emptyAfter time.Duration, purses, tickingPurses, pots func() rooms.Handler) []rooms.Kind {
	kinds := []rooms.Kind{
		{Name: "purse", New: purses, Routes: purseRoutes, Durability: rooms.Checkpoint(time.Second)},
		{Name: "journaled-purse", New: purses, Routes: purseRoutes},
		{Name: "slow-purse", New: purses, Routes: purseRoutes, Durability: rooms.Checkpoint(time.Minute)},
		{Name: "degrading-purse", New: purses, Routes: purseRoutes, Durability: rooms.Journal().Degrading()},
		{Name: "ticking-purse", New: tickingPurses, Routes: purseRoutes, Durability: rooms.Journal(), TickRate: 4},
		{Name: "pot", New: pots, Routes: potRoutes, Durability: rooms.Checkpoint(time.Second)},
		{Name: "journaled-pot", New: pots, Routes: potRoutes},
		{Name: "vault", New: pots, Routes: potRoutes, Durability: rooms.Checkpoint(time.Second)},
		{Name: "volatile-pot", New: pots, Routes: potRoutes, Durability: rooms.None()},
	}
	for i := range kinds {
		kinds[i].EmptyAfter, kinds[i].CreatedBy = emptyAfter, rooms.Clients|rooms.Rooms
	}
	return kinds
}

// Command is a backend's command to a purse, which responds with its State. Any command closes a pot.
type Command struct {
	// For this long, the purse sends Burst messages to one of the Peers at intervals of Every. It does so only while it
	// is loaded.
	For, Every time.Duration `json:",omitempty"`
	Burst      int           `json:",omitempty"`
	Peers      []string      `json:",omitempty"`
	Poison     string        `json:",omitempty"` // a pot that is sent a payment on which it panics
}

// State is the state of a purse.
type State struct {
	Coins    int
	Out, In  map[string]Account // by room
	Pending  map[string]Pending // by "ROOM N"
	Problems []string

	Play        Command `json:"-" cbor:"Play"`
	Until, Next int64   // Unix milliseconds
}

// Account sums up the payments in one direction between two rooms.
type Account struct {
	Last     int // the number of the last one
	Resolved int // of the last one with an outcome that was not deferred
	Coins    int // that were accepted
}

// Pending is a payment without an outcome.
type Pending struct {
	Verb    string
	Request string // the rooms.ResponseID of the player's request that caused it, if any
	Data    string // of that request
}

// NewState returns the state of a new purse.
func NewState() State {
	return State{Coins: Initial, Out: map[string]Account{}, In: map[string]Account{}, Pending: map[string]Pending{}}
}

// PotState is the state of a pot.
type PotState struct {
	Coins  int
	Heir   string // the last payer
	Closed bool
}
