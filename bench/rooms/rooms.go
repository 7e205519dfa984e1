// Package rooms has the kinds of room that the benchmark's room host serves.
package rooms

import (
	"time"

	"github.com/limpet-games/limpet/bench/state"
	api "github.com/limpet-games/limpet/rooms"
)

// Options say how states are sent.
type Options struct {
	Tick     int  // states a second
	Size     int  // of a state, in bytes
	Messages int  // that a tick's state is sent in, each of Size bytes
	Reliable bool // states are reliable messages instead of latest ones
}

// Kinds are a ticking room that broadcasts a state, "state", one that answers
// each input at once, "echo", and rooms that share their state, each beside one
// that does the same by hand, "packed-...".
func Kinds(o Options) []api.Kind {
	o.Messages = max(1, o.Messages)
	common := api.Kind{MaxMembers: 100_000, Durability: api.Checkpoint(time.Second), Grace: 5 * time.Second}
	ticking, echo := common, common
	ticking.Name, ticking.TickRate = "state", o.Tick
	ticking.New = func() api.Handler { return &stateRoom{options: o, room: state.NewRoom(o.Size)} }
	ticking.Routes = []api.Route{api.OnInput((*stateRoom).input)}
	echo.Name = "echo"
	echo.New = func() api.Handler { return &echoRoom{} }
	echo.Routes = []api.Route{api.OnInput((*echoRoom).input)}
	kinds := []api.Kind{ticking, echo, ordinaryKind()}
	for name, make := range map[string]func() api.Handler{
		"crowd":          func() api.Handler { return &crowd{} },
		"packed-crowd":   func() api.Handler { return &packedCrowd{} },
		"hands":          func() api.Handler { return &hands{} },
		"stands":         func() api.Handler { return &stands{bodies: bodies{bots: 50}} },
		"reef":           func() api.Handler { return &crowd{bodies: bodies{bots: 1200}} },
		"shooter":        func() api.Handler { return &shooter{bodies: bodies{bots: 200}} },
		"packed-shooter": func() api.Handler { return &packedShooter{bodies: bodies{bots: 200}} },
	} {
		k := common
		k.Name, k.TickRate, k.ShareRate, k.New = name, o.Tick, o.Tick, make
		k.Routes = []api.Route{api.OnJoin(world.join), api.OnInput(world.input)}
		kinds = append(kinds, k)
	}
	return kinds
}

// world is the handler of a room that shares its state, or packs it by hand.
type world interface {
	api.Handler
	join(r api.Room, m api.Member, data []byte) error
	input(r api.Room, m api.Member, data []byte) error
}

// saved is the state of either room.
type saved struct{ Seq, Inputs uint64 }

type stateRoom struct {
	options Options     `cbor:"-"`
	room    *state.Room `cbor:"-"`
	saved   saved
}

func (h *stateRoom) State() any { return &h.saved }

// Start goes on from the checkpoint. States after it are sent again, and a
// client counts them as duplicated, which is what they are.
func (h *stateRoom) Start(api.Room, api.Start) { h.room.Continue(h.saved.Seq) }

func (h *stateRoom) Leave(api.Room, api.Member, api.Reason) {}
func (h *stateRoom) input(_ api.Room, _ api.Member, data []byte) error {
	h.room.Input(data)
	h.saved.Inputs++
	return nil
}

func (h *stateRoom) Tick(r api.Room, _ time.Duration) {
	if r.Len() == 0 {
		return
	}
	for i := range h.options.Messages {
		p := h.room.Next(r.Now().UnixNano())
		if h.options.Reliable {
			r.All().Send(p)
		} else {
			r.All().Latest(uint32(i), p)
		}
	}
	h.saved.Seq = h.room.Seq()
}

type echoRoom struct{ saved saved }

func (h *echoRoom) State() any { return &h.saved }

func (h *echoRoom) Leave(api.Room, api.Member, api.Reason) {}
func (h *echoRoom) input(_ api.Room, m api.Member, data []byte) error {
	h.saved.Inputs++
	m.Ephemeral(data)
	return nil
}
