package call

import (
	"cmp"
	"strconv"

	"github.com/limpet-games/limpet/rooms/internal/actor/member"
)

// Watcher observes the start and end of each call of the handler, on the room's
// goroutine. Nested calls count as part of the outer one.
type Watcher interface {
	Begin()
	// End returns false if the call has timed out and the host has abandoned this
	// goroutine. The room then stops, and its Failure is ErrTimeout.
	End() bool
	// Returned reports the result of a handler. typ is the name of its route's
	// type, if it has one. Returned is not called during a replay.
	Returned(h Handler, typ string, err error)
}

// Observer is an optional interface of Watcher, which learns who has caused a failure.
// Its methods are not called during a replay.
type Observer interface {
	// Serving reports the member, and Receiving the room, whose event the handler
	// is about to get.
	Serving(Player)
	Receiving(from string)
	// Panicked reports a panic in a player's input, request or join.
	Panicked(h Handler, typ, player string)
}

// Player is a member, for an Observer.
type Player interface {
	// PlayerKey returns a text that, where possible, is the same for all
	// memberships of one player.
	PlayerKey() string
}

// Serving tells the Observer whose event is next.
func (c *Caller) Serving(m *member.Member) {
	if o := c.observer(); o != nil {
		o.Serving(m)
	}
}

// observer returns the room's Observer, or nil.
func (c *Caller) observer() Observer {
	if c.env.Replaying {
		return nil
	}
	o, _ := c.watcher.(Observer)
	return o
}

// notePanic tells the Observer of a panic, if a player's action has caused it.
func (c *Caller) notePanic() {
	a, o := c.action, c.observer()
	if o != nil && a.Player != nil && a.Kind != leaveAction {
		player := cmp.Or(a.Player.UserOrGuest(), strconv.FormatUint(uint64(a.Client.Member), 36))
		o.Panicked(actionKinds[a.Kind].counter, c.typeOf(a), player)
	}
}

// Handler is a kind of event whose result is reported to Watcher.
type Handler uint8

// The values of Handler. A lookup counts as a message.
const (
	OnInput Handler = iota
	OnJoin
	OnRequest
	OnMessage
	OnCommand
	OnConfigure
	OnTick
)

// Returned passes a handler's result to Config.Watcher, and returns it.
func (c *Caller) Returned(h Handler, typ string, err error) error {
	if c.watcher != nil && !c.env.Replaying {
		c.watcher.Returned(h, typ, err)
	}
	return err
}

// Timer returns a Watcher with which the host times the calls of another room as this one's, without counting their results.
// It returns nil if the room has no Watcher.
func (c *Caller) Timer() Watcher {
	if c.watcher == nil {
		return nil
	}
	return timeOnly{c.watcher}
}

type timeOnly struct{ Watcher }

func (timeOnly) Returned(Handler, string, error) {}
