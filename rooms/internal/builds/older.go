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

// A host of 0.10.0 neither checks what it gets nor describes what it reads. So it is sent only what its build has been
// seen to write itself; see compat.Traits. For anything else, its room moves to this build first. Frequent payloads are
// soon known, so an upgrade does not draw all rooms to its first host.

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
	traits := compat.Traits(&p)
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, trait := range traits {
		key := traitKey(n, trait)
		if _, known := m.traits.Get(key); !known {
			m.traits.Put(key, struct{}{})
		}
	}
}

func (m *Mediator) hasWritten(n *directory.Node, traits []string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, trait := range traits {
		if _, ok := m.traits.Get(traitKey(n, trait)); !ok {
			return false
		}
	}
	return true
}

// CheckFor is like Check for a room on a host of 0.10.0.
func (m *Mediator) CheckFor(host directory.NodeID, p compat.Payload) compat.Verdict {
	if p.Author == compat.Unknown || !m.cfg.Build.Decodes(&p) || !m.serves(p.Room.Kind()) {
		return compat.Verdict{}
	}
	why := fmt.Sprintf("host %s runs a release before 0.11.0 and may have no place for %s", host.Name(), list([]string{p.Name()}))
	from := m.peer(host)
	switch {
	case from == nil:
		return compat.Verdict{Action: compat.Hold, Why: why}
	case m.hasWritten(from, compat.Traits(&p)):
		return compat.Verdict{}
	}
	return m.await(waitKey{p.Room, p.Author, host}, p, why, func(ctx context.Context, p compat.Payload) error {
		if m.hasWritten(from, compat.Traits(&p)) {
			return nil
		}
		want := directory.Want{Room: p.Room, Labels: from.Labels, Build: m.cfg.Build.Name} // the room's labels match its host's
		err := m.place(ctx, want, host, func(to *directory.Node) error { return m.cfg.Host.Order(ctx, p.Room, from, to) })
		if err != nil && wire.CodeOf(err).Code == wire.CodeNoRoom {
			return nil
		}
		return err
	})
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
	screened := *p
	screened.Messages = slices.Clone(p.Messages)
	for i, message := range p.Messages {
		switch v := compat.CheckAll(transfer.Payloads(p, &message), func(x compat.Payload) compat.Verdict { return m.CheckFor(to, x) }); v.Action {
		case compat.Hold:
			screened.Messages = screened.Messages[:i] // the target may need the packet's confirmations
			return &screened, v.Why
		case compat.Reject: // only the target can fail it, because it may have accepted an earlier attempt
			screened.Messages[i] = mail.Message{N: message.N, Service: mail.NoService}
		}
	}
	return &screened, ""
}
