package actor

import (
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/transfer"
	"github.com/limpet-games/limpet/rooms/internal/kind/compat"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/wire"
)

// This file keeps the handler from getting only a part of what was written by or for another build. All checks precede
// the event, which records their result, so a replay makes none.

// author identifies this build. Without a checker, it is compat.Unknown.
func (r *Room) author() compat.ID {
	if r.cfg.Builds == nil {
		return compat.Unknown
	}
	return r.cfg.Builds.ID()
}

// isForeign reports whether an author's data must be checked.
func (r *Room) isForeign(author compat.ID) bool {
	return r.cfg.Builds != nil && author != r.cfg.Builds.ID()
}

// ScreenMessage implements mail.Gate. A message or an offer that this room will never read fails whole.
func (m *messaging) ScreenMessage(p *mail.Packet, message *mail.Message, e mail.Event) (_ mail.Event, held string) {
	if !m.room.isForeign(message.Author) {
		return m.room.screenSender(e)
	}
	switch v := compat.CheckAll(transfer.Payloads(p, message), m.room.cfg.Builds.Check); v.Action {
	case compat.Hold:
		return e, v.Why
	case compat.Reject:
		e.Code, e.Data, e.Skipped = mail.Failed, []byte(clip(v.Why)), true
	default:
		return m.room.screenSender(e)
	}
	return e, ""
}

// ScreenOutcome implements mail.Gate. An outcome that this room will not read is kept as a failed call.
func (m *messaging) ScreenOutcome(sent *mail.Message, e mail.Event, fresh bool) (_ mail.Event, held string) {
	r := m.room
	if !sent.OfGame() || e.Code == mail.Deferred || r.ending.on {
		return e, ""
	}
	d := deliveryOfReply(&e, sent)
	switch v := r.checkReply(&d, fresh); {
	case v.Action == compat.Reject && failedPart{r}.fits(rooms.MaxMessageBytes+len(e.Data)):
		e.Skipped = true
	case v.Action != compat.Read: // the target keeps it meanwhile
		return e, v.Why
	default:
		return r.screenReplier(sent, e)
	}
	return e, ""
}

func deliveryOfReply(e *mail.Event, sent *mail.Message) delivery {
	return delivery{
		Kind: callReply, Name: string(e.Peer.Room), Sent: sent.Data, Code: e.Code, Data: e.Data, SentBy: sent.Author, Author: e.Author(),
	}
}

// checkReply checks both arguments of OnReply. fresh is that of the reply's compat.Payload.
func (r *Room) checkReply(d *delivery, fresh bool) (v compat.Verdict) {
	if d.Kind != callReply {
		return v
	}
	check := func(role compat.Role, data []byte, author compat.ID, fresh bool) compat.Verdict {
		return r.cfg.Builds.Check(compat.Payload{
			Role: role, Room: r.cfg.Room, Peer: wire.RoomID(d.Name), Type: route.Name(d.Sent), Data: data, Author: author, Fresh: fresh,
		})
	}
	if r.isForeign(d.SentBy) {
		v = check(compat.Sent, d.Sent, d.SentBy, false)
	}
	hasReply := d.Code == mail.Replied && len(d.Data) > 0
	if v.Action == compat.Read && hasReply && r.isForeign(d.Author) {
		v = check(compat.Reply, d.Data, d.Author, fresh)
	}
	return v
}

// outsiderRoles has the roles of the data that clients and backends send. The host checks a backend's settings.
var outsiderRoles = [...]compat.Role{
	OnInput: compat.Input, OnRequest: compat.Request, OnJoin: compat.Join, OnCommand: compat.Command, OnConfigure: compat.Create,
}

// checkFields returns the error with which the data of a client or a backend is rejected, or nil. m is nil for a command.
func (r *Room) checkFields(h Handler, m *member, data []byte) error {
	if r.cfg.Builds == nil || r.journal.replaying {
		return nil
	}
	role := outsiderRoles[h]
	v := r.cfg.Builds.Check(compat.Payload{Role: role, Room: r.cfg.Room, Data: data, Author: compat.Outsider})
	if v.Action == compat.Read {
		return nil
	}
	if m != nil {
		r.serving(m)
	}
	typ := ""
	if !route.Role(role).Single() {
		typ = route.Name(data)
	}
	return r.returned(h, typ, route.Error(v.Why))
}

// SavedBy returns the name of the build that has saved a room with messages or a journal, or "".
func (r *Room) SavedBy() string {
	switch {
	case r.mail != nil:
		return r.mail.savedBy
	case r.journaled != nil:
		return r.journaled.writer
	}
	return ""
}
