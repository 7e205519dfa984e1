package builds

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/testkit/memstore"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/compat"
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

// fullHost is a host that takes no rooms.
type fullHost struct {
	Host
	outage atomic.Bool
}

func (h *fullHost) StoreDown() bool { return h.outage.Load() }

func TestWaitForARoomThatCannotMoveIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := scoreMediator()
		go func() { _ = m.Run(t.Context()) }()
		synctest.Wait()
		p := compat.Payload{Role: compat.Message, Room: "k/b", Author: m.ID() + 1}
		cannotMove := func(context.Context, compat.Payload) error { return errors.New("all are full") }

		const outage = time.Minute // which does not count
		began := time.Now()
		for m.await(waitKey{p.Room, p.Author}, p, "", cannotMove).Action == compat.Hold && time.Since(began) < 2*longWait {
			m.cfg.Host.(*fullHost).outage.Store(time.Since(began) < outage)
			time.Sleep(time.Second)
		}
		if waited := time.Since(began).Round(time.Minute); waited != outage+longWait {
			t.Errorf("the message has waited for %v", waited)
		}
	})
}

type Score struct {
	Points map[string]int
	Level  int
	Bonus  int `json:",omitempty"`
}

// scoreMediator returns the mediator of a fullHost whose rooms exchange scores.
func scoreMediator() *Mediator {
	kind := rooms.Kind{Name: "k", New: func() rooms.Handler { return rooms.Base{} }, Routes: []rooms.Route{
		rooms.OnMessage(func(_ rooms.Handler, _ rooms.Room, _ string, s Score) (Score, error) { return s, nil }),
		rooms.OnReply(func(rooms.Handler, rooms.Room, string, Score, Score, error) {}),
		rooms.OnJoin(func(rooms.Handler, rooms.Room, rooms.Member, Score) error { return nil }),
	}}
	return New(Config{Node: "new#1", Build: compat.Describe("new", time.Now(), []rooms.Kind{kind}), Host: new(fullHost), Log: zerolog.Nop()})
}

func TestLookupIgnoresARemovedField(t *testing.T) {
	m := scoreMediator()
	earlier, later := compat.Describe("earlier", time.Time{}, nil), compat.Describe("later", time.Now().Add(time.Hour), nil)
	m.catalog.builds[earlier.ID], m.catalog.builds[later.ID] = earlier, later
	part, whole := reflect.TypeFor[struct{ Level int }](), reflect.TypeFor[Score]()
	const withMotto = `{"Points":null,"Level":1,"Bonus":1,"Motto":"ahoy"}`
	for i, c := range []struct {
		author compat.ID
		into   reflect.Type
		data   string
		read   bool
	}{
		{compat.Unknown, part, withMotto, true},
		{compat.Unknown, whole, withMotto, true},
		{earlier.ID, part, withMotto, true},
		{earlier.ID, whole, withMotto, false},
		{later.ID, part, withMotto, false},
		{compat.Unknown, part, `{"Rank":1}`, false},
		{earlier.ID, part, `{"Level":"1"}`, false},
	} {
		p := compat.Payload{Role: compat.LookupReply, Room: "k/a", Peer: "k/b", Type: "Score", Data: []byte(c.data), Author: c.author, Into: c.into}
		if v := m.CheckLookupReply(p); (v.Action == compat.Read) != c.read {
			t.Errorf("case %d has the verdict %+v", i, v)
		}
	}
}
