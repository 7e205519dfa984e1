// Package stream carries a room's output to gateways, and keeps what clients need to resume it. Members and spectators
// each have a stream of their own.
package stream

import (
	"encoding/binary"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/wire"
)

// Port carries a room's output to one gateway. It corresponds to one handle on
// one link. Ports are compared with ==. Send never blocks, and copies head and
// tail.
type Port interface {
	Send(kind peer.Kind, head, tail []byte)
	// SendAhead is like Send, but inserts a state frame before everything sent
	// since the last state update.
	SendAhead(kind peer.Kind, head, tail []byte)
	Handle() wire.Handle
}

// Throttle is implemented by a Port whose link applies backpressure to full
// states.
type Throttle interface {
	// Congested reports whether full states should wait.
	Congested() bool
	// Reserve accounts for the bytes of a full state being sent, so that other
	// rooms on the link see them.
	Reserve(bytes int)
}

// MaxExcluded is the maximum length of an exclusion list, which the gateway
// scans once per member. Beyond it, the recipients are listed instead.
const MaxExcluded = 64

// MaxListed is the maximum number of members listed in one frame. It is below
// the limit of the count field.
const MaxListed = 1 << 15

// Link is what a room knows about the members behind one Port.
type Link struct {
	Port    Port
	Handle  wire.Handle
	Removed []wire.MemberID // removed members that are not yet notified; they receive nothing
	Picked  []wire.MemberID // recipients of the current frame
}

// Writer addresses the client frames of a room. Its buffers are reused for every frame.
type Writer struct {
	Epoch wire.Epoch // of the room
	Frame []byte     // the current client frame
	Head  []byte     // the peer frame's header
}

// Send writes the handle h into the current frame, and sends that through p.
func (w *Writer) Send(p Port, h wire.Handle, to peer.Audience, listed []wire.MemberID) {
	for ; len(listed) > MaxListed; listed = listed[MaxListed:] { // only recipient lists get this long
		w.Send(p, h, to, listed[:MaxListed])
	}
	binary.BigEndian.PutUint32(w.Frame[1:], uint32(h))
	w.Head = peer.AppendOutputHead(w.Head[:0], h, w.Epoch, to, listed)
	p.Send(peer.KindOutput, w.Head, w.Frame)
}

// SendPicked sends the current frame to l.Picked, in the shortest form. connected is the number of l's members, and
// appendOthers appends those that are not picked.
func (w *Writer) SendPicked(l *Link, connected int, appendOthers func([]wire.MemberID) []wire.MemberID) {
	switch others := connected - len(l.Picked) + len(l.Removed); {
	case others == 0:
		w.Send(l.Port, l.Handle, peer.ToAll, nil)
	case len(l.Picked) <= others || others > MaxExcluded:
		w.Send(l.Port, l.Handle, peer.ToOnly, l.Picked)
	default:
		l.Picked = appendOthers(append(l.Picked[:0], l.Removed...))
		w.Send(l.Port, l.Handle, peer.ToAllBut, l.Picked)
	}
}

// ErrConfirmResume is the response to an attach that NeedsConfirmation.
var ErrConfirmResume = reason.Refuse(reason.ConfirmResume)

// The errors for a connection that has lost its membership to another.
var (
	ErrReplaced         error = wire.Refuse(wire.CodeReplaced, "a newer connection holds the membership")
	ErrReplacedByItself       = reason.Refuse(reason.SameClient)
)

// NeedsConfirmation reports whether the resume of the membership's holder may
// have overtaken a. The holder may be the same client, on a later connection.
func NeedsConfirmation(a peer.Attach, gen wire.Generation) bool {
	return a.Tentative && a.Generation < gen
}

// Refuse rejects an attach with the *wire.Error and the reason.Code of err.
func Refuse(p Port, a peer.Attach, err error) {
	w := peer.Who{Handle: p.Handle(), Member: a.Member, Generation: a.Generation}
	p.Send(peer.KindRefused, appendReason(peer.AppendRefused(nil, w, wire.CodeOf(err)), err), nil)
}

// AppendLeft encodes a body of peer.KindLeft with the *wire.Error and the reason.Code of err.
func AppendLeft(b []byte, w peer.Who, err error) []byte {
	e := wire.CodeOf(err)
	return appendReason(peer.AppendLeft(b, w, e.Code, e.Text), err)
}

func appendReason(b []byte, err error) []byte {
	if why := reason.Of(err); why != reason.None {
		return why.Append(b)
	}
	return b
}

// Reason makes s valid UTF-8 and truncates it to the protocol's limit for reasons.
func Reason(s string) string { return wire.Clip(wire.Text(s), wire.MaxReasonLen) }

// Busy returns the error for a client that must wait briefly, as for a checkpoint.
func Busy(text string) *wire.Error { return &wire.Error{Code: wire.CodeBusy, RetryMS: 250, Text: text} }

// CatchUp has the flags of a full state for a client that is owed one.
const CatchUp = wire.StateWhole | wire.StateCatchesUp

// MaxGeneration limits the generation in an attach, so that incrementing it
// cannot overflow.
const MaxGeneration wire.Generation = 1 << 31
