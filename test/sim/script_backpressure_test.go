package sim

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// library is a room that trades in incompressible bytes. Its commands are a verb, a room and a number of bytes, and
// return the number of replies and task results that it has had.
type library struct {
	rooms.Base
	broken *atomic.Bool `cbor:"-"` // rooms whose names begin with "broken" then panic in Reply and Start
	state  struct {
		Outcomes int
		Ballast  []byte
	}
}

var libraryRoutes = []rooms.Route{
	rooms.OnMessage((*library).Receive),
	rooms.OnReply((*library).Reply),
	rooms.OnCommand((*library).Command),
}

func libraryKind(broken *atomic.Bool) rooms.Kind {
	return rooms.Kind{
		Name: "library", New: func() rooms.Handler { return &library{broken: broken} }, Routes: libraryRoutes,
		Tasks: map[string]rooms.TaskFunc{"post": func(context.Context, rooms.Task) ([]byte, error) { return nil, nil }},
	}
}

func randomBytes(r rooms.Room, n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(r.Rand().Uint32())
	}
	return b
}

func (l *library) State() any { return &l.state }

func (l *library) Command(r rooms.Room, data []byte) (_ []byte, err error) {
	var verb, to string
	var n int
	_, _ = fmt.Sscan(string(data), &verb, &to, &n) // a query has none of them
	switch verb {
	case "fill":
		l.state.Ballast = randomBytes(r, n)
	case "send":
		err = rooms.Send(r, to, randomBytes(r, n))
	case "ask":
		err = rooms.Send(r, to, []byte(strconv.Itoa(n)))
	case "post":
		err = rooms.RunTask(r, "post", randomBytes(r, n))
	}
	return mustJSON(l.state.Outcomes), err
}

func (l *library) Receive(r rooms.Room, _ string, data []byte) ([]byte, error) {
	n, _ := strconv.Atoi(string(data)) // noise asks for nothing
	return randomBytes(r, n), nil
}

func (l *library) Start(r rooms.Room, s rooms.Start) {
	if s.Why != rooms.Created {
		l.fail(r)
	}
}

func (l *library) Reply(r rooms.Room, _ string, _ []byte, _ []byte, _ error) {
	l.fail(r)
	l.state.Outcomes++
}

func (l *library) Done(rooms.Room, rooms.Task, []byte, *rooms.TaskError) { l.state.Outcomes++ }

func (l *library) fail(r rooms.Room) {
	if l.broken.Load() && strings.HasPrefix(r.Name(), "broken") {
		panic("a bug")
	}
}

func (s *script) wantOutcomes(room, want string) {
	s.t.Helper()
	if !eventually(20*time.Second, func() bool { return s.command(room, "count") == want }) {
		s.t.Fatalf("%s has had %s outcomes, want %s", room, s.command(room, "count"), want)
	}
}

// Two broken rooms leave more replies unconfirmed than an inbox has space for.
func TestScriptedBrokenSendersHoldUpNoOther(t *testing.T) {
	runScript(t, 1, func(s *script) {
		var broken atomic.Bool
		s.serve(libraryKind(&broken))
		for _, room := range []string{"library/broken1", "library/broken2", "library/healthy"} {
			s.createRoom(room)
		}
		broken.Store(true)
		s.command("library/broken1", "ask library/catalog 65536")
		s.command("library/broken2", "ask library/catalog 65536")
		time.Sleep(time.Second)
		s.command("library/healthy", "ask library/catalog 10")
		s.wantOutcomes("library/healthy", "1")
	})
}

// A room's state is just below the limit, and its messages, replies and tasks each take its checkpoint over it.
func TestScriptedPendingWorkIsNeverTooLarge(t *testing.T) {
	runScript(t, 2, func(s *script) {
		const full, other = "library/full", "library/other"
		s.store.SetMaxBytes(64 << 10)
		s.serve(libraryKind(new(atomic.Bool)))
		s.createRoom(full)
		s.createRoom(other)
		s.command(full, "fill - 60000")
		s.command(full, "send "+other+" 20000")
		s.wantOutcomes(full, "1")
		s.command(full, "post - 20000")
		s.wantOutcomes(full, "2")
		s.command(other, "ask "+full+" 20000")
		s.wantOutcomes(other, "1")

		s.command(full, "send unserved/room 20000") // it waits for ten seconds
		s.moveOff(full, s.hostOf(full))
		s.wantOutcomes(full, "3")
	})
}
