package builds

import (
	"context"
	"fmt"
	"iter"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/rooms/internal/compat"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/rooms/internal/transfer"
	"github.com/limpet-games/limpet/wire"
)

// A host of 0.10.0 neither checks what it gets nor describes what it reads. All that is known is what its build has been
// seen to write itself; see compat.Build.Traits. For anything else, its room moves to this build first. Frequent payloads
// are soon known, so an upgrade does not draw all rooms to its first host.

// evidence is what the payloads of such a build show about one that it is to get.
type evidence uint8

const (
	readable evidence = iota // it has written all of its traits
	doubtful                 // it has not, as also happens if the game is unchanged; sent if the room cannot move
	lacking                  // it writes the same type without one of its fields; never sent
)

// maxTraits limits the traits that a host remembers.
const maxTraits = 64 << 10

// peer returns a host, or nil if gossip does not show it.
func (m *Mediator) peer(id directory.NodeID) *directory.Node {
	peers := m.cfg.Host.Peers()
	if i := slices.IndexFunc(peers, func(n *directory.Node) bool { return n.ID == id }); i >= 0 {
		return peers[i]
	}
	return nil
}

func traitKey(of *directory.Node, trait string) uint64 {
	return xxhash.Sum64String(of.Build + "\x00" + trait)
}

// Learn notes a payload from a host of 0.10.0.
func (m *Mediator) Learn(from directory.NodeID, p compat.Payload) {
	n := m.peer(from)
	if n == nil || !m.cfg.Build.Decodes(&p) {
		return
	}
	t := m.cfg.Build.Traits(&p)
	traits := t.Needs
	for _, field := range t.Absent {
		traits = append(traits, absence(&p, field))
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, trait := range traits {
		key := traitKey(n, trait)
		if _, known := m.traits.Get(key); !known {
			m.traits.Put(key, struct{}{})
		}
	}
}

// absence is the trait of lacking a field. It names the sender's kind, because each may write its own type for the same route.
func absence(p *compat.Payload, field string) string { return field + ": absent from " + p.Peer.Kind() }

// weigh returns the evidence on p for the build of n, which may be nil.
func (m *Mediator) weigh(n *directory.Node, p *compat.Payload) evidence {
	if p.Author == compat.Unknown || !m.cfg.Build.Decodes(p) || !m.serves(p.Room.Kind()) {
		return readable
	}
	if n == nil {
		return doubtful
	}
	t := m.cfg.Build.Traits(p)
	m.mu.Lock()
	defer m.mu.Unlock()
	unseen := func(trait string) bool {
		_, seen := m.traits.Get(traitKey(n, trait))
		return !seen
	}
	switch {
	case !slices.ContainsFunc(t.Needs, unseen):
		return readable
	case slices.ContainsFunc(t.Filled, func(field string) bool { return unseen(field) && !unseen(absence(p, field)) }):
		return lacking
	}
	return doubtful
}

// CheckFor is like Check for a room on a host of 0.10.0.
func (m *Mediator) CheckFor(host directory.NodeID, p compat.Payload) compat.Verdict {
	from, key := m.peer(host), waitKey{p.Room, p.Author, host}
	e := m.weigh(from, &p)
	if e == readable {
		return compat.Verdict{}
	}
	why := fmt.Sprintf("host %s runs a release before 0.11.0 and may have no place for %s", host.Name(), list([]string{p.Name()}))
	switch {
	case from == nil:
		return compat.Verdict{Action: compat.Hold, Why: why}
	case e == doubtful && m.cannotMove(key):
		m.noteUnchecked(p.Room, why)
		return compat.Verdict{}
	}
	v := m.await(key, p, why, func(ctx context.Context, p compat.Payload) error {
		if m.weigh(from, &p) == readable {
			return nil
		}
		want := directory.Want{Room: p.Room, Labels: from.Labels, Build: m.cfg.Build.Name} // the room's labels match its host's
		err := m.place(ctx, want, host, func(to *directory.Node) error { return m.cfg.Host.Order(ctx, p.Room, from, to) })
		if err != nil && wire.CodeOf(err).Code == wire.CodeNoRoom {
			return nil
		}
		return err
	})
	if e == doubtful { // even if the first attempt has outlasted the limit
		v.Action = compat.Hold
	}
	return v
}

// noteUnchecked reports that a doubtful payload is sent.
func (m *Mediator) noteUnchecked(room wire.RoomID, why string) {
	m.counts.WithLabelValues(unsure).Inc()
	m.log.Warn().Str("room", string(room)).Str("why", why).
		Msg("room cannot run on this build, so a release before 0.11.0 gets its data unchecked; that is harmless unless the type has changed")
}

// replies yields the replies in a packet.
func replies(p *mail.Packet) iter.Seq[compat.Payload] {
	return func(yield func(compat.Payload) bool) {
		for _, o := range p.Outcomes {
			if o.Code == mail.Replied && !yield(compat.Payload{Role: compat.Reply, Room: p.To.Room, Peer: p.From.Room, Data: o.Data, Author: o.Author}) {
				return
			}
		}
	}
}

// LearnPacket implements courier.OlderHosts.
func (m *Mediator) LearnPacket(from directory.NodeID, p *mail.Packet) {
	if p.Is(mail.Ack) {
		m.withheld.acknowledge(lane{p.To.Room, p.From.Room}, p.Last)
	}
	for reply := range replies(p) {
		m.Learn(from, reply)
	}
	for i := range p.Messages {
		for _, payload := range transfer.Payloads(p, &p.Messages[i]) {
			m.Learn(from, payload)
		}
	}
}

// Screen implements courier.OlderHosts. That release cannot keep a reply, so one is held for as long as it takes.
func (m *Mediator) Screen(to directory.NodeID, p *mail.Packet) (*mail.Packet, string) {
	for reply := range replies(p) {
		if v := m.CheckFor(to, reply); v.Action != compat.Read {
			return nil, v.Why
		}
	}
	screened, held, host := *p, "", m.peer(to)
	screened.Messages = nil // the target may need the packet's confirmations, even without them
	for _, message := range p.Messages {
		payloads, worst := transfer.Payloads(p, &message), readable
		for i := range payloads {
			worst = max(worst, m.weigh(host, &payloads[i]))
		}
		leaving := false
		if worst == lacking {
			leaving = m.withheld.add(lane{p.From.Room, p.To.Room}, message.N)
		}
		var v compat.Verdict
		switch {
		case held != "":
			continue
		case leaving:
			v.Action = compat.Reject
			m.counts.WithLabelValues(rejected).Inc()
			m.log.Warn().Str("room", string(p.To.Room)).Str("peer", string(p.From.Room)).
				Msg("message fails: a release before 0.11.0 has no place for it, and rooms are leaving this build")
		case worst != readable:
			v = compat.CheckAll(payloads, func(x compat.Payload) compat.Verdict { return m.CheckFor(to, x) })
		}
		switch v.Action {
		case compat.Read:
			screened.Messages = append(screened.Messages, message)
		case compat.Hold:
			held = v.Why
		case compat.Reject: // only the target can fail it, because it may have accepted an earlier attempt
			screened.Messages = append(screened.Messages, mail.Message{N: message.N, Service: mail.NoService})
		}
	}
	return &screened, held
}
