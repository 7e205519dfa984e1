package sim

import (
	"errors"
	"math"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

// petition asks a clerk to handle it in a certain way. It serves as join data, settings, input, request, command and message.
type petition struct {
	ID  string
	How string // see clerk.decide
}

// referral is a request that has a clerk send a petition to another, and respond with the outcome.
type referral struct {
	To       string
	Petition petition
}

// audit is the command that returns how often a clerk has handled each petition.
type audit struct{}

// Texts of a clerk's errors.
const (
	publicReason = "not today"
	secretReason = "the password is wrong"
)

// clerk is a room that rejects petitions in every way that a handler can.
type clerk struct {
	rooms.Base
	state struct {
		Handled  map[string]int              // by petition
		Referred map[string]rooms.ResponseID // the same
	}
}

func clerkKind(d rooms.Durability) rooms.Kind {
	errorOnly := func(c *clerk, _ rooms.Room, _ rooms.Member, p petition) error {
		_, err := c.decide(p)
		return err
	}
	return rooms.Kind{
		Name: "clerk", Durability: d, Grace: longGrace, EmptyAfter: 5 * time.Second, CreatedBy: rooms.Backend, OptionalSettings: true,
		New: func() rooms.Handler {
			c := new(clerk)
			c.state.Handled, c.state.Referred = map[string]int{}, map[string]rooms.ResponseID{}
			return c
		},
		Routes: []rooms.Route{
			rooms.OnJoin(errorOnly), rooms.OnInput(errorOnly),
			rooms.OnConfigure(func(c *clerk, r rooms.Room, p petition) error { return errorOnly(c, r, nil, p) }),
			rooms.OnRequest(func(c *clerk, _ rooms.Room, _ rooms.Member, p petition) (any, error) { return c.decide(p) }),
			rooms.OnCommand(func(c *clerk, _ rooms.Room, p petition) (any, error) { return c.decide(p) }),
			rooms.OnMessage(func(c *clerk, _ rooms.Room, _ string, p petition) (any, error) { return c.decide(p) }),
			rooms.OnCommand(func(c *clerk, _ rooms.Room, _ audit) (any, error) { return c.state.Handled, nil }),
			rooms.OnRequest((*clerk).refer), rooms.OnReply((*clerk).referred),
		},
	}
}

func (c *clerk) State() any { return &c.state }

func (c *clerk) decide(p petition) (any, error) {
	c.state.Handled[p.ID]++
	switch p.How {
	case "refuse":
		return nil, rooms.Refuse(publicReason)
	case "fail":
		return nil, errors.New(secretReason)
	case "unencodable":
		return math.NaN(), nil
	case "oversized":
		return make([]byte, wire.MaxPayload+1), nil
	}
	return p.ID, nil
}

func (c *clerk) refer(r rooms.Room, _ rooms.Member, in referral) (any, error) {
	c.state.Referred[in.Petition.ID] = rooms.Defer(r)
	return nil, rooms.Send(r, in.To, in.Petition)
}

func (c *clerk) referred(r rooms.Room, _ string, sent petition, reply any, failure error) {
	if err := rooms.Respond(r, c.state.Referred[sent.ID], reply, failure); err != nil {
		r.Log().Error("cannot respond", "err", err) // the request then times out, which fails the run
	}
	delete(c.state.Referred, sent.ID)
}
