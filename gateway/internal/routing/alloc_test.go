//go:build !race && linux

// The race detector has pools give things up at random.

package routing

import (
	"syscall"
	"testing"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

func TestPathDoesNotAllocate(t *testing.T) {
	p := newPath(t, 8, false)
	// The test reads for the clients. Their own goroutines could fall behind, and a queued frame does not return to its pool.
	var sockets []int
	for _, far := range p.far {
		raw, err := far.(syscall.Conn).SyscallConn()
		must(t, err)
		must(t, raw.Control(func(fd uintptr) { sockets = append(sockets, int(fd)) }))
	}
	received := make([]byte, 64<<10)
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
	for name, send := range map[string]func(){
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
		f := func() {
			send()
			for _, fd := range sockets {
				_, _ = syscall.Read(fd, received) // it does not block
			}
		}
		for range 500 {
			f()
		}
		if got := testing.AllocsPerRun(1000, f); got > 0.5 {
			t.Errorf("%s: %.2f allocations, want 0", name, got)
		}
	}
}
