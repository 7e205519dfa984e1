package builds

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/testkit/memstore"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/compat"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/snapshot"
)

func TestCatalogKeepsTheLatestBuilds(t *testing.T) {
	store := snapshot.TablesOf(memstore.New())
	var all []*catalog
	for n := range maxBuilds + 1 {
		all = append(all, newCatalog(compat.Describe(fmt.Sprint(n), time.Unix(int64(n), 0), nil), store, zerolog.Nop()))
		if err := all[n].sync(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	restarted := newCatalog(compat.Describe("2", time.Now(), nil), store, zerolog.Nop())
	if err := restarted.sync(t.Context()); err != nil {
		t.Fatal(err)
	}
	if oldest, _ := restarted.get(all[0].own.ID); oldest != nil {
		t.Error("the oldest build is still stored")
	}
	if !restarted.precedes(all[1].own.ID) || restarted.precedes(all[3].own.ID) {
		t.Error("a restart has changed the order of builds")
	}
}

// fullHost is a host that takes no rooms, beside one of 0.10.0.
type fullHost struct {
	Host
	outage atomic.Bool
}

func (h *fullHost) StoreDown() bool { return h.outage.Load() }

func (*fullHost) Peers() []*directory.Node {
	return []*directory.Node{{ID: "new#1", Role: directory.RoleHost, Build: "new", Kinds: []string{"k"}}, {ID: "old#1", Build: "old"}}
}

func (*fullHost) Place(directory.Want, func(directory.NodeID) bool) (*directory.Node, error) {
	return nil, errors.New("all are full")
}

func TestWaitForARoomThatCannotMoveIsBounded(t *testing.T) {
	type Give struct{ Shells, Pearls int }
	kind := rooms.Kind{Name: "k", New: func() rooms.Handler { return rooms.Base{} }, Routes: []rooms.Route{
		rooms.OnMessage(func(rooms.Handler, rooms.Room, string, Give) (any, error) { return nil, nil }),
	}}
	synctest.Test(t, func(t *testing.T) {
		h := new(fullHost)
		m := New(Config{Node: "new#1", Build: compat.Describe("new", time.Now(), []rooms.Kind{kind}), Host: h, Log: zerolog.Nop()})
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go func() { _ = m.Run(ctx) }()
		synctest.Wait()
		known := mail.Message{Data: []byte(`{"type":"Give","Shells":1}`), Author: m.ID()}
		unknown := mail.Message{Data: []byte(`{"type":"Give","Pearls":1}`), Author: m.ID()}
		batch := func(all ...mail.Message) *mail.Packet {
			return &mail.Packet{From: mail.Address{Room: "k/a"}, To: mail.Address{Room: "k/b"}, Messages: all}
		}
		m.LearnPacket("old#1", batch(known))

		const outage = time.Minute // which does not count
		for began := time.Now(); time.Since(began) < 2*longWait; time.Sleep(time.Second) {
			h.outage.Store(time.Since(began) < outage)
			sent, held := m.Screen("old#1", batch(known, unknown, known))
			if held != "" && len(sent.Messages) == 1 {
				continue
			}
			waited := time.Since(began).Round(time.Minute)
			if waited != outage+longWait || len(sent.Messages) != 3 || sent.Messages[1].Service != mail.NoService {
				t.Errorf("sent %+v after %v", sent.Messages, waited)
			}
			return
		}
		t.Error("the message still waits")
	})
}
