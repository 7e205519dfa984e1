package actor

import (
	"time"

	"github.com/limpet-games/limpet/rooms/internal/actor/backlog"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/rooms/internal/actor/part"
	"github.com/limpet-games/limpet/wire"
)

// link is a room as the parts that every room has see it. Unlike a method value, it takes no memory. Each part declares
// an interface with the few of these methods that it needs.
type link struct{ r *Room }

// For package outage.

func (l link) Handle(now time.Time, in *backlog.Input) { l.r.handleInput(now, in) }
func (l link) Drop(ms []*member.Member)                { l.r.drop(ms) }
func (l link) RunTick(recorded bool)                   { l.r.runNextTick(recorded) }
func (l link) Due() time.Time                          { return l.r.due() }
func (l link) Fire()                                   { l.r.runTimers() }

// For package retry.

func (l link) SendMessage(to string, data []byte) error { return l.r.api.SendMessage(to, data) }
func (l link) Number() uint64                           { return l.r.ownMail().Box().Number() }
func (l link) Relay(d *checkpoint.Delivery) bool        { return l.r.mail.Relay(d) }

// For package command.

func (l link) CreatedByPlayer(id wire.MemberID, settings []byte) {
	l.r.seating.SetCreator(id, settings)
}
func (l link) CreatedByTransfer(request wire.Instance) { l.r.ownTravel().CreatedBy(request) }

// For package record.

func (l link) EachPart(f func(part.Part)) { l.r.eachPart(nil, f) }
func (l link) Queued() ([]checkpoint.Receipt, int) {
	return l.r.commands.Receipts(), l.r.barriers.Len()
}

func (l link) Fill(b *checkpoint.Body) {
	r, e := l.r, &l.r.env
	*b = checkpoint.Body{Format: checkpoint.BaseFormat, Epoch: e.Epoch, Seq: e.Seq, Spare: b.Spare, Rand: b.Rand}
	b.Rand, _ = e.Source.AppendBinary(b.Rand) // never fails
	r.ending.Save(b)
	r.seating.Save(b)
	r.calls.Save(b)
	e.SaveLive(b)
	r.members.Save(b)
	r.eachPart(nil, func(p part.Part) { p.Save(b) })
}

// For package member.

func (l link) SentTime(m *member.Member) time.Time { return l.r.outage.SentTime(m) }

func (l link) Lag(m *member.Member) (rtt, rewind time.Duration, measured bool) {
	if l.r.lag == nil {
		return 0, 0, false
	}
	return l.r.lag.RTT(m.WireID), l.r.lag.Rewind(m), true
}

func (l link) Now() time.Time { return l.r.calls.Now() }
