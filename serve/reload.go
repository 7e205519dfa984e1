package serve

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"

	"github.com/limpet-games/limpet/internal/base/sys/atomicfile"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/program/cli"
)

const dataHelp = "data directory of limpet serve; found automatically"

// rollout implements cli.Program.Rollout.
func (a *app) rollout(ctx context.Context, o cli.RolloutOrder, std cli.Streams) (installed bool, err error) {
	found, err := datadir.Find(a.name, o.Data)
	switch files := o.Cluster.Nodes; {
	case err != nil:
	case found.Dir == "":
		return false, nil
	case found.State.Joined:
		err = a.rolloutInCluster(ctx, o)
	case !found.Running:
		err = fmt.Errorf("limpet serve is not running in %s", found.Dir)
	case o.Undo && len(files) > 0:
		err = errUndoWithFile
	case len(files) > 1:
		err = errors.New("limpet serve runs this game, so name one file, and no nodes")
	default:
		defer outlastInterrupt(std.Err)()
		err = a.reload(found, append(files, self)[0], requestFor(o), std.Advice())
	}
	return true, cli.AdviseAccept(err, asTyped("rollout", o.Args)...)
}

var errUndoWithFile = errors.New("--undo takes no file")

// asTyped returns the words that repeat a command. The path matters, because the executable is the build to deploy.
func asTyped(command string, args []string) (words []string) {
	if underSudo() {
		words = append(words, "sudo")
	}
	return append(append(words, os.Args[0], command), args...)
}

// outlastInterrupt makes the first Ctrl-C print a warning instead of ending the command. The server would finish the
// rollout alone, and then return to the previous build at its next start.
func outlastInterrupt(out io.Writer) (stop func()) {
	interrupts, done := make(chan os.Signal, 1), make(chan struct{})
	signal.Notify(interrupts, os.Interrupt)
	go func() {
		defer close(done)
		if _, ok := <-interrupts; ok {
			signal.Stop(interrupts)
			_, _ = fmt.Fprintln(out, "The server continues the rollout. If you interrupt again, repeat this command afterwards, "+
				"or a restart may bring back the previous build.")
		}
	}()
	return func() {
		signal.Stop(interrupts)
		close(interrupts)
		<-done
	}
}

func (a *app) reload(found datadir.Found, path string, r reloadRequest, out io.Writer) error {
	if r.Undo {
		return a.requestUndo(found, r, out)
	}
	if err := checkUnitReload(found, path); err != nil {
		return err
	}
	file, size, err := openExecutable(path)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	r.Size = size
	if err := requestReload(found.Dir, r, file, out); err != nil {
		if !sameContents(found.State.Program, found.Dir.Path(currentLink, binDir, found.State.Game)) {
			err = fmt.Errorf("%w\nreplace %s before the server restarts: it is not the running build", err, found.State.Program)
		}
		return err
	}
	if r.DryRun {
		return nil
	}
	return a.keepForRestart(found, file, out)
}

// checkUnitReload keeps systemctl reload from deploying a build that was rolled back, because a certificate's renewal runs
// it too. The units of all releases are recognized by running the server's own copy of the current build.
func checkUnitReload(found datadir.Found, path string) error {
	bs := builds{dir: found.Dir, name: found.State.Game}
	if _, byUnit := bs.running(); !byUnit || !bs.isBarred(idOf(path)) {
		return nil
	}
	return fmt.Errorf("%s was rolled back, so it is not deployed: replace it or, to deploy it again, run that file's rollout command", path)
}

// keepForRestart makes the next start of an installed server run the executable that it has just accepted.
func (a *app) keepForRestart(found datadir.Found, accepted *os.File, out io.Writer) error {
	started := found.State.Program
	if sameContents(started, fmt.Sprintf("/proc/self/fd/%d", accepted.Fd())) {
		return nil
	}
	// The server's user writes the state, so it must not choose which file root overwrites.
	if started != (service{name: a.name}).program() {
		return adviseReplacing(found, out)
	}
	// For requestUndo. Without the link, that tells the user to replace the file.
	_ = os.Remove(replacedProgram(started))
	_ = os.Link(started, replacedProgram(started))
	_, err := accepted.Seek(0, io.SeekStart)
	if err == nil {
		err = atomicfile.Copy(started, atomicfile.Options{Mode: 0o755}, accepted)
	}
	if err != nil {
		return errors.Join(errors.New("the build is running, but a restart of the server would bring back the previous one"), err)
	}
	return nil
}
