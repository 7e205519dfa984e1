package api

import (
	"math"
	"time"
)

// Cost is what a room, or all rooms of a kind on a host, cost over the last 5 to 10 seconds. Times are elapsed time, so
// they include sleeping and waiting for the CPU in the middle of a call.
type Cost struct {
	// CPU is the time spent in the game's code and on encoding and sending, in percent of one core.
	CPU float64 `json:"cpu_percent"`
	// Code is the part of CPU that is spent in the game's code, in percent of one core.
	Code float64 `json:"code_percent"`
	// TickMS is the time that CPU counts, per tick that ran. It is 0 without ticks. For a kind it is the mean of
	// its rooms that tick.
	TickMS float64 `json:"tick_ms"`
	// LagMS is how long a room is unresponsive around a random moment, because it works or waits for the CPU. For a
	// kind, this and Skipped are the means of its rooms.
	LagMS float64 `json:"lag_ms"`
	// Skipped is the percentage of ticks that were skipped.
	Skipped float64 `json:"skipped_percent"`
	// StateBytes is the uncompressed size of the last checkpoint. It is 0 for kinds without durability.
	StateBytes int64 `json:"state_bytes"`
	// Sent is the output to clients, in bytes per second. A broadcast counts for each recipient.
	Sent float64 `json:"sent_bytes_per_second"`
}

// Rounded returns c without the digits that mean nothing.
func (c Cost) Rounded() Cost {
	for _, v := range []*float64{&c.CPU, &c.Code, &c.TickMS, &c.LagMS, &c.Skipped} {
		*v = math.Round(*v*100) / 100
	}
	c.Sent = math.Round(c.Sent)
	return c
}

// KindCost is what the rooms of one kind cost a host.
type KindCost struct {
	Kind    string `json:"kind"`
	Rooms   int    `json:"rooms"`
	Members int    `json:"members"`
	Cost    Cost   `json:"cost"`
	// Costliest is the room with the highest Cost.CPU, as KIND/NAME, and CostliestCPU is that value.
	Costliest    string  `json:"costliest,omitempty"`
	CostliestCPU float64 `json:"costliest_cpu_percent,omitempty"`
	Fullest      int     `json:"fullest,omitempty"` // the most members in one room
}

// Fullest returns the most members in a room of a host or of its isolated kinds. kind may be empty, for all kinds.
func (o *Overview) Fullest(host, kind string) (members int) {
	for _, n := range o.Hosts {
		for _, k := range n.Costs {
			if (n.Name == host || n.Name == host+"~"+k.Kind) && (kind == "" || k.Kind == kind) {
				members = max(members, k.Fullest, k.Members/max(1, k.Rooms))
			}
		}
	}
	return members
}

// Usage is a process's use of its machine.
type Usage struct {
	MemoryBytes int64   `json:"memory_bytes"`       // without garbage
	MemoryLimit int64   `json:"memory_limit_bytes"` // --memory, or the container's or machine's; 0 if unknown
	CPU         float64 `json:"cpu_percent"`        // of all Cores, over the last few seconds
	Cores       int     `json:"cores"`              // GOMAXPROCS
}

// NewBuild says that a problem began shortly after a node started to run a new build.
type NewBuild struct {
	Build    string    `json:"build"`
	Previous string    `json:"previous,omitempty"` // empty if unknown
	Since    time.Time `json:"since"`              // when the node started to run Build
	// Restarted is set if the node did not get Build in a restart in place, and so has not kept the previous one.
	Restarted bool `json:"restarted,omitempty"`
}
