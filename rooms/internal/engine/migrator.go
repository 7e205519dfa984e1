package engine

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/engine/builds"
	"github.com/limpet-games/limpet/rooms/internal/engine/hostcall"
	"github.com/limpet-games/limpet/rooms/internal/engine/migration"
	"github.com/limpet-games/limpet/rooms/internal/engine/move"
	"github.com/limpet-games/limpet/rooms/internal/engine/storehealth"
	"github.com/limpet-games/limpet/wire"
)

// migrator migrates rooms to other hosts. It implements migration.Host and drain.Host.
type migrator struct {
	cfg     *Config
	metrics *metrics
	table   *roomTable
	health  *storehealth.Monitor
	builds  *builds.Mediator
}

func (m *migrator) StoreDown() bool         { return m.health.Unavailable() }
func (m *migrator) Clustered() bool         { return m.cfg.Place != nil }
func (m *migrator) Has(id wire.RoomID) bool { return m.table.find(id) != nil }

func (m *migrator) Place(w directory.Want, skip func(directory.NodeID) bool) (*directory.Node, error) {
	return m.cfg.Place(w, skip)
}

func (m *migrator) Load() (int, int) {
	l := m.table.load()
	return l.Rooms, l.Members
}

func (m *migrator) Rooms() []migration.Room {
	live := m.table.all()
	all := make([]migration.Room, len(live))
	for i, r := range live {
		all[i] = migratable{Instance{r}}
	}
	return all
}

func (m *migrator) FreeSlots(ctx context.Context, n *directory.Node) (int, error) {
	raw, err := m.cfg.Mesh.Call(ctx, string(n.ID), n.Link, move.CallSpace, nil)
	var reply move.SpaceReply
	if err == nil {
		err = hostcall.Decode(raw, &reply)
	}
	return reply.Free, err
}

func (m *migrator) Migrate(ctx context.Context, id wire.RoomID, to *directory.Node, patience time.Duration,
	cause migration.Cause) (time.Duration, error) {
	var moved Moved
	migrate := func(n *directory.Node, t *builds.Terms) (err error) {
		moved, err = m.move(ctx, id, target{n.ID, n.Link, t}, patience, cause)
		return err
	}
	var err error
	if r := m.table.find(id); r != nil && cause == migration.Drain {
		err = m.builds.Evacuate(r.want(), to, migrate)
	} else {
		err = migrate(to, new(builds.Terms))
	}
	return moved.Pause, err
}

func (m *migrator) move(ctx context.Context, id wire.RoomID, to target, patience time.Duration, cause string) (Moved, error) {
	r := m.table.find(id)
	switch {
	case r == nil || r.hasEnded():
		return Moved{}, wire.Refuse(wire.CodeNoRoom, "no such room here")
	case m.table.restarting.Load():
		return Moved{}, &wire.Error{Code: wire.CodeBusy, RetryMS: 1000, Text: "host is restarting"}
	case to.node == m.cfg.Node:
		return Moved{}, wire.Refuse(wire.CodeBadRequest, "the room is on that host already")
	case !r.moving.CompareAndSwap(false, true):
		return Moved{}, &wire.Error{Code: wire.CodeBusy, RetryMS: 200, Text: "room is already migrating"}
	}
	defer r.moving.Store(false)
	l, err := m.dial(ctx, to.node, to.addr)
	if err != nil {
		return Moved{}, fmt.Errorf("connect to %s: %w", to.node, err)
	}
	d := newDeparture(to, l, patience)
	r.post(event{kind: evMove, eventData: &eventData{move: d}})
	select {
	case err = <-d.done:
		if err == nil {
			await(ctx, r.done) // until then this host counts the room
		}
	case <-r.done:
		select {
		case err = <-d.done:
		default:
			err = errors.New("room ended before it could migrate")
		}
	}
	m.metrics.moved(err, cause)
	return Moved{d.loc, d.pause}, err
}

func (m *migrator) dial(ctx context.Context, node directory.NodeID, addr string) (*link.Link, error) {
	ctx, cancel := context.WithTimeout(ctx, move.SendTimeout)
	defer cancel()
	return m.cfg.Mesh.Link(ctx, string(node), addr)
}

// migratable implements migration.Room.
type migratable struct{ Instance }

func (m migratable) Want() directory.Want { return m.r.want() }

func (m migratable) Members() int {
	var s Status
	m.Read(time.Now(), &s)
	return s.Members
}

func (m migratable) Pinned() bool {
	// During a rollout, rebalancing could take a room away from the build that reads its messages.
	followsMessages := m.r.status.usesMessages() && m.r.host.builds.Mixed(m.r.kind.Name)
	return m.r.moving.Load() || m.r.kind.Placement == rooms.ByHash() || followsMessages
}

func (m migratable) ArrivedAt() time.Time {
	if m.r.origin != OriginMoved {
		return time.Time{}
	}
	return m.r.began
}
