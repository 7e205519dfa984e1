package engine

import (
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/messaging"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/wire"
)

// actorView is a room's actor as the interfaces of the host's parts ask for it. It passes each question to the actor's part
// that knows the answer.
type actorView struct{ *actor.Room }

func (r *room) view() actorView { return actorView{r.actor} }

func (a actorView) Active() int                           { return a.Roster().Active() }
func (a actorView) Member(id rooms.MemberID) rooms.Member { return a.API().Member(id) }
func (a actorView) IsNewcomer(id wire.MemberID) bool      { return a.Roster().Transit.In.IsNewcomer(id) }
func (a actorView) HasRedirects() bool                    { return a.Roster().HasRedirects() }
func (a actorView) Admitted() bool                        { return a.Roster().Out.Admitted() }

func (a actorView) EmptyAfter(unused bool) time.Duration     { return a.Lifetime().EmptyAfter(unused) }
func (a actorView) MayBeFor(join *peer.Attach) bool          { return a.Seating().MayBeFor(join) }
func (a actorView) HoldAnnouncement(hold bool)               { a.Ending().Hold(hold) }
func (a actorView) Announced() bool                          { return a.Ending().Announced() }
func (a actorView) Receipts() []checkpoint.Receipt           { return a.Commands().Receipts() }
func (a actorView) Archivable(all bool) []checkpoint.Receipt { return a.Commands().Archivable(all) }

func (a actorView) HasMessages() bool               { return a.Mail().Busy() }
func (a actorView) UsedByMessages() bool            { return a.Mail().UsesRoom() }
func (a actorView) MessageStatus() messaging.Status { return a.Mail().Status() }
func (a actorView) Undelivered(to mail.Address) ([]mail.Outcome, bool) {
	return a.Mail().Undelivered(to)
}
