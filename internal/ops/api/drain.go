package api

import "github.com/limpet-games/limpet/wire"

// DrainRequest selects a host and the options of its drain.
type DrainRequest struct {
	Host string `json:"host"`
	DrainOrder
}

// DrainOrder commands a host to migrate all of its rooms. Zero values select the host's defaults.
type DrainOrder struct {
	DryRun   bool    `json:"dry_run,omitempty"`
	Deadline float64 `json:"deadline,omitempty"` // seconds
	Patience float64 `json:"patience,omitempty"` // seconds for which a room's code may defer its migration
	Rate     float64 `json:"rate,omitempty"`     // rooms per second
	AtOnce   int     `json:"at_once,omitempty"`
	Pause    float64 `json:"pause,omitempty"` // seconds; longer pauses reduce the number of concurrent migrations
}

// DrainAnswer holds the plan of a drain and, unless it was a dry run, its status.
type DrainAnswer struct {
	Plan  Plan         `json:"plan"`
	Drain *DrainStatus `json:"drain,omitempty"`
}

// Plan lists the host to which a drain would migrate each room.
type Plan struct {
	Host     string        `json:"host"`
	Rooms    int           `json:"rooms"`
	Members  int           `json:"members"`
	Fits     bool          `json:"fits"`
	Targets  []PlanTarget  `json:"targets"`
	Unplaced []wire.RoomID `json:"unplaced"` // rooms that no host accepts; the first 100
}

// PlanTarget is one host's part of a plan.
type PlanTarget struct {
	Host  string        `json:"host"`
	Free  int           `json:"free"` // remaining capacity, in rooms
	Rooms []wire.RoomID `json:"rooms"`
}

// The states of a drain.
const (
	DrainNone      = "serving"   // the host is not draining
	DrainRunning   = "draining"  // rooms are migrating
	DrainDone      = "drained"   // the host is empty and accepts no rooms
	DrainCancelled = "cancelled" // the host accepts rooms again
	DrainFailed    = "failed"    // some rooms remain; the host accepts no new ones
)

// DrainStatus describes the progress of a drain. Times are in seconds.
type DrainStatus struct {
	Host     string    `json:"host"`
	State    string    `json:"state"`
	Error    string    `json:"error,omitempty"`
	Total    int       `json:"total"` // rooms on the host at the start, plus those that arrived since
	Left     int       `json:"left"`
	Moved    int       `json:"moved"`
	Failures int       `json:"failures"` // failed migration attempts
	Elapsed  float64   `json:"elapsed"`
	Deadline float64   `json:"deadline"` // from the start
	Rate     float64   `json:"rate"`     // rooms per second so far
	ETA      float64   `json:"eta"`      // at that rate; -1 if unknown
	Pause    Pauses    `json:"pause_ms"`
	Waits    string    `json:"waits,omitempty"` // what blocks the whole drain, if anything
	Blockers []Blocker `json:"blockers"`        // the first rooms that could not be migrated yet
}

// Pauses summarizes how long rooms paused during migration, in milliseconds.
type Pauses struct {
	P50 float64 `json:"p50"`
	P99 float64 `json:"p99"`
	Max float64 `json:"max"`
}

// Blocker is a room that could not be migrated yet.
type Blocker struct {
	Room  wire.RoomID `json:"room"`
	Tries int         `json:"tries"`
	Error string      `json:"error"`
}
