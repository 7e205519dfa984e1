package actor

import (
	"github.com/limpet-games/limpet/rooms/internal/actor/admit"
	"github.com/limpet-games/limpet/rooms/internal/actor/call"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/command"
	"github.com/limpet-games/limpet/rooms/internal/actor/ending"
	"github.com/limpet-games/limpet/rooms/internal/actor/lag"
	"github.com/limpet-games/limpet/rooms/internal/actor/lifetime"
	"github.com/limpet-games/limpet/rooms/internal/actor/messaging"
	"github.com/limpet-games/limpet/rooms/internal/actor/outage"
	"github.com/limpet-games/limpet/rooms/internal/actor/part"
	"github.com/limpet-games/limpet/rooms/internal/actor/record"
	"github.com/limpet-games/limpet/rooms/internal/actor/request"
	"github.com/limpet-games/limpet/rooms/internal/actor/retry"
	"github.com/limpet-games/limpet/rooms/internal/actor/seating"
	"github.com/limpet-games/limpet/rooms/internal/actor/timer"
	"github.com/limpet-games/limpet/rooms/internal/actor/travel"
	"github.com/limpet-games/limpet/rooms/internal/actor/userseat"
)

// rareParts has the parts that most rooms never use, so that they take no space in those. Each is nil until the room needs it.
type rareParts struct {
	spectating *spectating
	travel     *travel.Part
	admitting  *admitting
	seats      *userseat.Part
}

// noRareParts is shared by all rooms that have none. It is never written; see ownRare.
var noRareParts rareParts

// ownRare returns r.rare for a change.
func (r *Room) ownRare() *rareParts {
	if r.rare == &noRareParts {
		r.rare = new(rareParts)
	}
	return r.rare
}

// eachPart calls f for the parts that the room uses. It is the only list of parts. A part may rely on those before it having
// had their turn.
//
// b is nil unless the room is being restored from it. The parts that may have something in b then count as used.
func (r *Room) eachPart(b *checkpoint.Body, f func(part.Part)) {
	restores := b != nil
	if restores || r.outage.InUse() {
		f(&r.outage)
	}
	if r.recovery != nil {
		f(r.recovery)
	}
	if restores || r.retry.InUse() {
		f(&r.retry)
	}
	if r.sharing != nil {
		f(r.sharing)
	}
	if r.rare.spectating != nil {
		f(r.rare.spectating)
	}
	if r.rare.seats != nil {
		f(r.rare.seats)
	}
	if r.lag != nil {
		f(r.lag)
	}
	if r.rare.travel != nil || restores && travel.IsIn(b) {
		f(r.ownTravel())
	}
	if r.rare.admitting != nil {
		f(r.rare.admitting)
	}
	if restores && b.Messages != nil || !restores && r.mail != nil {
		f(r.ownMail())
	}
	if r.tasks != nil || restores && b.Tasks != nil {
		f(r.ownTasks())
	}
	if restores || r.timers.InUse() {
		f(&r.timers)
	}
	if restores || r.commands.InUse() {
		f(&r.commands)
	}
	if restores || r.lifetime.InUse() {
		f(&r.lifetime)
	}
	if restores || r.responses.InUse() {
		f(&r.responses)
	}
}

// storedNeeds has the Needs of a room that is not loaded, for each part that makes a host start such a room.
var storedNeeds = []func(b *checkpoint.Body, journal [][]byte) part.Needs{
	retry.StoredNeeds, travel.StoredNeeds, messaging.StoredNeeds, storedTasks, timer.StoredNeeds, lifetime.StoredNeeds,
}

// openParts makes what every room has, and the parts that its kind asks for.
func (r *Room) openParts(cfg *Config) (err error) {
	e, members := &r.env, &r.members
	members.Open(e, link{r})
	r.api = handlerRoom{Basics: e.Basics(), API: members.API(), Set: &r.timers, Seating: &r.seating, r: r}
	r.calls = call.New(e, members, call.Config{Room: &r.api, Watcher: cfg.Calls, Survived: cfg.Survived, Cooldowns: cfg.Cooldowns, Tables: cfg.Tables})
	if e.Share, err = r.calls.Game.MakeShared(e.Kind); err != nil {
		return err
	}
	e.Ticks.On = r.calls.Game.Ticker != nil

	r.seating = seating.New(e, members)
	r.ending = ending.New(e)
	r.encoder = record.NewEncoder(e, &r.calls, members, &r.ending, link{r})
	r.retry = retry.New(e, &r.calls, &r.ending, link{r})
	r.timers = timer.NewSet(e, &r.calls, &r.retry)
	r.outage = outage.NewPart(e, &r.calls, members, &r.timers, link{r})
	r.lifetime = lifetime.New(e, members)
	r.commands = command.New(e, &r.calls, &r.ending, &r.lifetime)
	r.responses = request.New(e, members)

	if e.Kind.UserSeats {
		r.ownRare().seats = userseat.New(e, members)
	}
	if e.Kind.MaxRewind > 0 {
		r.lag = lag.New(e, members)
	}
	if len(e.Kind.Tasks) > 0 {
		r.ownTasks()
	}
	if e.Kind.MaxSpectators > 0 {
		r.ownRare().spectating = newSpectating(e, members, &r.ending)
	}
	if e.Share != nil {
		r.sharing = newSharing(e, &r.calls, members, &r.lifetime, &r.encoder)
	}
	return nil
}

// The following methods return a part, which they make if the room has not used it yet.

func (r *Room) ownMail() *messaging.Part {
	if r.mail == nil {
		r.mail = messaging.New(&r.env, &r.calls, &r.members, messaging.Config{
			Offers: func() messaging.Offers { return r.ownTravel() }, Retry: &r.retry, Responses: &r.responses,
			Ending: &r.ending, Lifetime: &r.lifetime, Users: &r.seating, AwaitsMessage: r.seating.AwaitsMessage(),
		})
	}
	return r.mail
}

func (r *Room) ownTravel() *travel.Part {
	if r.rare.travel == nil {
		cfg := travel.Config{
			Remove: r.remove, SetAway: r.setAway, Kick: r.api.Kick, SendHeld: r.sendHeld,
			Seating: &r.seating, Responses: &r.responses, Retry: &r.retry, Receipts: &r.commands,
			Messages: r.ownMail, Admissions: func() *admit.Queue { return r.ownAdmitting().queue },
		}
		if r.from != nil {
			cfg.LoadedAt = r.from.Time
		}
		r.ownRare().travel = travel.New(&r.env, &r.calls, &r.members, cfg)
	}
	return r.rare.travel
}

func (r *Room) ownAdmitting() *admitting {
	if r.rare.admitting == nil {
		r.ownRare().admitting = newAdmitting(&r.env, &r.members, &r.seating, r.attach, r.refuseNew)
	}
	return r.rare.admitting
}

func (r *Room) ownTasks() *tasking {
	if r.tasks == nil {
		r.tasks = newTasking(&r.env, &r.calls, &r.members.Out, &r.retry)
	}
	return r.tasks
}
