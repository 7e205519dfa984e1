// Package creator decides who may create a room, and whom the new room is for. Hosts and package roomtest follow it alike.
package creator

import (
	"reflect"
	"slices"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/wire"
)

// Maker is what asks for a room that does not exist.
type Maker uint8

// The values of Maker.
const (
	Join      Maker = iota // a client that joins by name
	QuickPlay              // a client that joins without a name
	Ticket                 // a client with a ticket from before the room existed
	Player                 // a client with settings; see rooms.OnCreate
	Backend
	Message // from another room
	Transfer
)

// Request asks for a new room.
type Request struct {
	By       Maker
	Settings []byte
	Named    bool // a Player has chosen the room's name
	Public   bool // the Backend or a Transfer wants a room for anybody
	HasState bool // an earlier room's state will take the place of settings
}

// ByMessage reports whether another room's message asks for the room.
func (q Request) ByMessage() bool { return q.By == Message }

func (q Request) hasSettings() bool { return len(q.Settings) > 0 && string(q.Settings) != "null" }

// Access says whom a new room is for.
type Access uint8

// The values of Access.
const (
	Public        Access = iota // lists and quick play offer the room
	Private                     // for those who know its name
	AwaitsTickets               // Private, and Ticketed from the first ticket on
	Ticketed                    // for those who have a ticket
)

// Access returns whom the requested room is for. Only quick play and the game's own word make it public.
func (q Request) Access() Access {
	switch {
	case q.Public, q.By == QuickPlay:
		return Public
	case q.By == Ticket:
		return Ticketed
	case q.By == Backend:
		return AwaitsTickets
	}
	return Private
}

// Rule says who may create the rooms of a kind. The zero value allows all but messages and players with settings.
type Rule struct {
	createdBy     rooms.Creator
	global        bool
	perUser       bool
	codes         bool
	hasOnCreate   bool
	needsSettings bool
}

// RuleOf returns the rule of a kind.
func RuleOf(k *rooms.Kind) Rule {
	r := Rule{createdBy: k.CreatedBy, global: len(k.Names) > 0, perUser: k.PerUser, codes: k.Codes}
	r.hasOnCreate = route.Has(k.Routes, route.Create)
	defaultsWillDo := k.OptionalSettings || k.CreatedBy&(rooms.Clients|rooms.Rooms) != 0 // neither a join nor a message has settings
	r.needsSettings = !r.global && !defaultsWillDo && takesSettings(k)
	return r
}

// takesSettings reports whether a kind has settings that could be missing.
func takesSettings(k *rooms.Kind) (takes bool) {
	for _, role := range []route.Role{route.Create, route.Configure} {
		if to, has := route.First(k.Routes, role); has {
			in, _ := to.Types()
			takes = takes || in.Kind() != reflect.Struct || in.NumField() > 0
		}
	}
	return takes
}

// ByMessage reports whether a kind has messages that create its rooms.
func ByMessage(k *rooms.Kind) bool { return k.CreatedBy&rooms.Rooms != 0 && !k.PerUser }

// ByPacket reports whether a packet creates a missing room of a kind. Global rooms exist anyway.
func ByPacket(k *rooms.Kind, p *mail.Packet) bool {
	if k.PerUser {
		return p.ToKnownUser
	}
	creates := func(m mail.Message) bool { return m.OfGame() && route.Creates(k.Routes, m.Data) }
	return ByMessage(k) && slices.ContainsFunc(p.Messages, creates)
}

func (r Rule) excludesClients() bool { return r.createdBy != 0 && r.createdBy&rooms.Clients == 0 }

const (
	backendCreates = "only the game's backend creates rooms of this kind"
	settingsNeeded = "rooms of this kind are created only with settings"
)

// Check returns nil if q may create a room. Otherwise it returns the error for the case that the room does not exist.
// It leaves the names of global rooms to the caller.
func (r Rule) Check(q Request) *wire.Error {
	byClient := q.By == Join || q.By == QuickPlay || q.By == Ticket
	switch {
	case q.By == Player:
		return r.checkPlayer(q)
	case r.global:
		return nil
	case q.By == Message && r.perUser: // its sender knows the user
		return r.Check(Request{By: Join})
	case q.By == Message && r.createdBy&rooms.Rooms == 0:
		return wire.Refuse(wire.CodeNoRoom, "no such room")
	case q.By == Join && r.codes:
		return wire.ErrWrongRoomCode
	case byClient && r.excludesClients():
		return missing(q, backendCreates)
	case !r.needsSettings, q.hasSettings(), q.HasState:
		return nil
	case byClient:
		return missing(q, settingsNeeded)
	}
	return wire.Refuse(wire.CodeRefused, settingsNeeded+", unless it has OptionalSettings")
}

func (r Rule) checkPlayer(q Request) *wire.Error {
	onlyWantsCode := r.codes && (!q.hasSettings() || string(q.Settings) == "{}") && r.Check(Request{By: QuickPlay}) == nil
	switch {
	case !r.hasOnCreate && !onlyWantsCode:
		return wire.Refuse(wire.CodeUnauthorized, "players cannot create rooms of this kind with settings: it has no rooms.OnCreate")
	case r.global, q.Named && (r.excludesClients() || r.codes):
		return wire.Refuse(wire.CodeUnauthorized, "players cannot choose the name of a room of this kind")
	}
	return nil
}

// missing returns the error for a client whose room does not exist, with the reason why it gets no new one.
func missing(q Request, why string) *wire.Error {
	if q.By == QuickPlay {
		return wire.Refuse(wire.CodeNoRoom, "no room is open, and "+why)
	}
	return wire.Refuse(wire.CodeNoRoom, "no such room, and "+why)
}
