package join

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/wire"
)

func TestCreationSkipsCodesThatAreTaken(t *testing.T) {
	for _, c := range []struct {
		kind  Result
		taken int
		want  []wire.RoomID
	}{
		{Succeeded, 1, []wire.RoomID{"k/long"}},
		{HasCodes, 0, []wire.RoomID{"k/0"}},
		{HasCodes, 2, []wire.RoomID{"k/0", "k/1", "k/2"}},
		{HasCodes, 9, []wire.RoomID{"k/0", "k/1", "k/2", "k/3"}},
	} {
		p := NewPlan(Request{Lookup: directory.Request{Room: "k/long", Mode: wire.ModeJoinOrCreate}, Codes: func(n int) string { return fmt.Sprint(n) }})
		var tried []wire.RoomID
		step := p.First(time.Time{})
		for step.Do != Finish {
			var o Outcome
			switch step.Do {
			case CheckCodes:
				o.Result = c.kind
			case Attach:
				if tried = append(tried, step.Lookup.Room); len(tried) <= c.taken {
					o = Outcome{Result: Rejected, Err: wire.Refuse(wire.CodeRoomExists, "")}
				}
			}
			step = p.Next(time.Time{}, o)
		}
		if !slices.Equal(tried, c.want) || (step.Err == nil) != (len(tried) > c.taken) {
			t.Errorf("%+v: it has tried %v, and ended with %v", c, tried, step.Err)
		}
	}
}
