package serve

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/limpet-games/limpet/internal/cli"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/rollout"
	"github.com/limpet-games/limpet/internal/supervisor/datadir"
	"github.com/limpet-games/limpet/internal/sys/atomicfile"
)

const dataHelp = "data directory of limpet serve; found automatically"

func (a *app) runReload(_ context.Context, args []string, std cli.Streams) int {
	f := flags.New("limpet reload", "Rolls out this executable, or FILE, to the running limpet serve. Players stay connected. "+
		"Exits with status 1 if the build cannot load the stored rooms, or fails or runs worse on a host; the previous build then keeps running.")
	f.Operands("[FILE]", 0, 1)
	var data string
	var r reloadRequest
	f.String(&data, "data", "", "DIR", dataHelp)
	f.Bool(&r.Force, "force", "proceed even if stored rooms do not load or lose data, kinds are dropped or rollback is impossible")
	f.Bool(&r.Undo, "undo", "return to the build from before the last reload")
	f.Duration(&r.WatchFor, "watch-for", rollout.DefaultWatch, time.Millisecond, time.Hour, "time to monitor each host before continuing")
	cli.CanaryFlag(f, &r.Canary)
	cli.AcceptFlag(f, &r.Accept)
	f.Int(&r.Tolerate, "tolerate", 0, 0, 1_000_000, "rooms per host that may fail or lose state before halting")
	if status, ok := std.Parse(f, args); !ok {
		return status
	}
	if r.Undo && len(f.Args()) > 0 {
		return f.Bad(errors.New("--undo takes no file"))
	}
	var err error
	if r.Canary, r.ShortWhenQuiet, err = cli.CanaryTime(f, r.Canary, r.WatchFor); err != nil {
		return f.Bad(err)
	}
	signal.Ignore(syscall.SIGHUP, syscall.SIGPIPE) // finish, even if the SSH session ends
	defer outlastInterrupt(std.Err)()
	err = a.reload(data, append(f.Args(), self)[0], r, std.Advice())
	return std.Status("reload", cli.AdviseAccept(err, asTyped("reload", args)...))
}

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

func (a *app) reload(data, path string, r reloadRequest, out io.Writer) error {
	found, err := a.find(data)
	if err != nil {
		return err
	}
	if found.State.Joined {
		return fmt.Errorf("this machine belongs to a cluster: copy the build to %s on every machine, and run limpet rollout", found.State.Program)
	}
	if !found.Running {
		return fmt.Errorf("limpet serve is not running in %s", found.Dir)
	}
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
	return a.keepForRestart(found, file, out)
}

// checkUnitReload keeps systemctl reload from deploying a build that was rolled back, because a certificate's renewal runs
// it too. The units of all releases are recognized by running the server's own copy of the current build.
func checkUnitReload(found datadir.Found, path string) error {
	bs := builds{dir: found.Dir, name: found.State.Game}
	if _, byUnit := bs.running(); !byUnit || !bs.isBarred(idOf(path)) {
		return nil
	}
	return fmt.Errorf("%s was rolled back, so it is not deployed: replace it or, to deploy it again, run that file's reload command", path)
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
