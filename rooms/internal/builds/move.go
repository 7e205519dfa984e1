package builds

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/cluster/link"
	"github.com/limpet-games/limpet/internal/sys/retry"
	"github.com/limpet-games/limpet/rooms/internal/compat"
	"github.com/limpet-games/limpet/wire"
)

// If one build reads all that the other sends, a room moves at most once. After a renaming neither does, and senders on
// both builds would call a room back and forth. So a sender that calls it back to the earlier build is invited to the
// later one, where it no longer writes the old form.

const (
	// minStay is how long a room stays before it returns to the build that it came from. Its senders retry within that time.
	minStay = time.Second
	// inviteFor is how long a sender may take to settle the messages that keep it on its build.
	inviteFor = 2 * shortWait
	// maxCPU is the use of a host's CPUs, in percent, from which rooms wait instead of moving there.
	maxCPU = 90
)

// callInvite asks a host to move a room to a build: invitation -> nothing, as JSON.
const callInvite uint8 = 0x7b

type invitation struct {
	Room wire.RoomID `json:"room"`
	To   build       `json:"to"`
}

// arrival records that a room has come here because a build could not read something.
type arrival struct {
	from compat.ID
	at   time.Time
}

// Arriving records the terms of a migration to this host.
func (m *Mediator) Arriving(room wire.RoomID, t Terms) {
	if t.From == compat.Unknown { // no payload is the cause
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.arrivals.Put(room, arrival{t.From, time.Now()})
}

// moveToReader is the mover for a room on this host.
func (m *Mediator) moveToReader(ctx context.Context, p compat.Payload) error {
	if _, here := m.cfg.Host.Want(p.Room); !here {
		return nil
	}
	m.mu.Lock()
	came, _ := m.arrivals.Get(p.Room)
	m.mu.Unlock()
	retry.Sleep(ctx, minStay-time.Since(came.at))
	readers, _, err := m.survey(ctx, p)
	for _, to := range readers {
		if to.ID == m.ID() { // the author's description has arrived meanwhile
			return nil
		}
		err = m.move(ctx, p.Room, to, Terms{From: m.ID()})
		refused := err != nil && wire.CodeOf(err).Code == wire.CodeRefused
		belongsHere := came.from == to.ID || refused
		if belongsHere && p.Fresh && m.catalog.precedes(p.Author) {
			m.invite(p.Peer)
		}
		if err == nil {
			m.log.Info().Str("room", string(p.Room)).Str("build", to.Name).Str("for", p.Name()).Msg("room moved to a build that can read what it was sent")
			return nil
		}
	}
	return err
}

// move migrates a room of this host to a build.
func (m *Mediator) move(ctx context.Context, room wire.RoomID, to build, t Terms) error {
	want, here := m.cfg.Host.Want(room)
	if !here {
		return wire.Refuse(wire.CodeNoRoom, "no such room here")
	}
	want.Build, t.To = to.Name, to.ID
	return m.place(ctx, want, func(n *directory.Node) error { return m.cfg.Host.Move(ctx, room, n, t) })
}

// place picks another host, and calls migrate with it.
func (m *Mediator) place(ctx context.Context, w directory.Want, migrate func(*directory.Node) error) error {
	select {
	case m.moves <- struct{}{}:
		defer func() { <-m.moves }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	skip := map[directory.NodeID]bool{m.cfg.Node: true}
	for _, n := range m.cfg.Host.Peers() {
		if n.Load.CPU >= maxCPU {
			skip[n.ID] = true
		}
	}
	for {
		to, err := m.cfg.Host.Place(w, func(id directory.NodeID) bool { return skip[id] })
		if err != nil {
			return fmt.Errorf("no host of build %s takes it: %w", w.Build, err)
		}
		err = migrate(to)
		if err == nil || wire.CodeOf(err).Code != ErrOtherBuild.Code {
			return err
		}
		skip[to.ID] = true
	}
}

// ErrOtherBuild is the response to Terms that name another build than the host's, which may have the same name.
var ErrOtherBuild = wire.Refuse(wire.CodeKindUnavailable, "the host runs another build")

// invite has a room moved to this build, in the background. If that fails, its next message invites it again.
func (m *Mediator) invite(room wire.RoomID) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.ctx == nil || m.invited[room] || len(m.invited) >= maxWaits {
		return
	}
	m.invited[room] = true
	ctx, cancel := context.WithTimeout(m.ctx, inviteFor)
	m.running.Go(func() {
		defer cancel()
		for retry.Sleep(ctx, minStay/2) { // its message is delivered first
			at, err := m.cfg.Host.Locate(ctx, directory.Request{Room: room, Mode: wire.ModeJoin})
			if err != nil || at.Node == m.cfg.Node {
				break
			}
			if _, err := m.call(ctx, at.Node, at.Addr, callInvite, invitation{room, m.own()}); err == nil {
				break
			}
		}
		m.mu.Lock()
		defer m.mu.Unlock()
		delete(m.invited, room)
	})
}

func (m *Mediator) handleInvite(ctx context.Context, _ *link.Link, body []byte) ([]byte, error) {
	var in invitation
	if err := json.Unmarshal(body, &in); err != nil {
		return nil, wire.Refuse(wire.CodeBadRequest, err.Error())
	}
	if in.To.ID == m.ID() {
		return nil, nil
	}
	return nil, m.move(ctx, in.Room, in.To, Terms{From: m.ID(), Replies: true})
}
