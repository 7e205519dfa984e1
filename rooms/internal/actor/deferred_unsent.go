package actor

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/wire"
)

// unsent is a deferred response that could not be sent. The handler gets the error, and may respond again until its
// call ends, so no unsent outlives an event.
type unsent struct {
	id  uint64
	err error
}

// IsRequest tells rooms.Respond whether a deferred response goes to a player.
func (r *Room) IsRequest(id rooms.ResponseID) bool {
	n, err := strconv.ParseUint(string(id), 36, 64)
	return err == nil && r.mail != nil && r.members[r.mail.deferred.byID[n].Member] != nil
}

// FailResponse implements rooms.Respond for a response that cannot be sent, and returns its error.
func (r *Room) FailResponse(id rooms.ResponseID, cause error) error {
	n, err := strconv.ParseUint(string(id), 36, 64)
	if err == nil && r.mail != nil && r.checkLasting() == nil {
		d := &r.mail.deferred
		if _, waits := d.byID[n]; waits && !slices.ContainsFunc(d.unsent, func(u unsent) bool { return u.id == n }) {
			d.unsent = append(d.unsent, unsent{n, cause})
		}
	}
	return fmt.Errorf("respond: %w", cause)
}

// hasUnsent reports whether reportUnsent has work. m may be nil.
func (m *messaging) hasUnsent() bool { return m != nil && len(m.deferred.unsent) > 0 }

// reportUnsent logs and counts the responses that the handler has not replaced, and fails their requests. A message
// keeps waiting: only the game knows whether it has taken effect, and the wrong outcome would lose or duplicate goods.
func (r *Room) reportUnsent() {
	if !r.mail.hasUnsent() || r.failure != nil {
		return
	}
	d := &r.mail.deferred
	for _, u := range d.unsent {
		k, waits := d.byID[u.id]
		if !waits {
			continue
		}
		lost := route.LostResult{Err: u.err}
		m := r.members[k.Member]
		if m == nil {
			r.log.Error(reason.LogResponseNotSent, "waiting", k.From, "err", r.returned(OnMessage, "", lost))
			continue
		}
		d.take(u.id)
		r.serving(m)
		r.log.Error(reason.LogResponseNotSent, "member", m.id, "err", r.returned(OnRequest, "", lost))
		r.respond(m, wire.Input(k.N), wire.CodeAnswerLost, lostText(lost))
	}
	d.unsent = nil
}

// lostText returns the text of wire.CodeAnswerLost for a route.LostResult.
func lostText(err error) []byte { return []byte(clip("the request was handled, but " + err.Error())) }
