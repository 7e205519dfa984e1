package game

import (
	"hash/crc32"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/limpet-games/limpet/rooms"
)

const (
	firstShells = 5
	maxLines    = 20  // in a profile's log
	maxWhisper  = 200 // characters
)

func profileKind() rooms.Kind {
	return rooms.Kind{
		Name:    "profile",
		New:     func() rooms.Handler { return &profile{state: Profile{Offers: map[rooms.ResponseID]Offer{}}} },
		PerUser: true, // each user has one, which no other user can join
		Routes: []rooms.Route{
			// From the player.
			rooms.OnJoin((*profile).join),
			rooms.OnRequest((*profile).find), rooms.OnRequest((*profile).whisper),
			rooms.OnRequest((*profile).propose), rooms.OnRequest((*profile).decide),
			rooms.OnRequest((*profile).setName), rooms.OnRequest((*profile).getRank),
			// From other rooms. Players cannot send these.
			rooms.OnMessage((*profile).card), rooms.OnMessage((*profile).entered), rooms.OnMessage((*profile).exited),
			rooms.OnMessage((*profile).give), rooms.OnMessage((*profile).rate),
			rooms.OnMessage((*profile).hear), rooms.OnMessage((*profile).offered),
			// The outcomes of this room's messages.
			rooms.OnReply((*profile).whispered), rooms.OnReply((*profile).settled), rooms.OnReply((*profile).claimed),
			// From Limpet, when an operator deletes the user.
			rooms.OnCommand((*profile).deleted),
		},
		Constants: map[string]any{"maxWhisper": maxWhisper, "botsAfter": botsAfter},
	}
}

// profileOf returns the ID of a user's profile.
func profileOf(user string) string { return rooms.UserRoom("profile", user) }

// Profile is what the game keeps about a user. It is saved, and synced to that user.
type Profile struct {
	Card   Card
	Items  Items                      // change it only with transact
	Offers map[rooms.ResponseID]Offer // from other players
	Log    []Line

	Ledger []Transaction `share:"-"` // the last changes of Items; see ledger.go

	Member  rooms.MemberID `share:"-"` // in Card.Place
	Entered time.Time      `share:"-"`

	Claiming string `share:"-"` // the name that the user has asked for; see names.go
	Claimed  string `share:"-"` // the name that she owns
}

// Card is the public part of a profile. The cbor tags are the stored names, by which an operator finds a player:
//
//	limpet data find profile 'state.Card.Name = "Sea Dog"'
type Card struct {
	User   string `json:"user" cbor:"User"`
	Name   string `json:"name" cbor:"Name"`
	Hue    int    `json:"hue" cbor:"Hue"`
	Rating int    `json:"rating" cbor:"Rating"`
	Online bool   `json:"online" cbor:"Online"`
	Place  string `json:"place" cbor:"Place"` // the ID of the room where the user plays, or ""
}

// Line is a whisper or, if From is nil, news from the game.
type Line struct {
	From *Card
	Text string
}

// newCard returns the card of a new user. Guests have no names, so it makes one up.
func newCard(user string) Card {
	first := strings.Fields("Brave Calm Dapper Eager Fuzzy Gentle Happy Jolly Keen Lucky Merry Nimble Proud Quick Salty Witty")
	last := strings.Fields("Clam Crab Eel Gull Krill Limpet Newt Otter Prawn Puffin Ray Seal Snail Squid Tern Whelk")
	n := crc32.ChecksumIEEE([]byte(user))
	return Card{User: user, Name: first[n%16] + " " + last[n/16%16], Hue: int(n / 256 % 360), Rating: 1000}
}

type profile struct {
	rooms.Base
	state Profile
}

func (p *profile) State() any         { return &p.state }
func (p *profile) Shared() rooms.View { return &p.state }

// Start runs after an operator's edit, too, and catches up with it.
func (p *profile) Start(r rooms.Room, _ rooms.Start) {
	p.record(r, causeOutside, "")
	p.claimEditedName(r)
}

// join allows one login per user: the newest wins.
func (p *profile) join(r rooms.Room, m rooms.Member, _ struct{}) error {
	if p.state.Card.User == "" {
		p.state.Card = newCard(m.User())
		if err := p.claim(r, Claim{Name: p.state.Card.Name}); err != nil {
			return err
		}
		p.transact(r, causeWelcome, "", Items{Shells: firstShells}, Items{})
		readmit(r, m.User())
	}
	for _, other := range slices.Collect(r.Members) {
		if other != m {
			r.Kick(other, elsewhere)
		}
	}
	p.state.Card.Online = true
	return nil
}

func (p *profile) Leave(rooms.Room, rooms.Member, rooms.Reason) { p.state.Card.Online = false }
func (p *profile) Dropped(rooms.Room, rooms.Member)             { p.state.Card.Online = false }
func (p *profile) Back(rooms.Room, rooms.Member)                { p.state.Card.Online = true }

func (p *profile) log(from *Card, text string) {
	p.state.Log = append(p.state.Log[max(0, len(p.state.Log)+1-maxLines):], Line{from, text})
}

// Messages from the places.
type (
	// Entered reports that the user has joined the sender.
	Entered struct {
		Member rooms.MemberID
		At     time.Time
		Name   string // that the place shows
	}
	// Exited reports that the user has left the sender.
	Exited struct{ Member rooms.MemberID }
	// Give adds items.
	Give struct{ Items Items }
	// Rate reports the result of a duel.
	Rate struct {
		Change int
		Text   string
	}
)

// entered records where the user plays, so that a new tab can go there, and removes an older tab from its place.
func (p *profile) entered(r rooms.Room, place string, e Entered) (any, error) {
	s := &p.state
	if e.At.Before(s.Entered) { // messages are in order only if they come from the same room
		if e.Member != s.Member {
			notify(r, place, Evict{e.Member})
		}
		return nil, nil
	}
	if s.Card.Place != "" && s.Member != e.Member { // a transfer keeps the member's ID
		notify(r, s.Card.Place, Evict{s.Member})
	}
	s.Card.Place, s.Member, s.Entered = place, e.Member, e.At
	if e.Name != s.Card.Name { // it has changed since the place looked it up
		p.showName(r)
	}
	return nil, nil
}

func (p *profile) exited(_ rooms.Room, place string, e Exited) (any, error) {
	if s := &p.state; s.Card.Place == place && s.Member == e.Member {
		s.Card.Place = ""
	}
	return nil, nil
}

func (p *profile) give(r rooms.Room, place string, g Give) (any, error) {
	p.transact(r, causeFound, place, g.Items, Items{})
	return nil, nil
}

func (p *profile) rate(r rooms.Room, _ string, result Rate) (any, error) {
	p.state.Card.Rating += result.Change
	p.log(nil, result.Text)
	p.submitRating(r)
	return nil, nil
}

// Presence and whispers. Each request is forwarded to the other profile, whose reply or refusal is the player's response.
type (
	// Find is a request for another user's card.
	Find struct {
		User string `json:"user"`
	}
	// GetCard is a message that asks a profile for its card.
	GetCard struct{}
	// Whisper is a request to send text to a user, who may be anywhere or offline.
	Whisper struct {
		To   string `json:"to"`
		Text string `json:"text"`
	}
	// Hear is the message that delivers a whisper.
	Hear struct {
		From Card
		Text string
	}
)

func (p *profile) find(r rooms.Room, _ rooms.Member, f Find) (Card, error) {
	return rooms.Forward[Card](r, profileOf(f.User), GetCard{})
}

func (p *profile) card(rooms.Room, string, GetCard) (Card, error) { return p.state.Card, nil }

func (p *profile) whisper(r rooms.Room, _ rooms.Member, w Whisper) (any, error) {
	if n := utf8.RuneCountInString(w.Text); n == 0 || n > maxWhisper {
		return nil, rooms.Refuse("the whisper is empty or too long")
	}
	return rooms.Forward[any](r, profileOf(w.To), Hear{p.state.Card, w.Text})
}

func (p *profile) hear(_ rooms.Room, _ string, h Hear) (name string, err error) {
	p.log(&h.From, h.Text)
	return p.state.Card.Name, nil
}

func (p *profile) whispered(_ rooms.Room, _ string, sent Hear, name string, err error) {
	if err == nil {
		p.log(nil, "To "+name+": "+sent.Text)
	}
}
