package ratelimit

import (
	"net/netip"
	"slices"
	"testing"
	"time"
)

func addressConfig(proxy netip.Addr) AddressConfig {
	return AddressConfig{
		Connections: 2, Handshakes: 1, Exempt: func(a netip.Addr) bool { return a == proxy },
		Rejected: func(string) {}, Warn: func(netip.Addr, string) bool { return true },
	}
}

func (t *Addresses) admits(a netip.Addr) bool {
	return t.AddWebSocket(a, &slots{Limit: 1 << 30}) == Admitted
}

func TestAddressesCountBySubscriber(t *testing.T) {
	a := func(s string) netip.Addr { return netip.MustParseAddr(s) }
	proxy := a("2001:db8::ff")
	table := NewAddresses(addressConfig(proxy))
	if !table.admits(a("2001:db8::1")) || !table.admits(a("2001:db8::2")) || table.admits(a("2001:db8::3")) {
		t.Error("a /64 is not one address")
	}
	if table.RemoveWebSocket(proxy, Arriving); table.admits(a("2001:db8::3")) {
		t.Error("a trusted proxy that leaves makes place for others of its /64")
	}
	if !table.admits(a("2001:db8:0:1::1")) || !table.admits(a("192.0.2.1")) || !table.admits(a("::ffff:192.0.2.1")) || table.admits(a("192.0.2.1")) {
		t.Error("addresses are not told apart")
	}
	table.RemoveWebSocket(a("2001:db8::9"), Arriving)
	if !table.admits(a("2001:db8::3")) {
		t.Error("a place that was given back is not free")
	}
	for range 100 {
		if !table.admits(a("127.0.0.1")) || !table.admits(a("::1")) {
			t.Fatal("loopback is limited")
		}
	}
	now := time.Now()
	for i, want := range []bool{true, true, false} {
		if ok := table.AllowHandshake(a("192.0.2.1"), now); ok != want {
			t.Errorf("handshake %d: %v", i, ok)
		}
	}
	if !table.AllowHandshake(a("192.0.2.1"), now.Add(time.Second)) {
		t.Error("no handshake a second later")
	}
	for range 2 {
		table.RemoveWebSocket(a("192.0.2.1"), Arriving)
		table.RemoveWebSocket(a("2001:db8::1"), Arriving)
	}
	table.RemoveWebSocket(a("2001:db8:0:1::1"), Arriving)
	table.Sweep(now.Add(time.Minute))
	if len(table.uses) != 0 {
		t.Errorf("%d accounts are left", len(table.uses))
	}
}

func TestAddressTableIsBounded(t *testing.T) {
	table := NewAddresses(addressConfig(netip.Addr{}))
	at := func(i int) netip.Addr { return netip.AddrFrom4([4]byte{11, byte(i >> 16), byte(i >> 8), byte(i)}) }
	for i := range maxAddresses + 1000 {
		if !table.AllowHandshake(at(i), time.Now()) {
			t.Fatalf("address %d is turned away", i)
		}
	}
	if n := len(table.uses); n > maxAddresses {
		t.Errorf("%d accounts, want at most %d", n, maxAddresses)
	}
}

// Every rejection is counted. An address is reported until one warning has been logged.
func TestRejectionsAreReported(t *testing.T) {
	var rejected []string
	warnings := 0
	cfg := addressConfig(netip.Addr{})
	cfg.Rejected = func(limit string) { rejected = append(rejected, limit) }
	cfg.Warn = func(netip.Addr, string) bool { warnings++; return warnings == 2 }
	table, a := NewAddresses(cfg), netip.MustParseAddr("192.0.2.1")
	for range 3 {
		table.forceWebSocket(a)
		table.AddHTTP(a, 0)
	}
	if table.admits(a) || table.MayAddHTTP(a, 0) {
		t.Error("an address above its limits may connect")
	}
	if webSockets, http := table.Open(a); webSockets != 3 || http != 3 {
		t.Errorf("%d WebSockets and %d HTTP connections, want 3 each", webSockets, http)
	}
	if !slices.Equal(rejected, []string{"http", "connections", "http"}) || warnings != 2 {
		t.Errorf("rejections %q, %d warnings", rejected, warnings)
	}
}

// forceWebSocket counts a WebSocket as Arriving, even if its address is at the limit.
func (t *Addresses) forceWebSocket(a netip.Addr) {
	t.admit(a, "connections", func(n *addressUse) bool { t.countArrivalLocked(n); return true })
}
