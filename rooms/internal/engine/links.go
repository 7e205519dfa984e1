package engine

import (
	"bytes"
	"fmt"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/cluster/rollcall"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/engine/mailbox"
	"github.com/limpet-games/limpet/wire"
)

// gatewayLinks routes the messages of all gateways to the mailboxes of rooms.
type gatewayLinks struct {
	cfg       *Config
	log       zerolog.Logger
	metrics   *metrics
	table     *roomTable
	redirects *redirects
	admitter  *admitter
	rollCalls *rollcall.Caller

	mu    sync.RWMutex
	links map[conn]*gatewayLink // guarded by mu
}

func newGatewayLinks(cfg *Config, m *metrics, table *roomTable) *gatewayLinks {
	return &gatewayLinks{cfg: cfg, log: cfg.Log, metrics: m, table: table, redirects: newRedirects(), rollCalls: newRollCaller(cfg),
		links: map[conn]*gatewayLink{}}
}

// gatewayLink is the host's end of one link. It maps the gateway's handles to rooms. The link's reader owns its fields.
type gatewayLink struct {
	owner   *gatewayLinks
	link    *line
	ports   map[wire.Handle]*port
	touched []*room // rooms with new events that have not been woken yet
}

// gatewayMessages maps the messages that hosts accept from gateways to their labels in limpet_host_received_total.
var gatewayMessages = map[peer.Kind]string{
	peer.KindAttach: "attach", peer.KindInput: "input", peer.KindSkip: "skip",
	peer.KindLeave: "leave", peer.KindDetach: "detach", peer.KindRelease: "release",
	peer.KindBehind: "behind", peer.KindRequest: "request",
	peer.KindTimedInput: "input", peer.KindTimedRequest: "request", peer.KindEcho: "echo",
	peer.KindClock: "clock", peer.KindAges: "ages",
}

// register subscribes to the messages of gateways.
func (gs *gatewayLinks) register(m *link.Mesh) {
	for kind := range gatewayMessages {
		m.OnMessage(kind, func(from *link.Link, body []byte) { gs.onMessage(from, kind, body) })
	}
	m.OnBatch(func(from *link.Link) { gs.onBatch(from) })
	m.OnDown(func(l *link.Link, _ error) { gs.linkDown(l) })
}

// onMessage handles one message. A malformed message closes the link, because later ones cannot be trusted either.
func (gs *gatewayLinks) onMessage(from conn, kind peer.Kind, body []byte) {
	gs.metrics.received(kind, len(body))
	g := gs.gateway(from, kind == peer.KindAttach)
	if g == nil {
		gs.metrics.strays.Inc()
		return
	}
	if err := g.receive(kind, body); err != nil {
		gs.log.Warn().Err(err).Str("peer", from.Peer()).Msg("closing link")
		from.Close(err)
	}
}

// gateway returns the state of a link, or nil. The first attach creates it.
func (gs *gatewayLinks) gateway(l conn, create bool) *gatewayLink {
	gs.mu.RLock()
	g := gs.links[l]
	gs.mu.RUnlock()
	if g == nil && create {
		g = &gatewayLink{owner: gs, link: &line{conn: l}, ports: map[wire.Handle]*port{}}
		gs.mu.Lock()
		gs.links[l] = g
		gs.mu.Unlock()
	}
	return g
}

// onBatch is called at the end of a batch of messages. It wakes the rooms that received any.
func (gs *gatewayLinks) onBatch(from conn) {
	if g := gs.gateway(from, false); g != nil {
		g.wake()
	}
}

// linkDown notifies all rooms that use a link. If the gateway restarts in place, its players are expected back.
func (gs *gatewayLinks) linkDown(l conn) {
	g := gs.gateway(l, false)
	if g == nil {
		return
	}
	gs.mu.Lock()
	delete(gs.links, l)
	gs.mu.Unlock()
	why := evPortDown
	if restarting := gs.cfg.Restarting; restarting != nil && restarting(directory.NodeID(l.Peer())) {
		why = evPortAway
	}
	g.releaseAll(why)
}

// releaseAll frees all handles, and sends their rooms an event of the given kind.
func (g *gatewayLink) releaseAll(why eventKind) {
	for _, p := range g.ports {
		p.lost = true
		g.put(p, event{kind: why, port: p}, nil)
	}
	clear(g.ports)
	g.wake()
}

// receive puts a message into its room's mailbox. An error closes the link.
func (g *gatewayLink) receive(kind peer.Kind, body []byte) error {
	ev := event{}
	var payload []byte
	var err error
	switch kind {
	case peer.KindAttach:
		return g.attach(body)
	case peer.KindClock:
		return g.clock(body)
	case peer.KindRelease:
		handle, err := peer.DecodeRelease(body)
		if err == nil {
			g.release(handle)
		}
		return err
	case peer.KindInput, peer.KindTimedInput:
		ev.kind, ev.timed = evInput, kind == peer.KindTimedInput
		ev.who, ev.n, payload, err = peer.DecodeInput(body)
	case peer.KindRequest, peer.KindTimedRequest:
		ev.kind, ev.timed = evRequest, kind == peer.KindTimedRequest
		ev.eventData = &eventData{}
		ev.who, ev.n, ev.to, payload, err = peer.DecodeRequest(body)
	case peer.KindSkip:
		ev.kind = evSkip
		ev.eventData = &eventData{}
		ev.who, ev.n, ev.to, err = peer.DecodeSkip(body)
	case peer.KindLeave:
		ev.kind, ev.givesUp = evLeave, peer.GivesUpSeat(body)
		ev.who, ev.n, err = peer.DecodeLeave(body)
	case peer.KindDetach:
		ev.kind, ev.displaced, ev.silent = evDetach, peer.IsDisplaced(body), peer.IsSilent(body)
		ev.who, err = peer.DecodeDetach(body)
	case peer.KindBehind: // the client's position is irrelevant: it gets the full state
		ev.kind = evBehind
		ev.who, _, err = peer.DecodeBehind(body)
	case peer.KindAges:
		ev.kind, ev.eventData = evAges, &eventData{arrived: new(time.Now())}
		ev.who, payload, err = peer.DecodeAges(body)
	case peer.KindEcho:
		var nonce uint32
		ev.who, nonce, err = peer.DecodeEcho(body)
		ev.kind, ev.n = evEcho, wire.Input(nonce)
	}
	if err == nil && ev.timed && len(payload) < peer.ViewSize {
		err = fmt.Errorf("view time: %w", wire.ErrShort)
	}
	if err != nil {
		return err
	}
	p := g.ports[ev.who.Handle]
	if p == nil { // the instance has ended, and the gateway is notified of that
		g.owner.metrics.strays.Inc()
		return nil
	}
	ev.port = p
	switch g.put(p, ev, payload) {
	case mailbox.Gone:
		delete(g.ports, p.handle)
		g.owner.metrics.strays.Inc()
	case mailbox.Overrun: // dropping it silently would mislead the gateway
		return fmt.Errorf("mailbox of room %s is full", p.room.id)
	}
	return nil
}

// attach binds a new handle to its room, and forwards the attach.
func (g *gatewayLink) attach(body []byte) error {
	a, err := peer.DecodeAttach(body)
	if err != nil {
		return err
	}
	if admit := g.owner.cfg.Admit; admit != nil {
		if e := admit(&a); e != nil {
			g.refuse(a, e)
			return nil
		}
	}
	p, err := g.bind(a)
	if p == nil {
		return err
	}
	a.Data, a.Claims = append([]byte(nil), a.Data...), bytes.Clone(a.Claims) // the link reuses body
	data := &eventData{attach: &a}
	if a.Silence > 0 {
		data.arrived = new(time.Now())
	}
	switch g.put(p, event{kind: evAttach, port: p, eventData: data}, nil) {
	case mailbox.Gone:
		delete(g.ports, a.Handle)
		if !g.owner.table.restarting.Load() {
			g.refuse(a, notHere)
		}
	case mailbox.Overrun:
		g.refuse(a, &wire.Error{Code: wire.CodeBusy, RetryMS: 200, Text: reason.TextJoinsInFlight})
	}
	return nil
}

var notHere = &wire.Error{Code: wire.CodeNone, Text: "room is not on this host"}

// bind returns the port for an attach, or rejects the attach and returns nil. An error closes the link.
func (g *gatewayLink) bind(a peer.Attach) (*port, error) {
	p := g.ports[a.Handle]
	if p != nil && p.room.id != a.Room {
		return nil, fmt.Errorf("attach message: handle %d is room %s, not %s", a.Handle, p.room.id, a.Room)
	}
	if p != nil && !p.room.hasEnded() {
		return p, nil
	}
	r := g.owner.table.find(a.Room)
	if r == nil || r.hasEnded() {
		delete(g.ports, a.Handle)
		if g.owner.table.restarting.Load() { // the link is about to close, and the gateway retries with the next process
			return nil, nil
		}
		g.sendRedirect(a)
		g.refuse(a, notHere)
		return nil, nil
	}
	if p == nil && len(g.ports) >= g.owner.cfg.MaxHandles {
		g.refuse(a, &wire.Error{Code: wire.CodeBusy, RetryMS: 1000, Text: "too many rooms on one link"})
		return nil, nil
	}
	p = &port{room: r, link: g.link, handle: a.Handle}
	g.ports[a.Handle] = p
	return p, nil
}

// put adds an event to its room's mailbox. A later call of wake wakes the room.
func (g *gatewayLink) put(p *port, ev event, payload []byte) mailbox.Result {
	v, wake := putFromGateway(p.room.box, &ev, payload)
	if wake {
		g.touched = append(g.touched, p.room)
	}
	return v
}

func (g *gatewayLink) wake() {
	for i, r := range g.touched {
		r.box.Wake()
		g.touched[i] = nil
	}
	g.touched = g.touched[:0]
}

// release frees a handle, which disconnects its members.
func (g *gatewayLink) release(handle wire.Handle) {
	if p := g.ports[handle]; p != nil {
		delete(g.ports, handle)
		g.put(p, event{kind: evPortDown, port: p}, nil)
	}
}

// refuse rejects an attach. If the response cannot be sent, it closes the link, so that the gateway does not wait.
func (g *gatewayLink) refuse(a peer.Attach, e *wire.Error) { refuse(g.link, a, e, g.owner.metrics) }

func refuse(l conn, a peer.Attach, e *wire.Error, m *metrics) {
	m.refused.WithLabelValues(e.Code.String()).Inc()
	who := peer.Who{Handle: a.Handle, Member: a.Member, Generation: a.Generation}
	if err := l.Send(peer.KindRefused, peer.AppendRefused(nil, who, e), nil); err != nil {
		l.Close(fmt.Errorf("reject attach to room %s: %w", a.Room, err))
	}
}

// conn is the part of *link.Link that the host uses. Send and Queue copy their arguments, and no method blocks. An
// error means that the message will not be delivered.
type conn interface {
	Peer() string
	Send(kind uint8, head, tail []byte) error
	Queue(kind uint8, head, tail []byte) (first bool, err error)
	Flush()
	Queued() int
	Close(cause error)
}

// port is one handle on one link, bound to one instance of a room.
type port struct {
	room   *room
	link   conn
	handle wire.Handle
	lost   bool // its link broke; set before the room gets evPortDown

	// Owned by the room's loop.
	down     bool // the gateway is no longer reachable
	reserves bool // the link may hold reserves for output in the outbox
	batches  bool // the gateway has a peer.Deadline
}

var _ actor.Port = (*port)(nil)

// Send buffers a message until the end of the batch.
func (p *port) Send(kind peer.Kind, head, tail []byte) {
	if !p.down {
		p.room.out.Add(p, kind, head, tail, p.room.actor.Commit().Depends())
	}
}

// SendAhead is like Send, for shared state, which precedes the batch's other messages.
func (p *port) SendAhead(kind peer.Kind, head, tail []byte) {
	if !p.down {
		p.room.out.AddAhead(p, kind, head, tail, p.room.actor.Commit().Depends())
	}
}

// Handle returns the gateway's handle for the room.
func (p *port) Handle() wire.Handle { return p.handle }
