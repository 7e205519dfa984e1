package drain

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/rooms/internal/engine/migration"
	"github.com/limpet-games/limpet/wire"
)

const (
	planTimeout = 2 * time.Second // for querying all target hosts
	maxUnplaced = 100             // rooms that a plan lists as having no target
)

// Plan lists the host to which a drain would migrate each room.
type Plan struct {
	Rooms, Members int
	Fits           bool
	Targets        []Target      // by name
	Unplaced       []wire.RoomID // the first rooms that no host accepts
}

// Target is one host's part of a plan.
type Target struct {
	Host  string // its name
	Free  int    // rooms that it still accepts
	Rooms []wire.RoomID
}

// Plan assigns a target host to every room without migrating any. Rooms that fit nowhere are reported in the plan; an
// error means that planning is impossible.
func (d *Drainer) Plan(ctx context.Context) (Plan, error) {
	p := Plan{Unplaced: []wire.RoomID{}}
	if !d.cfg.Host.Clustered() {
		return p, wire.Refuse(wire.CodeUnavailable, errNoCluster.Error())
	}
	ctx, cancel := context.WithTimeout(ctx, planTimeout)
	defer cancel()
	rooms := d.cfg.Host.Rooms()
	slices.SortFunc(rooms, func(a, b migration.Room) int { return cmp.Compare(a.ID(), b.ID()) })
	targets := map[directory.NodeID]*Target{}
	for _, r := range rooms {
		p.Rooms++
		p.Members += r.Members()
		if t := d.pickTarget(ctx, r.Want(), targets); t != nil {
			t.Rooms = append(t.Rooms, r.ID())
		} else if len(p.Unplaced) < maxUnplaced {
			p.Unplaced = append(p.Unplaced, r.ID())
		}
	}
	p.Fits = len(p.Unplaced) == 0
	for _, t := range targets {
		if len(t.Rooms) > 0 {
			p.Targets = append(p.Targets, *t)
		}
	}
	slices.SortFunc(p.Targets, func(a, b Target) int { return cmp.Compare(a.Host, b.Host) })
	return p, nil
}

// pickTarget returns a host with a free slot for one more room, or nil. A host that does not respond counts as full.
func (d *Drainer) pickTarget(ctx context.Context, w directory.Want, targets map[directory.NodeID]*Target) *Target {
	full := func(id directory.NodeID) bool {
		t := targets[id]
		return id == d.cfg.Node || t != nil && len(t.Rooms) >= t.Free
	}
	for {
		n, err := d.cfg.Host.Place(w, full)
		if err != nil {
			return nil
		}
		t := targets[n.ID]
		if t == nil {
			t = &Target{Host: n.ID.Name()}
			targets[n.ID] = t
			if free, err := d.cfg.Host.FreeSlots(ctx, n); err != nil {
				d.cfg.Log.Warn().Err(err).Str("host", string(n.ID)).Msg("failed to query host for free capacity")
			} else {
				t.Free = free
			}
		}
		if len(t.Rooms) < t.Free {
			return t
		}
	}
}
