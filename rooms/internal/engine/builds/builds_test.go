package builds

import (
	"fmt"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/kind/compat"
	"github.com/limpet-games/limpet/test/support/memstore"
)

func TestCatalogKeepsTheLatestBuilds(t *testing.T) {
	store := memstore.New()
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

func TestAPayloadWaitsOnlyWhileItsSenderRunsItsBuild(t *testing.T) {
	for fresh, want := range map[bool]time.Duration{true: longWait, false: 0} {
		synctest.Test(t, func(t *testing.T) {
			m, began := scoreMediator(), time.Now()
			go m.catalog.run(t.Context())
			p := compat.Payload{Role: compat.Message, Room: "k/b", Type: "Score", Data: []byte(`{"Gems":1}`), Author: m.ID() + 1, Fresh: fresh}
			for m.Check(p).Action == compat.Hold && time.Since(began) < 2*longWait {
				time.Sleep(time.Second)
			}
			if waited := time.Since(began); waited < want || waited > want+2*missingFor || m.Check(p).Action != compat.Reject {
				t.Errorf("the message has waited for %v, want %v", waited, want)
			}
		})
	}
}

type Score struct {
	Points map[string]int
	Level  int
	Bonus  int `json:",omitempty"`
}

// scoreMediator returns the mediator of a host whose rooms exchange scores.
func scoreMediator() *Mediator {
	kind := rooms.Kind{Name: "k", New: func() rooms.Handler { return rooms.Base{} }, Routes: []rooms.Route{
		rooms.OnMessage(func(_ rooms.Handler, _ rooms.Room, _ string, s Score) (Score, error) { return s, nil }),
		rooms.OnReply(func(rooms.Handler, rooms.Room, string, Score, Score, error) {}),
		rooms.OnJoin(func(rooms.Handler, rooms.Room, rooms.Member, Score) error { return nil }),
	}}
	return New(Config{Node: "new#1", Build: compat.Describe("new", time.Now(), []rooms.Kind{kind}), Store: memstore.New(), Log: zerolog.Nop()})
}

func TestLookupIgnoresAnExtraField(t *testing.T) {
	for data, misreads := range map[string]bool{`{"Level":1,"Motto":"ahoy"}`: false, `{"Rank":1}`: true, `{"Level":"1"}`: true} {
		p := compat.Payload{Role: compat.LookupReply, Room: "k/a", Peer: "k/b", Type: "Score", Data: []byte(data), Author: 1,
			Into: reflect.TypeFor[struct{ Level int }]()}
		if got := scoreMediator().Misreads(p); got != misreads {
			t.Errorf("%s: got %t", data, got)
		}
	}
}
