package actor

import (
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/mail"
)

// This file applies cooldowns to messages and replies. A room has one only if its messages keep hanging. Nobody would send
// them again, so they are held instead of refused.

const heldText = "the room's handler keeps failing on such messages"

// actionOf returns the action of a received message.
func actionOf(e *mail.Event) action {
	if e.Service == mail.Transfer {
		return action{kind: offerAction, from: e.Peer.Room, data: e.Data}
	}
	return action{kind: messageAction, from: e.Peer.Room, data: e.Data}
}

func actionOfReply(e *mail.Event, sent *mail.Message) action {
	return action{kind: replyAction, from: e.Peer.Room, data: sent.Data}
}

// screenSender is the part of ScreenMessage for cooldowns. An offer is never held, because its members cannot play meanwhile.
func (r *Room) screenSender(e mail.Event) (_ mail.Event, held string) {
	switch a := actionOf(&e); {
	case r.allows(a), r.isPoison(poisonOf(&e)):
	case a.kind == messageAction:
		return e, heldText
	default:
		r.countRefused(a)
		e.Code, e.Data, e.Skipped = mail.Failed, []byte(cooldownText), true
	}
	return e, ""
}

// screenReplier is the part of ScreenOutcome for cooldowns. The reply is kept as a failed call, whose retries are paced.
func (r *Room) screenReplier(sent *mail.Message, e mail.Event) (_ mail.Event, held string) {
	switch {
	case r.allows(actionOfReply(&e, sent)) && !r.isPoison(poisonOf(&e)):
	case failedPart{r}.fits(rooms.MaxMessageBytes + len(e.Data)):
		e.Skipped = true
	default:
		return e, heldText
	}
	return e, ""
}
