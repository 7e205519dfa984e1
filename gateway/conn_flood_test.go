package gateway

import (
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

// A client that does not know its pace sends what it has kept in one go. That is
// read slowly, and to the end, however little time a flood has.
func TestBacklogIsNoFlood(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		n, h := start(t, limits(func(l *Limits) { l.Frames, l.FloodAfter = 300, time.Nanosecond })), startHost(t, "h#1")
		n.dir.put(h.at(room, 10))
		p := n.connect()
		j, _ := p.join(h, 10)
		var backlog []byte
		for i := range wire.Input(keptInputs) {
			backlog = append(backlog, clientFrame(finBinary, input{Handle: j.Handle, N: i + 1, Payload: []byte("x")}.Append(nil))...)
		}
		if _, err := p.ws.NetConn().Write(backlog); err != nil {
			t.Fatal(err)
		}
		for i := range wire.Input(keptInputs) {
			if _, got, _, err := peer.DecodeInput(h.next(peer.KindInput).body); err != nil || got != i+1 {
				t.Fatalf("the room got input %d, %v, want %d", got, err, i+1)
			}
		}
		p.nextError(wire.CodeRateLimited)
		p.nothingMore()
	})
}

// Inputs without end are a flood all the same.
func TestInputsWithoutEnd(t *testing.T) {
	protocolTest(t, func(t testing.TB) {
		n, h := start(t, limits(func(l *Limits) { l.Frames, l.Bytes, l.FloodAfter = 4000, 8<<20, time.Nanosecond })), startHost(t, "h#1")
		n.dir.put(h.at(room, 10))
		p := n.connect()
		j, _ := p.join(h, 10)
		one := clientFrame(finBinary, input{Handle: j.Handle, N: 1}.Append(nil))
		go func() {
			for {
				if _, err := p.ws.NetConn().Write(one); err != nil {
					return
				}
			}
		}()
		if code := p.closed(); code != int(wire.CloseFlood) {
			t.Errorf("closed with %d, want %d", code, wire.CloseFlood)
		}
	})
}
