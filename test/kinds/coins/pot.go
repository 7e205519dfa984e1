package coins

import (
	"strings"

	"github.com/limpet-games/limpet/rooms"
)

// pot collects a few payments, and closes while it handles the last. It gives its coins to the last payer, in that
// event or in Stop.
type pot struct {
	rooms.Base
	state PotState
}

func (p *pot) State() any { return &p.state }

func (p *pot) Receive(r rooms.Room, from string, data []byte) ([]byte, error) {
	m := decode(data)
	if m.isDeferred() && m.n%2 == 0 { // it fails when the pot closes
		rooms.Defer(r)
		return nil, nil
	}
	if m.verb = strings.TrimSuffix(m.verb, "-later"); m.verb != refuse {
		p.state.Coins, p.state.Heir = p.state.Coins+m.coins, from
	}
	if m.verb == poison {
		panic("poisoned payment")
	}
	if r.Rand().IntN(4) == 0 {
		p.close(r)
	}
	return respond(r, m)
}

func (p *pot) Command(r rooms.Room, _ []byte) ([]byte, error) {
	p.close(r)
	return nil, nil
}

func (p *pot) close(r rooms.Room) {
	p.state.Closed = true
	if r.Close("full"); r.Rand().IntN(2) == 0 {
		p.Stop(r)
	}
}

func (p *pot) Stop(r rooms.Room) {
	if s := &p.state; s.Closed && s.Heir != "" {
		if err := rooms.Send(r, s.Heir, payment{verb: gift, coins: s.Coins}.encode()); err != nil {
			panic(err)
		}
		s.Heir = ""
	}
}
