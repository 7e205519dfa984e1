package messaging

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/call"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/wire"
)

// unsent is a deferred response that could not be sent. The handler gets the error, and may respond again until its
// call ends, so no unsent outlives an event.
type unsent struct {
	id  uint64
	err error
}

// IsRequest reports whether a deferred response goes to a player.
func (m *Part) IsRequest(id rooms.ResponseID) bool {
	n, err := strconv.ParseUint(string(id), 36, 64)
	return err == nil && m != nil && m.members.Has(m.deferred.byID[n].Member)
}

// FailResponse implements rooms.Respond for a response that cannot be sent, and returns its error.
func (m *Part) FailResponse(id rooms.ResponseID, cause error) error {
	n, err := strconv.ParseUint(string(id), 36, 64)
	if err == nil && m != nil && m.calls.CheckLasting() == nil {
		d := &m.deferred
		if _, waits := d.byID[n]; waits && !slices.ContainsFunc(d.unsent, func(u unsent) bool { return u.id == n }) {
			d.unsent = append(d.unsent, unsent{n, cause})
			m.calls.AfterReturn(m.ReportUnsent)
		}
	}
	return fmt.Errorf("respond: %w", cause)
}

// ReportUnsent logs and counts the responses that the handler has not replaced, and fails their requests. A message
// keeps waiting: only the game knows whether it has taken effect, and the wrong outcome would lose or duplicate goods.
func (m *Part) ReportUnsent() {
	if m == nil || len(m.deferred.unsent) == 0 || m.env.Failure != nil {
		return
	}
	d := &m.deferred
	for _, u := range d.unsent {
		k, waits := d.byID[u.id]
		if !waits {
			continue
		}
		lost := route.LostResult{Err: u.err}
		who := m.members.Get(k.Member)
		if who == nil {
			m.env.Log.Error(reason.LogResponseNotSent, "waiting", k.From, "err", m.calls.Returned(call.OnMessage, "", lost))
			continue
		}
		d.take(u.id)
		m.calls.Serving(who)
		m.env.Log.Error(reason.LogResponseNotSent, "member", who.WireID, "err", m.calls.Returned(call.OnRequest, "", lost))
		m.cfg.Responses.Respond(who, wire.Input(k.N), wire.CodeAnswerLost, call.LostText(lost))
	}
	d.unsent = nil
}
