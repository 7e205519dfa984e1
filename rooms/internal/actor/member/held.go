package member

import (
	"slices"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/rooms/internal/actor/transfer"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/wire"
)

// maxHeld limits the removals that are not yet durable. At this limit new joins are rejected.
const maxHeld = 1024

// heldRemoval is the notification of a removal that is not yet durable.
type heldRemoval struct {
	port  *port
	who   peer.Who
	code  wire.Code
	text  string
	after commit.Promise // must be durable first

	// Set for a transferred member, whose notification waits until the transfer
	// opens.
	redirect *transfer.Redirect
	applied  wire.Input
	count    uint64
}

// Held returns the number of notifications that wait.
func (o *Output) Held() int { return len(o.held) }

// HeldIsFull reports whether new joins must be rejected until some of those have left.
func (o *Output) HeldIsFull() bool { return len(o.held) >= maxHeld }

// HoldsLeave reports whether one of them confirms a leave.
func (o *Output) HoldsLeave() bool {
	return slices.ContainsFunc(o.held, func(h heldRemoval) bool { return h.code == wire.CodeLeft })
}

// HoldsRemovalOf reports whether one of them is for the given member, whose port sends it nothing meanwhile.
func (o *Output) HoldsRemovalOf(id wire.MemberID) bool {
	return slices.ContainsFunc(o.held, func(h heldRemoval) bool { return h.who.Member == id })
}

// SendRemoval notifies m's connection, if it has one, of its removal, once after is durable.
func (o *Output) SendRemoval(m *Member, code wire.Code, text string, after commit.Promise) {
	switch {
	case m.port == nil:
	case o.env.Commit.Durable(after):
		m.port.Port.Send(peer.KindLeft, peer.AppendLeft(o.Head[:0], m.Who(), code, text), nil)
	default:
		o.HoldRemoval(m, code, text, after)
	}
}

// HoldRemoval is like SendRemoval for a member that is bound, but always waits for SendHeld.
func (o *Output) HoldRemoval(m *Member, code wire.Code, text string, after commit.Promise) {
	o.hold(heldRemoval{port: m.port, who: m.Who(), code: code, text: text, after: after})
}

// HoldRedirect queues the redirect for m's connection until t opens.
func (o *Output) HoldRedirect(m *Member, t *transfer.Redirect) {
	o.hold(heldRemoval{port: m.port, who: m.Who(), redirect: t, applied: m.Applied, count: m.Count()})
}

// HoldRedirectAt is like HoldRedirect, for a connection whose member has left.
func (o *Output) HoldRedirectAt(p stream.Port, w peer.Who, t *transfer.Redirect) {
	o.hold(heldRemoval{port: o.ownPort(p), who: w, redirect: t})
}

// hold queues a notification for SendHeld. Its connection receives nothing
// else.
func (o *Output) hold(h heldRemoval) {
	h.port.Removed = append(h.port.Removed, h.who.Member)
	o.ownRare().held = append(o.held, h)
}

// SendHeld sends the held notifications that are now durable, and the redirects
// of transfers that are now open.
func (o *Output) SendHeld() {
	if len(o.held) == 0 {
		return
	}
	for _, q := range o.portList {
		q.Removed = q.Removed[:0]
	}
	kept := o.held[:0]
	for _, h := range o.held {
		if !o.env.Commit.Durable(h.after) || h.redirect != nil && !h.redirect.Open() {
			h.port.Removed = append(h.port.Removed, h.who.Member)
			kept = append(kept, h)
			continue
		}
		if !o.env.Closed() {
			h.port.viewers.Release(h.who.Member)
		}
		if h.redirect != nil {
			o.sendRedirect(&h)
		} else {
			h.port.Port.Send(peer.KindLeft, peer.AppendLeft(o.Head[:0], h.who, h.code, h.text), nil)
		}
	}
	clear(o.held[len(kept):])
	o.held = kept
}

// sendRedirect redirects a held connection to the target. The transfer is
// durable, and so are all inputs before it.
func (o *Output) sendRedirect(h *heldRemoval) {
	if h.applied > 0 {
		ack := wire.Ack{Handle: h.port.Handle, Applied: h.applied, Durable: h.applied, Count: h.count}
		h.port.Port.Send(peer.KindTell, peer.AppendTell(o.Head[:0], h.who), ack.Append(o.scratch[:0]))
	}
	h.port.Port.Send(peer.KindLeft, h.redirect.AppendLeft(o.Head[:0], h.who), nil)
}

// CancelRedirects turns the held redirects of some of t's transferred members into plain
// removals, to be sent once after is durable.
func (o *Output) CancelRedirects(t *transfer.Redirect, ids []wire.MemberID, code wire.Code, text string, after commit.Promise) {
	for i, h := range o.held {
		if h.redirect == t && slices.Contains(ids, h.who.Member) {
			o.held[i] = heldRemoval{port: h.port, who: h.who, code: code, text: text, after: after}
		}
	}
}

// ForgetHeld drops the notification for a closed connection.
func (o *Output) ForgetHeld(p stream.Port, w peer.Who) {
	for i, h := range o.held {
		if h.port.Port == p && h.who.Member == w.Member && h.who.Generation == w.Generation {
			h.port.forgetRemoved(w.Member)
			o.held = append(o.held[:i], o.held[i+1:]...)
			return
		}
	}
}

func (q *port) forgetRemoved(id wire.MemberID) {
	for i, g := range q.Removed {
		if g == id {
			q.Removed = append(q.Removed[:i], q.Removed[i+1:]...)
			return
		}
	}
}
