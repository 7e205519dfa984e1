//go:build !race && linux

// The race detector has pools give things up at random.

package routing

import (
	"testing"

	"github.com/limpet-games/limpet/wire"
	"github.com/limpet-games/limpet/wire/peer"
)

func TestPathDoesNotAllocate(t *testing.T) {
	p := newPath(t, 8, true)
	out := p.output(256)
	acks := peer.AppendAcksHead(nil, p.route.handle, 10)
	for i := range p.clients {
		acks = peer.MemberAck{Member: wire.MemberID(i + 1), Applied: 1}.Append(acks)
	}
	state := wire.State{Handle: p.route.handle, Version: 1, Body: make([]byte, 256)}
	shown := state.Append(peer.AppendOutputHead(nil, p.route.handle, 10, peer.ToAll, nil))
	for _, s := range p.route.live {
		s.synced = new(clientState)
	}
	for name, f := range map[string]func(){
		"a tick of 8 members": func() {
			p.router.onOutput(p.link, out)
			p.router.onAcks(p.link, acks)
			p.route.host.batch.Flush()
		},
		"state of 8 members": func() {
			p.router.onOutput(p.link, shown)
			p.route.host.batch.Flush()
		},
	} {
		for range 500 {
			f()
		}
		if got := testing.AllocsPerRun(1000, f); got > 0.5 {
			t.Errorf("%s: %.2f allocations, want 0", name, got)
		}
	}
}
