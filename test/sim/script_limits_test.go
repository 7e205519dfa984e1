package sim

import (
	"bufio"
	"crypto/rand"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/rooms"
)

// noise is a room whose responses do not compress.
type noise struct{ rooms.Base }

const noiseBytes = 60 << 10

func (*noise) State() any { return new(struct{}) }

func (*noise) Command(rooms.Room, []byte) ([]byte, error) {
	b := make([]byte, noiseBytes)
	_, err := rand.Read(b)
	return b, err
}

func TestScriptedTooManyKeys(t *testing.T) {
	runScript(t, 1, func(s *script) {
		const room, limit = "noise/one", 64 << 20
		s.serve(rooms.Kind{Name: "noise", New: func() rooms.Handler { return &noise{} }, Routes: []rooms.Route{rooms.OnCommand((*noise).Command)}})
		s.createRoom(room)
		send := func(key string) response {
			return s.callNode(s.hosts[0], http.MethodPost, commandPath(room), key, "{}")
		}
		first := send("first")
		res, size := first, 0
		for ; res.ok() && size < limit*11/10; size += noiseBytes {
			res = send(fmt.Sprint(size))
		}
		if !res.notDone() || size < limit*9/10 {
			s.failf(room, "after %d bytes of responses, a new key gets status %d", size, res.status)
		}
		if again := send("first"); again != first {
			s.failf(room, "the first key has another response, with status %d", again.status)
		}
	})
}

func TestScriptedOversizedBody(t *testing.T) {
	runScript(t, 1, func(s *script) {
		const size = 8 << 20
		s.serve(residentKind)
		conn, err := s.net.Process(apiIP).Dial(s.t.Context(), s.hosts[0].ip+opsPort)
		s.must(err)
		defer func() { _ = conn.Close() }()
		responses := bufio.NewReader(conn)
		exchange := func(want int, format string, args ...any) {
			_, err := fmt.Fprintf(conn, format, args...)
			s.must(err)
			res, err := http.ReadResponse(responses, nil)
			if s.must(err); res.StatusCode != want {
				s.t.Fatalf("status %d, want %d", res.StatusCode, want)
			}
		}
		exchange(http.StatusContinue, "POST %s HTTP/1.1\r\nHost: %s\r\nAuthorization: Bearer %s\r\nExpect: 100-continue\r\n"+
			"Transfer-Encoding: chunked\r\n\r\n", commandPath("resident/one"), conn.RemoteAddr(), opsToken)
		exchange(http.StatusRequestEntityTooLarge, "%x\r\n%s\r\n0\r\n\r\n", size, make([]byte, size))
	})
}

// chests is a room that shows each member a large private state.
type chests struct {
	rooms.Base
	view struct{ Chest rooms.Own[[]byte] } `cbor:"-"`
}

var chest = make([]byte, 120<<10)

func (*chests) State() any           { return new(struct{}) }
func (c *chests) Shared() rooms.View { return &c.view }

func (c *chests) Start(r rooms.Room, _ rooms.Start) {
	c.view.Chest = rooms.Own[[]byte]{}
	for m := range r.Members {
		c.view.Chest[m.ID()] = chest
	}
}

// After a failover, members need more full states than the link to their gateway holds.
func TestScriptedFullStatesAfterAFailover(t *testing.T) {
	runScript(t, 1, func(s *script) {
		const members = 300
		s.gateways = s.gateways[:1]
		s.serve(rooms.Kind{Name: "chests", New: func() rooms.Handler { return &chests{} }})
		var states atomic.Int32
		for n := range members {
			tab, err := s.newPlayer(fmt.Sprint("player-", n)).open(fmt.Sprint("chests/r", n/50), nil, nil, func(_ *client.Room, e client.Event) {
				if _, ok := e.(*client.Shared); ok {
					states.Add(1)
				}
			})
			s.must(err)
			defer tab.Close()
		}
		time.Sleep(2 * time.Second)
		states.Store(0)
		s.replace(s.hosts[0])
		if time.Sleep(settleTime); states.Load() < members {
			s.failf("chests/", "%d of %d members have their state", states.Load(), members)
		}
		if metrics := s.callNode(s.hosts[0], http.MethodGet, "/metrics", "", "").body; !strings.Contains(metrics, "\nlimpet_host_links_broken_total 0\n") {
			s.failf(s.hosts[0].name, "its link to the gateway has overflowed")
		}
	})
}

// The source of a migration stalls until the target has started the room, and then its link rejects the call to start.
func TestScriptedMigrationOverABusyLink(t *testing.T) {
	runScript(t, 2, func(s *script) {
		const room, maxCalls = "resident/one", 4096
		s.serve(residentKind)
		s.createRoom(room)
		source := s.hostOf(room)
		target := s.hostAfter(source)
		stalled := s.at("move.handed-off", func(p *process) {
			time.Sleep(2500 * time.Millisecond)
			if res := s.callNode(target, http.MethodPost, commandPath(room), "", "7"); !res.ok() {
				s.failf(room, "a command at the target was answered %s", res)
			}
			id := string(s.current(target).daemon.Members().Self())
			for range maxCalls {
				s.background.Go(func() { _, _ = p.daemon.Mesh().Call(s.t.Context(), id, target.ip+linkPort, slowCall, nil) })
			}
			time.Sleep(100 * time.Millisecond)
		})
		s.moveOff(room, source)
		stalled()
		time.Sleep(settleTime)
		if log := s.command(room, "log"); log != "[7]" {
			s.failf(room, "its log is %s, want [7]", log)
		}
	})
}
