package serve

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/rollout"
)

// undo returns to the previous build. Afterwards there is none, so that a second undo does not bring the bad build back.
// It copies nothing, because the disk may be full.
func (srv *server) undo(ctx context.Context, r reloadRequest, out lines) error {
	previous, kept := srv.builds.at(previousLink)
	if !kept && srv.hostsAreCurrent() {
		return srv.unchanged(errors.New("nothing to undo: no previous build is kept"))
	}
	if !kept { // an earlier rollback has left hosts behind
		previous = srv.current
	}
	reportCommits(out, srv.current, previous)
	hosts, err := srv.fleetFor(previous)
	if err != nil {
		return srv.unchanged(err)
	}
	if err := rollout.Undo(ctx, hosts, r.policy(), rollout.Report(out)); err != nil || r.DryRun {
		return err
	}
	srv.reportRunning(out)
	return nil
}

// replacedProgram returns where a reload leaves the installed executable that it replaces.
func replacedProgram(path string) string {
	return filepath.Join(filepath.Dir(path), "."+filepath.Base(path)+".previous")
}

// requestUndo makes the server return to its previous build, now and at its next start.
func (a *app) requestUndo(found datadir.Found, r reloadRequest, out io.Writer) error {
	bs := builds{dir: found.Dir, name: found.State.Game}
	bad := bs.linked(currentLink)
	err := requestReload(found.Dir, r, strings.NewReader(""), out)
	if bs.linked(currentLink) == bad {
		return err
	}
	return errors.Join(err, a.restoreProgram(found, out))
}

// restoreProgram gives an installed server the executable to which it has returned.
func (a *app) restoreProgram(found datadir.Found, out io.Writer) error {
	started, running := found.State.Program, found.Dir.Path(currentLink, binDir, found.State.Game)
	// Root must not install the server's own copy, which the server's user can change.
	installed := (service{name: a.name}).program()
	switch {
	case sameContents(started, running):
		return nil
	case started == installed && sameContents(replacedProgram(installed), running):
		return os.Rename(replacedProgram(installed), installed)
	}
	return adviseReplacing(found, out)
}

// adviseReplacing says what a restart does while the server's executable is not the running build.
func adviseReplacing(found datadir.Found, out io.Writer) error {
	consequence := ", or a restart of the server brings back its build"
	if (builds{dir: found.Dir}).isRejected(idOf(found.State.Program)) {
		consequence = ": it was rolled back, so a restart of the server does not deploy it"
	}
	_, err := fmt.Fprintf(out, "replace %s too%s\n", found.State.Program, consequence)
	return err
}
