package admit

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/wire"
)

// door is a room and its only port. It notes what happens to joins.
type door struct {
	*Queue
	now    time.Time
	closed bool
	notes  []string
}

func newDoor() *door {
	d := &door{now: time.Unix(5000, 0)}
	d.Queue = NewQueue(d, "k/x", &rooms.Kind{Grace: time.Minute})
	return d
}

func (d *door) note(format string, args ...any) {
	d.notes = append(d.notes, fmt.Sprintf(format, args...))
}

func (d *door) Wall() time.Time                     { return d.now }
func (d *door) Log() *slog.Logger                   { return slog.New(slog.DiscardHandler) }
func (d *door) Closed() bool                        { return d.closed }
func (d *door) HoldSeat(wire.MemberID, time.Time)   {}
func (d *door) SeatsChanged()                       {}
func (d *door) Handle() wire.Handle                 { return 1 }
func (d *door) SendAhead(peer.Kind, []byte, []byte) {}

func (d *door) Dismiss(_ stream.Port, a peer.Attach, _ *wire.Error) { d.note("dismissed %d", a.Member) }

func (d *door) Send(_ peer.Kind, head, _ []byte) {
	w, e, _ := peer.DecodeRefused(head)
	d.note("%s %d", e.Code, w.Member)
}

func (d *door) Retry(p stream.Port, a peer.Attach, v *Verdict) {
	if result, ok := d.Screen(p, a, "", nil, v); ok {
		d.note("admitted %d %s", a.Member, result)
	}
}

func (d *door) knock(id wire.MemberID, why peer.Why) {
	d.Retry(d, peer.Attach{Member: id, Generation: 1, Why: why}, nil)
}

func (d *door) answer(err error) {
	for _, app := range d.Applications() {
		d.Finish(app, []byte("vip"), err)
	}
}

func (d *door) want(t *testing.T, notes ...string) {
	t.Helper()
	if !slices.Equal(d.notes, notes) {
		t.Errorf("got %q, want %q", d.notes, notes)
	}
	d.notes = nil
}

func TestJoinWaitsForItsResult(t *testing.T) {
	d := newDoor()
	d.knock(1, peer.WhyJoin)
	if d.want(t); d.Seatless() != 1 {
		t.Errorf("%d joins need a seat, want 1", d.Seatless())
	}
	d.answer(nil)
	d.knock(2, peer.WhyJoin)
	d.answer(rooms.Refuse("banned"))
	if d.want(t, "admitted 1 vip", "refused 2"); d.Len()+d.Seatless() != 0 {
		t.Errorf("%d joins wait, and %d need a seat", d.Len(), d.Seatless())
	}
}

func TestWithdrawnJoinIgnoresItsResult(t *testing.T) {
	d := newDoor()
	d.knock(1, peer.WhyJoin)
	d.knock(2, peer.WhyJoin)
	apps, canceled := d.Applications(), false
	apps[0].Cancel = func() { canceled = true }
	d.Disconnect(d, &peer.Who{Member: 1, Generation: 1})
	for _, app := range apps {
		d.Finish(app, nil, nil)
	}
	if d.want(t, "busy 1", "admitted 2 "); !canceled {
		t.Error("the call was not canceled")
	}
}

func TestPlayerInTheGameRetriesForTheGrace(t *testing.T) {
	d := newDoor()
	for range 3 {
		d.knock(1, peer.WhyResume)
		d.answer(errors.New("database is down"))
		d.now = d.now.Add(30 * time.Second)
	}
	d.want(t, "unavailable 1", "unavailable 1", "dismissed 1")
}

func TestQueueIsBoundedAndEndsWithItsRoom(t *testing.T) {
	d := newDoor()
	for id := range wire.MemberID(maxApplications + 1) {
		d.knock(id, peer.WhyJoin)
	}
	d.want(t, fmt.Sprint("busy ", maxApplications))
	d.closed = true
	if d.Flush(); d.Len() != 0 || len(d.notes) != maxApplications {
		t.Errorf("%d joins wait in a closed room, and %d were answered", d.Len(), len(d.notes))
	}
}

func TestGroupFailsWithItsFirstRefusal(t *testing.T) {
	d, id := newDoor(), GroupID{N: 1}
	g := d.ScreenGroup(id, make([]rooms.Applicant, 3))
	g.Done = func() { d.note("done") }
	apps := d.Applications()
	d.Finish(apps[0], nil, nil)
	d.want(t)
	d.Finish(apps[2], nil, rooms.Refuse("banned"))
	d.Finish(apps[1], nil, nil)
	if d.want(t, "done"); g.Code != mail.Refused || g.Failed != 2 || g.Text != "banned" || g.Waiting() {
		t.Errorf("got %+v, want a refusal of the third member", g)
	}
	d.now = d.now.Add(groupTimeout + 1)
	if d.Flush(); d.Group(id) != nil {
		t.Error("the results have not expired")
	}
}
