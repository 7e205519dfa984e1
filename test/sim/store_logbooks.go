package sim

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/clientversion"
	"github.com/limpet-games/limpet/internal/testkit/simdisk"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
	"github.com/limpet-games/limpet/wire"
)

// logbook is a register that also broadcasts its requests, unless its name is silentLogbook.
type logbook struct{ register }

const silentLogbook = "silent"

func (d *logbook) Request(r rooms.Room, m rooms.Member, data []byte) ([]byte, error) {
	if r.Name() != silentLogbook {
		r.All().Send(data)
	}
	return d.register.Request(r, m, data)
}

// logbooks ends each run on SQLite with a power loss that may take confirmed writes. No other workload's checker allows for
// that, so it plays only when they have finished.
type logbooks struct{ s *simulation }

func (logbooks) kinds(*process) []rooms.Kind {
	return []rooms.Kind{{Name: "logbook", New: func() rooms.Handler { return &logbook{} }, Durability: rooms.Journal(), Grace: longGrace}}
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
	for _, name := range []string{"d1", "d2", silentLogbook} {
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
	s.losePower(r, keepSynced)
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
	told atomic.Bool
}

// logbookEntry is a value, its place in the log, and when that was confirmed.
type logbookEntry struct {
	value, place int
	boot         *boot
	position     simdisk.Position
}

func (e logbookEntry) mayBeLost() bool {
	return !e.boot.strict && e.boot.disk.IsOff() && e.position > e.boot.promised()
}

func (d *scribe) join() error {
	ctx, cancel := context.WithTimeout(context.Background(), retryFor)
	defer cancel()
	c, err := client.Dial(ctx, client.Config{URLs: d.s.gatewayURLs(), Token: playerToken(d.name), NetDial: d.dial, OnEvent: d.onEvent,
		Version: clientversion.Tool})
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

// onEvent notes whether the player is told of a loss. A host detects one only by the messages that a client has received. In
// the silent logbook, the client detects it by its acks.
func (d *scribe) onEvent(_ *client.Room, e client.Event) {
	switch e := e.(type) {
	case *client.Rewound:
		d.told.Store(true)
	case *client.Violation:
		if strings.Contains(e.Text, "input decreased") { // verify checks that the store was allowed to lose it
			return
		}
	}
	d.s.noteEvent(d.name, d.room, e)
}

// write appends values until ctx is done, and then one more.
func (d *scribe) write(ctx context.Context, r random) error {
	var confirmed []logbookEntry
	for value, more := 1, true; more; value++ {
		more = r.pause(ctx, 0, 300*time.Millisecond)
		var place int
		if err := d.request(value, &place); err != nil {
			return err
		}
		b := d.s.sqlite.current()
		confirmed = append(confirmed, logbookEntry{value, place, b, b.disk.Position()})
	}
	var log []int
	if err := d.request("log", &log); err != nil {
		return err
	}
	if err := d.verify(confirmed, log); err != nil {
		return fmt.Errorf("%w: it has %v", err, log)
	}
	var seen struct{ Length int }
	if !eventually(time.Minute, func() bool { return d.tab.room.Sees(&seen) == nil && seen.Length == len(log) }) {
		return fmt.Errorf("has %d values, but its player sees %d", len(log), seen.Length)
	}
	return nil
}

// verify checks that the room has lost at most one run of values, which the store had not promised to keep, and that the player
// was told. The values after that run are in other places: the client resends those that no ack has called durable.
func (d *scribe) verify(confirmed []logbookEntry, log []int) error {
	var kept, lost []int
	for _, e := range confirmed {
		place := slices.Index(log, e.value) + 1
		switch {
		case place == e.place:
		case !e.mayBeLost():
			return fmt.Errorf("value %d was durable as entry %d", e.value, e.place)
		case !d.told.Load():
			return fmt.Errorf("value %d was undone, but its player was not told", e.value)
		}
		if place > 0 {
			kept = append(kept, e.value)
		} else {
			lost = append(lost, e.value)
		}
	}
	if !slices.Equal(log, kept) {
		return fmt.Errorf("want the values %v", kept)
	}
	if n := len(lost); n > 0 && lost[n-1] != lost[0]+n-1 {
		return fmt.Errorf("the lost values %v are not one run", lost)
	}
	d.s.count("requests undone by a power loss", len(lost))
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
