package builds

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/cluster/link"
	"github.com/limpet-games/limpet/wire"
)

// This file keeps a room from a build that would drop a part of its state, while another build reads all of it.

// callLoads asks a host whether its build reads all of a stored room: wire.RoomID -> answer, as JSON.
const callLoads uint8 = 0x7c

// silentWait is how long a room waits for a build whose hosts do not respond. They may be restarting.
const silentWait = 30 * time.Second

// Reader is a build that reads all of a room, or may.
type Reader struct {
	Build   string
	Earlier bool // it is known to have run before this build did
}

// FindReader returns another running build for a stored room that this one does not read in full. It ignores draining hosts,
// and the builds in failed. writer is the build that has saved the room, or "" if the room does not say.
func (m *Mediator) FindReader(ctx context.Context, room wire.RoomID, writer string, failed []string) (_ Reader, found bool) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	ruledOut := append([]string{m.cfg.Build.Name}, failed...)
	var silent []string
	for _, n := range m.cfg.Host.Peers() {
		if n.ID == m.cfg.Node || n.Draining || !n.Serves(room.Kind()) || slices.Contains(ruledOut, n.Build) {
			continue
		}
		var a answer
		body, err := m.call(ctx, n.ID, n.Link, callLoads, room)
		if err == nil {
			err = json.Unmarshal(body, &a)
		}
		switch {
		case err != nil && n.Build == writer:
			return Reader{Build: writer}, true
		case err != nil:
			silent = append(silent, n.Build)
		case a.Reads:
			return Reader{n.Build, m.catalog.precedes(a.ID)}, true
		default:
			ruledOut = append(ruledOut, a.Name) // gossip may still show the host's previous build
		}
	}
	silent = slices.DeleteFunc(silent, func(build string) bool { return slices.Contains(ruledOut, build) })
	if len(silent) == 0 || !m.waitsForSilent(room) {
		return Reader{}, false
	}
	return Reader{Build: silent[0]}, true
}

// silence is the time during which a room's attempts to start have met hosts that do not respond.
type silence struct{ first, last time.Time }

// waitsForSilent notes such an attempt, and reports whether the room keeps waiting.
func (m *Mediator) waitsForSilent(room wire.RoomID) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	s, _ := m.silences.Get(room)
	if now.Sub(s.last) >= silentWait {
		s.first = now
	}
	m.silences.Put(room, silence{s.first, now})
	return now.Sub(s.first) < silentWait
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
	return json.Marshal(answer{m.own(), reads})
}

// Evacuate migrates a room that must leave this host. If the first target's build refuses it, it tries the other builds. Only
// if none of them takes the room does the first target get it without terms, and keep a copy.
func (m *Mediator) Evacuate(w directory.Want, first *directory.Node, migrate func(*directory.Node, *Terms) error) error {
	skip := map[directory.NodeID]bool{m.cfg.Node: true}
	for to := first; ; {
		if to.Build == m.cfg.Build.Name {
			return migrate(to, nil)
		}
		err := migrate(to, new(Terms))
		if err == nil || wire.CodeOf(err).Code != wire.CodeRefused {
			return err
		}
		skip[to.ID] = true
		for _, n := range m.cfg.Host.Peers() {
			if n.Build == to.Build {
				skip[n.ID] = true
			}
		}
		if to, err = m.cfg.Host.Place(w, func(id directory.NodeID) bool { return skip[id] }); err != nil {
			return migrate(first, nil)
		}
	}
}
