// Package messaging connects a room's [mail.Box] to its handler and its journal, and holds the responses that the handler
// has deferred.
//
// Invariants:
//
//  1. Whatever depends on state outside the journal is decided before an event is recorded, so that a replay gets the same.
//  2. The box learns that a change is stored only once the room's state of that moment is durable.
package messaging

import (
	"errors"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/call"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/env"
	"github.com/limpet-games/limpet/rooms/internal/actor/failed"
	"github.com/limpet-games/limpet/rooms/internal/actor/journal"
	"github.com/limpet-games/limpet/rooms/internal/actor/member"
	"github.com/limpet-games/limpet/rooms/internal/actor/part"
	"github.com/limpet-games/limpet/rooms/internal/actor/poison"
	"github.com/limpet-games/limpet/rooms/internal/actor/request"
	"github.com/limpet-games/limpet/rooms/internal/actor/retry"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/wire"
)

// Offers is the target side of transfers, whose messages are offers.
type Offers interface {
	// Ready is mail.Gate.Ready for messages that begin with an offer, in a kind with an admit function.
	Ready(p *mail.Packet, next []mail.Message) bool
	// Decide writes into a received offer what depends on state outside the journal.
	Decide(*mail.Event)
	// Receive admits or rejects the members of an offer after that. It may begin an action.
	Receive(*mail.Event) (mail.Code, []byte)
}

// Config has what a Part needs of the room's other parts.
type Config struct {
	Offers    func() Offers
	Retry     *retry.Part        // gets the outcomes of the game's messages
	Responses *request.Responses // sends the deferred responses to requests
	Ending    interface{ Miss(*failed.Call) }
	Lifetime  interface{ NoteMessage() }
	Users     interface{ KnowsOwnerOf(wire.RoomID) bool }

	// AwaitsMessage is set in a room that was created for a message, which others must not overtake.
	AwaitsMessage bool
}

// Part is the part for messages and deferred responses. It implements mail.Room and mail.Gate. Its methods that only report
// something treat a nil Part as a room that has had neither.
type Part struct {
	part.Base
	env     *env.Env
	calls   *call.Caller
	members *member.Roster
	cfg     Config

	box      *mail.Box
	event    mail.Event // being handled; zero between events
	deferred deferrals
	forwards forwards
	counts   Counts
	history  mail.History

	savedBy    string                 // see SavedBy
	lostRoutes checkpoint.ReplyShapes // of earlier builds, for which messages were unresolved when the room was loaded

	marks    []promisedMark // oldest first
	recorded bool           // an event was journaled since the last mark
}

// New returns a part with an empty box.
func New(e *env.Env, calls *call.Caller, members *member.Roster, cfg Config) *Part {
	m := &Part{env: e, calls: calls, members: members, cfg: cfg}
	m.setBox(mail.New(e.Address(), m, int64(e.Epoch))) // a build without messages may have dropped the floor, which was an earlier time
	return m
}

func (m *Part) setBox(box *mail.Box) {
	m.box = box
	box.SetAuthor(m.env.Author())
	if m.env.Closed() {
		box.Close()
	}
}

// Box returns the room's box.
func (m *Part) Box() *mail.Box { return m.box }

// Counts counts the messages of one instance of a room.
type Counts struct {
	Sent     uint64
	Failed   uint64 // sent messages whose outcome was an error
	Overflow uint64 // calls of Send that found the outbox full
	Accepted uint64 // received messages that were not rejected
	Rejected uint64
}

// Epoch implements mail.Room.
func (m *Part) Epoch() wire.Epoch { return m.env.EventEpoch }

// Now implements mail.Room.
func (m *Part) Now() time.Time { return m.env.Clock.Wall }

// CheckMessage returns an error if the handler may not send a message.
func CheckMessage(calls *call.Caller, to string, data []byte) error {
	if _, err := wire.ParseRoom(to); err != nil {
		return err
	}
	if len(data) > rooms.MaxMessageBytes {
		return fmt.Errorf("the message has %d bytes; the limit is %d", len(data), rooms.MaxMessageBytes)
	}
	return calls.CheckLasting()
}

// SendMessage sends a message of the game that has passed CheckMessage.
func (m *Part) SendMessage(to wire.RoomID, data []byte) error {
	err := m.send(mail.Game, to, data)
	if errors.Is(err, rooms.ErrOutboxFull) {
		m.count(&m.counts.Overflow)
	}
	return err
}

// SendOffer sends the offer of a transfer.
func (m *Part) SendOffer(to wire.RoomID, offer []byte) error { return m.send(mail.Transfer, to, offer) }

func (m *Part) send(service mail.Service, to wire.RoomID, data []byte) error {
	if service == mail.Transfer {
		m.box.SetAuthor(m.members.Transit.Out.AuthorOf(data))
		defer m.box.SetAuthor(m.env.Author())
	}
	err := m.box.Send(m.env.Clock.Now, to, service, data)
	if err == nil {
		m.count(&m.counts.Sent)
		m.remember(mail.StepSent, to, service, data)
		forRequest := m.calls.Phase() == call.Answering && m.deferred.current != 0
		if forRequest || service == mail.Transfer {
			m.box.Await(to)
		}
	}
	return err
}

func (m *Part) count(n *uint64) {
	if !m.env.Replaying {
		*n++
	}
}

func (m *Part) remember(step mail.Step, peer wire.RoomID, service mail.Service, data []byte) {
	if !m.env.Replaying {
		m.history.Add(step, peer, service, data)
	}
}

// Commit implements mail.Room. It decides what depends on state outside the
// journal, so that the recorded event has the decision.
func (m *Part) Commit(e mail.Event) bool {
	poisoned := e.Visible() && m.calls.Poison.Has(poison.OfMail(&e))
	switch {
	case e.Skipped: // see screen.go
	case e.Kind != mail.Received:
		e.Skipped = (poisoned || m.lacksRoute(&e)) && m.cfg.Retry.FitsReply(&e)
	case m.comesTooEarly(&e):
		e.Code, e.Data = mail.NoRoom, nil
	case poisoned:
		e.Code, e.Data = mail.Failed, []byte("the room's handler failed on this message")
	case m.deferred.len() >= rooms.MaxDeferred:
		e.Code, e.Data = mail.Failed, []byte(ManyDeferred)
	case e.Service == mail.Transfer:
		m.cfg.Offers().Decide(&e)
	}
	m.event = e
	switch {
	case m.env.Closed(): // see MarkJournal
	case e.Visible(), m.members.Transit.In.Newcomers() > 0: // RenewNewcomers needs the time
		m.recorded = true
		m.env.Record(journal.Entry{Kind: journal.Message, Message: &m.event})
	case e.Kind == mail.Released: // not worth a write: after a replay without it, the room asks the sender again
	default:
		m.note()
	}
	m.apply()
	return m.env.Failure == nil
}

// comesTooEarly reports whether a message has overtaken the one for which the room was created.
func (m *Part) comesTooEarly(e *mail.Event) bool {
	isOpen := !m.cfg.AwaitsMessage || m.counts.Accepted > 0 || m.members.Out.Admitted()
	return !isOpen && e.Service == mail.Game && !route.Creates(m.env.Kind.Routes, e.Data)
}

// note journals the current event, on which no output depends.
func (m *Part) note() {
	m.env.Note(journal.Entry{Kind: journal.Message, Message: &m.event})
	m.recorded = true
}

// Replay replays an journal.Message.
func (m *Part) Replay(e *mail.Event) {
	m.event = *e
	m.apply()
}

// apply applies the current event.
func (m *Part) apply() {
	e := &m.event
	m.env.Commit.Changed()
	sent, resolved := m.box.Apply(e)
	if e.Kind == mail.Received {
		m.remember(mail.StepReceived, e.Peer.Room, e.Service, e.Data)
	} else if resolved {
		m.remember(mail.StepOf(e.Code), e.Peer.Room, sent.Service, sent.Data)
		if m.env.Closed() {
			m.miss(e, sent)
		}
	}
	switch {
	case e.Kind == mail.Received && e.Service == mail.Transfer:
		m.receiveOffer(e)
		m.calls.EndAction()
	case e.Kind == mail.Received:
		m.receive(e)
		m.calls.EndAction()
	case e.Kind == mail.Confirmed, e.Kind == mail.Released:
		m.members.Transit.In.RenewNewcomers(m.env.Clock.Now, false)
	case resolved && e.Code != mail.Deferred:
		m.reply(e, sent)
	}
	m.event = mail.Event{}
}

// receiveOffer passes an offer on, and stores its outcome.
func (m *Part) receiveOffer(e *mail.Event) {
	code, data := e.Code, e.Data
	if code == mail.Replied {
		code, data = m.cfg.Offers().Receive(e)
	}
	if m.env.Failure != nil {
		return
	}
	if code == mail.Replied {
		m.count(&m.counts.Accepted)
	} else {
		m.count(&m.counts.Rejected)
	}
	m.box.Conclude(e.Peer, e.N, code, data)
}

// receive passes a message to its service, and stores the outcome.
func (m *Part) receive(e *mail.Event) {
	if e.Peer.Room != m.env.Room {
		m.cfg.Lifetime.NoteMessage()
	}
	typ := "" // of the route
	var data []byte
	var err error
	switch {
	case e.Code == mail.NoRoom:
		err = call.ErrNotCreated
	case e.Code != mail.Replied:
		err = errors.New(string(e.Data))
	case e.Service == mail.Game && m.calls.Handles(route.Message):
		data, err = m.calls.Receive(e)
		typ = m.calls.LastType()
		m.EndRoute()
	default:
		err = fmt.Errorf("rooms of kind %s do not accept this message", m.env.Room.Kind())
	}
	if m.env.Failure != nil {
		return
	}
	if err == nil && len(data) > rooms.MaxMessageBytes {
		err = route.LostResult{Err: fmt.Errorf("it has %d bytes; the limit is %d", len(data), rooms.MaxMessageBytes)}
	}
	result := err
	if call.IsLost(err) { // an error would claim that nothing has happened
		data, err = nil, nil
	}
	if err != nil {
		m.count(&m.counts.Rejected)
	} else {
		m.count(&m.counts.Accepted)
	}
	state := m.deferred.endEvent(err)
	deferred := state == waiting
	if deferred {
		m.box.Conclude(e.Peer, e.N, mail.Deferred, nil)
	}
	if state != immediate {
		return
	}
	if !e.Skipped && call.IsLost(m.calls.Returned(call.OnMessage, typ, result)) {
		m.env.Log.Error("reply cannot be encoded, or exceeds the size limit: sending an empty one", "to", e.Peer.Room, "err", result)
	}
	code, data := call.OutcomeOf(data, err)
	if deferred {
		m.box.Respond(e.Peer, e.N, code, data)
	} else {
		m.box.Conclude(e.Peer, e.N, code, data)
	}
}

// reply passes the outcome of a message to the service that sent it.
func (m *Part) reply(e *mail.Event, sent mail.Message) {
	err := mail.ErrorOf(e.Code, e.Data)
	if err != nil {
		m.count(&m.counts.Failed)
	}
	mayBeKept := e.Skipped || len(m.lostRoutes) > 0 // as a failed call, for another build
	d := m.deliveryOf(e, &sent)
	isForHandler := sent.Service == mail.Game && (m.calls.Handles(route.Reply) || mayBeKept || d.Number != 0)
	switch {
	case sent.Service == mail.Transfer:
		if err := m.members.Transit.Out.Resolve(e, sent.Data); err != nil {
			m.env.Log.Error("outcome of an unknown transfer", "room", e.Peer.Room, "err", err)
		}
	case isForHandler && m.env.Runs():
		if mayBeKept {
			d.Shape = m.shapeOf(sent.Data)
		}
		if e.Skipped {
			tried := m.calls.Poison.Has(poison.OfMail(e))
			m.cfg.Retry.Keep(poison.OfMail(e), d, tried)
		} else {
			m.calls.BeginAction(actionOfReply(e, &sent))
			m.cfg.Retry.Call(poison.OfMail(e), &d)
			m.calls.EndAction()
		}
	case err != nil && m.calls.Hears(sent.Data): // the room has closed; see miss
		m.env.Log.Warn(reason.LogMessageFailed, "to", e.Peer.Room, "err", err)
		m.Relay(&d)
	default:
		if relayed := m.Relay(&d); !relayed && !d.Harmless() {
			m.cfg.Retry.KeepMessage(&d, err)
		}
	}
}

// miss keeps the outcome of a closed room's message.
func (m *Part) miss(e *mail.Event, sent mail.Message) {
	if sent.OfGame() && e.Code != mail.Deferred && m.calls.Hears(sent.Data) {
		m.cfg.Ending.Miss(checkpoint.ReplyCall(e, sent, m.env.Clock.Now))
	}
}
