package call

import (
	"errors"

	"github.com/cespare/xxhash/v2"

	"github.com/limpet-games/limpet/rooms/internal/actor/cooldown"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/rooms/internal/actor/transfer"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/wire"
)

// This file connects package cooldown to the calls. Poison keeps one action from restarting the room twice, and a cooldown
// paces its sender's next ones. A verdict precedes its event, which records it, so a replay needs no cooldowns.

// CooldownText is what a sender is told during a cooldown.
const CooldownText = "cooldown: this route has just failed for this sender; try again later"

var errCooldown = errors.New("rejected during its sender's cooldown, after a panic or a hang in this route")

// ActionKind is a kind of Action.
type ActionKind uint8

// The values of ActionKind.
const (
	noAction ActionKind = iota
	InputAction
	RequestAction
	JoinAction
	OfferAction
	leaveAction
	MessageAction // or a lookup
	ReplyAction
	CommandAction
)

var actionKinds = [...]struct {
	role    route.Role
	counter Handler // of the rejections
}{
	InputAction:   {route.Input, OnInput},
	RequestAction: {route.Request, OnRequest},
	JoinAction:    {route.Join, OnJoin},
	OfferAction:   {route.Join, OnJoin},
	leaveAction:   {}, // a game relies on Leave, so it has no cooldown
	MessageAction: {route.Message, OnMessage},
	ReplyAction:   {role: route.Reply},
	CommandAction: {route.Command, OnCommand},
}

// Action is an event that somebody can cause again at will. It refers to nothing that the room changes during a call, so
// the host may read it while the call hangs.
type Action struct {
	Kind   ActionKind
	Client cooldown.Client
	N      wire.Input
	Player *member.Identity // nil if a room or a backend has sent it
	From   wire.RoomID      // that room
	Data   []byte

	typ string // replaces Data in a Cause; see typeOf
}

// ActionOf returns the action for m's input n.
func ActionOf(kind ActionKind, m *member.Member, n wire.Input, data []byte) Action {
	return Action{Kind: kind, Client: cooldown.Client{Member: m.WireID, Instance: m.Instance}, N: n, Player: m.Identity, Data: data}
}

// ActionOfMail returns the action of a received message.
func ActionOfMail(e *mail.Event) Action {
	if e.Service == mail.Transfer {
		return Action{Kind: OfferAction, From: e.Peer.Room, Data: e.Data}
	}
	return Action{Kind: MessageAction, From: e.Peer.Room, Data: e.Data}
}

// sender is a result of hashPlayer.
type sender struct {
	identity *member.Identity
	hash     uint64
}

func hashPlayer(id wire.MemberID, who *member.Identity) uint64 {
	if name := who.UserOrGuest(); name != "" {
		return xxhash.Sum64String(name)
	}
	return uint64(id)
}

// hashPlayer is the function of that name with a cache.
func (c *Caller) hashPlayer(id wire.MemberID, who *member.Identity) uint64 {
	if known := c.senders[id]; known.identity == who {
		return known.hash
	}
	hash := hashPlayer(id, who)
	if c.members.Has(id) {
		if c.senders == nil {
			c.senders = map[wire.MemberID]sender{}
		}
		c.senders[id] = sender{who, hash}
	}
	return hash
}

// typeOf returns the name of the type of an action's route, or "" if a raw route gets the data.
func (c *Caller) typeOf(a Action) string {
	routes, role := c.env.Kind.Routes, actionKinds[a.Kind].role
	if a.typ != "" || role == route.Join {
		return a.typ
	}
	to, _ := route.Typed(routes, role, a.Data)
	return to.Name()
}

func (c *Caller) hashAction(a Action, hashMember func(wire.MemberID, *member.Identity) uint64) cooldown.Action {
	key := cooldown.Key{Route: xxhash.Sum64String(string(actionKinds[a.Kind].role)) + xxhash.Sum64String(c.typeOf(a))}
	switch {
	case a.Player != nil:
		key.Sender = hashMember(a.Client.Member, a.Player)
	case a.Kind == OfferAction: // its group is one sender, because any of its members may be the cause
		if o, err := transfer.DecodeOffer(a.Data); err == nil { // otherwise it never reaches the handler
			for i, m := range o.Members {
				key.Sender += hashPlayer(m.ID, member.NewIdentity(m.User, o.ClaimsOf(i), ""))
			}
		}
	default:
		key.Sender = xxhash.Sum64String(string(a.From))
	}
	return cooldown.Action{Key: key, Client: a.Client, N: a.N, Epoch: c.env.Epoch}
}

// Allows reports whether an action's sender has no cooldown for it.
func (c *Caller) Allows(a Action) bool {
	t := c.cooldowns
	return t == nil || t.Allows(c.env.Clock.Wall, c.hashAction(a, c.hashPlayer))
}

// AdvanceCooldowns is called regularly while the room is not paused.
func (c *Caller) AdvanceCooldowns() {
	if c.cooldowns != nil && c.env.Failure == nil && !c.cooldowns.Playing(c.env.Clock.Wall) {
		c.cooldowns, c.senders = nil, nil
	}
}

// HasCooldowns reports whether an action has failed recently.
func (c *Caller) HasCooldowns() bool { return c.cooldowns != nil }

// CountRefused counts an action that a cooldown has refused as an error of its handler.
func (c *Caller) CountRefused(a Action) {
	if a.Player != nil {
		c.Serving(c.members.New(a.Client.Member, a.Player))
	}
	_ = c.Returned(actionKinds[a.Kind].counter, c.typeOf(a), errCooldown) // it returns its argument
}

// TryAction begins an Action, unless its sender has a cooldown. It reports whether it did.
func (c *Caller) TryAction(a Action) bool {
	if !c.Allows(a) {
		c.CountRefused(a)
		return false
	}
	c.BeginAction(a)
	return true
}

// BeginAction attributes failures to a until EndAction. That must not be deferred, because runtime.Goexit is a failure too.
func (c *Caller) BeginAction(a Action) {
	if c.env.Failure == nil && c.depth == 0 && !c.env.Replaying {
		c.action = a
	}
}

// EndAction ends the action of BeginAction or TryAction.
func (c *Caller) EndAction() {
	if c.env.Failure != nil || c.depth > 0 {
		return
	}
	if c.FirstCause != nil && c.env.Recording() && c.FirstCause.IsZero() {
		*c.FirstCause = c.Cause()
	}
	c.action = Action{}
}

// InAction reports whether the room is handling an Action, or has failed in one. Like Poisoned, it may be called while the
// handler hangs.
func (c *Caller) InAction() bool { return c.action.Kind != noAction }

// Sender returns the user, the guest or the room that has sent the action of InAction, or "".
func (c *Caller) Sender() string {
	a := &c.action
	if a.Player != nil {
		return a.Player.UserOrGuest()
	}
	return string(a.From)
}

// AddCooldown records the failure of the action of InAction in a table, for the Config of the next instance. If hung is
// set, the handler may still be running.
func (c *Caller) AddCooldown(to *cooldown.Table, hung bool) {
	a := c.action
	if a.Kind == leaveAction {
		return
	}
	hashed := c.hashAction(a, hashPlayer)
	if a.Player != nil || a.Kind == OfferAction {
		to.Failed(c.env.Clock.Wall, hashed)
	}
	if hung {
		to.Hung(cooldown.Hang{Key: hashed.Key, At: c.env.Clock.Wall.UnixMilli()})
	}
}
