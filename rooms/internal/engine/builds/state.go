package builds

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/rooms/internal/kind/compat"
	"github.com/limpet-games/limpet/wire"
)

// This file keeps a room from a build that would drop a part of its state, while another build reads all of it.

// callLoads asks a host whether its build reads all of a stored room: wire.RoomID -> answer, as JSON.
const callLoads uint8 = 0x7c

type answer struct {
	ID    compat.ID `json:"id"`
	Name  string    `json:"name"`
	Reads bool      `json:"reads"`
}

// Reader is a build that reads all of a room, or may.
type Reader struct {
	Host    *directory.Node // that takes the room; nil if none does now
	Earlier bool            // it is known to have run before this build did
}

// FindReader returns another running build for a stored room that this one does not read in full. It ignores draining hosts,
// and the builds named in failed. writer names the build that has saved the room, or is "" if the room does not say.
func (m *Mediator) FindReader(ctx context.Context, room wire.RoomID, writer string, failed []string) (_ Reader, found bool) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	var ruledOut, silent []version.Identity
	for _, n := range m.cfg.Host.Peers() {
		build := n.Identity()
		isOther := n.ID != m.cfg.Node && !m.isOwn(build) && !slices.Contains(ruledOut, build) && !slices.Contains(failed, n.Build)
		if !isOther || n.Draining || !n.Serves(room.Kind()) {
			continue
		}
		switch a, err := m.askLoads(ctx, n, room); {
		case err != nil && n.Build == writer:
			return Reader{Host: m.hostOf(room, build)}, true
		case err != nil:
			silent = append(silent, build)
		case a.Reads:
			return Reader{m.hostOf(room, build), m.catalog.precedes(a.ID)}, true
		case a.Name == n.Build: // otherwise gossip still shows the host's previous build
			ruledOut = append(ruledOut, build)
		}
	}
	silent = slices.DeleteFunc(silent, func(build version.Identity) bool { return slices.Contains(ruledOut, build) })
	if len(silent) == 0 || m.waited(waitKey{room: room}) >= silentWait {
		return Reader{}, false
	}
	return Reader{Host: m.hostOf(room, silent[0])}, true
}

// hostOf returns another host that runs a build and takes a room, or nil.
func (m *Mediator) hostOf(room wire.RoomID, build version.Identity) *directory.Node {
	skip := map[directory.NodeID]bool{m.cfg.Node: true}
	for _, n := range m.cfg.Host.Peers() {
		skip[n.ID] = skip[n.ID] || !n.Identity().SameSources(build)
	}
	to, err := m.cfg.Host.Place(directory.Want{Room: room, Build: build.Name}, func(id directory.NodeID) bool { return skip[id] })
	if err != nil {
		return nil
	}
	return to
}

func (m *Mediator) askLoads(ctx context.Context, n *directory.Node, room wire.RoomID) (a answer, err error) {
	body, err := json.Marshal(room)
	if err == nil {
		body, err = m.cfg.Mesh.Call(ctx, string(n.ID), n.Link, callLoads, body)
	}
	if err == nil {
		err = json.Unmarshal(body, &a)
	}
	return a, err
}

func (m *Mediator) handleLoads(ctx context.Context, _ *link.Link, body []byte) ([]byte, error) {
	var room wire.RoomID
	if err := json.Unmarshal(body, &room); err != nil {
		return nil, wire.Refuse(wire.CodeBadRequest, err.Error())
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	reads, err := m.cfg.Host.ReadsStored(ctx, room)
	if err != nil {
		return nil, err
	}
	return json.Marshal(answer{m.ID(), m.cfg.Build.Name, reads})
}

// Evacuate migrates a room that must leave this host. If the first target's build refuses it, it tries the other builds. Only
// if none of them takes the room does the first target get it without terms, and keep a copy.
func (m *Mediator) Evacuate(w directory.Want, first *directory.Node, migrate func(*directory.Node, *Terms) error) error {
	skip := map[directory.NodeID]bool{m.cfg.Node: true}
	for to := first; ; {
		if m.isOwn(to.Identity()) {
			return migrate(to, nil)
		}
		err := migrate(to, new(Terms))
		if err == nil || wire.CodeOf(err).Code != wire.CodeRefused {
			return err
		}
		skip[to.ID] = true
		for _, n := range m.cfg.Host.Peers() {
			if n.Identity().SameSources(to.Identity()) {
				skip[n.ID] = true
			}
		}
		if to, err = m.cfg.Host.Place(w, func(id directory.NodeID) bool { return skip[id] }); err != nil {
			return migrate(first, nil)
		}
	}
}
