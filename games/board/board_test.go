package board

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms/roomtest"
)

// sees returns the table as a player has it.
func sees(p *roomtest.Player) (s State) {
	p.Sees(&s)
	return s
}

func drop(p *roomtest.Player, column int) {
	p.Input(Drop{column})
}

// pair seats ann and bob; the one who begins comes first.
func pair(t *testing.T) (rt *roomtest.Room, first, second *roomtest.Player) {
	rt = roomtest.New(t, Kind())
	ann := rt.Join("", `{"name":"ann","seat":"play"}`)
	bob := rt.Join("bob", nil)
	v := sees(ann)
	if v.Phase != "playing" || v.Names[v.Seats[0]] != "ann" || v.Names[v.Seats[1]] != "bob" {
		t.Fatalf("table %+v", v)
	}
	if v.Turn == 0 {
		return rt, ann, bob
	}
	return rt, bob, ann
}

func TestLineWins(t *testing.T) {
	for name, moves := range map[string][]int{
		"upright":  {0, 1, 0, 1, 0, 1, 0},
		"level":    {0, 0, 1, 1, 2, 2, 3},
		"rising":   {0, 1, 1, 2, 2, 3, 2, 3, 3, 6, 3},
		"falling":  {6, 5, 5, 4, 4, 3, 4, 3, 3, 0, 3},
		"from gap": {0, 0, 1, 1, 3, 3, 2},
	} {
		t.Run(name, func(t *testing.T) {
			_, first, second := pair(t)
			for i, column := range moves {
				if i > 0 && sees(first).Phase != "playing" {
					t.Fatalf("over after %d moves", i)
				}
				drop([]*roomtest.Player{first, second}[i%2], column)
			}
			v := sees(second)
			if v.Phase != "over" || v.Winner != v.Turn || v.Why != "line" {
				t.Errorf("table %+v", v)
			}
		})
	}
}

func TestFullBoardIsADraw(t *testing.T) {
	_, first, second := pair(t)
	players := []*roomtest.Player{first, second}
	n := 0
	for _, column := range []int{0, 1, 0, 1, 1, 0, 1, 0, 0, 1, 0, 1, 2, 3, 2, 3, 3, 2, 3, 2, 2, 3, 2, 3, 4, 5, 4, 5, 5, 4, 5, 4, 4, 5, 4, 5, 6, 6, 6, 6, 6, 6} {
		drop(players[n%2], column)
		n++
	}
	if v := sees(first); v.Phase != "over" || v.Winner != -1 || v.Why != "full" {
		t.Errorf("table %+v", v)
	}
}

func TestRequestsOutOfOrder(t *testing.T) {
	rt, first, second := pair(t)
	eve := rt.Join("eve", `{"seat":"watch"}`)
	for i := range 6 {
		drop([]*roomtest.Player{first, second}[i%2], 0)
	}
	for _, tc := range []struct {
		p      *roomtest.Player
		in     any
		answer string
	}{
		{second, Drop{1}, "it is not your turn"},
		{first, Drop{0}, "that column is full"},
		{first, Drop{7}, "no such column"},
		{first, Drop{-1}, "no such column"},
		{first, Rematch{}, "no round to play again"},
		{eve, Drop{1}, "you are watching"},
		{eve, Sit{}, "no seat to take"},
	} {
		tc.p.Input(tc.in)
		if err := tc.p.Failed(); err == nil || err.Error() != "refused: "+tc.answer {
			t.Errorf("%#v: %v, want %q", tc.in, err, tc.answer)
		}
	}
}

func TestJoinRefusals(t *testing.T) {
	rt, _, _ := pair(t)
	for data, want := range map[string]string{
		`{"seat":"play"}`: "refused: both seats are taken",
		`{"seat":"king"}`: `refused: seat must be "play" or "watch"`,
		`[`:               "refused: join data must be a JSON object with name and seat",
	} {
		if _, err := rt.TryJoin("cyd", data); err == nil || err.Error() != want {
			t.Errorf("join with %s: %v, want %s", data, err, want)
		}
	}
}

func TestTurnRunsOut(t *testing.T) {
	rt, first, second := pair(t)
	rt.Advance(TurnTime - time.Second)
	drop(first, 3)
	rt.Advance(TurnTime - time.Second)
	v := sees(first)
	if v.Phase != "playing" || !v.Ends.Equal(rt.Now().Add(time.Second)) {
		t.Fatalf("table %+v", v)
	}
	rt.Advance(2 * time.Second)
	if v := sees(second); v.Phase != "over" || v.Why != "time" || v.Winner == v.Turn {
		t.Errorf("table %+v", v)
	}
}

func TestRematchSwapsWhoBegins(t *testing.T) {
	rt, first, second := pair(t)
	begins := sees(first).Turn
	first.Input(Resign{})
	first.Input(Rematch{})
	if v := sees(second); v.Phase != "over" || v.Winner == begins || !v.Rematch[begins] {
		t.Fatalf("table %+v", v)
	}
	second.Input(Rematch{})
	if v := sees(second); v.Phase != "playing" || v.Turn == begins || v.Cells != [Rows][Columns]uint8{} {
		t.Errorf("table %+v", v)
	}
	if got := rt.Labels()["phase"]; got != "playing" {
		t.Errorf("label %q", got)
	}
}

func TestSpectatorTakesOver(t *testing.T) {
	rt, first, second := pair(t)
	eve := rt.Join("eve", `{"seat":"watch"}`)
	first.Drop()
	if v := sees(eve); !v.Away[first.ID()] || v.Away[second.ID()] {
		t.Fatalf("table %+v", v)
	}
	second.Leave()
	if v := sees(eve); v.Phase != "over" || v.Why != "left" {
		t.Fatalf("table %+v", v)
	}
	eve.Input(Sit{})
	if v := sees(eve); v.Phase != "playing" || v.Seats[0] != eve.ID() && v.Seats[1] != eve.ID() {
		t.Errorf("table %+v", v)
	}
	first.Back()
	if v := sees(first); len(v.Away) != 0 {
		t.Errorf("table %+v", v)
	}
}

func TestRoundOutlivesCrash(t *testing.T) {
	rt, first, second := pair(t)
	eve := rt.Join("eve", nil)
	drop(first, 3)
	rt.Checkpoint()
	drop(second, 4)
	before := sees(first)
	eve.Drop()
	rt.Crash()
	if v := sees(first); v.Cells != before.Cells || v.Turn != before.Turn || len(v.Away) != 1 || !v.Away[eve.ID()] {
		t.Errorf("table %+v, was %+v", v, before)
	}
	rt.Advance(TurnTime + time.Second)
	if v := sees(first); v.Why != "time" {
		t.Errorf("the clock did not run on: %+v", v)
	}
}

func TestNamesAreCut(t *testing.T) {
	rt := roomtest.New(t, Kind())
	long, _ := json.Marshal(map[string]string{"name": strings.Repeat("é", 40)})
	p := rt.Join("", long)
	if got := sees(p).Names[p.ID()]; got != strings.Repeat("é", maxName) {
		t.Errorf("name %q", got)
	}
	q := rt.Join("", `{"name":"  "}`)
	if got := sees(q).Names[q.ID()]; got != "someone" {
		t.Errorf("name %q", got)
	}
}

func TestTypedInputs(t *testing.T) {
	rt, first, second := pair(t)
	if roomtest.State[State](rt).Seats[roomtest.State[State](rt).Turn] != first.ID() {
		first, second = second, first
	}
	if second.Input(Drop{3}); second.Failed() == nil || second.Failed().Error() != "refused: it is not your turn" {
		t.Errorf("a move out of turn: %v", second.Failed())
	}
	first.Input(Drop{3})
	second.Input(Resign{})
	first.Input(Rematch{})
	if s := roomtest.State[State](rt); s.Cells[Rows-1][3] == 0 || s.Why != "resigned" || s.Rematch[0] == s.Rematch[1] {
		t.Errorf("got %+v", s)
	}
}

// The file is what limpet data export printed in the middle of a round.
func TestSavedRoundContinues(t *testing.T) {
	rt := roomtest.Load(t, Kind(), "testdata/export.json")
	if s := roomtest.State[State](rt); s.Phase != "playing" || s.Drops != 1 || len(s.Names) != 2 {
		t.Fatalf("the table is %+v", s)
	}
	rt.Advance(TurnTime)
	if s := roomtest.State[State](rt); s.Why != "time" {
		t.Errorf("the turn has not run out: %+v", s)
	}
}
