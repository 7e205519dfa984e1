package bot

import (
	"context"
	"errors"
	"io"
	"log"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/wire"
)

func TestStatesAreAsLateAsTheQuickestIsNot(t *testing.T) {
	s := newTally()
	now := time.Now()
	for i, late := range []time.Duration{3, 0, 20} { // the room's clock is an hour behind
		made := now.Add(time.Duration(i) * time.Second)
		s.state(roomClock{room: "a/b"}, made.Add(late*time.Millisecond), wire.Version(made.Add(-time.Hour).UnixMilli()), 0)
	}
	got := s.report().Total
	if got.Lateness.Count != 3 || got.Lateness.Max < 19 || got.Lateness.Max > 21 || got.Lateness.P50 > 1 {
		t.Errorf("lateness %+v", got.Lateness)
	}
}

func TestABotThatFailsEndsAlone(t *testing.T) {
	defer log.SetOutput(log.Writer())
	log.SetOutput(io.Discard)
	ctx, stop := context.WithCancel(t.Context())
	p := &player{ctx: ctx, tally: newTally(), news: make(chan struct{}, 1)}
	if err := p.play(func(Player) {}); err != nil {
		t.Error(err)
	}
	if err := p.play(func(Player) { panic("no such card") }); err == nil || !strings.Contains(err.Error(), "no such card") {
		t.Errorf("a panic is told as %v", err)
	}
	stop()
	deferred := false
	err := p.play(func(me Player) {
		defer func() { deferred = true }()
		me.Receive()
	})
	if !errors.Is(err, context.Canceled) || !deferred {
		t.Errorf("the end is told as %v; deferred calls ran: %t", err, deferred)
	}
}

func TestErrorsAreCountedByTheirText(t *testing.T) {
	s := newTally()
	for i := range 100 {
		s.fault(errors.New(strings.Repeat("x", i)))
		s.fault(wire.Refuse(wire.CodeRoomFull, "no open seat"))
	}
	r := s.report()
	if r.Total.Errors != 200 || len(r.Errors) > maxErrors+1 || r.Errors["room_full: no open seat"] != 100 {
		t.Errorf("%d errors: %v", r.Total.Errors, r.Errors)
	}
}
