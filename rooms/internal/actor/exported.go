package actor

import (
	"encoding/json"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/creator"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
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

// ExportRuntime returns the room's Runtime as JSON.
func (r *Room) ExportRuntime() json.RawMessage {
	s := saved{Timers: r.timers, Labels: r.labels, Locked: r.locked, Private: r.private, Seating: r.seating.get()}
	for _, m := range r.order {
		if !m.gone {
			s.Members = append(s.Members, savedMember{ID: m.id, User: m.identity.user})
		}
	}
	return s.exportRuntime(r.now)
}

// ExportRuntime returns the Runtime of a draft from ReadDraft as JSON. at is the time of its checkpoint.
func (d *Draft) ExportRuntime(at time.Time) json.RawMessage { return d.from.exportRuntime(at) }

func (s *saved) exportRuntime(at time.Time) json.RawMessage {
	x := Runtime{
		Time: at.UTC(), Labels: s.Labels, Locked: s.Locked, Private: s.Private,
		Seats: s.Seating.Max, Tickets: s.Seating.Access == creator.Ticketed,
		Members: map[wire.MemberID]string{}, Timers: map[string]time.Time{}, Alarms: map[string]time.Time{},
	}
	for _, m := range s.Members {
		x.Members[m.ID] = m.User
	}
	for _, t := range s.Timers {
		if due := time.Unix(0, t.Due).UTC(); t.alarm {
			x.Alarms[t.Name] = due
		} else {
			x.Timers[t.Name] = due
		}
	}
	b, _ := json.Marshal(x) // it fails only for times after the year 9999
	return b
}

// Export is a room that any build has exported.
type Export struct {
	State   any // in the form of package document
	Version uint32
	Runtime Runtime
}

// Checkpoint returns the body of a checkpoint in the kind's state version, as if the room had been unloaded. The state
// is read and upgraded like a stored one, and lost names what this build has no place for.
func (e Export) Checkpoint(k *rooms.Kind, seed uint64) (body []byte, lost Losses, err error) {
	defer catch(&err)
	state := savedState{document: e.State, marks: &codec.Marks{}}
	d, unread, err := draftOf(k, state, e.Version)
	if err != nil {
		return nil, nil, err
	}
	lost.add(k, unread...)
	if d.game.state == nil && state.hasData() {
		lost.add(k, stateName)
	}
	if len(e.Runtime.Alarms) > 0 && !is[rooms.Timed](d.game.handler) {
		lost.add(k, "alarms")
	}
	s := e.Runtime.saved()
	s.Rand, _ = rand.NewPCG(seed, seedStream).MarshalBinary() // never fails
	if body, err = encMode.Marshal(s); err == nil && d.game.state != nil {
		body, err = d.Into(body)
	}
	return body, lost, err
}

func (x Runtime) saved() *saved {
	s := &saved{Format: extendedFormat, Stopped: true, Labels: x.Labels, Locked: x.Locked, Private: x.Private}
	if s.Seating.Max = x.Seats; x.Tickets {
		s.Seating.Access = creator.Ticketed
	}
	for _, id := range slices.Sorted(maps.Keys(x.Members)) {
		s.Members = append(s.Members, savedMember{ID: id, User: x.Members[id], Gen: 1, Instance: make([]byte, len(wire.Instance{}))})
	}
	for name, due := range x.Timers {
		s.Timers = append(s.Timers, timer{Name: name, Due: due.UnixNano()})
	}
	for name, due := range x.Alarms {
		s.Alarms = append(s.Alarms, len(s.Timers))
		s.Timers = append(s.Timers, timer{Name: name, Due: due.UnixNano()})
	}
	return s
}
