package rooms_test

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

// race reports each finisher to a leaderboard service.
type race struct{ rooms.Base }

type (
	Finish struct{}                    // an input
	Ranked struct{ User, Rank string } // a message to the players
)

func (*race) finish(r rooms.Room, m rooms.Member, _ Finish) error {
	return rooms.RunTask(r, "report", []byte(m.User()))
}

func (*race) Done(r rooms.Room, task rooms.Task, rank []byte, failed *rooms.TaskError) {
	if failed == nil {
		rooms.Tell(r, r.All(), Ranked{string(task.Payload), string(rank)})
	}
}

// A task runs outside the room and is retried until it succeeds. In production,
// the function would be a webhook such as rooms.Post(url, nil).
func ExampleRunTask() {
	report := func(_ context.Context, task rooms.Task) ([]byte, error) {
		fmt.Printf("reporting %s, retry: %t\n", task.Payload, task.Again)
		if !task.Again {
			return nil, errors.New("service unavailable")
		}
		return []byte("7"), nil
	}
	kind := rooms.Kind{
		Name:   "race",
		New:    func() rooms.Handler { return &race{} },
		Routes: []rooms.Route{rooms.OnInput((*race).finish)},
		Tells:  []any{Ranked{}},
		Tasks:  map[string]rooms.TaskFunc{"report": report},
	}

	rt := roomtest.New(t, kind)
	ann := rt.Join("ann", nil)
	ann.Input(Finish{})
	rt.Advance(2 * time.Second)
	fmt.Println(ann.Next())
	// Output:
	// reporting ann, retry: false
	// reporting ann, retry: true
	// {"type":"Ranked","User":"ann","Rank":"7"}
}
