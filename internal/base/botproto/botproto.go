// Package botproto defines the protocol between limpet load and a game's bot program. The program reads one Order as a
// line of JSON, and writes a Report every second. The two sides may be of different Limpet versions, so fields are only
// ever added.
package botproto

import (
	"time"

	"github.com/limpet-games/limpet/wire"
)

// Flag is the command-line flag that makes a bot program read an Order.
const Flag = "crew"

// Order describes a load test. The bots leave when its time is up or the program's standard input is closed.
type Order struct {
	Gateways []string      `json:"gateways"`
	Tokens   []string      `json:"tokens,omitempty"` // assigned to the bots round-robin
	Bots     int           `json:"bots"`
	Ramp     time.Duration `json:"ramp"`               // period over which the bots join
	Rest     time.Duration `json:"rest,omitempty"`     // after the ramp, before the measurement
	For      time.Duration `json:"for"`                // duration of the measurement; 0 means until standard input is closed
	Room     string        `json:"room,omitempty"`     // a single room for all bots
	PerRoom  int           `json:"per_room,omitempty"` // bots per room, in a series of rooms
	Filter   wire.Filter   `json:"filter"`             // matchmaking filter, used if neither Room nor PerRoom is set
}

// Report holds the bots' measurements.
type Report struct {
	At      float64        `json:"at"`      // seconds since the start
	Playing int            `json:"playing"` // bots currently in a room
	Settled bool           `json:"settled"` // the bots have joined, and Total is accumulating
	Last    Figures        `json:"last"`    // since the previous report
	Total   Figures        `json:"total"`
	Errors  map[string]int `json:"errors,omitempty"` // counts by error text, since the start
	CPUs    float64        `json:"cpus"`             // CPUs available to the bots
	Done    bool           `json:"done,omitempty"`   // this is the last report

	// Waiting is the number of bots that have had no response from the cluster for 1 s, or for 3 s in the last report.
	Waiting int `json:"waiting,omitempty"`
	// KeptOut counts the bots that never joined a room, by their last error. Only the last report has it.
	KeptOut map[string]int `json:"kept_out,omitempty"`
}

// Figures are the measurements of one period.
// "limpet load --json" prints those of the whole run as "total". Up and Down include the overhead of WebSocket and TLS.
type Figures struct {
	Seconds float64 `json:"seconds"`
	Played  float64 `json:"played"` // seconds, summed over all bots

	Latency  Times `json:"latency"`  // from an input to the state that shows it; includes Requests
	Lateness Times `json:"lateness"` // state lag, relative to the fastest state of the same room
	Gaps     Times `json:"gaps"`     // between two states
	Joins    Times `json:"joins"`    // from the join attempt to the first state
	Timers   Times `json:"timers"`   // timer lag in the bot program
	Silence  Times `json:"silence"`  // waits of 1 s or more for any response from the cluster

	InputLatency     Times `json:"input_latency"`     // Latency without Requests
	Requests         Times `json:"requests"`          // from a request to its response
	Transfers        Times `json:"transfers"`         // from the input or request that causes one to the next room's first state
	UnaskedTransfers Times `json:"unasked_transfers"` // from the redirect to that state, if no input caused the transfer

	Silent     float64 `json:"silent"`     // seconds of such waits, summed over all bots
	Unanswered uint64  `json:"unanswered"` // inputs without a response; Latency includes the time spent waiting for them

	Up       uint64  `json:"up"` // bytes, summed over all bots
	Down     uint64  `json:"down"`
	Inputs   uint64  `json:"inputs"`
	States   uint64  `json:"states"`
	Messages uint64  `json:"messages"`
	Dropped  uint64  `json:"dropped"` // connections
	Resumed  uint64  `json:"resumed"`
	Rewound  uint64  `json:"rewound"` // restores from a checkpoint, counted once per member
	Missed   uint64  `json:"missed"`  // gaps in the messages
	Errors   uint64  `json:"errors"`
	CPU      float64 `json:"cpu"` // CPU seconds used by the bot program
}

// Times summarizes a distribution of durations, in milliseconds.
type Times struct {
	Count int64   `json:"count"`
	P50   float64 `json:"p50"`
	P95   float64 `json:"p95"`
	P99   float64 `json:"p99"`
	Max   float64 `json:"max"`
}
