package api

import (
	"encoding/json"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/wire"
)

// RoomName is a request that only names a room.
type RoomName struct {
	Room string `json:"room"` // KIND/NAME
}

// RoomOrder is a command for one room.
type RoomOrder struct {
	Room   string `json:"room"`             // KIND/NAME
	Member uint64 `json:"member,omitempty"` // the member to kick, or whose view to show
	Reason string `json:"reason,omitempty"` // shown to players
	Change string `json:"change,omitempty"` // in the response to a close that can be undone, its ID
}

// CallsOrder selects failed calls of a room.
type CallsOrder struct {
	Room string `json:"room"`           // KIND/NAME
	Call uint64 `json:"call,omitempty"` // 0 for all
}

// FailedCalls lists the calls of a room's handler that wait for a retry, oldest first.
type FailedCalls struct {
	Calls []FailedCall `json:"calls"`
}

// FailedCall is a call of a timer, a reply, a task's result or a transfer's outcome that has failed, or a message
// whose failure the room has no route for.
type FailedCall struct {
	ID       uint64    `json:"id"`
	Method   string    `json:"method"`
	Name     string    `json:"name"` // of the timer or the task, or the other room
	Since    time.Time `json:"since"`
	Failures int       `json:"failures"`       // 0 if it is kept without a try, because others have just failed
	Retry    time.Time `json:"retry,omitzero"` // zero if the call waits for an operator
	// Outcome says how the message of a Send has failed.
	Outcome string `json:"outcome,omitempty"`
	// Unreadable says why the call waits for another build, if it does.
	Unreadable string `json:"unreadable,omitempty"`
}

// RoomAnswer describes a room's current state and its recent activations.
type RoomAnswer struct {
	Room        *Relayed[RoomDetail] `json:"room"`             // nil if the room is not live
	Broken      *BrokenReport        `json:"broken,omitempty"` // why it cannot run
	Activations []Activation         `json:"tenures"`          // newest first
	Hosts       Completeness         `json:"hosts"`            // the hosts that reported activations
	Why         string               `json:"why,omitempty"`    // a sentence on why the room is where it is
}

// RoomInfo summarizes a live room. Ages are in seconds.
type RoomInfo struct {
	Room        wire.RoomID       `json:"room"`
	Host        directory.NodeID  `json:"host"`
	Epoch       wire.Epoch        `json:"epoch"`
	Incarnation wire.Incarnation  `json:"incarnation"`
	Members     int               `json:"members"`
	Max         int               `json:"max"`
	Connected   int               `json:"connected"`
	Spectators  int               `json:"spectators,omitempty"`
	Open        bool              `json:"open"`
	Lasting     bool              `json:"lasting,omitempty"` // it runs without members, and again after a crash
	Labels      map[string]string `json:"labels,omitempty"`
	Age         float64           `json:"age"`     // of this instance
	Saves       uint64            `json:"saves"`   // checkpoints of all instances
	Unsaved     float64           `json:"unsaved"` // age of the oldest change that is not durable
}

// RoomDetail describes a live room and its members.
type RoomDetail struct {
	RoomInfo
	Inputs   uint64             `json:"inputs"`
	Ticks    uint64             `json:"ticks"`
	Skipped  uint64             `json:"skipped"`
	Lateness float64            `json:"lateness_ms"`
	Waiting  int                `json:"waiting"`
	Numbers  map[string]float64 `json:"numbers,omitempty"`
	Roll     []MemberInfo       `json:"roll"` // the first 500 members
	Build    string             `json:"build"`
	Outbox   int                `json:"outbox,omitempty"`   // messages to other rooms that have no outcome yet
	Deferred int                `json:"deferred,omitempty"` // responses that it has postponed
	Backlogs []Backlog          `json:"backlogs,omitempty"` // the 50 that have stalled longest
	Messages []MessageStep      `json:"messages,omitempty"` // the latest 16 of this instance, oldest first
	Alarm    time.Time          `json:"alarm,omitzero"`     // the earliest
	Cost     Cost               `json:"cost,omitzero"`
	Failed   []FailedCall       `json:"failed_calls,omitempty"` // the oldest 50
}

// MessageStep is something that happened to a message between a room and another one.
type MessageStep struct {
	N    uint64      `json:"n"`    // counts from 1 in each instance
	Step string      `json:"step"` // received; or, for the room's own: sent, deferred, replied, refused or failed
	Room wire.RoomID `json:"room"` // the other room
	Type string      `json:"type"` // "" for raw bytes
}

// Backlog describes what a room is waiting for from another room.
type Backlog struct {
	Room     wire.RoomID `json:"room"`
	Pending  int         `json:"pending"`  // messages that it has not acknowledged
	Deferred int         `json:"deferred"` // messages whose replies it has postponed
	Stalled  float64     `json:"stalled"`  // seconds without progress
	Why      string      `json:"why"`
}

// MemberInfo describes a member of a room.
type MemberInfo struct {
	ID         wire.MemberID   `json:"id"`
	User       string          `json:"user"`
	Generation wire.Generation `json:"generation"`
	Applied    wire.Input      `json:"applied"` // its last applied input
	Durable    wire.Input      `json:"durable"`
	Connected  bool            `json:"connected"`
	Away       float64         `json:"away"` // seconds since its connection was lost
}

// Activation is the period in which one instance of a room ran on a host.
type Activation struct {
	Room        wire.RoomID      `json:"room"`
	Host        string           `json:"host"`
	Epoch       wire.Epoch       `json:"epoch"`
	Incarnation wire.Incarnation `json:"incarnation"`
	Began       time.Time        `json:"began"`
	How         string           `json:"how"`            // created, restored, moved, reclaimed
	Age         float64          `json:"age,omitempty"`  // age of the restored checkpoint, in seconds
	Ended       time.Time        `json:"ended,omitzero"` // zero while it runs
	Why         string           `json:"why,omitempty"`  // why it ended, as in limpet_room_endings_total
}

// MemberName is a request that names a member of a room.
type MemberName struct {
	Room   string `json:"room"`          // KIND/NAME
	Member uint64 `json:"member,string"` // as in RoomDetail.Roll
}

// RoomState is a room's shared state.
type RoomState struct {
	Room   string          `json:"room"`
	Member uint64          `json:"member,omitempty"` // the member whose view this is; 0 for the state that all see
	State  json.RawMessage `json:"state"`            // null if the room has no shared state
	// Sent is the number of bytes that this instance of the room has sent to gateways.
	Sent uint64 `json:"sent"`
	// Fields has each field's share of Sent, largest first. The rest is messages and overhead.
	Fields []FieldShare `json:"fields"`
}

// FieldShare is the estimated share of a room's outgoing bytes that one field of its shared state causes.
type FieldShare struct {
	Field string  `json:"field"` // a path such as players.x; "" for bytes that belong to no field
	Share float64 `json:"share"` // 0 to 1
}

// ShownState is a RoomState in the form in which the room's host returns it.
type ShownState struct {
	State  []byte       `json:"state"` // encoded as for clients
	Sent   uint64       `json:"sent"`
	Fields []FieldShare `json:"fields"`
	Epoch  wire.Epoch   `json:"epoch,omitempty"` // of the instance that responded
}
