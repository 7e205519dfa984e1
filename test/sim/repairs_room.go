package sim

import (
	"maps"
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

type (
	// Tender is a command that offers gold to another stall, and the message that carries it.
	Tender struct {
		To   string
		Gold int
	}
	// Haggle is a command that accepts or declines all offers that a stall holds.
	Haggle struct{ Accept bool }
	// Repaint is a command that changes a stall's sign.
	Repaint struct{ Sign string }
	// Overcharge is a command that takes gems, as the bug of whichever build runs the stall. It responds with that build.
	Overcharge struct{}
)

const stallGold = 1000 // in a new stall

type stallState struct {
	Gold   int
	Open   int                      // own offers without an outcome
	Held   map[rooms.ResponseID]int // the offers of others
	Grants map[string]int           // gold that an operator has added; only operators change this
	Sign   string
	Gems   int // 0, less what bugs have taken and operators have not restored
}

// marketStall is a user's room that trades by offers, like the profile of the world template.
type marketStall struct {
	rooms.Base
	host  *process `cbor:"-"`
	state stallState
}

func (m *marketStall) State() any { return &m.state }

func (m *marketStall) tender(r rooms.Room, t Tender) (any, error) {
	if err := rooms.Send(r, t.To, t); err != nil {
		return nil, err
	}
	m.state.Gold -= t.Gold
	m.state.Open++
	return nil, nil
}

func (m *marketStall) hold(r rooms.Room, _ string, t Tender) (any, error) {
	m.state.Held[rooms.Defer(r)] = t.Gold
	return nil, nil
}

func (m *marketStall) haggle(r rooms.Room, h Haggle) (any, error) {
	for _, id := range slices.Sorted(maps.Keys(m.state.Held)) {
		if !h.Accept {
			_ = rooms.Respond(r, id, nil, rooms.Refuse("declined")) // fails if a close has declined it
		} else if rooms.Respond(r, id, nil, nil) == nil {
			m.state.Gold += m.state.Held[id]
		}
	}
	clear(m.state.Held)
	return m.state, nil
}

func (m *marketStall) settle(_ rooms.Room, _ string, t Tender, _ any, err error) {
	m.state.Open--
	if err != nil {
		m.state.Gold += t.Gold
	}
}

func (m *marketStall) repaint(_ rooms.Room, p Repaint) (any, error) {
	m.state.Sign = p.Sign
	return nil, nil
}

func (m *marketStall) overcharge(rooms.Room, Overcharge) (string, error) {
	m.state.Gems -= 10
	return m.host.buildName, nil
}

func (m *marketStall) audit(rooms.Room, Audit) (any, error) { return m.state, nil }

func stallKind(p *process, name string, d rooms.Durability) rooms.Kind {
	return rooms.Kind{Name: name, Durability: d, PerUser: true, EmptyAfter: time.Second,
		New: func() rooms.Handler {
			return &marketStall{host: p, state: stallState{Gold: stallGold, Held: map[rooms.ResponseID]int{}, Grants: map[string]int{}}}
		},
		Routes: []rooms.Route{
			rooms.OnCommand((*marketStall).tender), rooms.OnCommand((*marketStall).haggle), rooms.OnCommand((*marketStall).repaint),
			rooms.OnCommand((*marketStall).audit), rooms.OnMessage((*marketStall).hold), rooms.OnReply((*marketStall).settle),
			rooms.OnCommand((*marketStall).overcharge),
		}}
}
