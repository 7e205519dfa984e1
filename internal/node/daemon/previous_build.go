package daemon

import (
	"fmt"
	"os"

	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/node/undo"
)

// Target selects the program to which a process hands over. The zero value is the installed one.
type Target struct {
	Undo          bool // the build that ran before the last change
	RollsBack     bool // the installed program is an earlier build
	undo.Handover      // unless Undo is set
}

// openBuilds finds the node's previous build. If this process has just started with a build that was undone or refused, it runs
// the previous one instead, and does not return.
func (w *Wiring) openBuilds(p Process) {
	installed, err := Program()
	isolated, dev := p.OpsListener != nil, os.Getenv(flags.DevNodeVariable) != ""
	if err != nil || CanRestartInPlace() != nil || isolated || dev {
		return
	}
	w.Builds, err = undo.Open(undo.Config{
		Dir: p.UndoDir, Cluster: p.Cluster, Node: p.Node, Installed: installed, Running: "/proc/self/exe", Build: version.Program(),
	})
	if err != nil {
		w.Log.Warn().Err(err).Msg("cannot use the record of the previous build")
	}
	if os.Getenv(flags.InheritVariable) != "" {
		return
	}
	if err := w.Builds.AbortTrial(); err != nil {
		w.Log.Error().Err(err).Msg("this build has crashed during its rollout, but the previous one cannot take its place")
	}
	path, err := w.Builds.Pinned()
	if path != "" {
		w.Log.Warn().Str("installed", version.Program()).Str("dir", w.Builds.Dir()).
			Msg("the installed build was undone or refused: running the previous one until the next rollout, or until dir is removed")
		err = execInPlace(path, os.Environ())
	}
	if err != nil {
		w.Log.Error().Err(err).Msg("the installed build was undone or refused, but the previous one cannot run")
	}
}

// programOf returns the path of a target.
func (w *Wiring) programOf(t Target) (string, error) {
	if t.Undo {
		return w.Builds.Previous()
	}
	if w.machine != nil {
		installed, _ := w.machine.Programs()
		return installed, nil
	}
	path, err := Program()
	if err != nil {
		return "", fmt.Errorf("find the program to run: %w", err)
	}
	return path, nil
}

// PrepareHandover records the change of build that a handover to t makes, and returns the path for [Wiring.Exec]. It
// copies a file, so call it before pausing anything. A full disk does not prevent a handover.
func (w *Wiring) PrepareHandover(t Target) (string, error) {
	w.rollsBack = t.RollsBack
	if !t.Undo {
		if err := w.Builds.Keep(t.Handover); err != nil {
			w.Log.Warn().Err(err).Msg("cannot keep this build: limpet rollout --undo will not return to it")
		}
		return w.programOf(t)
	}
	path, err := w.Builds.Undo()
	if path != "" && err != nil {
		w.Log.Warn().Err(err).Msg("cannot record the rollback: the next start of this node runs the installed build")
		return path, nil
	}
	return path, err
}
