package roomtest_test

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

type GetWinRate struct{ Later, Large, Retry, Refuse bool }

// winRates has only responses that cannot be sent.
type winRates struct {
	rooms.Base
	Asked GetWinRate
}

func (g *winRates) State() any { return g }

func (g *winRates) get(r rooms.Room, _ rooms.Member, in GetWinRate) (any, error) {
	g.Asked = in
	if in.Later {
		r.SetTimer(string(rooms.Defer(r)), time.Second)
		return nil, nil
	}
	g.Timer(r, string(rooms.Defer(r)))
	if in.Refuse {
		return nil, rooms.Refuse("no games")
	}
	return nil, nil
}

func (g *winRates) Timer(r rooms.Room, id string) {
	var response any = math.NaN()
	if g.Asked.Large {
		response = make([]byte, rooms.MaxMessageBytes+1)
	}
	if rooms.Respond(r, rooms.ResponseID(id), response, nil) != nil && g.Asked.Retry {
		_ = rooms.Respond(r, rooms.ResponseID(id), 0, nil) // the test checks the response
	}
}

func TestResponseThatCannotBeSentEndsItsRequest(t *testing.T) {
	kind := rooms.Kind{Name: "rates", New: func() rooms.Handler { return new(winRates) }, Durability: rooms.Journal(),
		Routes: []rooms.Route{rooms.OnRequest((*winRates).get)}}
	for in, want := range map[GetWinRate]string{
		{}: "answer_lost", {Later: true}: "answer_lost", {Later: true, Large: true}: "answer_lost",
		{Later: true, Retry: true}: "<nil>", {Refuse: true}: "refused: no games",
	} {
		var err error
		got := record(t, func(t roomtest.T) {
			rt := roomtest.New(t, kind)
			_, err = rt.Join("ann", nil).Request(in)
			rt.Crash()
		})
		logged := strings.Contains(got.log, "deferred response cannot be sent")
		if got.failure != "" || !strings.HasPrefix(fmt.Sprint(err), want) || logged != (want == "answer_lost") {
			t.Errorf("%+v: got %v, want %s\n%s%s", in, err, want, got.log, got.failure)
		}
	}
}
