package actor

import (
	"fmt"
	"strconv"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/state/statesync"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// guest is a client that follows what docs/reference/protocol.md says of shared state, with its session at a gateway.
type guest struct {
	w    *fair
	id   wire.MemberID
	gen  wire.Generation
	in   bool // it was told that it has joined
	next wire.Input
	at   wire.Position
	port *stall
	live bool // it was attached
	wait []func()

	// The session's account of state.
	full  bool // its socket takes nothing
	skips bool // changes are left out until a state catches up
	asks  bool // for that, when the socket has taken all

	// The client's.
	client  statesync.Client
	body    []byte
	open    bool
	owed    bool
	held    []int
	version wire.Version
	clock   int // of the state that it shows; -1 for none
}

func (g *guest) who() peer.Who {
	return peer.Who{Handle: g.port.handle, Member: g.id, Generation: g.gen}
}

func (g *guest) attached(a wire.Attach) {
	if !a.Shares {
		g.w.t.Fatalf("member %d is not told that the room shares", g.id)
	}
	g.live, g.skips, g.asks, g.full = true, true, false, false
	g.wait = append(g.wait, func() {
		g.in, g.next = true, a.Applied+1
		if a.Epoch != g.at.Epoch {
			g.version = 0
		}
		if a.How != wire.HowResumed {
			g.at, g.held = wire.Position{Epoch: a.Epoch, Seq: a.Seq}, nil
		}
		if a.How == wire.HowRewound || a.How == wire.HowJoined {
			g.clock = -1
		}
		g.at.Epoch, g.owed, g.body, g.open = a.Epoch, true, nil, false
	})
}

// frame takes what the gateway is to pass on.
func (g *guest) frame(frame []byte, sees map[rooms.MemberID]string) {
	switch wire.TypeOf(frame) {
	case wire.TypeMessage:
		f, err := wire.DecodeMessage(frame)
		g.w.must(err)
		g.wait = append(g.wait, func() { g.message(f) })
	case wire.TypeState:
		f, err := wire.DecodeState(frame)
		g.w.must(err)
		catches := f.Flags&wire.StateCatchesUp != 0
		if !catches && g.full && !g.skips && !g.open {
			g.skips, g.asks = true, true
			g.wait = append(g.wait, func() { g.owed, g.body = true, nil })
		}
		if catches {
			g.skips, g.asks = false, false
		}
		if !g.skips {
			g.open = f.Flags&wire.StateMore != 0
			g.wait = append(g.wait, func() { g.state(f, sees[rooms.MemberID(g.id)]) })
		}
	}
}

// state takes up a piece of state; sees is what the room showed the member then.
func (g *guest) state(f wire.State, sees string) {
	if g.owed && f.Flags&wire.StateCatchesUp == 0 {
		return
	}
	if g.body = append(g.body, f.Body...); f.Flags&wire.StateMore != 0 {
		return
	}
	err := g.client.Take(g.body)
	g.body, g.owed = nil, false
	tree := g.client.Tree()
	if got := fmt.Sprint(tree); err != nil || sees != "" && got != sees { // one who is gone sees nothing that we knew
		g.w.t.Fatalf("member %d has %v\n%s, was shown\n%s", g.id, err, got, sees)
	}
	clock := int(tree["clock"].(float64))
	if clock < g.clock {
		g.w.t.Fatalf("member %d went back from %d to %d", g.id, g.clock, clock)
	}
	if f.Version <= g.version {
		g.w.t.Fatalf("member %d has version %d after %d", g.id, f.Version, g.version)
	}
	g.clock, g.version = clock, f.Version
	g.w.states++
	for _, said := range g.held {
		g.heard(said)
	}
	g.held = nil
}

func (g *guest) message(f wire.Message) {
	g.at.Seq = f.Seq
	said, err := strconv.Atoi(string(f.Payload))
	g.w.must(err)
	if g.owed {
		g.held = append(g.held, said)
		return
	}
	g.heard(said)
}

// heard checks that a message comes when the state that its call made is there.
func (g *guest) heard(said int) {
	if said > g.clock {
		g.w.t.Fatalf("member %d hears of %d and shows %d", g.id, said, g.clock)
	}
	g.w.heard++
}

// read has the client take n things that wait for it.
func (g *guest) read(n int) {
	for ; n > 0 && len(g.wait) > 0; n-- {
		do := g.wait[0]
		g.wait = g.wait[1:]
		do()
	}
	if len(g.wait) == 0 {
		if g.full = false; g.asks && g.live {
			g.asks = false
			g.w.room.Behind(g.w.now, g.port, g.who())
		}
	}
}

func (g *guest) lose() { g.port, g.live, g.wait = nil, false, nil }
