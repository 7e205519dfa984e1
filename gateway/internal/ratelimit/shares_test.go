package ratelimit

import (
	"net/netip"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"
)

var hall, home = netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2")

func sharedTable() *Addresses {
	cfg := addressConfig(netip.Addr{})
	cfg.Connections, cfg.Handshakes, cfg.HTTP, cfg.Admits = 0, 0, 2048, 300
	return NewAddresses(cfg)
}

// slots lets other goroutines run before it reserves one.
type slots Load

func (s *slots) Load() Load { return Load(*s) }

func (s *slots) Reserve() bool {
	if runtime.Gosched(); s.Open >= s.Limit {
		return false
	}
	s.Open++
	return true
}

func TestThoseWhoMissTheLastSlotWaitForACrowdToYield(t *testing.T) {
	for range 100 {
		table, s := sharedTable(), &slots{Open: 199, Limit: 200}
		for range s.Open {
			table.forceWebSocket(hall)
			table.Place(hall, Holder, Load{})
		}
		verdicts := make([]Verdict, 4)
		var wg sync.WaitGroup
		for i := range verdicts {
			wg.Go(func() { verdicts[i] = table.AddWebSocket(home, s) })
		}
		wg.Wait()
		if slices.Sort(verdicts); !slices.Equal(verdicts, []Verdict{Admitted, Wait, Wait, Wait}) {
			t.Fatalf("the verdicts are %v, want one Admitted and three Wait", verdicts)
		}
	}
}

// Connections that have ended without a request, as browsers' spare ones do, are not held against their address.
func TestHTTPConnectionsOfACrowd(t *testing.T) {
	table := sharedTable()
	for range 2 {
		open := 0
		for ; table.MayAddHTTP(hall, open); open++ {
			table.AddHTTP(hall, open)
		}
		if open != 1536 || !table.MayAddHTTP(home, open) {
			t.Fatalf("one address has %d connections, or another gets none", open)
		}
		for range open {
			table.RemoveHTTP(hall)
		}
		table.Sweep(time.Now())
	}
}

func TestConnectionsWithoutAHelloLeaveTheReserve(t *testing.T) {
	for open, want := range map[int]int{0: maxRoomless, 17_500: 500, 18_000: FewConnections} {
		table, n := sharedTable(), 0
		for s := (&slots{Open: open, Limit: 20_000}); table.AddWebSocket(hall, s) == Admitted; {
			n++
		}
		if n != want {
			t.Errorf("beside %d connections, an address has %d without a hello, want %d", open, n, want)
		}
	}
}

func TestCrowdLeavesJoinsForOthersAndForItsResumes(t *testing.T) {
	table, now := sharedTable(), time.Now()
	for range FewConnections {
		table.forceWebSocket(hall)
		table.Place(hall, Holder, Load{})
	}
	gateway := NewAdmission(table.cfg.Admits, 1)
	for _, resume := range []bool{false, true} {
		n := 0
		for ; table.AllowJoin(hall, now, resume); n++ {
			gateway.Allow(gateway.start, resume)
		}
		if _, ok := gateway.Allow(gateway.start, false); n == 0 || !ok || !table.AllowJoin(home, now, false) {
			t.Errorf("after %d requests (resumes: %t), the gateway allows a join: %t", n, resume, ok)
		}
	}
}

func TestConnectionsThatBreakAtOnceAllKeepTheirPlaces(t *testing.T) {
	const workers, each = 4, 5000
	table, now := sharedTable(), time.Now()
	for range workers * each {
		table.forceWebSocket(hall)
		table.Place(hall, Holder, Load{})
	}
	var wg sync.WaitGroup
	for range workers {
		wg.Go(func() {
			for range each {
				table.RemoveAndHold(hall, now)
			}
		})
	}
	wg.Wait()
	if n := table.uses[hall]; n.placed != 0 || len(n.held) != workers*each {
		t.Errorf("%d places are taken and %d held, want 0 and %d", n.placed, len(n.held), workers*each)
	}
}

func TestRoomsAreOpenedAtALimitedRate(t *testing.T) {
	table, now := sharedTable(), time.Now()
	for _, want := range []int{maxRooms, 100} {
		n := 0
		for table.AllowRoom(hall, now) {
			n++
		}
		if n != want {
			t.Errorf("%d rooms, want %d", n, want)
		}
		now = now.Add(time.Second)
		table.Sweep(now)
	}
}
