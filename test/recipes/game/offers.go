package game

import (
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

const maxOffers, offersPerUser, listedFor = 2000, 10, 7 * 24 * time.Hour

// OffersKind lists offers of games while their creators are away. If two players accept at once, the first gets the match.
//
// An accepted offer stays for another week, so that its creator finds the match. For more offers or visitors, give the kind
// more Names, such as one for each game mode.
func OffersKind() rooms.Kind {
	return rooms.Kind{
		Name: "offers", Names: []string{"all"}, MaxMembers: 1000,
		New: func() rooms.Handler { return &offers{Offers: map[string]*Offer{}} },
		Routes: []rooms.Route{
			rooms.OnInput((*offers).post), rooms.OnInput((*offers).withdraw),
			rooms.OnInput((*offers).accept), rooms.OnReply((*offers).created),
		},
	}
}

type Offer struct {
	Name              string // of the offer, and then of its match
	Creator, Opponent string
	DaysPerMove       int
	Started           bool // the match exists
	Expires           time.Time
}

type offers struct {
	rooms.Base
	Offers map[string]*Offer // by name
}

func (o *offers) State() any         { return o }
func (o *offers) Shared() rooms.View { return o }

func (o *offers) Start(r rooms.Room, s rooms.Start) {
	if s.Why == rooms.Created {
		r.SetTimer("expire", time.Hour)
	}
}

func (o *offers) Timer(r rooms.Room, name string) {
	maps.DeleteFunc(o.Offers, func(_ string, offer *Offer) bool { return offer.Expires.Before(r.Now()) })
	r.SetTimer(name, time.Hour)
}

type PostOffer struct{ DaysPerMove int }

func (o *offers) post(r rooms.Room, m rooms.Member, in PostOffer) error {
	own := 0
	for _, offer := range o.Offers {
		if offer.Creator == m.User() {
			own++
		}
	}
	switch {
	case m.User() == "":
		return rooms.Refuse("sign in first")
	case in.DaysPerMove < 1 || in.DaysPerMove > 14:
		return rooms.Refuse("choose 1 to 14 days")
	case own >= offersPerUser || len(o.Offers) >= maxOffers:
		return rooms.Refuse("there are too many offers")
	}
	name := fmt.Sprintf("%016x", r.Rand().Uint64())
	o.Offers[name] = &Offer{Name: name, Creator: m.User(), DaysPerMove: in.DaysPerMove, Expires: r.Now().Add(listedFor)}
	return nil
}

type WithdrawOffer struct{ Name string }

func (o *offers) withdraw(r rooms.Room, m rooms.Member, in WithdrawOffer) error {
	offer := o.Offers[in.Name]
	if offer == nil || offer.Creator != m.User() || offer.Opponent != "" {
		return rooms.Refuse("you have no such open offer")
	}
	delete(o.Offers, in.Name)
	return nil
}

type AcceptOffer struct{ Name string }

func (o *offers) accept(r rooms.Room, m rooms.Member, in AcceptOffer) error {
	offer := o.Offers[in.Name]
	switch {
	case offer == nil || offer.Opponent != "":
		return rooms.Refuse("that offer is gone")
	case m.User() == "" || m.User() == offer.Creator:
		return rooms.Refuse("you cannot accept that offer")
	}
	taken := *offer
	taken.Opponent, taken.Expires = m.User(), r.Now().Add(listedFor)
	if err := rooms.Send(r, "postal/"+offer.Name, taken); err != nil { // the message creates the match
		return err
	}
	*offer = taken
	return nil
}

func (o *offers) created(r rooms.Room, to string, sent Offer, _ any, err error) {
	sent.Started = err == nil
	if err != nil {
		sent.Opponent = "" // the offer is open again
	}
	o.Offers[sent.Name] = &sent
}

// PostalKind is the match. Add your rules to it.
func PostalKind() rooms.Kind {
	return rooms.Kind{
		Name: "postal", UserSeats: true, CreatedBy: rooms.Rooms,
		New:    func() rooms.Handler { return &postal{} },
		Routes: []rooms.Route{rooms.OnMessage((*postal).begin)},
	}
}

type postal struct {
	rooms.Base
	Terms Offer
}

func (p *postal) State() any { return p }

func (p *postal) begin(r rooms.Room, from string, in Offer) (any, error) {
	p.Terms = in
	r.SetLocked(true)
	_, err1 := rooms.SeatUser(r, in.Creator)
	_, err2 := rooms.SeatUser(r, in.Opponent)
	return nil, errors.Join(err1, err2)
}
