package transfer

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/membership"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

// zone is a checkpointed room with both sides of transfers. It notes what they ask of it.
type zone struct {
	epoch  wire.Epoch
	now    time.Time
	log    commit.Log
	out    Outgoing
	in     Incoming
	full   bool
	offers [][]byte
	notes  []string
}

func newZone(name string) *zone {
	z := &zone{now: time.Unix(5000, 0), log: commit.New(true, 0)}
	z.out = NewOutgoing(z, &z.log, mail.Address{Room: wire.Room("zone", name), Incarnation: 1}, time.Minute)
	z.in = NewIncoming(z, &z.log, time.Minute)
	return z
}

func (z *zone) note(a ...any) { z.notes = append(z.notes, strings.TrimSpace(fmt.Sprintln(a...))) }

func (z *zone) Wall() time.Time                                     { return z.now }
func (z *zone) Log() *slog.Logger                                   { return slog.Default() }
func (z *zone) Closed() bool                                        { return false }
func (z *zone) SendHeld()                                           { z.out.OpenReady() }
func (z *zone) Rejected(_ *Redirect, ids []wire.MemberID, s string) { z.note("rejected", ids, s) }
func (z *zone) Removed(_ *Redirect, ids []wire.MemberID, _ bool)    { z.note("removed", ids) }
func (z *zone) RecordTarget(*mail.Event)                            {}
func (z *zone) Stay(ids []wire.MemberID, kicks []Kick)              { z.note("stay", ids, len(kicks)) }
func (z *zone) Done(g *Group, _ []rooms.Member, err error)          { z.note("done", g.Result(err).Room, err) }
func (z *zone) HasReceipt(wire.Instance) bool                       { return false }
func (z *zone) HasAdmitted(Member) bool                             { return false }
func (z *zone) SeatReserved(wire.MemberID)                          {}
func (z *zone) SeatExpired(id wire.MemberID)                        { z.note("expired", id) }
func (z *zone) Unconfirmed(mail.Address, uint64) bool               { return false }
func (z *zone) ExtendGrace(wire.MemberID)                           {}

func (z *zone) SendOffer(_ wire.RoomID, offer []byte) error {
	z.offers = append(z.offers, offer)
	return nil
}

func (z *zone) Depart(t *Redirect) []rooms.Member {
	z.note("depart", t.ids())
	z.out.Add(t)
	return nil
}

func (z *zone) CheckSeat(string, bool) *wire.Error {
	if z.full {
		return wire.Refuse(wire.CodeRoomFull, "full")
	}
	return nil
}

func (z *zone) save() {
	z.log.Saved(z.log.Mark())
	z.SendHeld()
}

// poll has target respond to z's next seat requests, and returns their number.
func (z *zone) poll(target *zone) (n int) {
	z.now = z.now.Add(MaxSeatPoll)
	z.out.SeatRequests(func(q SeatRequest) {
		a, _ := target.in.Reserve(target.now, "zone/a", &q)
		a.Incarnation, a.Epoch = 1, 1
		z.out.FinishSeats(q, a, nil)
		n++
	})
	return n
}

// offer finds the target of z's group, and returns the offer for it.
func (z *zone) offer(t *testing.T) []byte {
	t.Helper()
	z.offers = nil
	z.out.TargetRequests(func(q TargetRequest) { z.out.FinishTarget(q, q.Room, nil) })
	if len(z.offers) != 1 {
		t.Fatalf("%d offers, want 1", len(z.offers))
	}
	return z.offers[0]
}

func (z *zone) want(t *testing.T, notes ...string) {
	t.Helper()
	if !slices.Equal(z.notes, notes) {
		t.Errorf("got %q, want %q", z.notes, notes)
	}
	z.notes = nil
}

func toB() *Redirect { return &Redirect{Room: "zone/b", Members: []Member{{ID: 7, Stay: 2}}} }

func TestRedirectOpensWhenItsSeatsAreDurable(t *testing.T) {
	a, b, r := newZone("a"), newZone("b"), toB()
	if a.out.Add(r); a.poll(b) != 0 {
		t.Fatal("seats were requested before the departure was durable")
	}
	if a.save(); a.poll(b) != 1 || b.in.Seats() != 1 || r.Open() {
		t.Fatalf("%d seats; open before the response was durable: %t", b.in.Seats(), r.Open())
	}
	if a.save(); !r.Open() {
		t.Fatal("not open after the checkpoint")
	}
	if b.resume(7, 0, 1) != membership.Stale {
		t.Error("a token from before the transfer takes the seat")
	}
	b.in.Release(7)
	b.in.Remember(7, 3)
	a.poll(b)
	if a.want(t, "removed [7]"); a.poll(b) != 0 || a.out.Redirects() != 0 || b.in.Seats() != 0 {
		t.Errorf("after the arrival: %d redirects and %d seats", a.out.Redirects(), b.in.Seats())
	}
}

func TestFullTargetRejects(t *testing.T) {
	a, b := newZone("a"), newZone("b")
	b.full = true
	a.out.Add(toB())
	a.save()
	a.poll(b)
	a.want(t, "rejected [7] full", "removed [7]")
}

func TestExpiredSeatIsRenewedUntilTheRedirectOpens(t *testing.T) {
	a, b := newZone("a"), newZone("b")
	a.out.Add(toB())
	a.save()
	a.poll(b)
	b.now = b.in.Next()
	b.in.Expire(b.now)
	b.want(t, "expired 7")
	if a.poll(b); b.in.Seats() != 1 {
		t.Errorf("%d seats after the renewal", b.in.Seats())
	}
}

func TestGroupHasOneOutcomeAfterARestore(t *testing.T) {
	for code, want := range map[mail.Code][]string{
		mail.Replied: {"depart [7]", "done zone/b <nil>"},
		mail.Full:    {"stay [7] 1", "done zone/b " + rooms.ErrFull.Error()},
	} {
		before := newZone("a")
		g, err := before.out.NewGroup(toB(), rooms.To{}, []string{"ann"}, nil)
		if err != nil {
			t.Fatal(err)
		}
		present := func(wire.MemberID) bool { return true }
		before.out.AddGroup(g, 1)
		before.out.PostponeKick(7, "out")
		before.out.TargetRequests(func(TargetRequest) { t.Error("a target was requested before the group was durable") })

		a, s := newZone("a"), new(Saved)
		err = codec.Decoding.Unmarshal(mustEncode(Save(&before.out, &before.in)), s)
		if err := errors.Join(err, s.Restore(a.now, &a.out, &a.in, present, commit.Promise{})); err != nil {
			t.Fatal(err)
		}
		offer, outcome := a.offer(t), &mail.Event{Peer: mail.Address{Room: "zone/b"}, Code: code, Data: SeatResponse{Incarnation: 1}.Reply()}
		if !a.out.InTransit(7) || a.out.Resolve(outcome, offer) != nil || a.out.InTransit(7) {
			t.Errorf("code %d: the member is in transit: %t", code, a.out.InTransit(7))
		}
		if a.out.Resolve(outcome, offer) == nil {
			t.Errorf("code %d: a second outcome is accepted", code)
		}
		a.want(t, want...)
	}
}

func (z *zone) EventEpoch() wire.Epoch { return z.epoch }

// resume returns the outcome for the token of somebody who is not a member.
func (z *zone) resume(id wire.MemberID, epoch wire.Epoch, gen wire.Generation) membership.Outcome {
	f := Facts(&z.out, &z.in, id)
	return membership.Decide(&peer.Attach{Member: id, TokenEpoch: epoch, Generation: gen, Why: peer.WhyResume}, &f).Outcome
}

func TestForgottenMembersStayOut(t *testing.T) {
	b := newZone("b")
	b.in.Activate()
	leftIn := func(id wire.MemberID) wire.Epoch { return 10 + wire.Epoch(id/100) }
	for id := wire.MemberID(1); id <= 4*PastBlock; id++ {
		b.epoch = leftIn(id)
		b.in.Remember(id, 5)
	}
	for id := wire.MemberID(1); id <= 4*PastBlock; id++ {
		if b.resume(id, leftIn(id), 5) != membership.Stale || b.resume(id, 0, 5) != membership.Stale {
			t.Fatalf("the last token of member %d is valid", id)
		}
		if b.resume(id, leftIn(id)-1, 1000) != membership.Stale {
			t.Fatalf("a token that a lost instance has issued to member %d is valid", id)
		}
		if f := Facts(&b.out, &b.in, id); f.Past && f.LeftIn != leftIn(id) {
			t.Fatalf("member %d has left in epoch %d, want %d", id, f.LeftIn, leftIn(id))
		}
	}
	if b.resume(9999, b.epoch-1, b.in.LeastStay(9999).FirstGeneration()) != membership.Rejoin {
		t.Error("a join that the last restore has undone is not repeated")
	}
}

func TestRenewedSeatTakesTheTokenOfAnEarlierEpoch(t *testing.T) {
	a, b := newZone("a"), newZone("b")
	a.out.Add(toB())
	a.save()
	b.epoch = 5
	a.poll(b)
	b.epoch, b.now = 6, b.in.Next()
	b.in.Expire(b.now)
	a.poll(b)
	if got := b.resume(7, 5, 2); got != membership.Arrive {
		t.Errorf("the outcome is %d, want Arrive", got)
	}
}
