package sim

import (
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// plaza is one of two rooms that send each other a message in every tick. An input transfers its sender to the other one.
type plaza struct {
	rooms.Base
	heard, transferred chan<- struct{} `cbor:"-"`
	messages           int
}

var plazaRoutes = []rooms.Route{rooms.OnInput((*plaza).Input), rooms.OnMessage((*plaza).Receive)}

func otherPlaza(r rooms.Room) string {
	if r.Name() == "east" {
		return "west"
	}
	return "east"
}

func (p *plaza) State() any { return &p.messages }

func (p *plaza) Tick(r rooms.Room, _ time.Duration) {
	if err := rooms.Send(r, "plaza/"+otherPlaza(r), Parcel{}); err != nil {
		panic(err)
	}
}

func (p *plaza) Receive(r rooms.Room, _ string, _ []byte) ([]byte, error) {
	p.messages++
	if r.Name() == "east" {
		notify(p.heard)
	}
	return nil, nil
}

func (p *plaza) Input(r rooms.Room, m rooms.Member, _ []byte) error {
	if err := rooms.Transfer(r, rooms.To{Kind: "plaza", Name: otherPlaza(r)}, m); err != nil {
		panic(err)
	}
	return nil
}

func (p *plaza) TransferDone(_ rooms.Room, t rooms.TransferResult) {
	if t.Err == nil {
		notify(p.transferred)
	}
}

// timeTo returns the time until c is next notified.
func (s *script) timeTo(c <-chan struct{}) time.Duration {
	s.t.Helper()
	began := time.Now()
	select {
	case <-c:
	case <-time.After(time.Minute):
		s.t.Fatal("nothing has happened for a minute")
	}
	return time.Since(began)
}

// Busy hosts hold messages back to save checkpoints. A transfer shares its lane with such messages, and must not wait.
func TestScriptedTransfersDoNotWaitForTheBudget(t *testing.T) {
	runScript(t, 2, func(s *script) {
		const tick = 50 * time.Millisecond
		const limit = 3 * tick // the input may wait for one tick
		heard, transferred := make(chan struct{}, 1), make(chan struct{}, 1)
		s.Busy, s.measuresCPU = true, false
		s.serve(rooms.Kind{Name: "plaza", TickRate: 20, Durability: rooms.Checkpoint(5 * time.Second), EmptyAfter: time.Hour,
			New: func() rooms.Handler { return &plaza{heard: heard, transferred: transferred} }, Routes: plazaRoutes})
		ann := s.joinAs("ann", "plaza/east")
		s.joinAs("bob", "plaza/east")
		s.joinAs("cy", "plaza/west")
		s.moveOff("plaza/west", s.hostOf("plaza/east"))
		time.Sleep(5 * time.Second)

		var pause time.Duration
		for began := time.Now(); time.Since(began) < 2*time.Second; {
			pause = max(pause, s.timeTo(heard))
		}
		if pause < 3*limit {
			t.Fatalf("messages wait for at most %v, so the budget is not tight", pause)
		}
		for n := range 8 {
			time.Sleep(s.r.between(2*time.Second, 3*time.Second))
			ann.send("go")
			if took := s.timeTo(transferred); took > limit {
				s.failf("ann", "transfer %d took %v, want at most %v", n, took, limit)
			}
		}
	})
}
