package retry

import (
	"fmt"

	"github.com/cespare/xxhash/v2"

	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/failed"
	"github.com/limpet-games/limpet/rooms/internal/actor/game"
	"github.com/limpet-games/limpet/rooms/internal/actor/poison"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/rooms/internal/kind/compat"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/wire"
)

// A message that fails is reported to its sender's handler. If that has no route for it, the message is kept as a failed
// call, which an operator sends again or discards. A room that has closed keeps it in its copy; see checkpoint.Reopen.

// callReply passes an outcome to its route, and only after that has returned, to the request for which it was forwarded.
func (f *Part) callReply(p poison.ID, d *checkpoint.Delivery) {
	heard, err := f.calls.Hears(d.Sent), mail.ErrorOf(d.Code, d.Data)
	f.hear(p, d, heard, err)
	if f.env.Failure != nil {
		return
	}
	relayed := d.Number != 0 && f.relay(p, d)
	switch isObsolete := d.Shape != 0; { // unless a route takes it
	case heard, relayed, d.Harmless(), f.env.Failure != nil:
	case isObsolete:
		f.env.Log.Warn(reason.LogMessageFailed, "to", d.Name, "err", err)
	default:
		f.KeepMessage(d, err)
	}
}

func (f *Part) hear(p poison.ID, d *checkpoint.Delivery, hasRoute bool, outcome error) {
	f.calls.Enter(p)
	defer f.calls.Guard()
	if err := game.ReplyMisfits(f.env.Kind, d.Shape, d.Sent).OfReplies(); err != nil {
		panic(err) // it could not be kept, or another build has handled it in the journal
	}
	data := d.Data
	if outcome != nil {
		data = nil
	}
	if hasRoute {
		f.calls.Reply(d.Name, d.Sent, data, outcome)
	}
}

// relay counts as a call of the handler, because the game's types may have methods for JSON.
func (f *Part) relay(p poison.ID, d *checkpoint.Delivery) bool {
	f.calls.Enter(p)
	defer f.calls.Guard()
	return f.mail.Relay(d)
}

// KeepMessage keeps the message of a delivery, which has failed for a reason that the handler cannot hear of.
func (f *Part) KeepMessage(d *checkpoint.Delivery, cause error) {
	f.env.Log.Warn(reason.LogMessageFailed, "to", d.Name, "err", cause)
	c := &failed.Call{
		Method: poison.Send.String(), Name: stream.Reason(d.Name), Since: f.env.Clock.Now.UnixNano(), Failures: 1,
		Outcome: stream.Reason(fmt.Sprint("failed: ", cause)),
		Args:    checkpoint.MustEncode(&checkpoint.Delivery{Kind: poison.Send, Name: d.Name, Sent: d.Sent}),
	}
	c.ID = xxhash.Sum64(fmt.Append(nil, f.mail.Number()))>>11 | 1 // it fits a JSON number
	switch {
	case f.env.Closed():
		f.ending.Miss(c)
	case f.failed.FitsMessage(len(c.Args)):
		f.list().Add(f.env.Clock.Now, c, false)
	default:
		f.env.Log.Error("failed message is dropped: the room has too many; see limpet failed", "to", d.Name)
	}
}

// CheckReply checks both arguments of OnReply. fresh is that of the reply's compat.Payload.
func (f *Part) CheckReply(d *checkpoint.Delivery, fresh bool) (v compat.Verdict) {
	if d.Kind != poison.Reply {
		return v
	}
	check := func(role compat.Role, data []byte, author compat.ID, fresh bool) compat.Verdict {
		return f.env.Host.Builds.Check(compat.Payload{
			Role: role, Room: f.env.Room, Peer: wire.RoomID(d.Name), Type: route.Name(d.Sent), Data: data, Author: author, Fresh: fresh,
		})
	}
	if f.env.IsForeign(d.SentBy) {
		v = check(compat.Sent, d.Sent, d.SentBy, false)
	}
	hasReply := d.Code == mail.Replied && len(d.Data) > 0
	if v.Action == compat.Read && hasReply && f.env.IsForeign(d.Author) {
		v = check(compat.Reply, d.Data, d.Author, fresh)
	}
	return v
}

// AddUnrouted adds what this build's OnReply routes would miss of the kept outcomes.
func (f *Part) AddUnrouted(to *game.Losses) {
	for _, c := range f.failed.Calls() {
		if d, err := checkpoint.DeliveryOf(c); err == nil {
			to.Add(f.env.Kind, game.ReplyMisfits(f.env.Kind, d.Shape, d.Sent)...)
		}
	}
}
