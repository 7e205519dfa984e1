//go:build linux

package main

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"
)

// maxSize is of a state: 64 KiB less a byte, as the raw baselines have lengths of
// 16 bits.
const maxSize = 1<<16 - 1

// plan tells what a run does: a scenario with the flags that change it.
type plan struct {
	Scenario string        `json:"scenario"`
	Clients  int           `json:"clients"`
	PerRoom  int           `json:"per_room"`
	Seats    int           `json:"seats"` // rooms that each client is in
	Rate     float64       `json:"rate"`  // inputs a second of each membership
	Tick     int           `json:"tick"`
	Size     int           `json:"size"`
	Messages int           `json:"messages"` // of a tick
	Duration time.Duration `json:"duration"`
	Slow     float64       `json:"slow"`
	Churn    float64       `json:"churn"`
	Joining  int           `json:"joining"`
	Sources  int           `json:"sources"`
	Echo     bool          `json:"echo"`     // rooms answer and don't tick
	PingPong bool          `json:"pingpong"` // each answer brings the next input
	Reliable bool          `json:"reliable"`
	Gateways int           `json:"gateways"`
	Storm    bool          `json:"storm"` // the joins are what is looked at
	Watch    bool          `json:"watch"` // note what processes hold all the while
	TLS      bool          `json:"tls"`
	Tickets  bool          `json:"tickets,omitempty"` // clients resume TLS sessions
	Store    string        `json:"store"`
	World    string        `json:"world,omitempty"` // kind of room, in place of one that sends states of Size bytes
	Pin      bool          `json:"pin"`

	Heartbeat time.Duration `json:"heartbeat,omitempty"` // of the gateway, if it pings the clients
}

// members counts the memberships.
func (p plan) members() int { return p.Clients * p.Seats }

// silent plays have no deliveries: what they are about is the joins, and what
// members cost that do nothing.
func (p plan) silent() bool { return p.Echo && !p.PingPong && p.Rate == 0 }

func (p plan) rooms() int { return max(1, (p.members()+p.PerRoom-1)/p.PerRoom) }

// play says what members and rooms do.
func (p plan) play() string {
	inputs := fmt.Sprintf("%g inputs/s each", p.Rate)
	switch {
	case p.silent():
		return "no inputs, no ticks"
	case p.PingPong:
		return "an input after each response"
	case p.Echo:
		return inputs + ", each with a response"
	}
	if p.World != "" {
		return fmt.Sprintf("%s, %d Hz", inputs, p.Tick)
	}
	return fmt.Sprintf("%s, %d x %d bytes at %d Hz", inputs, p.Messages, p.Size, p.Tick)
}

// inputName names the latency of an input.
func (p plan) inputName() string {
	if p.Echo {
		return "round trip"
	}
	return "input to state"
}

type scenario struct {
	about string
	plan  plan
}

var scenarios = map[string]scenario{
	"arena": {"rooms of 50; each member sends 20 inputs of 32 bytes per second, and receives a 256-byte state at 20 Hz",
		plan{Clients: 1000, PerRoom: 50, Rate: 20}},
	"broadcast": {"one room of 1,000 that receive a 256-byte state at 20 Hz, and send no inputs",
		plan{Clients: 1000, PerRoom: 1000}},
	"echo": {"round trips of two clients in a room that responds to each input immediately",
		plan{Clients: 2, PerRoom: 2, Echo: true, PingPong: true}},
	"idle": {"10,000 idle members in rooms of 50 that do not tick",
		plan{Clients: 10_000, PerRoom: 50, Echo: true, Sources: 4}},
	"joinstorm": {"5,000 clients that join rooms of 50 as fast as they can",
		plan{Clients: 5000, PerRoom: 50, Echo: true, Joining: 256, Sources: 4, Storm: true}},
	"churn": {"arena with 100 reconnects per second",
		plan{Clients: 1000, PerRoom: 50, Rate: 20, Churn: 100}},
	"soak": {"arena with 500 clients and 20 reconnects per second for ten minutes, which shows leaks",
		plan{Clients: 500, PerRoom: 50, Rate: 20, Churn: 20, Watch: true, Duration: 10 * time.Minute}},
	"slow": {"arena with 1% slow readers",
		plan{Clients: 1000, PerRoom: 50, Rate: 20, Slow: 0.01}},
	"bigstate": {"four rooms of 50 with a 64 KiB state at 2 Hz",
		plan{Clients: 200, PerRoom: 50, Rate: 2, Tick: 2, Size: maxSize}},
	"crowd": {"rooms of 50 moving players, whose positions are shared state",
		plan{Clients: 1000, PerRoom: 50, Rate: 20, World: "crowd"}},
	"packed-crowd": {"crowd with hand-written encoding",
		plan{Clients: 1000, PerRoom: 50, Rate: 20, World: "packed-crowd"}},
	"hands": {"one room of 1,000, each with a private number; one number changes per tick",
		plan{Clients: 1000, PerRoom: 1000, World: "hands"}},
	"shooter": {"30 players and 200 bots in a world of 4,000 x 4,000, with a view radius of 600",
		plan{Clients: 30, PerRoom: 30, Rate: 20, World: "shooter"}},
	"packed-shooter": {"shooter with hand-written encoding",
		plan{Clients: 30, PerRoom: 30, Rate: 20, World: "packed-shooter"}},
	"stands": {"one room of 1,000 that watch 50 moving bodies as shared state",
		plan{Clients: 1000, PerRoom: 1000, World: "stands"}},
	"everybody": {"broadcast, with one input per second from each member",
		plan{Clients: 1000, PerRoom: 1000, Rate: 1}},
	"manyrooms": {"20,000 rooms of one member at 1 Hz, ten rooms per connection",
		plan{Clients: 2000, PerRoom: 1, Seats: 10, Rate: 0, Tick: 1, Size: 64, Joining: 8}},
}

func scenarioNames() []string { return slices.Sorted(maps.Keys(scenarios)) }

// planned returns a scenario's plan with its defaults filled in.
func planned(name string) plan {
	p := scenarios[name].plan
	p.Scenario = name
	for v, def := range map[*int]int{&p.Seats: 1, &p.Tick: 20, &p.Size: 256, &p.Messages: 1, &p.Joining: 32, &p.Sources: 1, &p.Gateways: 1} {
		*v = cmp.Or(*v, def)
	}
	p.Duration = cmp.Or(p.Duration, 10*time.Second)
	return p
}
