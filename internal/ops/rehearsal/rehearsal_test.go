package rehearsal

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
)

func TestOnlyNewFaultsCount(t *testing.T) {
	whole, broken := Room{OK: true}, Room{Room: "p/ann", Error: "no good"}
	loses := func(names ...string) Room { return Room{Room: "p/ann", Lost: names} }
	for _, tt := range []struct {
		next, current Room
		policy        Policy
		want          string // in the summary, or "" if the build passes
	}{
		{whole, broken, Policy{}, ""},
		{broken, whole, Policy{}, "cannot load p/ann: no good"},
		{broken, loses("State.A"), Policy{}, "cannot load p/ann"},
		{broken, broken, Policy{}, ""},
		{broken, whole, Policy{Tolerate: 1}, ""},
		{loses("State.A"), loses("State.A"), Policy{}, ""},
		{loses("State.A"), broken, Policy{}, `"State.A" has data in 1 room`},
		{loses("State.A", "State.B"), loses("State.A"), Policy{}, `lose stored data: kind p: "State.B"`},
		{loses("State.A", "State.B"), whole, Policy{}, `this build; kind p: "State.B"`},
		{loses("State.A"), whole, Policy{RollsBack: true}, `"State.A" has data in 1 room`},
	} {
		var f Findings
		f.Add(tt.next, tt.current)
		err := f.Check("v2", tt.policy, func(string) {})
		if (err == nil) != (tt.want == "") || (err != nil && !strings.Contains(Summarize(err), tt.want)) {
			t.Errorf("%+v: got %v", tt, err)
		}
	}
}

func TestReadOutputSkipsTheGamesOwnLines(t *testing.T) {
	failure := errors.New("the store is gone")
	var got []string
	err := ReadOutput(func(out io.Writer) error {
		_, err := io.WriteString(out, "hello\n{\"room\":\"the game's\"}\nno newline{\"room\":\"p/a\",\"ok\":true}\n{\"room\":\"p/b\",\"ok\":false}")
		return errors.Join(err, failure)
	}, func(r Room) error {
		got = append(got, fmt.Sprint(r.Room, " ", r.OK))
		return nil
	})
	if !errors.Is(err, failure) || fmt.Sprint(got) != "[p/a true p/b false]" {
		t.Errorf("got %v, %v", got, err)
	}
}
