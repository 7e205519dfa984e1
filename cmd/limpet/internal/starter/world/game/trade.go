package game

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// A trade is one message between two profiles. The offered items leave the first profile when it sends the message. The
// second replies when its player decides, or when the offer expires. Limpet delivers the message and its outcome
// exactly once, so no crash loses or duplicates an item.

const (
	offerFor  = time.Minute
	maxOffers = 5 // that wait for one player
)

// Items is an inventory, or a part of one.
type Items struct {
	Shells uint32 `json:"shells"`
	Pearls uint32 `json:"pearls"`
}

func (i *Items) add(more Items)    { i.Shells, i.Pearls = i.Shells+more.Shells, i.Pearls+more.Pearls }
func (i *Items) remove(part Items) { i.Shells, i.Pearls = i.Shells-part.Shells, i.Pearls-part.Pearls }

// Has reports whether part is in the inventory.
func (i Items) Has(part Items) bool { return i.Shells >= part.Shells && i.Pearls >= part.Pearls }

func (i Items) String() string {
	var parts []string
	for item, n := range []uint32{i.Shells, i.Pearls} {
		if name := []string{"shell", "pearl"}[item]; n == 1 {
			parts = append(parts, "1 "+name)
		} else if n > 1 {
			parts = append(parts, fmt.Sprintf("%d %ss", n, name))
		}
	}
	return cmp.Or(strings.Join(parts, " and "), "nothing")
}

type (
	// Propose is a request to offer a trade to another user.
	Propose struct {
		To   string `json:"to"`
		Give Items  `json:"give"`
		Want Items  `json:"want"`
	}
	// Offer is the message that carries the offered items.
	Offer struct {
		From       Card
		Give, Want Items
		Expires    time.Time
	}
	// Decide is a request to accept or decline an offer.
	Decide struct {
		Offer  rooms.ResponseID `json:"offer"`
		Accept bool             `json:"accept"`
	}
)

func (p *profile) propose(r rooms.Room, m rooms.Member, t Propose) (any, error) {
	switch {
	case t.To == m.User() || t.Give == Items{}:
		return nil, rooms.Refuse("offer something to another player")
	case !p.state.Items.Has(t.Give):
		return nil, rooms.Refuse("you do not have that much")
	}
	if err := rooms.Send(r, profileOf(t.To), Offer{p.state.Card, t.Give, t.Want, r.Now().Add(offerFor)}); err != nil {
		return nil, err
	}
	p.transact(r, causeOffered, profileOf(t.To), Items{}, t.Give)
	p.log(nil, fmt.Sprintf("You offered %v for %v.", t.Give, t.Want))
	return nil, nil
}

// offered runs in the other player's profile. The alarm fires even if that player is offline and its room is unloaded.
func (p *profile) offered(r rooms.Room, _ string, o Offer) (any, error) {
	if len(p.state.Offers) >= maxOffers {
		return nil, rooms.Refuse("that player has too many offers")
	}
	id := rooms.Defer(r)
	if err := rooms.SetAlarm(r, string(id), o.Expires); err != nil {
		return nil, err
	}
	p.state.Offers[id] = o
	return nil, nil
}

func (p *profile) decide(r rooms.Room, _ rooms.Member, d Decide) (any, error) {
	o, open := p.state.Offers[d.Offer]
	switch {
	case !open:
		return nil, rooms.Refuse("the offer has expired")
	case !d.Accept:
		return nil, p.closeOffer(r, d.Offer, rooms.Refuse("it was declined"))
	case !p.state.Items.Has(o.Want):
		return nil, rooms.Refuse("you do not have that much")
	}
	if err := p.closeOffer(r, d.Offer, nil); err != nil {
		return nil, err
	}
	p.transact(r, causeBought, profileOf(o.From.User), o.Give, o.Want)
	p.log(nil, fmt.Sprintf("You got %v from %s.", o.Give, o.From.Name))
	return nil, nil
}

// Timer is called when an offer expires.
func (p *profile) Timer(r rooms.Room, id string) {
	if err := p.closeOffer(r, rooms.ResponseID(id), rooms.Refuse("it has expired")); err != nil {
		r.Log().Warn("offer was not returned", "err", err)
	}
}

// closeOffer sends the reply to an offer: nil to accept it, or why not.
func (p *profile) closeOffer(r rooms.Room, id rooms.ResponseID, refusal error) error {
	delete(p.state.Offers, id)
	r.StopTimer(string(id))
	return rooms.Respond(r, id, nil, refusal)
}

// settled runs in the first profile again. An error always means that the other one has not taken the items.
func (p *profile) settled(r rooms.Room, other string, sent Offer, _ any, err error) {
	if err != nil {
		p.transact(r, causeReturned, other, sent.Give, Items{})
		p.log(nil, "Your offer came back: "+explain(err)+".")
		return
	}
	p.transact(r, causeSold, other, sent.Want, Items{})
	p.log(nil, fmt.Sprintf("Your offer was accepted: you got %v.", sent.Want))
}

// explain returns what a player may know about the failure of a message or a transfer.
func explain(err error) string {
	if refusal, ok := errors.AsType[*rooms.Refusal](err); ok {
		return refusal.Text
	}
	if errors.Is(err, rooms.ErrNoRoom) {
		return "there is no such player"
	}
	return "that is not possible right now"
}
