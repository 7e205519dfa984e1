package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// One function calls two services, of which one hangs. A task for the other fails once, and is retried on time.
func TestHangingServiceDelaysNoOther(t *testing.T) {
	slots := maxReminded
	if testing.Short() {
		slots = 8
	}
	for name, tt := range map[string]struct {
		rooms   int    // others that wait for the service that hangs
		own     int    // tasks of the room itself that do
		last    string // input of each room
		unloads bool
	}{
		"live rooms":       {rooms: 2 * slots, last: "report"},
		"unloaded rooms":   {rooms: 2 * slots, last: "report", unloads: true},
		"closed rooms":     {rooms: 2 * slots, last: "end"},
		"one live room":    {own: rooms.MaxTasks - 1, last: "report"},
		"one room, closed": {own: rooms.MaxTasks - 1, last: "end"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newTaskCluster(t, rooms.Journal())
				var hangs atomic.Bool
				c.kind.Tasks["report"] = func(ctx context.Context, t rooms.Task) ([]byte, error) {
					if string(t.Payload) == "well" && t.Again {
						return c.service.take(ctx, t)
					}
					if string(t.Payload) != "well" && hangs.Load() {
						<-ctx.Done()
					}
					return nil, errors.New("not now")
				}
				h := c.start("a#1", func(cfg *Config) { cfg.maxReminded = slots })
				play := func(name string, inputs ...string) {
					l, p, _ := joined(t, h.node, wire.Room("tally", name))
					for n, input := range inputs {
						p.input(wire.Input(n+1), input)
					}
					if tt.unloads {
						h.gateways.linkDown(l)
					}
				}
				for n := range tt.rooms {
					play(fmt.Sprint("other", n), tt.last+" hangs")
				}
				synctest.Wait()
				hangs.Store(true) // at the retry, for which closed and unloaded rooms come from the store
				time.Sleep(5 * time.Second)
				play("well", append(slices.Repeat([]string{"report hangs"}, tt.own), tt.last+" well")...)
				time.Sleep(time.Second + remindInterval + time.Millisecond)
				if got := c.service.took(); !slices.Equal(got, []string{"well"}) {
					t.Errorf("after two seconds the service has %q", got)
				}
			})
		})
	}
}

// stopper reports when it is stopped.
type stopper struct {
	reporter
	stops *atomic.Int32
}

func (g *stopper) Stop(r rooms.Room) {
	g.stops.Add(1)
	if err := rooms.RunTask(r, "report", []byte("stopped after "+strings.Join(g.state.Got, ","))); err != nil {
		panic(err)
	}
}

func TestStopIsCalledWhenRoomCloses(t *testing.T) {
	for name, d := range map[string]rooms.Durability{
		"checkpoint": rooms.Checkpoint(time.Second), "journal": rooms.Journal(), "none": rooms.None(),
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newTaskCluster(t, d)
				var stops atomic.Int32
				c.kind.New = func() rooms.Handler { return &stopper{stops: &stops} }
				l, p, _ := joined(t, c.start("a#1").node, "tally/one")
				c.service.leave(true)
				p.input(1, "move")
				p.input(2, "close")
				l.wait(t, "the close", isGone(7, wire.CodeRoomClosed))
				synctest.Wait()
				c.service.leave(false)
				c.wantReported("stopped after move")
				if n := stops.Load(); n != 1 {
					t.Errorf("Stop was called %d times", n)
				}
			})
		})
	}
}
