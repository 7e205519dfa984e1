package sim

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// alarmClock is a room that sets its one alarm for the command "set MILLISECONDS", and cancels it for "stop". Any other
// command returns its state.
type alarmClock struct {
	rooms.Base
	state timer
}

var alarmClockRoutes = []rooms.Route{rooms.OnCommand((*alarmClock).Command)}

func (c *alarmClock) State() any { return &c.state }

func (c *alarmClock) Command(r rooms.Room, data []byte) ([]byte, error) {
	var ms time.Duration
	if _, err := fmt.Sscanf(string(data), "set %d", &ms); err == nil {
		c.state = timer{Due: r.Now().Add(ms * time.Millisecond)}
		return nil, rooms.SetAlarm(r, "ring", c.state.Due)
	}
	if string(data) == "stop" {
		c.state = timer{}
		r.StopTimer("ring")
	}
	return json.Marshal(c.state)
}

func (c *alarmClock) Timer(r rooms.Room, _ string) { c.state.Fired = append(c.state.Fired, r.Now()) }

// alarms checks that each confirmed alarm fires once, not early, and before anything else starts its room.
type alarms struct {
	s      *simulation
	served []rooms.Kind
}

const (
	longestAlarm = 40 * time.Second
	// alarmRecovery is how long after the last fault an overdue alarm may take.
	alarmRecovery = 20 * time.Second
	// calmFor is how long a fault may delay alarms after it has ended.
	calmFor = 15 * time.Second
)

func newAlarms(s *simulation, r random) workload {
	w := &alarms{s: s}
	for i, d := range []rooms.Durability{rooms.Checkpoint(time.Second), rooms.Journal()} {
		w.served = append(w.served, rooms.Kind{
			Name: []string{"alarm", "journaled-alarm"}[i], New: func() rooms.Handler { return &alarmClock{} }, Routes: alarmClockRoutes,
			Durability: d, EmptyAfter: pick(r, []time.Duration{100 * time.Millisecond, 10 * time.Second, time.Hour}),
		})
	}
	return w
}

func (w *alarms) kinds(*process) []rooms.Kind { return w.served }

// run uses each room only briefly, because a later visit would fire a lost alarm too.
func (w *alarms) run(ctx context.Context, r random) {
	var wg sync.WaitGroup
	for n := 0; r.pause(ctx, 0, 6*time.Second); n++ {
		room, r := fmt.Sprint(pick(r, w.served).Name, "/a", n), r.fork()
		wg.Go(func() { w.use(ctx, r, room) })
	}
	wg.Wait()
}

func (w *alarms) use(ctx context.Context, r random, room string) {
	if !w.s.create(r, room) {
		return
	}
	var command string
	for n := range pick(r, []int{1, 1, 2, 3}) {
		command = fmt.Sprint("set ", pick(r, []time.Duration{r.between(0, longestAlarm), r.between(0, 4*time.Second)}).Milliseconds())
		if n > 0 && r.oneIn(4) {
			command = "stop"
		}
		if res := w.s.retry(r, http.MethodPost, commandPath(room), fmt.Sprint("command-", n), command); !res.ok() {
			w.s.failf(room, "command %q was answered %s", command, res)
			return
		}
		time.Sleep(r.between(0, 4*time.Second))
	}
	confirmed := time.Now()
	<-ctx.Done()
	time.Sleep(max(alarmRecovery, time.Until(confirmed.Add(longestAlarm+2*time.Second))))
	w.s.mu.Lock()
	calm := w.s.calmSince.Add(calmFor)
	w.s.mu.Unlock()
	asked := time.Now()
	var got timer
	if !w.s.query(r, room, "get", &got) {
		return
	}
	switch {
	case command == "stop":
		if len(got.Fired) > 0 {
			w.s.failf(room, "a canceled alarm fired at %v", got.Fired)
		}
	case len(got.Fired) != 1 || got.Fired[0].Before(got.Due) || got.Fired[0].After(asked.Add(-time.Second)):
		w.s.failf(room, "the alarm is %+v, want it fired once when due, and before the query at %v", got, asked)
	case !w.s.realTime && got.Due.After(calm) && got.Fired[0].Sub(got.Due) > time.Second:
		w.s.failf(room, "the alarm fired %v late without a fault", got.Fired[0].Sub(got.Due))
	}
	w.s.count("alarms", 1)
}
