package rollout

import (
	"context"
	"fmt"
	"maps"

	"github.com/limpet-games/limpet/internal/base/state/loss"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/rehearsal"
	"github.com/limpet-games/limpet/wire"
)

// Rehearsal checks a change of build against the stored rooms, for a supervisor that has both programs.
type Rehearsal struct {
	Programs  Programs
	From      Build // the current build; zero if it is not at hand
	To        Build
	RollsBack bool // To is the build from before From
	// OnlyLosses lets rooms pass that do not load. It is for a build that may as well be the current one.
	OnlyLosses bool
}

// Loaded is the result of loading the stored rooms into a build.
type Loaded struct {
	Rooms    int
	Broken   map[string]string   // the errors of the rooms that do not load
	Lost     map[string][]string // by room, the data that the build has no place for
	Expiries loss.Expiries
}

// Run returns an error if a build cannot load the stored rooms, or would lose some of their data.
func (r Rehearsal) Run(ctx context.Context, p Policy, report Report) error {
	found, err := r.Programs.Load(ctx, r.To)
	if err != nil {
		return fmt.Errorf("build %s failed to load the stored rooms: %w", r.To.Name, err)
	}
	var before Loaded
	if len(found.Broken)+len(found.Lost) > 0 && r.From != (Build{}) {
		before, _ = r.Programs.Load(ctx, r.From) // if that fails, all count
	}
	broken := found.Broken
	maps.DeleteFunc(broken, func(room, _ string) bool { return r.OnlyLosses || before.Broken[room] != "" })
	findings := rehearsal.Findings{Expiries: found.Expiries}
	var served api.Description
	if len(broken) > 0 {
		if served, err = r.Programs.Describe(ctx, r.To); err != nil {
			return err
		}
	}
	for room, why := range broken {
		if id := wire.RoomID(room); served.Kind(id.Kind()) == nil {
			findings.AddRetired(id)
		} else {
			findings.Add(rehearsal.Room{Room: id, Error: why}, rehearsal.Room{OK: true})
		}
	}
	for room, names := range found.Lost {
		findings.Add(rehearsal.Room{Room: wire.RoomID(room), Lost: names}, rehearsal.Room{Lost: before.Lost[room]})
	}
	findings.Rooms = found.Rooms
	return findings.Check(r.To.Name, rehearsal.Policy{Tolerate: p.Tolerate, Accept: p.Accept, RollsBack: r.RollsBack}, report)
}
