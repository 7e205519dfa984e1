// Package wrong has one mistake in each line that has a comment "want", followed by a part of its finding.
package wrong

import (
	"context"
	"math/rand/v2"
	"net/http"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

func Kinds() []rooms.Kind {
	return []rooms.Kind{
		journaled("ledger", newLedger, rooms.OnInput((*ledger).play)),
		{Name: "names", New: func() rooms.Handler { return &names{} }},
		{Name: "unsaved", New: func() rooms.Handler { return &unsaved{} }, Routes: []rooms.Route{rooms.OnInput((*unsaved).input)}},
		{Name: "copied", New: func() rooms.Handler { return &copied{} }, Routes: []rooms.Route{rooms.OnInput((*copied).input)}},
		{Name: "partly", New: func() rooms.Handler { return &partly{} }, Routes: []rooms.Route{rooms.OnInput((*partly).input)}},
		{Name: "calls", New: func() rooms.Handler { return &calls{} }, Routes: []rooms.Route{rooms.OnInput((*calls).input)}, TickRate: 60},
		{Name: "slow", New: newLedger, Grace: 60},                        // want 60 nanoseconds
		{Name: "often", New: newLedger, Durability: rooms.Checkpoint(5)}, // want 5 nanoseconds
		{Name: "payer", New: func() rooms.Handler { return &payer{} }, Routes: []rooms.Route{
			rooms.OnAdmit(admit, (*payer).join), rooms.OnInput((*payer).pay), rooms.OnMessage((*payer).credit),
			rooms.OnReply((*payer).paid), // want does not fit string
		}},
	}
}

func journaled(name string, create func() rooms.Handler, routes ...rooms.Route) rooms.Kind {
	k := rooms.Kind{Name: name, New: create, Routes: routes}
	k.Durability = rooms.Journal().Degrading()
	return k
}

type State struct {
	N   int
	Raw []byte
}

type saved struct {
	rooms.Base
	state State
}

func (s *saved) State() any { return &s.state }

type names struct{ saved }

func (*names) OnJoin(rooms.Room, rooms.Member, []byte) error { return nil } // want add rooms.OnJoin((*names).OnJoin)
func (*names) Left(rooms.Room, rooms.Member, rooms.Reason)   {}             // want rooms call Leave(
func (*names) Update(rooms.Room, time.Duration)              {}             // want rooms call Tick(
func (*names) Transferred(rooms.Room, rooms.TransferResult)  {}             // want rooms call TransferDone(
func (*names) Dropped(rooms.Room, rooms.Member)              {}             // want together with Back(
func (*names) Expired(rooms.Room, string)                    {}             // want name it as in Timer(
func (n *names) Shared() any                                 { return n }   // want Shared() rooms.View

type unsaved struct {
	rooms.Base
	state State
}

func (u *unsaved) GetState() any                                { return &u.state } // want rooms call State() any
func (u *unsaved) input(rooms.Room, rooms.Member, []byte) error { u.state.N++; return nil }

type copied struct {
	rooms.Base
	S State
}

func (c copied) State() any                                   { return &c.S }
func (c copied) input(rooms.Room, rooms.Member, []byte) error { c.S.N++; return nil } // want changes a copy

type partly struct {
	rooms.Base
	state struct{ Rows []row }
}

type row struct{ Name string }

func (p *partly) State() any { return &p.state }

func (p *partly) input(_ rooms.Room, m rooms.Member, _ []byte) error {
	for _, copied := range p.state.Rows {
		copied.Name += "!" // want a copy of the element
	}
	return nil
}

type calls struct{ saved }

var visitors int

func (c *calls) Tick(r rooms.Room, _ time.Duration) {
	r.All().Send(nil) // want resume window
}

func (c *calls) input(r rooms.Room, m rooms.Member, data []byte) error {
	c.state.N = helper()
	go helper()                 // want a goroutine
	_ = rand.IntN(6)            // want use r.Rand()
	_, _ = http.Get("")         // want use rooms.RunTask
	visitors++                  // want all rooms of a host share
	c.state.Raw = data          // want bytes.Clone
	_ = r.Now().Add(30)         // want 30 nanoseconds
	r.SetTimer("", time.Second) // want cannot fire
	_ = rooms.ViewTime(m)       // want MaxRewind
	rooms.Tell(r, m, Pay{})     // want the kind's Tells
	//limpet:ignore it is only logged
	r.Log().Info("", "at", time.Now())
	_ = time.Now() //limpet:ignore likewise
	_ = time.Now() // want use r.Now()
	return nil
}

func helper() int {
	return time.Now().Second() // want use r.Now()
}

type (
	Pay     struct{}
	Credit  struct{}
	Refund  struct{}
	Receipt struct{ Gold int }
	payer   struct{ saved }
)

func (p *payer) pay(r rooms.Room, m rooms.Member, _ Pay) error {
	_ = rooms.Transfer(r, rooms.To{Kind: "ledgers"}, m) // want did you mean "ledger"
	_ = rooms.Send(r, "Payer/"+m.User(), Credit{})      // want did you mean "payer"
	_ = rooms.UserRoom("paeyr", m.User())               // want did you mean "payer"
	_ = rooms.RunTask(r, "receipt", nil)                // want no task "receipt"
	_ = rooms.Send(r, "payer/b", Credit{})
	_ = rooms.Notify(r, "payr/b", Credit{}) // want did you mean "payer"
	_, _ = rooms.Forward[Receipt](r, "payer/b", Credit{})
	_, _ = rooms.Forward[string](r, "payer/b", Credit{}) // want does not fit string
	_, _ = rooms.Forward[any](r, "payer/b", Refund{})    // want no kind handles Refund
	return rooms.Send(r, "payer/b", Refund{})            // want no kind handles Refund
}

func (p *payer) credit(r rooms.Room, _ string, _ Credit) (Receipt, error) {
	rooms.Defer(r) // want never sent
	return Receipt{}, nil
}

func (p *payer) join(rooms.Room, rooms.Member, struct{}, []byte) error    { return nil }
func (p *payer) paid(rooms.Room, string, Credit, string, error)           {}
func (p *payer) Input(rooms.Room, rooms.Member, []byte)                   { p.state.N++ }     // want neither a callback
func (p *payer) refund(rooms.Room, string, Refund) (any, error)           { return nil, nil } // want add rooms.OnMessage((*payer).refund)
func (p *payer) refunded(rooms.Room, string, Refund, any, error)          {}                  // want add rooms.OnReply(
func (p *payer) bounced(rooms.Room, string, Refund, error)                {}                  // want add rooms.OnFailure(
func balance(*payer, rooms.Room, rooms.Member, struct{}) (Receipt, error) { panic("") }       // want add rooms.OnRequest(balance)

func admit(ctx context.Context, a rooms.Applicant) ([]byte, error) {
	var reply struct{ Coins int }
	return nil, a.Lookup(ctx, "payer/b", Credit{}, &reply) // want .Coins
}

type ledger struct{ saved }

func newLedger() rooms.Handler { return &ledger{} }

func (l *ledger) Timer(r rooms.Room, name string) {
	switch seconds := l.state.N; name {
	case "trun": // want did you mean "turn"
		r.SetTimer("turn", time.Duration(seconds)) // want counts nanoseconds
	}
}

func (l *ledger) play(rooms.Room, rooms.Member, Pay) error { return nil }
