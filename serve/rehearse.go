package serve

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/judge"
	"github.com/limpet-games/limpet/internal/state/loss"
	"github.com/limpet-games/limpet/internal/sys/textfile"
)

// offlineTimeout limits a command of a build. A rehearsal loads every stored room.
const offlineTimeout = 10 * time.Minute

// offline runs a command of a build's room host, with the hosts' environment, and returns its output.
func (srv *server) offline(ctx context.Context, b build, args ...string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, offlineTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, b.program, append(daemon.Words(srv.settings.hostArgs), args...)...)
	cmd.Env = srv.settings.hostEnv(srv.builds.dir)
	return output(cmd)
}

// describe returns the kinds of a build.
func (srv *server) describe(ctx context.Context, b build) (d api.Description, err error) {
	ctx, cancel := context.WithTimeout(ctx, hostTimeout)
	defer cancel()
	raw, err := srv.offline(ctx, b, "describe")
	if err == nil {
		err = json.Unmarshal(textfile.FindJSON(raw, `{"build":`), &d)
	}
	if err != nil {
		return d, fmt.Errorf("build %s does not start: %w", b.Version, err)
	}
	return d, nil
}

// reversible reports whether the build before can read what the build after saves.
func reversible(before, after api.Description) bool {
	return !slices.ContainsFunc(before.Kinds, func(k api.KindDescription) bool {
		next := after.Kind(k.Kind)
		return next != nil && next.Writes > k.StateVersion
	})
}

// rehearse returns an error if a build cannot load the stored rooms, or would lose some of their data. What the current
// build cannot load or loses too does not count, or it would block every fix. Nor does a loss block a rollback, which
// drops the fields that the current build has added.
func (srv *server) rehearse(ctx context.Context, next build, r reloadRequest, out lines) error {
	found, err := srv.rehearsalOf(ctx, next)
	if err != nil {
		return fmt.Errorf("build %s failed to load the stored rooms: %w", next.Version, err)
	}
	var before rehearsal
	if len(found.broken)+len(found.lost) > 0 {
		before, _ = srv.rehearsalOf(ctx, srv.current) // if that fails, all count
	}
	broken := found.broken
	maps.DeleteFunc(broken, func(room, _ string) bool { return before.broken[room] != "" })
	var findings []judge.Finding
	if len(broken) > r.Tolerate {
		if findings, err = srv.takeRetired(ctx, next, broken); err != nil {
			return err
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(found.expiries)) {
		text := fmt.Sprintf("build %s %s", next.Version, found.expiries[kind])
		if r.Undo {
			out.printf("%s", text)
		} else {
			findings = append(findings, judge.New(api.Expired, kind, text))
		}
	}
	var lost loss.Tally
	for room, names := range found.lost {
		lost.Add(room, slices.DeleteFunc(names, func(name string) bool { return slices.Contains(before.lost[room], name) }))
	}
	out.printf("rehearsed %d stored rooms: %d would stop loading, %d would lose data", found.rooms, len(broken), lost.Rooms)
	if lost.Rooms > 0 {
		out.printf("%s", &lost)
	}
	switch {
	case len(broken) > r.Tolerate:
		first := slices.Min(slices.Collect(maps.Keys(broken)))
		why, _, _ := strings.Cut(broken[first], "\n")
		return fmt.Errorf("build %s cannot load %s: %s\nfix the build: until then, such rooms would be out of service", next.Version, first, why)
	case len(broken)+lost.Rooms > r.Tolerate && !r.Undo:
		return fmt.Errorf("build %s would lose stored data. %s", next.Version, loss.Advice)
	}
	for _, f := range findings {
		if r.Accept.Has(f.Topic) {
			out.printf("accepted: %s", f)
		}
	}
	return r.Accept.Check(findings...)
}

// takeRetired removes from broken the rooms of the kinds that a build does not serve, and returns a finding for each such kind.
func (srv *server) takeRetired(ctx context.Context, b build, broken map[string]string) (found []judge.Finding, err error) {
	served, err := srv.describe(ctx, b)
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
			"would be out of service", b.Version, kind, len(retired[kind]), slices.Min(retired[kind]))))
	}
	return found, nil
}

// rehearsal is the result of loading the stored rooms into a build.
type rehearsal struct {
	rooms  int
	broken map[string]string   // the errors of the rooms that do not load
	lost   map[string][]string // by room, the data that the build has no place for

	expiries loss.Expiries
}

func (srv *server) rehearsalOf(ctx context.Context, b build) (rehearsal, error) {
	args := []string{"rehearse", "--json"}
	if len(srv.settings.hostArgs) > 0 {
		var known []flags.Description
		raw, err := srv.offline(ctx, b, "rehearse", "--"+flags.DescribeFlag)
		if err == nil && json.Unmarshal(textfile.FindJSON(raw, `[{"Flag":`), &known) == nil {
			args = append(args, selectFlags(srv.settings.hostArgs, known)...)
		}
	}
	raw, err := srv.offline(ctx, b, args...)
	found := rehearsal{broken: map[string]string{}, lost: map[string][]string{}, expiries: loss.Expiries{}}
	for line := range bytes.Lines(raw) {
		var r struct {
			Room, Error string
			OK          *bool
			Lost        []string
			Expiry      *loss.Expiry
		}
		if json.Unmarshal(textfile.FindJSON(line, `{"room":`), &r) != nil || r.OK == nil {
			continue // the game's own output
		}
		found.expiries.Add(r.Room, r.Expiry)
		if found.rooms++; len(r.Lost) > 0 {
			found.lost[r.Room] = r.Lost
		} else if !*r.OK {
			found.broken[r.Room] = r.Error
		}
	}
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == 1 && len(found.broken)+len(found.lost) > 0 {
		err = nil
	}
	return found, err
}

// selectFlags returns the known flags among args, with their values.
func selectFlags(args []string, known []flags.Description) (selected []string) {
	for i, arg := range args {
		k := slices.IndexFunc(known, func(d flags.Description) bool { return d.Flag == "--"+flagName(arg) })
		switch {
		case k < 0:
		case known[k].Kind == "" || strings.Contains(arg, "=") || i+1 == len(args):
			selected = append(selected, arg)
		default:
			selected = append(selected, arg, args[i+1])
		}
	}
	return selected
}
