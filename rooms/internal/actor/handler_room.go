package actor

import (
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/barrier"
	"github.com/limpet-games/limpet/rooms/internal/actor/env"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/rooms/internal/actor/messaging"
	"github.com/limpet-games/limpet/rooms/internal/actor/seating"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/rooms/internal/actor/timer"
	"github.com/limpet-games/limpet/rooms/internal/kind/gametable"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/wire"
)

// handlerRoom is the rooms.Room that the handler gets. The functions of package rooms, such as rooms.Send, find their further
// methods on it. What one part does alone is that part's method.
type handlerRoom struct {
	env.Basics       // Kind, Name, Rand, Log and others
	member.API       // Members, Member, Len, All, AllBut and Only
	*timer.Set       // SetTimer, StopTimer and SetAlarm
	*seating.Seating // the labels, the lock, the privacy and the number of seats

	r *Room
}

var _ rooms.Room = (*handlerRoom)(nil)

func (h *handlerRoom) Now() time.Time { return h.r.calls.Now() }

func (h *handlerRoom) Durable(f func()) {
	if h.r.barriers == nil {
		h.r.barriers = barrier.NewQueue(&h.r.env, &h.r.calls)
	}
	h.r.barriers.Add(f)
}

// Tables implements rooms.Table.Get.
func (h *handlerRoom) Tables() gametable.Set { return h.r.calls.Tables() }

// RunTask implements rooms.RunTask.
func (h *handlerRoom) RunTask(name string, payload []byte) error {
	return h.r.tasks.run(&h.r.env, name, payload)
}

// StartReading implements route.Reader.
func (h *handlerRoom) StartReading(read route.Reading) {
	if !h.r.env.Replaying {
		h.r.ownAdmitting().reading = read
	}
}

// UnloadSoon implements route.Frugal.
func (h *handlerRoom) UnloadSoon(soon bool) { h.r.Lifetime().UnloadSoon(soon) }

// InLookup implements route.Frugal.
func (h *handlerRoom) InLookup() bool { return h.r.calls.InLookup() }

// Transfer implements rooms.Transfer.
func (h *handlerRoom) Transfer(to rooms.To, who []rooms.Member) error {
	return h.r.ownTravel().Transfer(to, who)
}

// StartLead is for tests; see travel.Part.StartLead.
func (h *handlerRoom) StartLead(to rooms.To, who []rooms.Member) (string, error) {
	return h.r.ownTravel().StartLead(to, who)
}

// SendMessage implements rooms.Send.
func (h *handlerRoom) SendMessage(to string, data []byte) error {
	err := messaging.CheckMessage(&h.r.calls, to, data)
	if err == nil {
		err = h.r.ownMail().SendMessage(wire.RoomID(to), data)
	}
	if err == nil {
		return nil
	}
	if !errors.Is(err, rooms.ErrOutboxFull) && !h.r.env.ReadOnly {
		h.Log().Error(reason.LogMessageNotSent, slog.String("to", stream.Reason(to)), slog.Any("error", err))
	}
	return fmt.Errorf("send to %.200s: %w", to, err)
}

// SendNotice implements rooms.Notify.
func (h *handlerRoom) SendNotice(to string, data []byte) error {
	err := h.SendMessage(to, data)
	if err == nil {
		h.r.mail.MarkNotice()
	}
	return err
}

// Forward implements rooms.Forward.
func (h *handlerRoom) Forward(to string, data []byte) {
	if !h.r.calls.DeferLookup() {
		h.r.ownMail().Forward(to, data, h.SendNotice)
	} else if h.r.calls.Hears(data) {
		h.r.calls.Reply(to, data, nil, errors.New("a lookup cannot be forwarded"))
	}
}

// Defer implements rooms.Defer.
func (h *handlerRoom) Defer() rooms.ResponseID {
	if h.r.calls.DeferLookup() {
		return "-" // nothing waits for this ID
	}
	return h.r.ownMail().Defer()
}

// Respond implements rooms.Respond.
func (h *handlerRoom) Respond(id rooms.ResponseID, data []byte, failure error) error {
	if err := h.r.calls.CheckLasting(); err != nil {
		return fmt.Errorf("respond: %w", err)
	}
	if len(data) > rooms.MaxMessageBytes {
		h.Log().Error("deferred response exceeds the size limit", "bytes", len(data), "limit", rooms.MaxMessageBytes)
		return h.FailResponse(id, fmt.Errorf("the response has %d bytes; the limit is %d", len(data), rooms.MaxMessageBytes))
	}
	return h.r.mail.Respond(id, data, failure)
}

// IsRequest tells rooms.Respond whether a deferred response goes to a player.
func (h *handlerRoom) IsRequest(id rooms.ResponseID) bool { return h.r.mail.IsRequest(id) }

// FailResponse implements rooms.Respond for a response that cannot be sent, and returns its error.
func (h *handlerRoom) FailResponse(id rooms.ResponseID, cause error) error {
	return h.r.mail.FailResponse(id, cause)
}
