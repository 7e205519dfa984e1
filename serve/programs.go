package serve

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/base/state/loss"
	"github.com/limpet-games/limpet/internal/base/sys/textfile"
	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/rehearsal"
	"github.com/limpet-games/limpet/internal/ops/rollout"
)

// programs runs the offline commands of builds on a server's store.
type programs struct {
	settings *settings
	dir      datadir.Dir
}

// mainAdvice follows the error of a game's main function, which may work in one process and fail in a second.
const mainAdvice = "main runs in several processes at once, so it must not fail if a port is taken: serve HTTP with host.Handle"

// offlineTimeout limits a command of a build. A rehearsal loads every stored room.
const offlineTimeout = 10 * time.Minute

// offline runs a command of a build's room host, with the hosts' environment, and returns its output.
func (p programs) offline(ctx context.Context, b rollout.Build, args ...string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, offlineTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, b.Program, append(daemon.Words(p.settings.hostArgs), args...)...)
	cmd.Env = append(p.settings.hostEnv(p.dir), rehearsal.OnlyChanged)
	return output(cmd)
}

// Describe implements rollout.Programs.
func (p programs) Describe(ctx context.Context, b rollout.Build) (d api.Description, err error) {
	ctx, cancel := context.WithTimeout(ctx, rollout.DefaultWithin)
	defer cancel()
	raw, err := p.offline(ctx, b, "describe")
	if err == nil {
		err = json.Unmarshal(textfile.FindJSON(raw, `{"build":`), &d)
	}
	if err != nil {
		return d, fmt.Errorf("build %s does not start: %w\n%s", b.Name, err, mainAdvice)
	}
	return d, nil
}

// Load implements rollout.Programs.
func (p programs) Load(ctx context.Context, b rollout.Build) (rollout.Loaded, error) {
	args := []string{"rehearse", "--json"}
	if len(p.settings.hostArgs) > 0 {
		var known []flags.Description
		raw, err := p.offline(ctx, b, "rehearse", "--"+flags.DescribeFlag)
		if err == nil && json.Unmarshal(textfile.FindJSON(raw, `[{"Flag":`), &known) == nil {
			args = append(args, selectFlags(p.settings.hostArgs, known)...)
		}
	}
	found := rollout.Loaded{Broken: map[string]string{}, Lost: map[string][]string{}, Expiries: loss.Expiries{}}
	run := func(out io.Writer) error {
		raw, err := p.offline(ctx, b, args...)
		_, _ = out.Write(raw) // its reader does not fail
		return err
	}
	err := rehearsal.ReadOutput(run, func(r rehearsal.Room) error {
		found.Rooms++
		found.Expiries.Add(string(r.Room), r.Expiry)
		if r.Broken() {
			found.Broken[string(r.Room)] = r.Error
		} else if !r.OK {
			found.Lost[string(r.Room)] = r.Lost
		}
		return nil
	})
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
