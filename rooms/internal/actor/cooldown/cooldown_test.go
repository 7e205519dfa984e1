package cooldown

import (
	"slices"
	"testing"
	"time"

	"github.com/limpet-games/limpet/wire"
)

var start = time.Unix(1000, 0)

func input(sender uint64, n wire.Input) Action {
	return Action{Key: Key{Sender: sender, Route: 1}, Client: Client{Member: wire.MemberID(sender)}, N: n}
}

// failures returns the seconds at which an action that always fails runs, if it is sent at an interval.
func failures(every, lasting time.Duration) (seconds []int) {
	table := NewTable()
	for at := time.Duration(0); at < lasting; at += every {
		if a := input(1, wire.Input(at/every+1)); table.Allows(start.Add(at), a) {
			table.Failed(start.Add(at), a)
			seconds = append(seconds, int(at.Seconds()))
		}
		table.Playing(start.Add(at))
	}
	return seconds
}

func TestWaitDoublesUpToItsLimit(t *testing.T) {
	if got, want := failures(100*time.Millisecond, 35*time.Second), []int{0, 1, 3, 7, 15, 23, 31}; !slices.Equal(got, want) {
		t.Errorf("it has run at %v, want %v", got, want)
	}
}

func TestRareFailuresGetTheShortestWait(t *testing.T) {
	table := NewTable()
	for i := range wire.Input(5) {
		now := start.Add(time.Duration(i) * (firstWait + forgetAfter))
		table.Failed(now, input(1, 2*i+1))
		table.Playing(now)
		if !table.Allows(now.Add(firstWait), input(1, 2*i+2)) {
			t.Errorf("failure %d has a longer wait", i+1)
		}
	}
	if table.Playing(start.Add(time.Hour)) {
		t.Error("the table stays in use")
	}
}

func TestNobodyElseWaits(t *testing.T) {
	table := NewTable()
	for sender := range uint64(2 * maxWaits) {
		table.Failed(start, input(sender+1, 1))
		table.Hung(Hang{input(sender/2+1, 1).Key, start.UnixMilli() - int64(sender%2)})
	}
	otherRoute := input(2*maxWaits, 2)
	otherRoute.Route++
	if !table.Allows(start, input(0, 1)) || !table.Allows(start, otherRoute) {
		t.Error("another sender or another route waits")
	}
}

func TestWaitBeginsWhenTheRoomPlays(t *testing.T) {
	table, back := NewTable(), start.Add(time.Minute)
	table.Failed(start, input(1, 5))
	otherTab := input(1, 9)
	otherTab.Client.Member++
	if table.Allows(back, input(1, 6)) || !table.Allows(back, otherTab) {
		t.Error("during a slow restart, want only the other tab's resent input to run")
	}
	table.Playing(back)
	if table.Allows(back, otherTab) || !table.Allows(back.Add(firstWait), otherTab) {
		t.Error("want the other tab to wait for a second")
	}
}

func TestResentInputsKeepTheirVerdicts(t *testing.T) {
	table, later := NewTable(), start.Add(firstWait)
	table.Failed(start, input(1, 2))
	table.Playing(start)
	table.Allows(start, input(1, 3))
	table.Allows(later, input(1, 4))
	table.Failed(later, input(1, 5))
	for i, want := range []bool{true, false, false, true, false, false} {
		if got := table.Allows(later, input(1, wire.Input(i+1))); got != want {
			t.Errorf("input %d is allowed: %v", i+1, got)
		}
	}
}

func TestSecondHangMakesAnySenderWait(t *testing.T) {
	table, message := NewTable(), Action{Key: Key{Sender: 1}}
	for range 2 { // a host also reads its own note
		table.Hung(Hang{message.Key, start.UnixMilli()})
	}
	if !table.Allows(start, message) {
		t.Error("a room waits after one hang")
	}
	table.Hung(Hang{message.Key, start.UnixMilli() + 1})
	if now := start.Add(hangWindow - time.Second); !table.Playing(now) || table.Allows(now, message) {
		t.Error("it does not wait after two")
	}
	if !table.Allows(start.Add(hangWindow), message) {
		t.Error("it waits for too long")
	}
}

func TestWaitPassesWhileTheRoomIsElsewhere(t *testing.T) {
	for saved, want := range map[wire.Epoch]bool{0: false, 1: true} {
		table := NewTable()
		table.Failed(start, input(1, 1))
		table.Restored(saved)
		if got := table.Allows(start.Add(time.Minute), input(1, 2)); got != want {
			t.Errorf("with a checkpoint of epoch %d, her next input is allowed: %v", saved, got)
		}
	}
}
