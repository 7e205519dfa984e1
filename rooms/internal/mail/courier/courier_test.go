package courier

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/test/support/simnet"
	"github.com/limpet-games/limpet/wire"
)

// host has one room, and describes the packets that it gets.
type host struct {
	*Courier
	room wire.RoomID

	mu     sync.Mutex
	got    []string
	locate func(directory.Request) (directory.Location, error)
	absent bool
}

func (h *host) Deliver(p *mail.Packet) Delivery {
	h.mu.Lock()
	defer h.mu.Unlock()
	if p.Destination() != h.room {
		return NotHere
	}
	text := [...]string{"got", "moved", "unreachable", "gone"}[p.Returned]
	h.got = append(h.got, strings.TrimSpace(fmt.Sprint(text, " ", p.Attempt.Last, " ", p.Reason)))
	return Delivered
}

func (h *host) Locate(_ context.Context, q directory.Request) (directory.Location, error) {
	h.mu.Lock()
	locate := h.locate
	h.mu.Unlock()
	return locate(q)
}

func (h *host) Creates(*mail.Packet) bool { return true }

func (h *host) Absent(context.Context, wire.RoomID) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.absent
}

func (h *host) set(absent bool, locate func(directory.Request) (directory.Location, error)) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.absent, h.locate = absent, locate
}

func (h *host) post(to wire.RoomID, n uint64, flags mail.Flags) {
	h.Send(&mail.Packet{
		Flags: flags, From: mail.Address{Room: h.room}, To: mail.Address{Room: to}, Attempt: mail.Attempt{Last: n}, Messages: []mail.Message{{N: n}},
	})
}

func (h *host) want(t *testing.T, want ...string) {
	t.Helper()
	time.Sleep(time.Second)
	h.mu.Lock()
	defer h.mu.Unlock()
	if !slices.Equal(h.got, want) {
		t.Errorf("%s has %q, want %q", h.room, h.got, want)
	}
	h.got = nil
}

// startHost runs host n.
func startHost(t *testing.T, network *simnet.Network, n int, room wire.RoomID) *host {
	at, h := locationOf(n), &host{room: room}
	process := network.Process(fmt.Sprint("10.0.0.", n))
	mesh := link.New(link.Config{Self: string(at.Node), Log: zerolog.Nop(), Dial: func(ctx context.Context, addr string) (net.Conn, error) {
		return process.Dial(ctx, addr)
	}})
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	h.Courier = New(Config{Node: at.Node, Host: h, Mesh: mesh, Log: zerolog.Nop()})
	running.Go(func() { _ = h.Run(t.Context()) })
	listener := process.Listen(1)
	running.Go(func() { _ = mesh.Run(t.Context(), listener) })
	synctest.Wait()
	return h
}

func locationOf(n int) directory.Location {
	return directory.Location{Node: directory.NodeID(fmt.Sprintf("host-%d#1", n)), Addr: fmt.Sprintf("10.0.0.%d:1", n), Epoch: wire.Epoch(n)}
}

func TestPacketsFollowTheirRoomInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := simnet.New(1)
		a, _, b := startHost(t, network, 1, "k/a"), startHost(t, network, 2, "k/other"), startHost(t, network, 3, "k/b")
		a.set(false, func(q directory.Request) (directory.Location, error) {
			time.Sleep(time.Millisecond)
			return locationOf(max(2, int(q.After)+1)), nil
		})
		a.post("k/b", 1, 0)
		a.want(t, "moved 1")
		for n := range uint64(3) {
			a.post("k/b", n+1, 0)
		}
		b.want(t, "got 1", "got 2", "got 3")
		b.post("k/a", 4, 0) // without a lookup
		a.want(t, "got 4")
	})
}

func TestRetryIsRepeatedForARoomThatItsLookupHasStarted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network, restarted := simnet.New(1), locationOf(2)
		restarted.Epoch++
		a, b := startHost(t, network, 1, "k/a"), startHost(t, network, 2, "k/b")
		a.set(false, func(directory.Request) (directory.Location, error) { return locationOf(2), nil })
		a.post("k/b", 1, 0)
		b.want(t, "got 1")
		a.post("k/b", 2, mail.Retry)
		b.want(t, "got 2")
		a.set(false, func(directory.Request) (directory.Location, error) { return restarted, nil })
		a.post("k/b", 3, mail.Retry)
		b.want(t, "got 3", "got 3")
	})
}

func TestRoomIsGoneOnlyIfTheStoreAgrees(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := startHost(t, simnet.New(1), 1, "k/a")
		fail := func(code wire.Code) func(directory.Request) (directory.Location, error) {
			return func(directory.Request) (directory.Location, error) {
				return directory.Location{}, wire.Refuse(code, "why")
			}
		}
		for _, tt := range []struct {
			code   wire.Code
			absent bool
			want   string
		}{
			{wire.CodeNoRoom, true, "gone"}, {wire.CodeNoRoom, false, "unreachable"}, {wire.CodeStateLost, true, "unreachable"},
			{wire.CodeRoomBroken, true, "unreachable"}, {wire.CodeUnknownKind, true, "unreachable"},
		} {
			a.set(tt.absent, fail(tt.code))
			a.post("k/b", 1, 0)
			a.want(t, tt.want+" 1 why")
		}
		a.set(true, fail(wire.CodeStateLost))
		a.Send(&mail.Packet{
			From: mail.Address{Room: "k/a"}, To: mail.Address{Room: "k/b"}, Attempt: mail.Attempt{Last: 1},
			Messages: []mail.Message{{N: 1, Service: mail.Transfer}},
		})
		a.want(t, "gone 1 why")
		a.set(true, fail(wire.CodeUnknownKind))
		time.Sleep(unknownFor)
		a.post("k/b", 2, mail.Retry)
		a.want(t, "gone 2 why")
	})
}

// The room may have been created between the directory's response and the second packet.
func TestFailedLookupSaysNothingAboutLaterPackets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := simnet.New(1)
		a, b := startHost(t, network, 1, "k/a"), startHost(t, network, 2, "k/b")
		a.set(true, func(directory.Request) (directory.Location, error) {
			a.set(true, func(directory.Request) (directory.Location, error) { return locationOf(2), nil })
			a.post("k/b", 2, 0)
			return directory.Location{}, wire.Refuse(wire.CodeNoRoom, "why")
		})
		a.post("k/b", 1, 0)
		a.want(t, "gone 1 why")
		b.want(t, "got 2")
	})
}
