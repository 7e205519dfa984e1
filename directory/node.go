package directory

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/base/clientversion"
	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/wire"
)

// MakeNodeID returns the NodeID for a node name and a boot ID.
func MakeNodeID(name string, boot uint64) NodeID {
	return NodeID(fmt.Sprintf("%s#%016x", name, boot))
}

const maxNodeID = wire.MaxRoomNameLen + 1 + 16

// ParseNodeID validates s and returns it as a NodeID.
func ParseNodeID(s string) (NodeID, error) {
	name, boot, ok := strings.Cut(s, "#")
	if !ok || len(boot) != 16 {
		return "", fmt.Errorf("node %q: want NAME#BOOT with 16 hex digits", s)
	}
	if _, err := strconv.ParseUint(boot, 16, 64); err != nil || strings.ToLower(boot) != boot {
		return "", fmt.Errorf("node %q: boot ID is not lower-case hex", s)
	}
	if err := checkNodeName(name); err != nil {
		return "", err
	}
	return NodeID(s), nil
}

func checkNodeName(name string) error {
	if err := wire.CheckName(name); err != nil {
		return fmt.Errorf("node name: %w", err)
	}
	return nil
}

// Name returns the node name, which is stable across restarts.
func (id NodeID) Name() string { name, _, _ := strings.Cut(string(id), "#"); return name }

// String returns the role's name, as used in logs and metrics.
func (r Role) String() string {
	switch r {
	case RoleGateway:
		return "gateway"
	case RoleHost:
		return "host"
	}
	return "unknown"
}

// Load is a node's load at its last report, which may be seconds old. Rooms saturates at 65535.
type Load struct {
	Rooms   uint16
	Members uint32
	CPU     uint8 // percent of the process's limit
	Memory  uint8 // percent of the process's limit
	Full    bool  // accepts no more rooms or connections
	Crowded bool  // clients are waiting for a gateway to accept them
	Store   Store // the store that a host uses

	Connections, MaxConnections uint32 // a gateway's client connections, and their limit
}

// Store identifies the store that holds a host's claims. Two hosts of a cluster use the same store if each finds the
// other's lease in it.
type Store struct {
	Mark  uint32 // derived from the store ID; 0 if unknown
	Lease uint16 // count of the host's live lease; 0 if none or unknown
}

// Node is a live process, as gossip describes it. Nodes are immutable, and shared between goroutines.
type Node struct {
	ID         NodeID
	Role       Role
	Draining   bool // accepts no new rooms
	Load       Load
	Gossip     string   // its gossip address, host:port
	Link       string   // its link address
	Ops        string   // its operations address
	Build      string   // its program's version
	Executable string   // tells builds of one version apart, as in version.Identity; may be empty
	Release    int      // of Limpet: N for version 0.N.x, or 0 if it is unknown
	Kinds      []string // kinds that it serves, sorted; hosts only

	Placements map[string]string // placement strategy of each kind that is not placed by load
	PerUser    []string          // its kinds that have one room per user
	Codes      []string          // its kinds that name their rooms with codes
	Labels     map[string]string // hosts only
	Routes     bool              // the host serves HTTP routes of the game

	Clients clientversion.Release // what a host's game has declared, or that of a gateway's page

	Reports uint64 // metadata updates that this process has seen; versions Load

	started uint64    // Unix milliseconds; orders the boots of one name
	since   time.Time // when it joined this process's view
}

// Before reports whether n's process started before o's, by their announced start times. IDs break ties.
func (n *Node) Before(o *Node) bool {
	return n.started < o.started || n.started == o.started && n.ID < o.ID
}

// Identity returns the identity of the node's build.
func (n *Node) Identity() version.Identity {
	return version.Identity{Name: n.Build, Executable: n.Executable}
}

// Serves reports whether the node is a host that serves a kind.
func (n *Node) Serves(kind string) bool {
	if n.Role != RoleHost {
		return false
	}
	_, ok := slices.BinarySearch(n.Kinds, kind)
	return ok
}
