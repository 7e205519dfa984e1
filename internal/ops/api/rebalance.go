package api

import (
	"github.com/limpet-games/limpet/wire"
)

// BalanceOrder commands a host to migrate rooms to less loaded hosts. A zero rate selects the host's default.
type BalanceOrder struct {
	DryRun bool    `json:"dry_run,omitempty"` // only report what would migrate
	Stop   bool    `json:"stop,omitempty"`    // stop the rebalance in progress
	Rate   float64 `json:"rate,omitempty"`    // rooms per second and host
	Recent bool    `json:"recent,omitempty"`  // also migrate rooms that have migrated in the last minute
}

// BalanceAnswer collects the hosts' rebalancing statuses.
type BalanceAnswer struct {
	Hosts    []Relayed[BalanceStatus] `json:"hosts"`
	Asked    int                      `json:"asked"`
	Answered int                      `json:"answered"`
	Missing  []Unreached              `json:"missing"`
}

// The states of rebalancing.
const (
	BalanceIdle    = "idle"    // the host monitors its load, or waits for a command
	BalanceRunning = "running" // rooms are migrating until the host is close to the mean
)

// BalanceStatus compares a host's load with the other hosts', and describes its current or last rebalance.
type BalanceStatus struct {
	Host     string        `json:"host"`
	State    string        `json:"state"`
	Policy   bool          `json:"policy"` // automatic rebalancing is enabled
	Load     int           `json:"load"`   // rooms and members; higher when CPU or memory is short
	Mean     int           `json:"mean"`   // of the hosts that serve its kinds
	Hosts    int           `json:"hosts"`
	Moved    int           `json:"moved"` // by the current or last rebalance
	Failures int           `json:"failures"`
	Pause    Pauses        `json:"pause_ms"`
	Ended    string        `json:"ended,omitempty"` // why the last rebalance ended
	Moves    []PlannedMove `json:"moves"`           // the first 100 migrations that it would start now
	MovesAll int           `json:"moves_all"`
}

// PlannedMove is a migration that a rebalance would perform.
type PlannedMove struct {
	Room wire.RoomID `json:"room"`
	To   string      `json:"to"`
}
