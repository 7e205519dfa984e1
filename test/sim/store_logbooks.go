package sim

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/base/clientversion"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
	"github.com/limpet-games/limpet/test/support/simdisk"
	"github.com/limpet-games/limpet/wire"
)

// logbooks ends each run on SQLite with a power loss, before which syncs may hang for longer than the other workloads'
// checkers allow for. So it plays only when they have finished.
type logbooks struct{ s *simulation }

func (logbooks) kinds(*process) []rooms.Kind {
	return []rooms.Kind{{Name: "logbook", New: func() rooms.Handler { return &register{} }, Routes: registerRoutes, Durability: rooms.Journal(), Grace: longGrace}}
}

func (logbooks) run(context.Context, random) {}

// losePower has players write through the power loss. Rooms of the other workloads must survive it too.
func (w logbooks) losePower(r random) {
	s := w.s
	defer s.delayFaults.begin()()
	defer s.nodeFaults.begin()()
	others := w.someReadableRooms(r)
	writing, stop := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	for _, name := range []string{"d1", "d2", "d3"} {
		d, r := &scribe{player: s.newPlayer("scribe-" + name), room: "logbook/" + name}, r.fork()
		if err := d.join(); err != nil {
			s.failf(d.room, "join: %v", err)
			continue
		}
		wg.Go(func() {
			defer d.tab.Close()
			if err := d.write(writing, r); err != nil {
				s.failf(d.room, "%v", err)
			}
		})
	}
	time.Sleep(r.between(2*time.Second, 4*time.Second)) // the memberships survive
	if r.oneIn(2) {
		s.faultf("syncs hang until the power fails")
		s.sqlite.current().disk.Inject(simdisk.Fault{SyncTime: 10 * time.Second})
		time.Sleep(r.between(2*time.Second, 5*time.Second))
	}
	s.losePower(r)
	s.awaitReady()
	stop()
	wg.Wait()
	for _, room := range others {
		if res := s.retry(r, http.MethodGet, roomPath(room), "", ""); !res.ok() && res.status != http.StatusNotFound { // it may expire
			s.failf(room, "after a power loss, a read was answered %s", res)
		}
	}
}

// someReadableRooms picks stored rooms that no workload has broken.
func (w logbooks) someReadableRooms(r random) (some []string) {
	all, _, err := w.s.sqlite.current().observer.List(context.Background(), "", 1000)
	if err != nil {
		w.s.failf(sqlitestore.FileName, "%v", err)
	}
	all = slices.DeleteFunc(all, func(e snapshot.Entry) bool { return e.Closed })
	for _, i := range r.Perm(len(all))[:min(len(all), 10)] {
		if room := string(all[i].Claim.Room); w.s.call(r, http.MethodGet, roomPath(room), "", "").ok() {
			some = append(some, room)
		}
	}
	return some
}

// scribe is the only writer of a logbook.
type scribe struct {
	*player
	room string
	tab  *tab
}

func (d *scribe) join() error {
	ctx, cancel := context.WithTimeout(context.Background(), retryFor)
	defer cancel()
	c, err := client.Dial(ctx, client.Config{URLs: d.s.gatewayURLs(), Token: playerToken(d.name), NetDial: d.dial, Version: clientversion.Tool,
		OnEvent: func(_ *client.Room, e client.Event) { d.s.noteEvent(d.name, d.room, e) }})
	if err != nil {
		return err
	}
	room, err := c.Join(ctx, wire.ModeJoinOrCreate, kindOf(d.room), nameOf(d.room), nil)
	if err != nil {
		c.Close()
		return err
	}
	d.tab = &tab{c, room}
	return nil
}

// write appends values until ctx is done, and then one more. Each must keep the place that its response has named.
func (d *scribe) write(ctx context.Context, r random) error {
	var confirmed []int
	for value, more := 1, true; more; value++ {
		more = r.pause(ctx, 0, 300*time.Millisecond)
		var place int
		if err := d.request(value, &place); err != nil {
			return err
		}
		if confirmed = append(confirmed, value); place != value {
			return fmt.Errorf("value %d has become entry %d", value, place)
		}
	}
	var log []int
	if err := d.request("log", &log); err != nil {
		return err
	}
	if !slices.Equal(log, confirmed) {
		return fmt.Errorf("has the values %v, want %v", log, confirmed)
	}
	var seen struct{ Length int }
	if !eventually(time.Minute, func() bool { return d.tab.room.Sees(&seen) == nil && seen.Length == len(log) }) {
		return fmt.Errorf("has %d values, but its player sees %d", len(log), seen.Length)
	}
	return nil
}

func (d *scribe) request(question, answer any) error {
	ctx, cancel := context.WithTimeout(context.Background(), retryFor)
	defer cancel()
	data, err := d.tab.room.Request(ctx, mustJSON(question))
	d.s.notef("%s requests %v of %s: %s %v", d.name, question, d.room, data, err)
	if err != nil {
		return fmt.Errorf("request %v: %w", question, err)
	}
	return json.Unmarshal(data, answer)
}
