// Package request keeps the responses to a room's requests.
//
// A request is an input that gets a response. The room keeps the response, also in checkpoints, until the client confirms it,
// because the connection or the host may fail first. Responses therefore do not depend on the resume log.
//
// Invariant: a response leaves only once the state that gave it is durable. A journal sees to that for all output. Any other
// room holds just the response and asks for a checkpoint, so that its ticks and messages go on meanwhile.
package request

import (
	"bytes"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/env"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/rooms/internal/actor/part"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/wire"
)

// Responses is the part for responses.
type Responses struct {
	part.Base
	env     *env.Env
	members *member.Roster
	cache   *responseCache // nil before the first request
}

// New returns the part of a room that has had no request.
func New(e *env.Env, members *member.Roster) Responses { return Responses{env: e, members: members} }

// InUse reports whether the part has duties.
func (r *Responses) InUse() bool { return r.cache != nil }

func (r *Responses) ownCache() *responseCache {
	if r.cache == nil {
		r.cache = new(responseCache)
	}
	return r.cache
}

// Respond sends the response to a request, and keeps a copy.
func (r *Responses) Respond(m *member.Member, n wire.Input, code wire.Code, data []byte) {
	if m.Gone() && !r.members.Transit.Out.Has(m.WireID) { // it cannot reconnect to ask for the response
		return
	}
	k := checkpoint.Response{Member: m.WireID, N: n, Code: code, Data: bytes.Clone(data), At: r.env.Clock.Now.UnixNano(), Saved: r.promise()}
	r.ownCache().add(k)
	r.send(m, &k)
}

// RespondAt sends a response to a connection whose member has been removed.
func (r *Responses) RespondAt(p stream.Port, w peer.Who, n wire.Input, code wire.Code, data []byte) {
	r.sendTo(p, w, &checkpoint.Response{N: n, Code: code, Data: bytes.Clone(data), Saved: r.promise()})
}

// Repeat sends the response to m's request n again.
func (r *Responses) Repeat(m *member.Member, n wire.Input) { r.send(m, r.cache.get(m.WireID, n)) }

// RepeatAt sends all responses of a member that has been removed to its connection.
func (r *Responses) RepeatAt(p stream.Port, w peer.Who) {
	for _, k := range r.cache.of(w.Member) {
		r.sendTo(p, w, &k)
	}
}

// Has reports whether a member has responses.
func (r *Responses) Has(id wire.MemberID) bool { return len(r.cache.of(id)) > 0 }

// Confirm drops the responses to a member's requests up to n.
func (r *Responses) Confirm(id wire.MemberID, n wire.Input) { r.cache.forget(id, n) }

// Drop drops all responses of a member.
func (r *Responses) Drop(id wire.MemberID) { r.cache.forget(id, member.MaxInput) }

func (r *Responses) send(m *member.Member, k *checkpoint.Response) {
	if !m.IsBound() || r.holds(m.Port(), m.Who(), k) {
		return
	}
	r.env.Share.NoteOutput()
	r.members.Out.SendOnly(m, appendFrame(k, r.members.Out.Scratch(), m.Handle()))
}

// sendTo is like send, for a connection whose member has been
// removed.
func (r *Responses) sendTo(p stream.Port, w peer.Who, k *checkpoint.Response) {
	if r.holds(p, w, k) {
		return
	}
	r.env.Share.NoteOutput()
	r.members.Out.TellAt(p, w, appendFrame(k, r.members.Out.Scratch(), w.Handle))
}

// Forget implements part.Part. A transferred member may reconnect to fetch its responses.
func (r *Responses) Forget(id wire.MemberID) {
	if !r.members.Transit.Out.Has(id) {
		r.Drop(id)
	}
}

// Save implements part.Part.
func (r *Responses) Save(b *checkpoint.Body) {
	r.cache.expire(r.env.Clock.Now, r.env.Kind.Grace, r.members.Transit.Out.Has)
	b.Answers = r.cache.all()
}

// Restore implements part.Part. Transfers must be restored first.
func (r *Responses) Restore(b *checkpoint.Body) error {
	for _, k := range b.Answers {
		if (r.members.Has(k.Member) || r.members.Transit.Out.Has(k.Member)) && len(k.Data) <= wire.MaxPayload {
			if r.env.Origin == env.Moved { // a handover may have come before the save
				k.Saved = r.env.Commit.NextCheckpoint()
			}
			r.ownCache().add(k)
		}
	}
	return nil
}
