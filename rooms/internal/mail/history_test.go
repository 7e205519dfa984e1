package mail

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestHistoryKeepsTheLatestSteps(t *testing.T) {
	var h History
	long := []byte(`{"type":"` + strings.Repeat("L", 40) + `","secret":1}`)
	if n := testing.AllocsPerRun(99, func() { h.Add(StepSent, "bank/a", Game, long) }); n != 0 {
		t.Errorf("%v allocations per message", n)
	}
	h.Add(StepReceived, "bank/b", Game, []byte("secret"))
	h.Add(StepOf(RefusedMember), "match/c", Transfer, nil)
	var got []string
	for n, r := range h.All {
		got = append(got, fmt.Sprint(n, " ", r.Step, " ", r.Peer, " ", r.Type()))
	}
	want := []string{"100 sent bank/a " + strings.Repeat("L", 31), "101 received bank/b ", "102 refused match/c (transfer)"}
	if len(got) != maxHistory || !slices.Equal(got[maxHistory-3:], want) {
		t.Errorf("got %q", got)
	}
}
