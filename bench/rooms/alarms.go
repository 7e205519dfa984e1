package rooms

import (
	"encoding/json"
	"fmt"
	"runtime"
	"runtime/metrics"
	"sync"
	"time"

	api "github.com/limpet-games/limpet/rooms"
)

// Alarms returns the kinds of the benchmark of alarms.
func Alarms() []api.Kind {
	return []api.Kind{
		{
			Name: "driver", New: func() api.Handler { return new(driver) }, EmptyAfter: time.Hour,
			Routes: []api.Route{api.OnCommand((*driver).command), api.OnReply((*driver).reply)},
		},
		{
			Name: "clock", New: func() api.Handler { return new(clock) }, EmptyAfter: time.Second, CreatedBy: api.Rooms,
			Routes: []api.Route{api.OnMessage((*clock).receive)},
		},
	}
}

// AlarmRun is a command that makes the driver room visit other rooms. The zero AlarmRun only asks for a AlarmStatus.
type AlarmRun struct {
	Prefix string // of the rooms' IDs, which end in a number
	From   int    // the first number
	Rooms  int
	First  time.Time     // of the first room's alarm; zero sets none
	Every  time.Duration // between the rooms' alarms
	Heap   bool          // measure the heap
}

// AlarmStatus is the driver's response.
type AlarmStatus struct {
	Visited  int             // rooms of the last AlarmRun
	Heap     uint64          // bytes in use after a garbage collection
	Fired    int             // alarms since the last AlarmRun
	Lateness []time.Duration // of the first 1,000 of them
}

// fired holds the lateness of all rooms' alarms, by the system clock.
var fired struct {
	sync.Mutex
	lateness []time.Duration
}

// clock sets its alarm to the time in a message.
type clock struct {
	api.Base
	Due time.Time
}

func (c *clock) State() any { return c }

func (c *clock) receive(r api.Room, _ string, data []byte) ([]byte, error) {
	if err := c.Due.UnmarshalText(data); err != nil || c.Due.IsZero() {
		return nil, err
	}
	return nil, api.SetAlarm(r, "ring", c.Due)
}

func (c *clock) Timer(api.Room, string) {
	fired.Lock()
	defer fired.Unlock()
	fired.lateness = append(fired.lateness, time.Since(c.Due))
}

// window is the number of the driver's messages in flight.
const window = 200

// driver sends each clock its time.
type driver struct {
	api.Base
	run           AlarmRun `cbor:"-"`
	sent, visited int      `cbor:"-"`
}

func (d *driver) command(r api.Room, data []byte) ([]byte, error) {
	var run AlarmRun
	if err := json.Unmarshal(data, &run); err != nil {
		return nil, err
	}
	fired.Lock()
	defer fired.Unlock()
	if run.Rooms > 0 {
		d.run, d.sent, d.visited, fired.lateness = run, 0, 0, nil
		for range window {
			d.sendNext(r)
		}
	}
	s := AlarmStatus{Visited: d.visited, Fired: len(fired.lateness), Lateness: fired.lateness[:min(len(fired.lateness), 1000)]}
	if run.Heap {
		runtime.GC()
		runtime.GC() // the second empties the pools
		live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
		metrics.Read(live)
		s.Heap = live[0].Value.Uint64()
	}
	return json.Marshal(s)
}

func (d *driver) sendNext(r api.Room) {
	if d.sent == d.run.Rooms {
		return
	}
	at := d.run.First.Add(time.Duration(d.sent) * d.run.Every).Format(time.RFC3339Nano)
	if err := api.Send(r, fmt.Sprint(d.run.Prefix, d.run.From+d.sent), []byte(at)); err != nil {
		panic(err)
	}
	d.sent++
}

func (d *driver) reply(r api.Room, _ string, _, _ []byte, err error) {
	if err != nil {
		panic(err)
	}
	d.visited++
	d.sendNext(r)
}
