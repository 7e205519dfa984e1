package sim

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// A repair is one that the runbook names for the target of stalled messages.
type repair struct {
	name string
	do   func(s *script, room string)
}

var (
	closeRoom = repair{"close", func(s *script, room string) {
		s.request(http.MethodPost, "/v1/close", fmt.Sprintf(`{"room":%q}`, room))
	}}
	archiveRoom = repair{"archive", func(s *script, room string) {
		s.request(http.MethodPost, "/v1/set-aside", fmt.Sprintf(`{"room":%q}`, room))
	}}
	createRoom = repair{"create", func(s *script, room string) {
		s.request(http.MethodPost, "/api/v1/rooms", fmt.Sprintf(`{"kind":%q,"name":%q}`, kindOf(room), nameOf(room)))
	}}
)

// runRunbook applies each repair to a target of each kind of creation. harm gets a function that creates the targets,
// and must leave them unable to start.
func runRunbook(t *testing.T, harm func(s *script, broken *atomic.Bool, create func()), repairs ...repair) {
	runScript(t, 2, func(s *script) {
		var broken atomic.Bool
		kinds := []rooms.Kind{libraryKind(&broken)}
		for _, rep := range repairs {
			k := libraryKind(&broken)
			k.Name, k.EmptyAfter, k.CreatedBy = rep.name+"-any", 100*time.Millisecond, rooms.Clients|rooms.Rooms
			backend, perUser := k, k
			backend.Name, backend.CreatedBy = rep.name+"-backend", rooms.Backend
			perUser.Name, perUser.PerUser = rep.name+"-user", true
			kinds = append(kinds, k, backend, perUser)
		}
		s.serve(kinds...)
		each := func(f func(sender, target string, rep repair)) {
			for i, k := range kinds[1:] {
				f("library/to-"+k.Name, k.Name+"/broken", repairs[i/3])
			}
		}
		harm(s, &broken, func() { each(func(_, target string, _ repair) { s.createRoom(target) }) })
		each(func(sender, target string, _ repair) {
			s.createRoom(sender)
			s.command(sender, "ask "+target+" 1")
		})
		time.Sleep(10 * time.Second)
		each(func(sender, target string, rep repair) {
			if s.command(sender, "count") != "0" {
				t.Errorf("the message to %s has not waited", target)
			}
			rep.do(s, target)
		})
		each(func(sender, target string, rep repair) {
			broken.Store(false)
			s.wantOutcomes(sender, "1")
			if rep.name != "create" && !strings.HasSuffix(kindOf(target), "-any") { // the message has failed
				createRoom.do(s, target)
			}
			s.command(target, "count")
		})
	})
}

// acceptLoss gives up what a store has just lost.
func (s *script) acceptLoss() {
	s.t.Helper()
	time.Sleep(2 * time.Second)
	if got := s.request(http.MethodPost, "/v1/accept-loss", "{}"); !strings.Contains(got, "true") {
		s.t.Errorf("accept-loss responds %s", got)
	}
}

func TestScriptedRepairsOfLostRooms(t *testing.T) {
	runRunbook(t, func(s *script, _ *atomic.Bool, create func()) {
		create()
		time.Sleep(20 * time.Second) // longer than hosts repeat their writes
		s.store.DropRooms()          // only the directory knows of them
		time.Sleep(10 * time.Second)
	}, closeRoom, createRoom)
}

func TestScriptedRepairsOfBrokenRooms(t *testing.T) {
	runRunbook(t, func(_ *script, broken *atomic.Bool, create func()) {
		create()
		time.Sleep(5 * time.Second)
		broken.Store(true)
	}, closeRoom, archiveRoom)
}

// A backup is restored while the hosts run. The room fired its alarm and unloaded too long ago to be written again, but
// its host still has its next reminder.
func TestScriptedRestoredRoomFiresItsAlarmAgain(t *testing.T) {
	runScript(t, 1, func(s *script) {
		var rung atomic.Int32
		s.serve(rooms.Kind{Name: "daily", EmptyAfter: 100 * time.Millisecond, New: func() rooms.Handler { return &daily{rung: &rung} }})
		s.createRoom("daily/a")
		time.Sleep(time.Second)
		backup := s.store.Snapshot()
		eventually(time.Minute, func() bool { return rung.Load() == 1 })
		time.Sleep(15 * time.Second)
		s.store.Rollback(backup)
		s.acceptLoss()
		if time.Sleep(time.Minute); rung.Load() != 2 {
			t.Errorf("the alarm has fired %d times, want once before the restore and once after it", rung.Load())
		}
	})
}

// daily is a room with an alarm five seconds after its creation, and then one every day.
type daily struct {
	rooms.Base
	rung *atomic.Int32 `cbor:"-"`
}

func (d *daily) Start(r rooms.Room, s rooms.Start) {
	if s.Why == rooms.Created {
		d.set(r, 5*time.Second)
	}
}

func (d *daily) Timer(r rooms.Room, _ string) {
	d.rung.Add(1)
	d.set(r, 24*time.Hour)
}

func (d *daily) set(r rooms.Room, after time.Duration) {
	if err := rooms.SetAlarm(r, "reset", r.Now().Add(after)); err != nil {
		panic(err)
	}
}
