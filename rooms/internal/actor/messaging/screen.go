package messaging

import (
	"github.com/limpet-games/limpet/rooms/internal/actor/admit"
	"github.com/limpet-games/limpet/rooms/internal/actor/call"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/poison"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/rooms/internal/actor/transfer"
	"github.com/limpet-games/limpet/rooms/internal/kind/compat"
	"github.com/limpet-games/limpet/rooms/internal/mail"
)

// This file decides which messages and outcomes reach the handler, and when. The handler must not get only a part of what was
// written by or for another build. And a sender has a cooldown if its messages keep hanging. Nobody would send those again,
// so they are held instead of refused.

// Ready implements mail.Gate. It holds an offer back until the admit function has been called for its members.
func (m *Part) Ready(p *mail.Packet, next []mail.Message) bool {
	return next[0].Service != mail.Transfer || admit.FuncOf(m.env.Kind) == nil || m.cfg.Offers().Ready(p, next)
}

// ScreenMessage implements mail.Gate. A message or an offer that this room will never read fails whole.
func (m *Part) ScreenMessage(p *mail.Packet, message *mail.Message, e mail.Event) (_ mail.Event, held string) {
	if !m.env.IsForeign(message.Author) {
		return m.screenSender(e)
	}
	switch v := compat.CheckAll(transfer.Payloads(p, message), m.env.Host.Builds.Check); v.Action {
	case compat.Hold:
		return e, v.Why
	case compat.Reject:
		e.Code, e.Data, e.Skipped = mail.Failed, []byte(stream.Reason(v.Why)), true
	default:
		return m.screenSender(e)
	}
	return e, ""
}

// ScreenOutcome implements mail.Gate. An outcome that this room will not read is kept as a failed call.
func (m *Part) ScreenOutcome(sent *mail.Message, e mail.Event, fresh bool) (_ mail.Event, held string) {
	if !sent.OfGame() || e.Code == mail.Deferred || m.env.Closed() {
		return e, ""
	}
	d := checkpoint.DeliveryOfReply(&e, sent)
	switch v := m.cfg.Retry.CheckReply(&d, fresh); {
	case v.Action == compat.Reject && m.cfg.Retry.FitsReply(&e):
		e.Skipped = true
	case v.Action != compat.Read: // the target keeps it meanwhile
		return e, v.Why
	default:
		return m.screenReplier(sent, e)
	}
	return e, ""
}

const heldText = "the room's handler keeps failing on such messages"

func actionOfReply(e *mail.Event, sent *mail.Message) call.Action {
	return call.Action{Kind: call.ReplyAction, From: e.Peer.Room, Data: sent.Data}
}

// screenSender is the part of ScreenMessage for cooldowns. An offer is never held, because its members cannot play meanwhile.
func (m *Part) screenSender(e mail.Event) (_ mail.Event, held string) {
	switch a := call.ActionOfMail(&e); {
	case m.calls.Allows(a), m.calls.Poison.Has(poison.OfMail(&e)):
	case a.Kind == call.MessageAction:
		return e, heldText
	default:
		m.calls.CountRefused(a)
		e.Code, e.Data, e.Skipped = mail.Failed, []byte(call.CooldownText), true
	}
	return e, ""
}

// screenReplier is the part of ScreenOutcome for cooldowns. The reply is kept as a failed call, whose retries are paced.
func (m *Part) screenReplier(sent *mail.Message, e mail.Event) (_ mail.Event, held string) {
	switch {
	case m.calls.Allows(actionOfReply(&e, sent)) && !m.calls.Poison.Has(poison.OfMail(&e)):
	case m.cfg.Retry.FitsReply(&e):
		e.Skipped = true
	default:
		return e, heldText
	}
	return e, ""
}
