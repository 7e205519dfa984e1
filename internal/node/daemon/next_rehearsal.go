package daemon

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/internal/node/flags"
)

// RehearsingMachine is a Machine whose hosts rehearse new builds. Those of other simulated machines run any build.
type RehearsingMachine interface {
	Machine
	// Identify returns the identity of a program.
	Identify(path string) version.Identity
	// Rehearse runs a program's rehearse command on the host's store.
	Rehearse(ctx context.Context, path string, out io.Writer) error
}

// RehearsesBuilds reports whether it is up to this host to check new builds. serve does that itself, because it can run the
// previous build instead, and limpet dev is for trying any change.
func (w *Wiring) RehearsesBuilds() bool {
	if w.embedded {
		_, rehearses := w.machine.(RehearsingMachine)
		return rehearses
	}
	return os.Getenv(flags.ServeDataVariable) == "" && os.Getenv(flags.DevNodeVariable) == ""
}

// Identity returns the identity of this process's build.
func (w *Wiring) Identity() version.Identity {
	return version.Identity{Name: buildOf(w.Network), Executable: version.Executable()}
}

// IdentifyNext returns the identity of a target, given the build that it has described.
func (w *Wiring) IdentifyNext(t Target, build string) (version.Identity, error) {
	path, err := w.programOf(t)
	if err != nil {
		return version.Identity{}, err
	}
	if m, ok := w.machine.(RehearsingMachine); ok {
		return m.Identify(path), nil
	}
	return version.Identify(path, build), nil
}

// RehearseNext runs a target's rehearse command with an environment that names the store, and writes its JSON to out.
func (w *Wiring) RehearseNext(ctx context.Context, t Target, env []string, out io.Writer) error {
	path, err := w.programOf(t)
	if err != nil {
		return err
	}
	if m, ok := w.machine.(RehearsingMachine); ok {
		return m.Rehearse(ctx, path, out)
	}
	var said tail
	cmd := exec.CommandContext(ctx, path, slices.Concat(Words(os.Args[1:]), []string{"rehearse", "--json"})...)
	cmd.Env, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = env, out, &said, time.Second
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("%w: %s", err, bytes.TrimSpace(said))
	}
	return nil
}

// tail keeps the end of what is written to it.
type tail []byte

func (t *tail) Write(p []byte) (int, error) {
	const size = 400
	all := append(*t, p...)
	*t = append(all[:0], all[max(0, len(all)-size):]...)
	return len(p), nil
}
