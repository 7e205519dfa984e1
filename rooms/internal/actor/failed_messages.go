package actor

import (
	"fmt"

	"github.com/cespare/xxhash/v2"

	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/rooms/internal/actor/failed"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/rooms/internal/mail"
)

// A message that fails is reported to its sender's handler. If that has no route for it, the message is kept as a failed
// call, which an operator sends again or discards. A room that has closed keeps it in its copy; see reopen.go.

// hears reports whether the handler has a route for the outcome of a message.
func (r *Room) hears(sent []byte) bool {
	_, err := route.Find(r.cfg.Kind.Routes, route.Reply, sent)
	return err == nil
}

// keepFailedMessage keeps the message of a delivery, which has failed for a reason that the handler cannot hear of.
func (r *Room) keepFailedMessage(d *delivery, cause error) {
	r.log.Warn(reason.LogMessageFailed, "to", d.Name, "err", cause)
	c := &failed.Call{
		Method: callNames[callSend], Name: clip(d.Name), Since: r.now.UnixNano(), Failures: 1,
		Outcome: clip(fmt.Sprint("failed: ", cause)),
		Args:    mustEncode(&delivery{Kind: callSend, Name: d.Name, Sent: d.Sent}),
	}
	c.ID = xxhash.Sum64(fmt.Append(nil, r.messaging().box.Number()))>>11 | 1 // it fits a JSON number
	switch {
	case r.ending.on:
		r.missCall(c)
	case r.failed.FitsMessage(len(c.Args)):
		failedPart{r}.list().Add(r.now, c, false)
	default:
		r.log.Error("failed message is dropped: the room has too many; see limpet failed", "to", d.Name)
	}
}

// FailedMessage returns the target of a message that has failed without the handler of this closed room having heard of
// it, and whether there is one.
func (r *Room) FailedMessage() (to string, found bool) {
	if r.remains == nil {
		return "", false
	}
	for _, c := range r.remains.Calls {
		d, err := deliveryOf(c)
		if err == nil && (d.Kind == callSend || d.Kind == callReply && mail.ErrorOf(d.Code, d.Data) != nil) {
			return c.Name, true
		}
	}
	return "", false
}
