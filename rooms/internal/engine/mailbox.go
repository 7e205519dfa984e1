package engine

import (
	"time"

	"github.com/limpet-games/limpet/internal/base/cluster/rollcall"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/actor/backlog"
	"github.com/limpet-games/limpet/rooms/internal/engine/mailbox"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/wire"
)

// event is an entry in a room's mailbox. Most events are inputs, so an entry fits into a cache line.
type event struct {
	kind       eventKind
	timed      bool // a view time precedes the payload
	displaced  bool // of a detach: see peer.IsDisplaced
	silent     bool // of a detach: see peer.IsSilent
	givesUp    bool // of a leave: see peer.GivesUpSeat
	port       *port
	who        peer.Who
	n          wire.Input // number of an input or leave; start of a skip; nonce of an echo
	*eventData            // nil if the kind has none
}

// eventData is the payload of an event other than an input. The host's own events always have one.
type eventData struct {
	to       wire.Input // end of a skip; for a request, the last one whose response the client has
	attach   *peer.Attach
	floor    wire.Epoch // reclaim
	grant    *grant     // reclaimed
	err      error      // saved, closed, reclaimed
	move     *departure
	command  *roomCommand
	handover *handoverRun
	reserve  *reserveRequest
	result   actor.Result // of outside work
	packet   *mail.Packet
	reports  *[]rollcall.Member
	arrived  *time.Time // ages, and an attach with a Silence
}

// input returns the frame of an event that has an input number.
func (ev *event) input(payload []byte) backlog.Input {
	in := backlog.Input{Port: ev.port, Who: ev.who, N: ev.n, Payload: payload}
	if ev.timed {
		in.View, in.Payload = peer.CutView(payload)
	}
	switch ev.kind {
	case evRequest:
		in.Kind, in.To = backlog.Request, ev.to
	case evSkip:
		in.Kind, in.To = backlog.Skip, ev.to
	case evLeave:
		in.Kind = backlog.StepAway
		if ev.givesUp {
			in.Kind = backlog.Leave
		}
	}
	return in
}

type eventKind uint8

const (
	evAttach eventKind = iota
	evInput
	evRequest // an input that expects a response
	evSkip
	evLeave
	evDetach
	evEcho        // the response to a probe
	evBehind      // the member needs a full state
	evPortDown    // the gateway released the handle, or its link closed
	evPortAway    // the gateway is in a handover
	evSaved       // result of a checkpoint
	evClosed      // result of a tombstone
	evReclaim     // the store lost the room, or an epoch that a caller saw
	evFenced      // another claim holds the room
	evReclaimed   // result of the claim that evReclaim started
	evSaveAgain   // the store lost data, of any room
	evMove        // migrate to another host
	evCommand     // see Command
	evHandOver    // hand over to the host's next process
	evReserve     // a seat reservation
	evTransferred // result of a transfer to another room
	evTargetFound // result of a target request
	evPacket      // from another room
	evAdmitted    // result of the admit function
	evRollCall    // result of a roll call
	evAges        // of the inputs that a client resends
	eventKinds
)

// eventNames are labels of limpet_room_events_total, so they stay when constants are renamed.
var eventNames = [eventKinds]string{
	evAttach: "attach", evInput: "input", evRequest: "request", evSkip: "skip", evLeave: "leave",
	evDetach: "detach", evBehind: "behind", evPortDown: "port_down", evPortAway: "port_away",
	evSaved: "saved", evClosed: "closed", evReclaim: "reclaim", evFenced: "fenced", evReclaimed: "reclaimed",
	evSaveAgain: "save_again", evMove: "move", evCommand: "act", evHandOver: "hand_over",
	evReserve: "reserve", evTransferred: "led", evTargetFound: "target_found", evPacket: "packet",
	evAdmitted: "admitted",
	evEcho:     "echo",
	evRollCall: "roll_call",
	evAges:     "ages",
}

// inputSender is a member that sends inputs.
type inputSender struct {
	port *port
	who  peer.Who
}

type (
	eventBox   = mailbox.Box[event, inputSender]
	eventBatch = mailbox.Batch[event, inputSender]
)

// putFromGateway queues a gateway's event under the limit for its kind. Inputs, requests, skips and leaves are numbered, so
// they can be resent, and echoes and ages may be lost.
func putFromGateway(b *eventBox, ev *event, payload []byte) (_ mailbox.Result, wake bool) {
	switch ev.kind {
	case evInput, evRequest, evSkip, evLeave, evEcho, evAges:
		return b.PutInput(ev, inputSender{ev.port, ev.who}, payload, ev.kind == evInput && !ev.timed)
	case evPortDown, evPortAway: // one per port
		return b.PutAlways(*ev)
	}
	return b.PutControl(*ev)
}
