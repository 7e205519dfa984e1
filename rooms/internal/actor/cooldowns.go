package actor

import (
	"cmp"
	"errors"

	"github.com/cespare/xxhash/v2"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/actor/cooldown"
	"github.com/limpet-games/limpet/rooms/internal/actor/transfer"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/wire"
)

// This file connects package cooldown to the Room. Poison keeps one action from restarting the room twice, and a cooldown
// paces its sender's next ones. A verdict precedes its event, which records it, so a replay needs no cooldowns.

const cooldownText = "cooldown: this route has just failed for this sender; try again later"

var errCooldown = errors.New("rejected during its sender's cooldown, after a panic or a hang in this route")

type actionKind uint8

const (
	noAction actionKind = iota
	inputAction
	requestAction
	joinAction
	offerAction
	leaveAction
	messageAction // or a lookup
	replyAction
	commandAction
)

var actionKinds = [...]struct {
	role    route.Role
	counter Handler // of the rejections
}{
	inputAction:   {route.Input, OnInput},
	requestAction: {route.Request, OnRequest},
	joinAction:    {route.Join, OnJoin},
	offerAction:   {route.Join, OnJoin},
	leaveAction:   {}, // a game relies on Leave, so it has no cooldown
	messageAction: {route.Message, OnMessage},
	replyAction:   {role: route.Reply},
	commandAction: {route.Command, OnCommand},
}

// action is an event that somebody can cause again at will. It refers to nothing that the room changes during a call, so
// the host may read it while the call hangs.
type action struct {
	kind   actionKind
	client cooldown.Client
	n      wire.Input
	player *identity   // nil if a room or a backend has sent it
	from   wire.RoomID // that room
	data   []byte
	typ    string // replaces data in a Cause; see typeOf
}

func (m *member) action(kind actionKind, n wire.Input, data []byte) action {
	return action{kind: kind, client: cooldown.Client{Member: m.id, Instance: m.instance}, n: n, player: m.identity, data: data}
}

// actions is an instance's state for cooldowns.
type actions struct {
	current   action                   // being handled; it stays if the room fails
	cooldowns *cooldown.Table          // nil unless an action has failed recently
	senders   map[wire.MemberID]sender // of members, because decoding the claims for each input would allocate
}

// sender is a result of hashPlayer.
type sender struct {
	identity *identity
	hash     uint64
}

// userOrGuest returns the name that all memberships of a player share, or "".
func (who *identity) userOrGuest() string {
	_, _, guest := peer.CutClient(who.claims)
	return cmp.Or(who.user, guest)
}

func hashPlayer(id wire.MemberID, who *identity) uint64 {
	if name := who.userOrGuest(); name != "" {
		return xxhash.Sum64String(name)
	}
	return uint64(id)
}

// hashPlayer is the function of that name with a cache.
func (r *Room) hashPlayer(id wire.MemberID, who *identity) uint64 {
	s := &r.cfg.actions
	if known := s.senders[id]; known.identity == who {
		return known.hash
	}
	hash := hashPlayer(id, who)
	if r.members[id] != nil {
		if s.senders == nil {
			s.senders = map[wire.MemberID]sender{}
		}
		s.senders[id] = sender{who, hash}
	}
	return hash
}

// typeOf returns the name of the type of an action's route, or "" if a raw route gets the data.
func (r *Room) typeOf(a action) string {
	routes, role := r.cfg.Kind.Routes, actionKinds[a.kind].role
	if a.typ != "" || role == route.Join {
		return a.typ
	}
	to, _ := route.Typed(routes, role, a.data)
	return to.Name()
}

func (r *Room) hashAction(a action, hashMember func(wire.MemberID, *identity) uint64) cooldown.Action {
	key := cooldown.Key{Route: xxhash.Sum64String(string(actionKinds[a.kind].role)) + xxhash.Sum64String(r.typeOf(a))}
	switch {
	case a.player != nil:
		key.Sender = hashMember(a.client.Member, a.player)
	case a.kind == offerAction: // its group is one sender, because any of its members may be the cause
		if o, err := transfer.DecodeOffer(a.data); err == nil { // otherwise it never reaches the handler
			for i, m := range o.Members {
				key.Sender += hashPlayer(m.ID, newIdentity(m.User, o.ClaimsOf(i), ""))
			}
		}
	default:
		key.Sender = xxhash.Sum64String(string(a.from))
	}
	return cooldown.Action{Key: key, Client: a.client, N: a.n, Epoch: r.cfg.Epoch}
}

// allows reports whether an action's sender has no cooldown for it.
func (r *Room) allows(a action) bool {
	t := r.cfg.actions.cooldowns
	return t == nil || t.Allows(r.wall, r.hashAction(a, r.hashPlayer))
}

// advanceCooldowns is called regularly while the room is not paused.
func (r *Room) advanceCooldowns() {
	if s := &r.cfg.actions; s.cooldowns != nil && r.failure == nil && !s.cooldowns.Playing(r.wall) {
		s.cooldowns, s.senders = nil, nil
	}
}

// countRefused counts an action that a cooldown has refused as an error of its handler.
func (r *Room) countRefused(a action) {
	if a.player != nil {
		r.serving(&member{id: a.client.Member, identity: a.player})
	}
	_ = r.returned(actionKinds[a.kind].counter, r.typeOf(a), errCooldown) // it returns its argument
}

// tryAction begins an action, unless its sender has a cooldown. It reports whether it did.
func (r *Room) tryAction(a action) bool {
	if !r.allows(a) {
		r.countRefused(a)
		return false
	}
	r.beginAction(a)
	return true
}

// beginAction attributes failures to a until endAction. That must not be deferred, because runtime.Goexit is a failure too.
func (r *Room) beginAction(a action) {
	if r.failure == nil && r.depth == 0 && !r.journal.replaying {
		r.cfg.actions.current = a
	}
}

func (r *Room) endAction() {
	if r.failure == nil && r.depth == 0 {
		r.noteCause()
		r.cfg.actions.current = action{}
	}
}

// InAction reports whether the room is handling an action, or has failed in one. Like Poisoned, it may be called while the
// handler hangs.
func (r *Room) InAction() bool { return r.cfg.actions.current.kind != noAction }

// Sender returns the user, the guest or the room that has sent the action of InAction, or "".
func (r *Room) Sender() string {
	a := &r.cfg.actions.current
	if a.player != nil {
		return a.player.userOrGuest()
	}
	return string(a.from)
}

// AddCooldown records the failure of the action of InAction in a table, for the Config of the next instance. If hung is
// set, the handler may still be running.
func (r *Room) AddCooldown(to *cooldown.Table, hung bool) {
	a := r.cfg.actions.current
	if a.kind == leaveAction {
		return
	}
	hashed := r.hashAction(a, hashPlayer)
	if a.player != nil || a.kind == offerAction {
		to.Failed(r.wall, hashed)
	}
	if hung {
		to.Hung(cooldown.Hang{Key: hashed.Key, At: r.wall.UnixMilli()})
	}
}
