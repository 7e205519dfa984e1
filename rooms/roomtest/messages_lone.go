package roomtest

import (
	"bytes"
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor/transfer"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/wire"
)

// This file lets a test play the rooms with which a lone room exchanges messages.

// Delivery is the outcome of a message from [Room.Deliver], as its sender would
// receive it.
type Delivery struct {
	Done  bool // false while the room defers its response
	Reply []byte
	Err   error
}

// Deliver passes a message to a room from [New], as if the room with the ID from
// (KIND/NAME) had sent it. msg is a string, or is encoded as by [rooms.Send]. The
// result is updated when the room responds.
func (rt *Room) Deliver(from string, msg any) *Delivery {
	rt.t.Helper()
	if s, ok := msg.(string); ok {
		msg = []byte(s)
	}
	p, d := rt.peer(wire.RoomID(from)), new(Delivery)
	data, err := rooms.Encode(msg)
	if err == nil && len(data) > rooms.MaxMessageBytes {
		err = errors.New("the message exceeds rooms.MaxMessageBytes")
	}
	if err == nil {
		err = p.box.Send(rt.w.now, rt.id(), mail.Game, data)
	}
	if err != nil {
		rt.t.Fatalf("deliver a message from %s: %v", from, err)
	}
	p.unacked = append(p.unacked, d)
	p.flush()
	return d
}

// Sent returns the messages of a room from [New] that have no outcome yet, oldest
// first. Give them an outcome with [Room.Reply].
func (rt *Room) Sent() []rooms.Message {
	rt.t.Helper()
	rt.needLone()
	var list []rooms.Message
	slices.SortFunc(rt.sentMessages, func(a, b sentMessage) int { return cmp.Compare(a.n, b.n) })
	for _, m := range rt.sentMessages {
		list = append(list, m.Message)
	}
	return list
}

// Reply gives the first message in [Room.Sent] that equals sent its outcome: a
// reply, which is a []byte or string as is and any other value as JSON, or an
// error such as [rooms.ErrNoRoom] or a result of [rooms.Refuse].
func (rt *Room) Reply(sent rooms.Message, reply any, err error) {
	rt.t.Helper()
	p := rt.peer(wire.RoomID(sent.To))
	i := slices.IndexFunc(rt.sentMessages, func(m sentMessage) bool { return m.To == sent.To && bytes.Equal(m.Data, sent.Data) })
	if i < 0 {
		rt.t.Fatalf("no message %q to %s is waiting for an outcome", sent.Data, sent.To)
		return
	}
	code, data := mail.Replied, payload(rt.t, reply)
	switch refusal, refused := errors.AsType[*rooms.Refusal](err); {
	case refused:
		code, data = mail.Refused, []byte(refusal.Text)
	case errors.Is(err, rooms.ErrNoRoom):
		code, data = mail.NoRoom, nil
	case err != nil:
		code, data = mail.Failed, []byte(err.Error())
	}
	p.box.Respond(rt.sentMessages[i].from, rt.sentMessages[i].n, code, data)
	rt.sentMessages = slices.Delete(rt.sentMessages, i, i+1)
	p.flush()
}

func (rt *Room) needLone() {
	rt.t.Helper()
	if !rt.w.lone() {
		rt.t.Fatalf("Deliver, Sent and Reply are for a room from New; the rooms of a World exchange their messages themselves")
	}
}

type sentMessage struct {
	rooms.Message
	from mail.Address
	n    uint64
}

// peerRoom is a room that the test plays. It never crashes, and defers every
// message. It implements mail.Room.
type peerRoom struct {
	rt       *Room
	id       wire.RoomID
	box      *mail.Box
	unacked  []*Delivery // oldest first
	deferred map[uint64]*Delivery
}

// peer returns the room with the given ID, which it creates if necessary.
func (rt *Room) peer(id wire.RoomID) *peerRoom {
	rt.t.Helper()
	rt.needLone()
	if p := rt.peers[id]; p != nil {
		return p
	}
	if _, err := wire.ParseRoom(string(id)); err != nil {
		rt.t.Fatalf("%v", err)
	} else if id == rt.id() {
		rt.t.Fatalf("%s is the room under test", id)
	}
	if rt.peers == nil {
		rt.peers = map[wire.RoomID]*peerRoom{}
	}
	p := &peerRoom{rt: rt, id: id, deferred: map[uint64]*Delivery{}}
	p.box, rt.peers[id] = mail.New(mail.Address{Room: id, Incarnation: 1}, p, 0), p
	return p
}

func (p *peerRoom) Epoch() wire.Epoch { return 1 }

func (p *peerRoom) Now() time.Time { return p.rt.w.now }

func (p *peerRoom) Commit(e mail.Event) bool {
	p.box.Apply(&e)
	switch e.Kind {
	case mail.Received:
		if e.Service == mail.Transfer {
			p.box.Conclude(e.Peer, e.N, mail.Replied, transfer.SeatResponse{Incarnation: 1, Epoch: 1}.Reply())
			break
		}
		m := sentMessage{rooms.Message{From: string(e.Peer.Room), To: string(p.id), Data: e.Data}, e.Peer, e.N}
		p.rt.sentMessages = append(p.rt.sentMessages, m)
		p.box.Conclude(e.Peer, e.N, mail.Deferred, nil)
	case mail.Resolved:
		d := p.deferred[e.N]
		if d == nil {
			d, p.unacked = p.unacked[0], p.unacked[1:]
		}
		if p.deferred[e.N] = d; e.Code == mail.Deferred {
			break
		}
		delete(p.deferred, e.N)
		if *d = (Delivery{Done: true, Err: mail.ErrorOf(e.Code, e.Data)}); d.Err == nil {
			d.Reply = e.Data
		}
	}
	return true
}

func (p *peerRoom) handle(packet *mail.Packet) {
	p.rt.t.Helper()
	p.box.Handle(packet)
	p.flush()
}

// flush stores the room's changes, and delivers its packets.
func (p *peerRoom) flush() {
	w := p.rt.w
	w.t.Helper()
	p.box.Stored(p.box.Mark())
	for _, packet := range p.box.Packets() {
		w.after(0, func() { w.carry(packet, false) })
	}
	w.deliver()
}
