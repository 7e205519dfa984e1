package quarantine

import (
	"fmt"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/actor/cooldown"
	"github.com/limpet-games/limpet/rooms/internal/actor/poison"
	"github.com/limpet-games/limpet/rooms/internal/engine/hostcall"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

func TestNotesOfTheStoreAreBounded(t *testing.T) {
	f := New("")
	now := time.Now()
	for i := range 10 * maxNoted {
		f.addPoison("k/a", poison.ID{Member: 1, N: wire.Input(i)})
		f.Record("k/a", now.Add(time.Duration(i)*time.Second), false)
	}
	n := f.noteFor("k/a", now)
	if raw := hostcall.Encode(n); len(raw) > snapshot.MaxNoteBytes || len(n.Poison) != maxNoted || len(n.Failed) != MaxFailures {
		t.Errorf("note of %d bytes with %d inputs and %d failures", len(raw), len(n.Poison), len(n.Failed))
	}
	g := New("")
	if err := g.LearnNote("k/a", hostcall.Encode(n)); err != nil {
		t.Fatal(err)
	}
	if again := g.noteFor("k/a", now); len(again.Poison) != maxNoted || again.Number <= n.Number {
		t.Errorf("learned: %+v", again)
	}
	for _, bad := range []string{"x", "\xa2\x01\x05\x03\x81\x83\x01\x41\x00\x01"} {
		if err := g.LearnNote("k/b", []byte(bad)); err == nil {
			t.Errorf("%q was taken", bad)
		}
	}
}

// A note of 0.12.0 also has the hash of each hang's data.
func TestHangsOfAnEarlierNoteAreRead(t *testing.T) {
	f := New("same")
	note := map[int]any{1: 1, 5: []map[int]int{{1: 10, 2: 20, 3: 30, 4: 40}}, 6: "same"}
	if err := f.LearnNote("tally/one", hostcall.Encode(note)); err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(f.CooldownsOf("tally/one").Hangs()); got != "[{{10 20} 40}]" {
		t.Errorf("hangs: %s", got)
	}
}

// A kind is not started any more when several of its rooms keep hanging and no
// input is to blame.
func TestKindQuarantine(t *testing.T) {
	f, now := New(""), time.Now()
	fail := func(id wire.RoomID, endangersHost bool) {
		for i := range MaxFailures {
			f.Record(id, now.Add(time.Duration(i-MaxFailures+1)*time.Second), endangersHost)
		}
	}
	for _, id := range []wire.RoomID{"k/a", "k/b", "k/c", "k/d"} {
		fail(id, false)
	}
	fail("k/e", true)
	fail("k/e", true)
	fail("other/a", true)
	fail("k/f", true)
	if f.KindRemaining("k", now) != 0 {
		t.Error("quarantined for two rooms, or for inputs that are at fault")
	}
	f.Record("k/g", now, true)
	if f.KindRemaining("k", now) != 0 {
		t.Error("quarantined for a room that failed once")
	}
	fail("k/g", true)
	if got := f.KindRemaining("k", now.Add(time.Minute)); got != Window-time.Minute {
		t.Errorf("quarantined for %s", got)
	}
	if f.KindRemaining("other", now) != 0 || f.KindRemaining("k", now.Add(Window)) != 0 {
		t.Error("quarantine of another kind, or for too long")
	}
}

// failing is a room that has failed on an input, if it has a poison.
type failing struct {
	poison   poison.ID
	inAction bool
}

func (r failing) Poisoned() (poison.ID, bool)       { return r.poison, r.poison != poison.ID{} }
func (r failing) Settles(poison.ID) bool            { return false }
func (r failing) InAction() bool                    { return r.inAction }
func (r failing) AddCooldown(*cooldown.Table, bool) {}

func TestActionsCostTheirRoomOnlyIfSkippingThemDoesNotHelp(t *testing.T) {
	for name, c := range map[string]struct {
		nth         func(n wire.Input) failing
		quarantined bool
	}{
		"nothing to blame": {func(wire.Input) failing { return failing{} }, true},
		"new actions":      {func(n wire.Input) failing { return failing{poison.ID{Member: 1, N: n + 1}, true} }, false},
		"the same action":  {func(wire.Input) failing { return failing{poison.ID{Member: 1, N: 1}, true} }, true},
	} {
		f, now := New(""), time.Now()
		var wait time.Duration
		for n := range wire.Input(MaxFailures + 1) {
			wait = f.Fail("k/a", Failure{Room: c.nth(n), At: now, Restarts: true})
		}
		if (wait > 0) != c.quarantined {
			t.Errorf("%s: quarantined for %v", name, wait)
		}
	}
}
