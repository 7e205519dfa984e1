package checkpoint

import (
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/actor/creator"
	"github.com/limpet-games/limpet/wire"
)

// Runtime is what an export has of a room besides the game's state, so that a test can continue the room. It leaves out
// work in progress, such as messages, tasks and transfers.
type Runtime struct {
	Time    time.Time                `json:"time"`
	Members map[wire.MemberID]string `json:"members,omitempty"` // their users
	Timers  map[string]time.Time     `json:"timers,omitempty"`
	Alarms  map[string]time.Time     `json:"alarms,omitempty"`
	Labels  map[string]string        `json:"labels,omitempty"`
	Locked  bool                     `json:"locked,omitempty"`
	Private bool                     `json:"private,omitempty"`
	Seats   int                      `json:"seats,omitempty"`   // 0 for those of the kind
	Tickets bool                     `json:"tickets,omitempty"` // it is for ticket holders
}

// ExportRuntime returns the Runtime in s as JSON. at is the time of the checkpoint.
func (s *Body) ExportRuntime(at time.Time) json.RawMessage {
	x := Runtime{
		Time: at.UTC(), Labels: s.Labels, Locked: s.Locked, Private: s.Private,
		Seats: s.Seating.Max, Tickets: s.Seating.Access == creator.Ticketed,
		Members: map[wire.MemberID]string{}, Timers: map[string]time.Time{}, Alarms: map[string]time.Time{},
	}
	for _, m := range s.Members {
		x.Members[m.ID] = m.User
	}
	for _, t := range s.Timers {
		if due := time.Unix(0, t.Due).UTC(); t.Alarm {
			x.Alarms[t.Name] = due
		} else {
			x.Timers[t.Name] = due
		}
	}
	b, _ := json.Marshal(x) // it fails only for times after the year 9999
	return b
}

// Body returns a checkpoint that has only x, as if its room had been unloaded.
func (x Runtime) Body() *Body {
	s := &Body{Format: ExtendedFormat, Stopped: true, Labels: x.Labels, Locked: x.Locked, Private: x.Private}
	s.Seating.Max = x.Seats
	if x.Tickets {
		s.Seating.Access = creator.Ticketed
	}
	for _, id := range slices.Sorted(maps.Keys(x.Members)) {
		s.Members = append(s.Members, Member{ID: id, User: x.Members[id], Gen: 1, Instance: make([]byte, len(wire.Instance{}))})
	}
	for name, due := range x.Timers {
		s.Timers = append(s.Timers, Timer{Name: name, Due: due.UnixNano()})
	}
	for name, due := range x.Alarms {
		s.Alarms = append(s.Alarms, len(s.Timers))
		s.Timers = append(s.Timers, Timer{Name: name, Due: due.UnixNano()})
	}
	return s
}
