package host

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/engine"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
	"github.com/limpet-games/limpet/test/support/localnet"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

// tally is a room that keeps every input in its state and tells it to all.
type tally struct{ state struct{ Got []string } }

var tallyRoutes = []rooms.Route{rooms.OnJoin((*tally).Join), rooms.OnInput((*tally).Input)}

func (g *tally) State() any                                   { return &g.state }
func (g *tally) Join(rooms.Room, rooms.Member, []byte) error  { return nil }
func (g *tally) Leave(rooms.Room, rooms.Member, rooms.Reason) {}
func (g *tally) Tick(rooms.Room, time.Duration)               {}
func (g *tally) Input(r rooms.Room, _ rooms.Member, data []byte) error {
	g.state.Got = append(g.state.Got, string(data))
	r.All().Send(data)
	return nil
}

func tallyKind(d rooms.Durability) rooms.Kind {
	return rooms.Kind{Name: "tally", New: func() rooms.Handler { return &tally{} }, Routes: tallyRoutes, Durability: d}
}

// background runs something that ends when ctx does, and waits for that.
func background(t *testing.T, run func(context.Context) error) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- run(ctx) }()
	return func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}
}

// play has a member make moves in a room, on a host of its own, until all of them are
// stored. The host runs until stop.
func play(t *testing.T, store snapshot.Store, node directory.NodeID, kind rooms.Kind, room wire.RoomID, member wire.MemberID, moves int) (stop func()) {
	t.Helper()
	ln := localnet.Listen(t)
	mesh := link.New(link.Config{Self: string(node), Cluster: "test", Dial: localnet.Dialer(t)})
	h, err := engine.New(engine.Config{Node: node, Addr: ln.Addr().String(), Kinds: []rooms.Kind{kind}, Store: store, Mesh: mesh, Log: zerolog.Nop()})
	if err != nil {
		t.Fatal(err)
	}
	stopMesh := background(t, func(ctx context.Context) error { return mesh.Run(ctx, ln) })
	stopHost := background(t, h.Run)
	wait.Until(t, "the host is ready", func() bool { return h.Ready() == nil })
	if _, err := h.Activate(t.Context(), room, wire.ModeJoinOrCreate, 0); err != nil {
		t.Fatal(err)
	}

	gateway := link.New(link.Config{Self: "gateway#1", Cluster: "test", Dial: localnet.Dialer(t)})
	attached, stored := make(chan peer.Who, 1), make(chan struct{}, 1)
	gateway.OnMessage(peer.KindAttached, func(_ *link.Link, body []byte) {
		if who, _, err := peer.DecodeAttached(body); err == nil {
			attached <- who
		}
	})
	gateway.OnMessage(peer.KindAcks, func(_ *link.Link, body []byte) {
		_ = peer.DecodeAcks(body, func(_ wire.Handle, _ wire.Epoch, a peer.MemberAck) {
			if a.Durable == wire.Input(moves) {
				stored <- struct{}{}
			}
		})
	})
	at := localnet.Listen(t)
	stopGateway := background(t, func(ctx context.Context) error { return gateway.Run(ctx, at) })
	l, err := gateway.Link(t.Context(), string(node), ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	join := peer.Attach{Handle: 7, Member: member, Generation: 1, Instance: wire.Instance{byte(member)}, Why: peer.WhyJoin, Room: room}
	if err := l.Send(peer.KindAttach, join.Append(nil), nil); err != nil {
		t.Fatal(err)
	}
	who := wait.Receive(t, "the member is in the room", attached)
	for n := 1; n <= moves; n++ {
		wait.Until(t, "the room has ticked, if it does", func() bool {
			var s engine.Status
			if r, found := h.Find(room); found {
				r.Read(time.Now(), &s)
			}
			return kind.TickRate == 0 || s.Ticks > 0
		})
		if err := l.Send(peer.KindInput, peer.AppendInput(nil, who, wire.Input(n), fmt.Append(nil, "move ", n)), nil); err != nil {
			t.Fatal(err)
		}
	}
	wait.Receive(t, "its moves are stored", stored)
	return func() { stopHost(); stopGateway(); stopMesh() }
}

// played is a store as it was when its host died in the middle of a room's life. The
// room was played once for each number of moves, each time by another host after the end of
// the one before. What came after the last of those ends is in the journal alone, if the
// kind has one.
func played(t *testing.T, kind rooms.Kind, moves ...int) (dir string, room wire.RoomID) {
	dir = t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		var left string
		left, room = playOut(t, kind, moves)
		if err := os.CopyFS(dir, os.DirFS(left)); err != nil { // the bubble removes its own directories
			t.Fatal(err)
		}
	})
	return dir, room
}

func playOut(t *testing.T, kind rooms.Kind, moves []int) (dir string, room wire.RoomID) {
	t.Helper()
	for n := 0; ; n++ {
		live := t.TempDir()
		room = wire.Room(kind.Name, fmt.Sprint(n))
		store, err := sqlitestore.Open(t.Context(), live, sqlitestore.Config{})
		if err != nil {
			t.Fatal(err)
		}
		var before []byte
		for i, m := range moves {
			before = storedBody(t, store, room)
			stop := play(t, store, directory.MakeNodeID("host", uint64(i+1)), kind, room, wire.MemberID(100+i), m)
			if i == len(moves)-1 {
				dir = copied(t, live)
			}
			stop()
		}
		if err := store.Shut(); err != nil {
			t.Fatal(err)
		}
		if !kind.Durability.Journaled() {
			return dir, room
		}
		store, err = sqlitestore.OpenReadOnly(t.Context(), dir, sqlitestore.Config{})
		if err != nil {
			t.Fatal(err)
		}
		after := storedBody(t, store, room)
		if err := store.Shut(); err != nil {
			t.Fatal(err)
		}
		if bytes.Equal(before, after) { // else one was due, which cut the journal
			return dir, room
		}
	}
}

// copied is a store as it is now, in another directory.
func copied(t *testing.T, dir string) string {
	t.Helper()
	to := t.TempDir()
	if err := sqlitestore.Backup(t.Context(), dir, filepath.Join(to, sqlitestore.FileName)); err != nil {
		t.Fatal(err)
	}
	return to
}

// checkpoint is what a store has of a room beside its journal, nil if nothing.
func storedBody(t *testing.T, store snapshot.Store, room wire.RoomID) []byte {
	t.Helper()
	loaded, err := store.Load(t.Context(), []wire.RoomID{room})
	if err != nil {
		t.Fatal(err)
	}
	return loaded[0].Data
}
