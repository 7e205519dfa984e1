//go:build e2e

package hostile

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"testing"

	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

// enter says hello from an address, and joins a room unless its name is empty. It returns nil if it is turned away.
func (x *target) enter(t *testing.T, from, room string) *attacker {
	a, want := x.dial(t), wire.TypeWelcome
	status, err := a.handshake(from)
	if status != http.StatusSwitchingProtocols {
		return nil
	}
	hello := wire.Hello{Minor: wire.Minor}
	rand.Read(hello.Instance[:])
	if err == nil {
		err = a.send(hello.Append(nil))
	}
	if err == nil && room != "" {
		want, err = wire.TypeJoined, a.send(wire.Join{Ref: 1, Mode: wire.ModeJoinOrCreate, Kind: "ledger", Name: room}.Append(nil))
	}
	for code := 0; err == nil && code == 0; {
		var msg []byte
		if msg, code, err = a.read(); wire.TypeOf(msg) == want {
			return a
		}
	}
	return nil
}

// wantPlayersUndisturbed checks that none of the fleet has been disconnected.
func (x *target) wantPlayersUndisturbed() {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, f := range x.fails {
		x.t.Errorf("a player noticed: %s", f)
	}
}

// The attackers of these tests answer no pings, and the machine's load must not limit them.
var patientGateway = []string{"--heartbeat", "10m", "--max-cpu", "0"}

func TestOneAddressTakesAllItCan(t *testing.T) {
	const places = 2000
	x := begin(t, append(patientGateway, "--max-connections", fmt.Sprint(places))...)
	taken := len(x.fleet.Players)
	for x.enter(t, "198.51.100.8", fmt.Sprint("taken", taken/perRoom)) != nil {
		taken++
	}
	if taken != places*9/10 {
		t.Errorf("one address has filled the gateway to %d of %d", taken, places)
	}
	for i := range places / 5 { // twice as many as are free
		wait.Until(t, "a place for another address", func() bool {
			return x.enter(t, fmt.Sprintf("2001:db8:%x::1", i), fmt.Sprint("other", i/perRoom)) != nil
		})
	}
	x.wantPlayersUndisturbed()
}

func TestOneAddressNeverJoins(t *testing.T) {
	x := begin(t, patientGateway...)
	for range 2000 {
		x.enter(t, "198.51.100.9", "")
	}
	wait.Until(t, "the oldest connections closed", func() bool {
		return x.metric("limpet_gateway_connections") == float64(len(x.fleet.Players)+1500)
	})
	if x.enter(t, "198.51.100.9", "beside") == nil {
		t.Error("a player at that address is turned away")
	}
	x.wantPlayersUndisturbed()
}
