package rollout

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/judge"
	"github.com/limpet-games/limpet/internal/state/loss"
)

// Rehearsal checks a change of build against the stored rooms.
type Rehearsal struct {
	Programs  Programs
	From      Build // the current build; zero if it is not at hand
	To        Build
	RollsBack bool // To is the build from before From
	// OnlyLosses lets rooms pass that do not load. It is for a build that may as well be the current one.
	OnlyLosses bool
}

// LossError means that a build has no place for stored data.
type LossError struct {
	Build string
	Lost  *loss.Tally
}

func (e *LossError) Error() string {
	return fmt.Sprintf("build %s would lose stored data. %s", e.Build, e.Lost.Advice())
}

// Loaded is the result of loading the stored rooms into a build.
type Loaded struct {
	Rooms    int
	Broken   map[string]string   // the errors of the rooms that do not load
	Lost     map[string][]string // by room, the data that the build has no place for
	Expiries loss.Expiries
}

// Run returns an error if a build cannot load the stored rooms, or would lose some of their data. What the current
// build cannot load or loses too does not count, or it would block every fix. Nor does a loss block a rollback, which
// drops the fields that the current build has added. Whole rooms are never deleted without consent.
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
	var findings []judge.Finding
	if len(broken) > p.Tolerate {
		if findings, err = r.takeRetired(ctx, broken); err != nil {
			return err
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(found.Expiries)) {
		text := fmt.Sprintf("build %s %s", r.To.Name, found.Expiries[kind])
		findings = append(findings, judge.New(api.Expired, kind, text))
	}
	var lost loss.Tally
	for room, names := range found.Lost {
		lost.Add(room, slices.DeleteFunc(names, func(name string) bool { return slices.Contains(before.Lost[room], name) }))
	}
	report.linef("rehearsed %d stored rooms: %d would stop loading, %d would lose data", found.Rooms, len(broken), lost.Rooms)
	if lost.Rooms > 0 {
		report.linef("%s", &lost)
	}
	var reasons []error
	if len(broken) > p.Tolerate {
		first := slices.Min(slices.Collect(maps.Keys(broken)))
		why, _, _ := strings.Cut(broken[first], "\n")
		advice := "fix the build: until then, such rooms would be out of service"
		if r.RollsBack {
			advice = "a rollback would leave such rooms out of service: deploy a fix of the newer build instead"
		}
		reasons = append(reasons, fmt.Errorf("build %s cannot load %s: %s\n%s", r.To.Name, first, why, advice))
	}
	if lost.Rooms > 0 && len(broken)+lost.Rooms > p.Tolerate && !r.RollsBack {
		reasons = append(reasons, &LossError{r.To.Name, &lost})
	}
	for _, f := range findings {
		if p.Accept.Has(f.Topic) {
			report.linef("accepted: %s", f)
		}
	}
	return errors.Join(append(reasons, p.Accept.Check(findings...))...)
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
