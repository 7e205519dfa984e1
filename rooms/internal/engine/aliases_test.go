package engine

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/manage/copies"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// looter has one map in two fields, until it is loaded.
type looter struct {
	rooms.Base
	Loot, Share map[string]int
}

func (l *looter) State() any { return l }

func (l *looter) Start(r rooms.Room, s rooms.Start) {
	if s.Why == rooms.Created {
		r.SetTimer("loot", time.Second)
	}
}

func (l *looter) Timer(rooms.Room, string) {
	l.Loot = map[string]int{"gem": 9}
	l.Share = l.Loot
}

func TestRehearsalLearnsOfALiveRoomsAliases(t *testing.T) {
	for _, d := range []rooms.Durability{rooms.Journal(), rooms.Checkpoint(time.Second)} {
		synctest.Test(t, func(t *testing.T) {
			const room = "raid/one"
			mem, kind := newMemStore(), rooms.Kind{Name: "raid", Durability: d, New: func() rooms.Handler { return new(looter) }}
			h := startLinked(t, mem, "a#1", kind)
			activate(t, h.Host, room, wire.ModeCreate, 0)
			time.Sleep(5 * time.Second)
			saved := mem.saved(room)
			stored := snapshot.LoadResult{Claim: saved.Claim, Data: saved.Data, Journal: saved.Journal}
			a, err := copies.LoadStored(map[string]rooms.Kind{"raid": *h.kinds["raid"]}, nil, room, stored, nil, nil)
			if err != nil {
				t.Fatal(err)
			}
			if err := a.Encoder().CheckAliases(); err == nil || !strings.Contains(err.Error(), "State.Loot and State.Share") {
				t.Errorf("got %v, want both names", err)
			}
			if got := a.Game().Handler.(*looter); got.Loot["gem"] != 9 || got.Share["gem"] != 9 {
				t.Errorf("has saved %+v", got)
			}
		})
	}
}
