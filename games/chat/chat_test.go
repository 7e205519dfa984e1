package chat

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms/roomtest"
)

// reads are the lines that a player sees.
func reads(p *roomtest.Player) (lines []string) {
	var s State
	p.Sees(&s)
	for _, l := range s.Lines {
		lines = append(lines, fmt.Sprintf("%d %s: %s", l.N, l.Name, l.Text))
	}
	return lines
}

func expect(t *testing.T, p *roomtest.Player, want ...string) {
	t.Helper()
	if got := reads(p); !slices.Equal(got, want) {
		t.Errorf("reads %q, want %q", got, want)
	}
}

// told is the next message to a player: why it said nothing.
func told(p *roomtest.Player) string {
	var problem Problem
	p.Next().JSON(&problem)
	return problem.Error
}

func TestTalk(t *testing.T) {
	rt := roomtest.New(t, Kind())
	ann := rt.Join("ann", nil)
	ann.Input("  hello\n\x07there ")
	bob := rt.Join("", `{"name":"ann"}`)
	bob.Input("hi")
	expect(t, ann, "1 ann: hello there", "2 ann 2: hi")
	expect(t, bob, "1 ann: hello there", "2 ann 2: hi")
	bob.Leave()
	var s State
	if ann.Sees(&s); len(s.Members) != 1 || s.Members[ann.ID()].Name != "ann" {
		t.Errorf("members %v", s.Members)
	}
	ann.Input("\x00")
	if got := told(ann); got != "the message is empty" {
		t.Errorf("told %q", got)
	}
	if n := rt.Numbers(); len(n) != 1 || n["lines"] != 2 {
		t.Errorf("numbers for operators: %v", n)
	}
}

func TestNamelessAreGuests(t *testing.T) {
	rt := roomtest.New(t, Kind())
	if _, err := rt.TryJoin("", `ann`); err == nil || err.Error() != "refused: join data must be a JSON object with name" {
		t.Errorf("join with garbled data: %v", err)
	}
	first, second := rt.Join("guest~kvk5bmovnitwsqp66q4iwst5", `{"name":" "}`), rt.Join("", nil)
	first.Input("hi")
	second.Input("ho")
	expect(t, second, "1 guest: hi", "2 guest 2: ho")
}

func TestTalkersAreSlowedDown(t *testing.T) {
	rt := roomtest.New(t, Kind())
	ann, bob := rt.Join("ann", nil), rt.Join("bob", nil)
	for i := range Burst + 3 {
		ann.Input(fmt.Sprint("line ", i))
	}
	if got := len(reads(bob)); got != Burst {
		t.Errorf("bob reads %d lines, want %d", got, Burst)
	}
	ann.Messages()
	rt.Advance(Pace)
	ann.Input("again")
	ann.Input("and again")
	if lines, got := reads(bob), told(ann); lines[Burst:][0] != fmt.Sprintf("%d ann: again", Burst+1) || got != "slow down: your message was not sent" {
		t.Errorf("bob reads %q, ann is told %q", lines, got)
	}
}

func TestHistoryIsBounded(t *testing.T) {
	rt := roomtest.New(t, Kind())
	ann := rt.Join("ann", nil)
	for range MaxLines + 5 {
		ann.Input(strings.Repeat("語", MaxText))
		rt.Advance(Pace)
	}
	var s State
	rt.Join("bob", nil).Sees(&s)
	if first := s.Lines[0]; len(s.Lines) != MaxLines || first.N != 6 || first.Text != strings.Repeat("語", MaxText) {
		t.Errorf("%d lines, from %d of %d bytes", len(s.Lines), first.N, len(first.Text))
	}
	if ann.Input(Say{strings.Repeat("a", MaxText+1)}); ann.Failed() == nil {
		t.Error("a line that is too long was not refused")
	}
}

// After a crash everything said since the checkpoint is sent again at once:
// none of it may be lost to the pace.
func TestNothingSaidIsLostInCrash(t *testing.T) {
	rt := roomtest.New(t, Kind())
	ann := rt.Join("ann", nil)
	for i := range Burst - 1 {
		ann.Input(fmt.Sprint("line ", i))
	}
	rt.Checkpoint()
	for range 4 {
		rt.Advance(Pace)
		ann.Input("more")
	}
	rt.Crash()
	want := make([]string, 0, Burst+3)
	for i := range Burst - 1 {
		want = append(want, fmt.Sprintf("%d ann: line %d", i+1, i))
	}
	for i := range 4 {
		want = append(want, fmt.Sprintf("%d ann: more", Burst+i))
	}
	expect(t, ann, want...)
}

func TestReturningMemberReadsWhatItMissed(t *testing.T) {
	rt := roomtest.New(t, Kind())
	ann, bob := rt.Join("ann", nil), rt.Join("bob", nil)
	ann.Drop()
	bob.Input("are you there?")
	ann.BackAfter(5 * time.Second)
	expect(t, ann, "1 bob: are you there?")
}

func TestBackendSpeaks(t *testing.T) {
	if _, err := roomtest.Create(t, Kind(), `{}`); err == nil {
		t.Error("a room was made with settings that say nothing")
	}
	rt, err := roomtest.Create(t, Kind(), `{"welcome":"Good morning"}`)
	if err != nil {
		t.Fatal(err)
	}
	impostor := rt.Join("", `{"name":"host"}`)
	if answer, err := rt.Command("It rains"); err != nil || string(answer) != `{"said":2}` {
		t.Errorf("the room answers %s, %v", answer, err)
	}
	impostor.Input("It does not")
	expect(t, impostor, "1 host: Good morning", "2 host: It rains", "3 guest: It does not")
}

func TestTypedRoutes(t *testing.T) {
	rt := roomtest.New(t, Kind())
	ann := rt.Join("ann", nil)
	if ann.Input(Say{" "}); ann.Failed() == nil {
		t.Error("an empty line was accepted")
	}
	ann.Input(Say{"hello"})
	if response, err := rt.Command(Say{"It rains"}); err != nil || string(response) != `{"said":2}` {
		t.Errorf("got %s, %v", response, err)
	}
	expect(t, ann, "1 ann: hello", "2 host: It rains")
}
