package rollout

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/judge"
	"github.com/limpet-games/limpet/internal/ops/rehearsal"
	"github.com/limpet-games/limpet/internal/state/loss"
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
	if len(broken) > p.Tolerate {
		if findings.Others, err = r.takeRetired(ctx, broken); err != nil {
			return err
		}
	}
	for room, why := range broken {
		findings.Add(rehearsal.Room{Room: wire.RoomID(room), Error: why}, rehearsal.Room{OK: true})
	}
	for room, names := range found.Lost {
		findings.Add(rehearsal.Room{Room: wire.RoomID(room), Lost: names}, rehearsal.Room{Lost: before.Lost[room]})
	}
	findings.Rooms = found.Rooms
	return findings.Check(r.To.Name, rehearsal.Policy{Tolerate: p.Tolerate, Accept: p.Accept, RollsBack: r.RollsBack}, report)
}

// takeRetired removes from broken the rooms of the kinds that a build does not serve, and returns a finding for each such kind.
func (r Rehearsal) takeRetired(ctx context.Context, broken map[string]string) (found []judge.Finding, err error) {
	served, err := r.Programs.Describe(ctx, r.To)
	if err != nil {
		return nil, err
	}
	retired := map[string][]string{}
	for room := range broken {
		if kind, _, _ := strings.Cut(room, "/"); served.Kind(kind) == nil {
			retired[kind] = append(retired[kind], room)
			delete(broken, room)
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(retired)) {
		found = append(found, judge.New(api.Retired, kind, fmt.Sprintf("build %s does not serve kind %s, whose stored rooms (%d, such as %s) "+
			"would be out of service", r.To.Name, kind, len(retired[kind]), slices.Min(retired[kind]))))
	}
	return found, nil
}
