// Package game implements a small world of several rooms. Players gather shells in the harbor and pearls on the reef,
// trade them, and meet in ranked duels.
//
// A player is in two rooms at a time: its own profile, and one place. The place changes by transfers:
//
//	reef <-> harbor -> ranked (the queue) -> duel -> harbor
package game

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/matchmaking"
)

// Kinds returns the game's types of rooms.
func Kinds() []rooms.Kind {
	return append([]rooms.Kind{
		profileKind(),
		nameKind(),
		zoneKind("harbor", "reef", Items{Shells: 1}),
		zoneKind("reef", "harbor", Items{Pearls: 1}),
		matchmaking.Kind(matchmaking.Config{Name: "ranked", Match: "duel", BotsAfter: botsAfter, Ticket: ticket}),
		duelKind(),
	}, ranks.Kinds()...)
}

const (
	botsAfter = 10 * time.Second // in the queue
	elsewhere = "you are playing in another window"
)

// lookUp asks a player's profile for its card. It runs before each join, outside the room.
func lookUp(ctx context.Context, a rooms.Applicant) (card Card, err error) {
	err = a.Lookup(ctx, profileOf(a.User), GetCard{}, &card)
	if errors.Is(err, rooms.ErrNoRoom) {
		err = rooms.Refuse("join your profile first")
	}
	return card, err
}

// ticket gives the queue a player's rating. It comes from the profile, so a client cannot forge it.
func ticket(ctx context.Context, a rooms.Applicant) (matchmaking.Ticket, error) {
	if a.Room != "ranked/main" { // or friends could meet in a queue of their own
		return matchmaking.Ticket{}, rooms.Refuse("there is no such queue")
	}
	card, err := lookUp(ctx, a)
	if err == nil && strings.HasPrefix(card.Place, "duel/") {
		err = rooms.Refuse("you are in a duel")
	}
	return matchmaking.Ticket{Rating: card.Rating}, err
}

// send sends a message that carries no items, so that the game can continue without it.
func send(r rooms.Room, to string, msg any) {
	if err := rooms.Send(r, to, msg); err != nil {
		r.Log().Warn("message was not sent", "to", to, "err", err)
	}
}

// notify is send for a message that its target may refuse, or be gone for, without an operator having to know.
func notify(r rooms.Room, to string, msg any) {
	if err := rooms.Notify(r, to, msg); err != nil {
		r.Log().Warn("message was not sent", "to", to, "err", err)
	}
}
