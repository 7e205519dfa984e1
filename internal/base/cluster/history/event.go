// Package history records a node's events of the last day, for the admin API.
//
// It keeps several lists, each limited in bytes, so that a flood of one sort of event displaces no other: cluster
// events are rare and stay relevant, while there may be thousands of joins or lag episodes per second.
package history

import (
	"strconv"
	"time"
)

// What is the type of an event. Its values are part of the API.
type What string

// Cluster events.
const (
	NodeJoined What = "node_joined"
	NodeEnded  What = "node_ended"  // graceful shutdown
	NodeLost   What = "node_lost"   // crashed or unreachable
	Order      What = "order"       // an operator's command, described in Text
	Drain      What = "drain"       // a drain started or ended
	Restart    What = "restart"     // handover
	RoomsTaken What = "rooms_taken" // failover: a host took over the rooms of a failed host
	RoomFailed What = "room_failed" // the room's code crashed or hung
	RoomBroken What = "room_broken" // the room cannot run
	StoreAway  What = "store_away"  // the store is unreachable, or rejects writes
	StoreBack  What = "store_back"
	Secrets    What = "secrets" // key rotation

	StoreLost    What = "store_lost"    // the store has lost data
	StoreChanged What = "store_changed" // the store has restarted, or has a new primary

	ProblemBegan What = "problem_began" // a node has diagnosed lag, a slow store or growing memory; Text has the details
	ProblemEnded What = "problem_ended"
)

// Player events.
const (
	Connected    What = "connected"    // Text has the address and the client's version
	Disconnected What = "disconnected" // Text has the reason
	Joined       What = "joined"
	Resumed      What = "resumed" // on a new connection
	Refused      What = "refused" // a connection, join or resume was rejected; Text has the reason
	Moved        What = "moved"   // the member's room moved to another host
	Left         What = "left"    // the player, the room or its code ended the membership
	Kicked       What = "kicked"
	Away         What = "away" // the member disconnected, and keeps its seat for the grace period
)

// Events with measurements.
const (
	// Lag is a lag episode. With a Conn it affects that connection, with a Room the room's members, and with neither
	// all players. If a gateway recorded it, it affects only that gateway's players.
	Lag       What = "lag"
	RoundTrip What = "round_trip" // between a gateway and a client
)

// list returns the index of the list that holds the event.
func (e *Event) list() int {
	switch e.What {
	case Connected, Disconnected, Joined, Resumed, Refused, Moved, Left, Kicked, Away:
		return playerList
	case RoundTrip:
		return roundTripList
	case Lag:
		if e.Conn != "" {
			return connLagList
		}
		if e.Room != "" {
			return roomLagList
		}
	}
	return clusterList
}

// Event is one history entry. Only What is required.
type Event struct {
	Time     time.Time `json:"time"` // defaults to the time of Add
	What     What      `json:"what"`
	Node     string    `json:"node,omitempty"` // name of the affected node, if it is not the reporting node
	Room     string    `json:"room,omitempty"` // KIND/NAME
	Member   uint64    `json:"member,omitempty"`
	User     string    `json:"user,omitempty"`
	Conn     string    `json:"conn,omitempty"`     // the connection's ID, as in logs
	Operator string    `json:"operator,omitempty"` // the operator who issued the command
	Text     string    `json:"text,omitempty"`     // free-form details; may contain user input

	Cause   Cause   `json:"cause,omitempty"`    // of a Lag
	Seconds float64 `json:"seconds,omitempty"`  // length of a Lag, from Time
	Ongoing bool    `json:"ongoing,omitempty"`  // the Lag may not be over yet
	WorstMS float64 `json:"worst_ms,omitempty"` // longest delay of a Lag; longest round trip since the last RoundTrip
	RTTMS   float64 `json:"rtt_ms,omitempty"`   // of a RoundTrip: the median of the latest ones
}

// End returns when the event ended. Only lag episodes last.
func (e *Event) End() time.Time { return e.Time.Add(time.Duration(e.Seconds * float64(time.Second))) }

// Sentence describes the event in words, without its time, node and user.
func (e *Event) Sentence() string {
	more := ""
	if e.Text != "" {
		more = ": " + e.Text
	}
	as := ""
	if e.Member != 0 {
		as = " as member " + strconv.FormatUint(e.Member, 10)
	}
	switch e.What {
	case Connected:
		return "connected " + e.Text
	case Disconnected:
		return "disconnected" + more
	case Joined:
		return "joined " + e.Room + as + more
	case Resumed:
		return "resumed in " + e.Room + as + more
	case Refused:
		if e.Room != "" {
			return "was rejected from " + e.Room + more
		}
		return "was rejected" + more
	case Moved:
		return "stayed in " + e.Room + ", which " + e.Text
	case Left:
		return "left " + e.Room + more
	case Kicked:
		return "was removed from " + e.Room + more
	case Away:
		return "disconnected from " + e.Room + more
	case Lag:
		return e.lagSentence()
	case RoundTrip:
		return "had a round-trip time of " + FormatMS(e.RTTMS) + " (worst " + FormatMS(e.WorstMS) + ")"
	}
	return e.Text
}
