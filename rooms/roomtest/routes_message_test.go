package roomtest_test

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

type (
	Weigh struct{ Sort string }
	Scale struct{ Grams any }
)

// courier sends each input to the room courier/scale, and records the outcomes.
type courier struct {
	rooms.Base
	Outcomes []string
}

func (c *courier) State() any { return c }

func (c *courier) send(r rooms.Room, _ rooms.Member, data []byte) error {
	return rooms.Send(r, "courier/scale", data)
}

func (c *courier) weigh(_ rooms.Room, from string, w Weigh) (Scale, error) {
	if grams, ok := map[string]any{"shell": 3, "ghost": math.NaN(), "feather": "light"}[w.Sort]; ok {
		return Scale{grams}, nil
	}
	return Scale{}, rooms.Refuse("not for " + from)
}

func (c *courier) weighed(_ rooms.Room, to string, sent Weigh, reply struct{ Grams int }, err error) {
	c.Outcomes = append(c.Outcomes, fmt.Sprintln(to, sent.Sort, reply.Grams, err))
}

func (c *courier) bought(_ rooms.Room, _ string, _ Buy, _ any, err error) {
	c.Outcomes = append(c.Outcomes, fmt.Sprintln(err))
}

func TestRoutesForMessagesAndReplies(t *testing.T) {
	w := roomtest.NewWorld(t, rooms.Kind{Name: "courier", New: func() rooms.Handler { return &courier{} }, Durability: rooms.Journal(), CreatedBy: rooms.Clients | rooms.Rooms,
		Routes: []rooms.Route{
			rooms.OnInput((*courier).send), rooms.OnMessage((*courier).weigh), rooms.OnReply((*courier).weighed), rooms.OnReply((*courier).bought),
		}})
	ann := w.Join("courier/a", "ann", nil)
	for _, msg := range []any{Weigh{"shell"}, Weigh{"rock"}, Weigh{"ghost"}, Weigh{"feather"}, Sweep{}, Buy{}} {
		data, err := rooms.Encode(msg)
		if err != nil {
			t.Fatal(err)
		}
		ann.Input(data)
	}
	w.Crash()
	want := []string{
		"courier/scale shell 3 <nil>\n",
		"courier/scale rock 0 not for courier/a\n",
		// These took effect, so the sender must not get an error.
		"courier/scale ghost 0 <nil>\n",
		"courier/scale feather 0 <nil>\n",
		"unknown message type \"Buy\": want Weigh\n",
	}
	if got := ann.Room().Handler().(*courier).Outcomes; !slices.Equal(got, want) {
		t.Errorf("outcomes:\n%q, want\n%q", got, want)
	}
}
