package api

import (
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/version"
)

// HostName is a request that only names a host.
type HostName struct {
	Host string `json:"host"`
}

// Limits of a NodeReport.
const (
	MaxReportedRooms = 10_000 // per host; RoomsLeftOff counts the rest
	MaxBrokenRooms   = 256    // per host
)

// ClusterRequest limits the size of an Overview.
type ClusterRequest struct {
	Rooms int `json:"rooms,string,omitempty"` // maximum rooms to list, in name order; 0 means all
}

// Status describes one node and its view of the cluster.
type Status struct {
	Nodes []NodeSeen `json:"nodes"`
	Self  NodeReport `json:"self"` // without rooms
}

// NodeReport is a node's report about itself.
type NodeReport struct {
	Node  string `json:"node"` // NAME#BOOT
	Name  string `json:"name"`
	Role  string `json:"role"`
	Build string `json:"build"`
	Link  string `json:"link"`
	Ops   string `json:"ops"`
	UpMS  int64  `json:"up_ms"`
	Sees  int    `json:"sees"` // nodes in its view

	// BuildSince is when the node started to run Build, by the cluster's clock. A handover to the same build keeps it.
	BuildSince time.Time `json:"build_since,omitzero"`
	// PreviousBuild is the build that Build replaced in a handover, or else another that its peers ran when it started.
	PreviousBuild string `json:"previous_build,omitempty"`

	Usage Usage      `json:"usage,omitzero"`
	Costs []KindCost `json:"costs,omitempty"` // of a host: one per kind that has rooms, by name
	// Errors counts the errors that the game's handlers have returned since a host's program started. It is nil for
	// gateways.
	Errors *int64 `json:"errors,omitempty"`

	// Secrets lists the IDs of the cluster secrets that the node accepts, the active one first.
	Secrets []string `json:"secrets,omitempty"`
	// TokensUntil holds, by ID of a retired secret, when the last resume token that it signed expires.
	TokensUntil map[string]time.Time `json:"tokens_until,omitempty"`

	// StoreID is a hash of the ID of a host's store. It is 0 while the host has no lease.
	StoreID uint32 `json:"store_id,omitempty"`

	Kinds       []string `json:"kinds,omitempty"`
	Draining    bool     `json:"draining,omitempty"`
	Connections int      `json:"connections"`
	Players     *int     `json:"players,omitempty"` // the people on those connections; nil from hosts
	RoomCount   int      `json:"room_count"`
	Members     int      `json:"members"`

	Isolated []IsolatedReport `json:"isolated,omitempty"` // kinds that run in child processes

	Warnings map[string]string `json:"warnings,omitempty"` // non-fatal problems, as in /readyz

	Broken []BrokenReport `json:"broken,omitempty"` // rooms that the host owns but cannot run; the latest MaxBrokenRooms

	Rooms        []RoomReport `json:"rooms,omitempty"`
	RoomsLeftOff int          `json:"rooms_left_off,omitempty"`

	Health *NodeHealth `json:"health,omitempty"`

	Backups *Backups `json:"backups,omitempty"` // from the gateway of serve, or else from hosts on Redis

	Clients *Clients `json:"clients,omitempty"` // only from gateways

	// Commit has the subject and time of the Git commit of Build, if they are known.
	Commit string `json:"commit,omitempty"`

	Contents version.Contents `json:"contents,omitzero"` // of Build
	Rollout  RolloutClaim     `json:"rollout,omitzero"`  // the latest that the node knows of
}

// IsolatedReport describes the process of an isolated kind, which joins the cluster as a host of its own.
type IsolatedReport struct {
	Kind   string `json:"kind"`
	State  string `json:"state"`
	Node   string `json:"node,omitempty"` // NAME#BOOT
	PID    int    `json:"pid,omitempty"`
	Memory int64  `json:"memory_bytes"`
	Deaths int    `json:"deaths"` // crashes since the host started
	Last   string `json:"last_death,omitempty"`
}

// RoomReport describes a live room.
type RoomReport struct {
	Room        string            `json:"room"` // KIND/ROOM
	Host        string            `json:"host"` // the host's name
	Epoch       uint64            `json:"epoch"`
	Incarnation uint64            `json:"incarnation"`
	Members     int               `json:"members"`
	Max         int               `json:"max"`
	Connected   int               `json:"connected"`
	Labels      map[string]string `json:"labels,omitempty"`
	Cost        Cost              `json:"cost,omitzero"`
}

// Overview combines the reports of all nodes, and counts those that responded.
type Overview struct {
	Gateways     []NodeReport `json:"gateways"`
	Hosts        []NodeReport `json:"hosts"`
	Rooms        []RoomReport `json:"rooms"`
	RoomsLeftOff int          `json:"rooms_left_off"`
	Asked        int          `json:"asked"`
	Answered     int          `json:"answered"`
	Missing      []Missing    `json:"missing"`
	Lost         []LostNode   `json:"lost"`
}

// LostNode is a node that stopped gossiping without leaving the cluster. It is not asked for a report.
type LostNode struct {
	Node     string `json:"node"`
	Role     string `json:"role"`
	SilentMS int64  `json:"silent_ms"`
}

// Missing is a node that did not respond.
type Missing struct {
	Node  string `json:"node"`
	Role  string `json:"role"`
	Error string `json:"error"`
}

// NodeSeen describes a node as gossip reports it.
type NodeSeen struct {
	Node     string   `json:"node"`
	Role     string   `json:"role"`
	Build    string   `json:"build"`
	Gossip   string   `json:"gossip"`
	Link     string   `json:"link"`
	Ops      string   `json:"ops"`
	Kinds    []string `json:"kinds,omitempty"`
	Draining bool     `json:"draining,omitempty"`
	Rooms    uint16   `json:"rooms"`
	Members  uint32   `json:"members"`
	CPU      uint8    `json:"cpu"`    // percent
	Memory   uint8    `json:"memory"` // percent
	Full     bool     `json:"full,omitempty"`

	Labels map[string]string `json:"labels,omitempty"`
}

// BrokenReport describes a room that a host owns but cannot run.
type BrokenReport struct {
	Room  string    `json:"room"` // KIND/ROOM
	Host  string    `json:"host"` // the host's name
	Why   string    `json:"why"`  // the reason shown to players
	Cause string    `json:"cause"`
	Since time.Time `json:"since"`
}

// Fleet describes all nodes and the directory's ring.
type Fleet struct {
	Self       string      `json:"self"`
	Asked      int         `json:"asked"`
	Answered   int         `json:"answered"`
	Nodes      []FleetNode `json:"nodes"`    // by name, the first 1,000
	LeftOff    int         `json:"left_off"` // nodes beyond that limit, which are not asked
	Partitions int         `json:"partitions"`
	Ring       []int       `json:"ring"`    // for a sample of partitions, the primary's index in Nodes, or -1
	Actions    []string    `json:"actions"` // commands that the console can send to this node
}

// FleetNode combines what gossip reports about a node with the node's own report.
type FleetNode struct {
	NodeSeen
	Name   string                `json:"name"`
	Report *NodeReport           `json:"report,omitempty"` // without rooms
	Drain  *Relayed[DrainStatus] `json:"drain,omitempty"`  // hosts only
	Error  string                `json:"error,omitempty"`  // why the node did not respond
}

// Unreached is a node that a command has not reached.
type Unreached struct {
	Node string `json:"node"`
	Role string `json:"role,omitempty"`
	Why  string `json:"why"`
}
