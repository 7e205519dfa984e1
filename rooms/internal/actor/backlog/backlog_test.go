package backlog

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

var crash = time.Unix(1000, 0)

func at(seconds float64) time.Time { return crash.Add(time.Duration(seconds * float64(time.Second))) }

func input(id wire.MemberID, n wire.Input) Input { return Input{Who: peer.Who{Member: id}, N: n} }

type ages = map[wire.Input]time.Duration

func TestClaimsAreBounded(t *testing.T) {
	var b Backlog
	b.Expect(1, crash, 0)
	for id := range wire.MemberID(2) {
		b.Report(at(5), id+1, maps.All(ages{1: time.Hour, 2: time.Second, 3: 0}))
	}
	for _, tc := range []struct {
		why           string
		id            wire.MemberID
		n             wire.Input
		arrived, want float64
	}{
		{"before the outage", 1, 1, 5, 0},
		{"plausible", 1, 2, 5, 4},
		{"after its arrival", 1, 3, 4.5, 4.5},
		{"not reported", 1, 4, 6, 6},
		{"never cut off", 2, 2, 5, 5},
	} {
		if got := b.Sent(tc.id, tc.n, at(tc.arrived)); !got.Equal(at(tc.want)) {
			t.Errorf("%s: sent at %v, want %v s", tc.why, got.Sub(crash), tc.want)
		}
	}
}

func TestOrder(t *testing.T) {
	var b Backlog
	for id := range wire.MemberID(3) {
		b.Expect(id+1, crash, peer.MarkInput(1))
		b.Hold(at(5), input(id+1, 1))
		b.Hold(at(5), input(id+1, 2))
	}
	b.Report(at(5), 1, maps.All(ages{1: 2 * time.Second, 2: 4 * time.Second})) // against their numbers
	b.Report(at(5), 2, maps.All(ages{1: 3 * time.Second, 2: time.Second}))
	got := ""
	for _, h := range b.Take(1, 2, 3) { // 3 is an older client, with one resent input and a new one
		got += fmt.Sprint(" ", h.Who.Member, ".", h.N)
	}
	if want := " 3.1 2.1 1.1 1.2 2.2 3.2"; got != want || b.bytes != 0 {
		t.Errorf("order%s with %d bytes left, want%s", got, b.bytes, want)
	}
}

func TestOneMemberCannotFillTheBacklog(t *testing.T) {
	var b Backlog
	in := input(1, 1)
	for in.Payload = make([]byte, 10_000); b.Hold(crash, in); in.N++ {
		if in.N > 110 {
			t.Fatal("no limit")
		}
	}
	if in.Who.Member = 2; !b.Hold(crash, in) {
		t.Error("another member's input is not held")
	}
}

func TestReplacedInputDoesNotDelayTheNext(t *testing.T) {
	var b Backlog
	b.Expect(1, crash, 0)
	b.Hold(at(5), input(1, 1))
	b.Hold(at(5), input(1, 2))
	b.Report(at(5), 1, maps.All(ages{2: 4 * time.Second}))
	if got := b.Take(1)[1].At; !got.Equal(at(1)) {
		t.Errorf("its place is at %v, want 1s", got.Sub(crash))
	}
}
