// Package directory, which games do not need, locates the single running instance of a room. It is a distributed hash
// table over the room hosts, built on SWIM gossip. It also implements matchmaking and room placement.
//
// [Members] tracks which nodes appear to be alive, and [FailureDetector] proves that a node is gone. Rooms hash to the
// partitions of a [Ring]. A partition's owner stores the entries of its rooms and serializes their activation
// ([Service]). Gateways and hosts locate rooms through a [Resolver], which queries the owner and caches the results.
// All of this is soft state: if views disagree, the claim in the store decides.
package directory

import (
	"context"
	"time"

	"github.com/limpet-games/limpet/wire"
)

// NodeID identifies one process, as NAME#BOOT: its node name and its boot ID in hex. A process that restarts under the
// same name is a different node.
type NodeID string

// Role is a node's role in the cluster.
type Role uint8

// The roles of a node.
const (
	RoleGateway Role = 1
	RoleHost    Role = 2
)

// Location is where a room runs.
type Location struct {
	Room        wire.RoomID      `cbor:"1,keyasint"`
	Node        NodeID           `cbor:"2,keyasint"`
	Addr        string           `cbor:"3,keyasint"` // the node's link address
	Epoch       wire.Epoch       `cbor:"4,keyasint"`
	Incarnation wire.Incarnation `cbor:"5,keyasint"`
}

// Request asks for a room's location. The room is activated if Mode allows.
type Request struct {
	Room wire.RoomID // for ModeAny, only the kind is used
	Mode wire.Mode
	// After is the highest epoch that the caller knows has ended, or 0. The result has a higher epoch.
	After wire.Epoch
	// Not is the node on which the caller just failed to find the room.
	Not NodeID

	// Filter, Member and NotRooms are for matchmaking (ModeAny): the rooms that qualify, the member to reserve a seat
	// for, and the rooms to skip. A newly created room gets the filter's labels and pool. In any mode, Filter.Build
	// limits the hosts that may start the room.
	Filter   wire.Filter
	Member   wire.MemberID
	NotRooms []wire.RoomID // at most MaxNotRooms
	Scope    Scope

	// Repeatable, User and Reclaim are for matchmaking too. Repeatable requests with the
	// same Member get the same room. A request with Reclaim fails if User is likely to have a seat already: see
	// MayHaveSeat.
	Repeatable bool
	User       string
	Reclaim    bool

	// Make describes the room to create, with ModeCreate, or with ModeJoinOrCreate if the room does not exist. It is
	// nil for a room without labels and settings. With ModeAny it makes matchmaking create Room, with its Settings and
	// ID, instead of a room with a random name; that room is returned even if it has no seats.
	Make *Made

	lastResort bool // no room can be created, so a deserted one will do
}

// Scope narrows matchmaking for a player whom rooms have refused. A matchmade room is one that matchmaking has created.
// No player has chosen its settings, such as a password, so it is the most likely to accept a stranger.
type Scope uint8

// The scopes. The first four go from the widest to the narrowest, and create a room if none qualifies.
const (
	ScopeAll            Scope = iota // the fullest room goes first
	ScopeMatchmadeFirst              // matchmade rooms go before all others
	ScopeMatchmade                   // only those qualify
	ScopeNew                         // no existing room qualifies
	ScopeExisting                    // like ScopeAll, but it fails with wire.CodeNoRoom instead of creating a room
)

// MaxNotRooms is the maximum length of Request.NotRooms.
const MaxNotRooms = 32

// Made describes a room to create.
type Made struct {
	Labels map[string]string `cbor:"1,keyasint,omitempty"`
	By     NodeID            `cbor:"2,keyasint,omitempty"` // the node that created it for matchmaking

	Settings []byte        `cbor:"3,keyasint,omitempty"` // passed to the room's code; at most wire.MaxPayload bytes
	ID       wire.Instance `cbor:"4,keyasint,omitzero"`  // identifies the request; the room stores it
	OrJoin   bool          `cbor:"5,keyasint,omitempty"` // for Host.Create: accept an existing room

	// After is set for a client's ticket: the room is not created if its name has had a later incarnation.
	After wire.Incarnation `cbor:"6,keyasint,omitempty"`

	ByMessage bool `cbor:"7,keyasint,omitempty"` // a message from another room creates it

	// Author identifies the build that has written Settings for a transfer. Hosts that would read less of them decline.
	Author uint64 `cbor:"8,keyasint,omitempty"`

	Creator Creator `cbor:"9,keyasint,omitzero"` // set if Settings come from a client

	RandomName bool `cbor:"10,keyasint,omitempty"` // the name was drawn for this room, so no earlier room has had it

	// Lists and quick play offer a backend's room if it is Public, and a transfer's unless it is Private.
	Public  bool `cbor:"11,keyasint,omitempty"`
	Private bool `cbor:"12,keyasint,omitempty"`

	ForRestore bool `cbor:"13,keyasint,omitempty"` // an operator will give the room its state, so it needs no settings
}

// Creator is a player who creates a room with settings.
type Creator struct {
	Member wire.MemberID `cbor:"1,keyasint"`           // as which it will join
	Player string        `cbor:"2,keyasint,omitempty"` // tells players apart in statistics
	Named  bool          `cbor:"3,keyasint,omitempty"` // it has chosen the room's name
}

// ByPlayer reports whether m has a Creator. m may be nil.
func (m *Made) ByPlayer() bool { return m != nil && m.Creator.Member != 0 }

// Lasting reports whether m holds data that the room must not lose. Such a room is saved before its creation is
// reported.
func (m *Made) Lasting() bool { return len(m.Labels) > 0 || m.After != 0 || m.configures() }

// configures reports whether m holds settings, or identifies who has sent none.
func (m *Made) configures() bool {
	return len(m.Settings) > 0 || m.ByPlayer() || m.ID != wire.Instance{}
}

// known reports whether the calls without settings, callLocate and callActivate, can create this room.
func (m *Made) known(mode wire.Mode) bool {
	return m == nil || mode == wire.ModeCreate && !m.configures()
}

// Reservation requests a seat reservation in a room. The seats are held for ReservedFor: one for the member, and the
// others for any player who joins the room by name.
type Reservation struct {
	Room   wire.RoomID   `cbor:"1,keyasint"`
	Member wire.MemberID `cbor:"2,keyasint"`
	Filter wire.Filter   `cbor:"3,keyasint"` // the room must still match it

	Repeatable   bool   `cbor:"4,keyasint,omitempty"` // as in Request
	User         string `cbor:"5,keyasint,omitempty"` // as in Request
	WantsCompany bool   `cbor:"6,keyasint,omitempty"` // the room counts as full if OpenRoom.Strands
}

func (q *Request) reservation(room wire.RoomID) Reservation {
	return Reservation{
		Room: room, Member: q.Member, Filter: q.Filter, Repeatable: q.Repeatable, User: q.User, WantsCompany: !q.lastResort,
	}
}

// ReservedFor is how long a room holds a seat for a member that matchmaking sent to it.
const ReservedFor = 5 * time.Second

func (q *Request) want() Want {
	w := Want{Room: q.Room, Build: q.Filter.Build}
	if q.Make != nil {
		w.Labels = q.Make.Labels
	}
	return w
}

// Host is the directory's interface to its room host. Package rooms/internal/engine implements it.
type Host interface {
	// Activate starts the room on this host, or returns a *wire.Error or *HeldElsewhere. It returns immediately if the
	// room already runs here. Concurrent calls for one room share one activation.
	Activate(ctx context.Context, room wire.RoomID, mode wire.Mode, floor wire.Epoch) (Location, error)
	// Live calls yield for every room that runs on this host. The directory registers them.
	Live(yield func(Location) bool)
	// Superseded reports that a room runs, or ran, elsewhere with a higher epoch. The store granted it to another
	// instance, so an instance on this host must stop. Superseded is also called for many rooms that do not run here,
	// and must not block.
	Superseded(newer Location)
	// Create is like Activate for a room with labels or settings. The mode is ModeCreate, or ModeJoinOrCreate if
	// made.OrJoin is set.
	Create(ctx context.Context, room wire.RoomID, floor wire.Epoch, made Made) (Location, error)
	// Open returns up to most open rooms that match the filter, fullest first, and reports whether there are more.
	Open(kind string, f wire.Filter, most int) (rooms []OpenRoom, more bool)
	// Page is like Open, but returns rooms in name order, starting after the name after.
	Page(kind string, f wire.Filter, after string, most int) (rooms []OpenRoom, more bool)
	// Rooms returns the number of rooms that run on this host.
	Rooms() int
	// Reserve reserves seats in a room on this host, or returns a *wire.Error. In both cases it describes the room,
	// unless the room does not run here.
	Reserve(ctx context.Context, want Reservation) (OpenRoom, error)
}

// HeldElsewhere is the error for the activation of a room that another live process holds.
type HeldElsewhere struct {
	Node  NodeID     `cbor:"1,keyasint"`
	Epoch wire.Epoch `cbor:"2,keyasint"`
}

// Error returns a message that names the holder.
func (e *HeldElsewhere) Error() string { return "room is held by " + string(e.Node) }

// OpenRoom describes a room that accepts members, for matchmaking and room lists.
type OpenRoom struct {
	Room    wire.RoomID       `cbor:"1,keyasint" json:"room"`
	Members int               `cbor:"2,keyasint" json:"members"`
	Max     int               `cbor:"3,keyasint" json:"max"`
	Labels  map[string]string `cbor:"4,keyasint,omitempty" json:"labels,omitempty"`

	Reserved int        `cbor:"5,keyasint,omitempty" json:"reserved,omitempty"` // seats reserved for players who have not joined yet
	Epoch    wire.Epoch `cbor:"6,keyasint,omitempty" json:"-"`
	Rev      uint64     `cbor:"7,keyasint,omitempty" json:"-"` // increases with every change of the instance
	By       NodeID     `cbor:"8,keyasint,omitempty" json:"-"` // the node that created it for matchmaking
	AgeMS    int64      `cbor:"9,keyasint,omitempty" json:"-"` // age of the instance

	Incarnation wire.Incarnation `cbor:"10,keyasint,omitempty" json:"-"`

	Away int `cbor:"11,keyasint,omitempty" json:"-"` // of Members, those that are disconnected
	// DesertedMS is for how long all members have been disconnected. It is 0 if one is not, or if that is usual in the kind.
	DesertedMS int64 `cbor:"12,keyasint,omitempty" json:"-"`
}

// at returns the location of the room, which runs on n.
func (o *OpenRoom) at(n *Node) Location {
	return Location{Room: o.Room, Node: n.ID, Addr: n.Link, Epoch: o.Epoch, Incarnation: o.Incarnation}
}

// Free returns the number of seats that are neither taken nor reserved.
func (o *OpenRoom) Free() int { return o.Max - o.Members - o.Reserved }

// newer reports whether o is a more recent description of the room than p.
func (o *OpenRoom) newer(p *OpenRoom) bool {
	return o.Epoch > p.Epoch || o.Epoch == p.Epoch && o.Rev > p.Rev
}
