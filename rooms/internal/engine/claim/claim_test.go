package claim

import (
	"fmt"
	"strings"
	"testing"
)

// A cell has the next state and the action. "." means that nothing happens, and "-" that the pair is an error.
const wantUsual = `
            Held                    HandingOff              Replacing          ReplacingToClose        Closing             Spent
Migrate     HandingOff,HandOff      -                       -                  -                       -                   -
Restart     Replacing,RequestClaim  -                       -                  -                       -                   -
Close       Closing,WriteTombstone  -                       ReplacingToClose   -                       -                   -
Fenced      Spent,Stop              HandOffContested        Contested          .                       .                   .
Lost        Replacing,RequestClaim  -                       .                  .                       .                   -
Granted     -                       Spent,PassOn            Spent,PassOn       Closing,WriteTombstone  Spent,ConfirmClose  -
Denied      -                       Spent,Stop              Spent,Stop         Spent,Stop              Spent,Stop          -
Failed      -                       Held,Resume             Held,Resume        Closing,WriteTombstone  -                   -
Unanswered  -                       Replacing,RequestClaim  -                  -                       -                   -
End         Ended,CloseInputs       Ended,CloseInputs       Ended,CloseInputs  Ended,CloseInputs       Ended,CloseInputs   Ended,CloseInputs
Unload      -                       -                       -                  -                       -                   -
Depart      -                       -                       -                  -                       -                   -`

const wantOthers = `
            HandOffContested        Contested          Ended     Unloaded  Departed
Migrate     -                       -                  .         .         .
Restart     -                       -                  .         .         .
Close       -                       ReplacingToClose   .         .         .
Fenced      .                       .                  .         .         .
Lost        -                       .                  .         .         .
Granted     Spent,PassOn            Spent,PassOn       .         .         .
Denied      Spent,Stop              Spent,Stop         .         .         .
Failed      Spent,Stop              Spent,Stop         .         .         .
Unanswered  Contested,RequestClaim  -                  .         .         .
End         Ended,CloseInputs       Ended,CloseInputs  .         .         .
Unload      -                       -                  Unloaded  .         .
Depart      -                       -                  Departed  .         .`

var actionNames = map[Action]string{HandOff: "HandOff", RequestClaim: "RequestClaim", WriteTombstone: "WriteTombstone",
	Resume: "Resume", PassOn: "PassOn", ConfirmClose: "ConfirmClose", Stop: "Stop", CloseInputs: "CloseInputs"}

func cell(s State, e Event) string {
	switch next, action, err := s.On(e); {
	case action != None:
		return fmt.Sprintf("%v,%s", next, actionNames[action])
	case next != s:
		return next.String()
	case err != nil:
		return "-"
	}
	return "."
}

func TestEveryPair(t *testing.T) {
	want := map[[2]string]string{}
	for _, table := range []string{wantUsual, wantOthers} {
		rows := strings.Split(table, "\n")[1:]
		for _, row := range rows[1:] {
			cells := strings.Fields(row)
			for i, state := range strings.Fields(rows[0]) {
				want[[2]string{state, cells[0]}] = cells[i+1]
			}
		}
	}
	for s := range States {
		for e := range Events {
			if got, want := cell(s, e), want[[2]string{s.String(), e.String()}]; got != want {
				t.Errorf("%v in %v: got %q, want %q", e, s, got, want)
			}
		}
	}
}

// world is a state, and what has happened on the way to it.
type world struct {
	state         State
	requests      int
	fenced        bool // since the claim was last verified
	closed, ended bool
}

// after returns the world after an event, or false if that cannot occur.
func (w world) after(e Event) (world, Action, bool) {
	next, action, err := w.state.On(e)
	w.state, w.closed, w.ended = next, w.closed || e == Close, w.ended || e == End
	w.fenced = (w.fenced || e == Fenced) && action != Resume
	switch e {
	case Granted, Denied, Failed, Unanswered:
		w.requests--
	}
	switch action {
	case HandOff, RequestClaim, WriteTombstone:
		w.requests++
	}
	if w.ended { // which cancels the request
		w.requests = 0
	}
	return w, action, err == nil
}

// The numbers are those of the package's comment.
func TestInvariantsHoldOnEveryPath(t *testing.T) {
	seen, states := map[world]bool{}, map[State]bool{}
	var visit func(world, string)
	visit = func(from world, path string) {
		if seen[from] {
			return
		}
		seen[from], states[from.state] = true, true
		for e := range Events {
			to, action, possible := from.after(e)
			if !possible {
				continue
			}
			path := path + " " + e.String()
			news := e == Fenced || e == Lost
			decidedByNews := news && from.requests > 0 && (!to.state.Pending() || action != None)
			playsOn := to.fenced && (to.state == Held || to.state == Replacing)
			for n, holds := range map[int]bool{
				1: to.requests == map[bool]int{true: 1}[to.state.Pending()],
				2: !decidedByNews && !playsOn,
				3: to.state != Held || action == Resume,
				4: action != HandOff || from.state == Held,
				5: !to.closed || (to.state != Held && action != PassOn),
				6: to.ended == to.state.HasEnded(),
			} {
				if !holds {
					t.Fatalf("invariant %d does not hold after%s", n, path)
				}
			}
			visit(to, path)
		}
	}
	visit(world{}, "")
	if len(states) != int(States) {
		t.Errorf("only these states can be reached: %v", states)
	}
}
