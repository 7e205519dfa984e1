//go:build integration

package gateway

import (
	"bytes"
	"crypto/tls"
	"runtime"
	"testing"

	"github.com/limpet-games/limpet/internal/base/peer"
	sys "github.com/limpet-games/limpet/internal/base/sys/socket"
	"github.com/limpet-games/limpet/wire"
)

// Players whose inputs a loop finds at once are read in batches. Long inputs take their connections off the loop while it
// holds more of their bytes.
func TestInputsThatArriveTogetherStayApart(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // the loop reads the next batch before their goroutines run
	sizes := []int{10, 3000, 1, 10 << 10, 20, 5000}
	payload := func(player, n int) []byte {
		return bytes.Repeat([]byte{byte(player), byte(n)}, sizes[(player+n)%len(sizes)]/2+1)
	}
	for _, over := range []string{"TCP", "TLS"} {
		t.Run(over, func(t *testing.T) {
			stalled, goOn := make(chan struct{}), make(chan struct{})
			n, connect := startOver(t, over == "TLS", func(c *Config) {
				c.Closed = func(kind string) *wire.Error {
					if kind == "stall" { // the loop stands still in this join
						close(stalled)
						<-goOn
					}
					return nil
				}
			})
			h := startHost(t, "h1#1")
			n.dir.put(h.at(room, 5))
			var players []*player
			var handle wire.Handle
			index := map[wire.MemberID]int{}
			for i := range 3 * sys.MaxBatch {
				players = append(players, connect())
				j, at := players[i].join(h, 5)
				handle, index[at.Member] = j.Handle, i
			}
			until(t, "loops read all", func() bool { return n.watched() == len(players) })
			players[0].send(wire.Join{Ref: 9, Kind: "stall", Name: "a"})
			<-stalled
			for i, p := range players {
				for k := range sizes {
					p.send(input{Handle: handle, N: wire.Input(k + 1), Payload: payload(i, k)})
				}
			}
			close(goOn)
			next := make([]int, len(players))
			for range len(players) * len(sizes) {
				who, number, got, err := peer.DecodeInput(h.next(peer.KindInput).body)
				i := index[who.Member]
				if err != nil || int(number) != next[i]+1 || !bytes.Equal(got, payload(i, next[i])) {
					t.Fatalf("player %d: input %d of %d bytes in place of input %d: %v", i, number, len(got), next[i]+1, err)
				}
				next[i]++
			}
		})
	}
}

// startOver starts a gateway, and returns what connects a player to it.
func startOver(t *testing.T, secure bool, change func(*Config)) (*node, func() *player) {
	if !secure {
		n := start(t, change)
		return n, n.connect
	}
	a := newAuthority(t)
	n := startTLS(t, a, change, limits(func(l *Limits) { l.Controls = 1000 }))
	return n, func() *player {
		// After so short a handshake, TLS reads less at once than a loop does; and fragments are short records.
		d := n.dialer()
		d.WriteBufferSize, d.TLSClientConfig = 256, &tls.Config{RootCAs: a.pool(), CurvePreferences: []tls.CurveID{tls.X25519}}
		dialled, _, err := d.Dial(n.url, nil)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = dialled.Close() })
		p := &player{t, dialled}
		p.send(wire.Hello{Minor: wire.Minor, Instance: wire.Instance{1}, Agent: "test"})
		p.next(wire.TypeWelcome)
		return p
	}
}
