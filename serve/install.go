package serve

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/cli"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/supervisor/datadir"
)

func (a *app) runInstall(ctx context.Context, args []string, std cli.Streams) int {
	s, err := newSettings("install", "Installs this executable as a systemd service that runs limpet serve with these settings, "+
		"as an unprivileged user, and starts it. Run it again to change the settings, which restarts the service. "+
		"It rejects a build other than the one that the server runs: use limpet reload for that.")
	if err != nil {
		return std.Status("install", err)
	}
	var dryRun, force bool
	s.flags.Bool(&force, "force", "proceed even if this is not the server's build, or stored rooms do not load or lose data")
	s.flags.Bool(&dryRun, "dry-run", "print the unit and the other files, and change nothing")
	if status, ok := s.parse(args, std); !ok {
		return status
	}
	v, err := newService(a.name, s)
	if err != nil {
		return s.flags.Bad(err)
	}
	// They would turn the unit's other commands into dry runs, or force them.
	v.settings = slices.DeleteFunc(v.settings, func(s string) bool {
		return strings.HasPrefix(s, setting("dry-run", "")) || strings.HasPrefix(s, setting("force", ""))
	})
	check := exec.CommandContext(ctx, self, "gatewayd", "describe")
	check.Env, check.Stderr = append(s.gatewayEnv(v.data), setting("pages", "")), std.Err // there may be no pages yet
	if check.Run() != nil {
		return flags.ExitUsage
	}
	if !dryRun {
		return std.Status("install", a.install(ctx, v, s, force, std))
	}
	if !force {
		std.Status("install", v.checkBuild(ctx, s, std.Err)) // only a warning: the files are the same
	}
	for _, f := range v.files() {
		_, _ = fmt.Fprintf(std.Out, "==> %s <==\n%s\n", f.path, f.text)
	}
	return 0
}

// certificateWait is how long install waits for the first certificate.
const certificateWait = time.Minute

func (a *app) install(ctx context.Context, v service, s *settings, force bool, std cli.Streams) error {
	if err := errors.Join(v.check(s), s.checkStore(v.data)); err != nil {
		return err
	}
	if !force {
		if err := v.checkBuild(ctx, s, std.Out); err != nil {
			return err
		}
	}
	if err := v.write(ctx); err != nil {
		return err
	}
	for _, args := range [][]string{{"daemon-reload"}, {"enable", v.unit()}, {"restart", v.unit()}} {
		if _, err := output(exec.CommandContext(ctx, "systemctl", args...)); err != nil {
			return fmt.Errorf("systemctl %s: %w\nthe log has the reason: sudo journalctl -u %s", args[0], err, v.name)
		}
	}
	state, err := v.data.ReadState()
	if err != nil {
		return err
	}
	say := lines(func(text string) { _, _ = fmt.Fprintln(std.Out, text) })
	say.printf("installed %s and started %s; log: sudo journalctl -u %s", v.program(), v.unit(), v.name)
	for _, ops := range state.OpsURLs() {
		if err := awaitReady(ctx, ops, certificateWait); err != nil {
			return fmt.Errorf("the service is not ready, and keeps trying: %w", err)
		}
	}
	say(serving(state, s))
	return nil
}

// check returns an error if the service could not start, or would replace something else.
func (v service) check(s *settings) error {
	if os.Geteuid() != 0 {
		return errors.New("this needs root: use sudo")
	}
	if absent("/run/systemd/system") {
		return errors.New("systemd is not running on this machine: run limpet serve under another supervisor")
	}
	installed, _ := os.ReadFile(filepath.Join(unitDir, v.unit())) // absent at first
	if !bytes.HasPrefix(installed, []byte(generated)) {
		taken := []string{
			filepath.Join(unitDir, v.unit()), "/lib/systemd/system/" + v.unit(), "/usr/lib/systemd/system/" + v.unit(),
			"/bin/" + v.name, "/sbin/" + v.name, "/usr/bin/" + v.name, "/usr/sbin/" + v.name, v.program(),
		}
		for _, path := range taken {
			if !absent(path) && !sameContents(path, self) {
				return fmt.Errorf("%s exists and is not this game's: remove it, or give the game another name", path)
			}
		}
	}
	running, _ := datadir.Find(v.name, "")
	switch {
	case !running.Running:
		return checkPorts(s.publicAddrs())
	case running.State.Program != v.program() || installed == nil:
		return fmt.Errorf("limpet serve is running (pid %d): stop it first", running.State.PID)
	}
	return nil
}

// write installs the executable and the files, and creates the user and the data directory.
func (v service) write(ctx context.Context) error {
	if err := os.MkdirAll(string(v.data), 0o700); err != nil {
		return err
	}
	if err := initData(v.data); err != nil {
		return err
	}
	for _, f := range v.files() {
		if err := installFile(f.path, strings.NewReader(f.text), f.mode); err != nil {
			return err
		}
	}
	executable, err := os.Open(self)
	if err != nil {
		return err
	}
	defer func() { _ = executable.Close() }()
	if !sameContents(v.program(), self) { // the disk may be too full for a second copy
		if err := installFile(v.program(), executable, 0o755); err != nil {
			return err
		}
	}
	if _, err := output(exec.CommandContext(ctx, "systemd-sysusers", v.userFile())); err != nil {
		return fmt.Errorf("create user %s: %w", v.user(), err)
	}
	system := datadir.System(v.name)
	if v.data != system { // otherwise systemd does it
		if _, err := output(exec.CommandContext(ctx, "chown", "-R", v.user()+":", string(v.data)+"/")); err != nil {
			return fmt.Errorf("give %s to user %s: %w", v.data, v.user(), err)
		}
	}
	return v.data.Announce(system)
}

// installFile replaces a file. A new parent directory is open to all users, whatever the umask.
func installFile(path string, r io.Reader, mode os.FileMode) error {
	if dir := filepath.Dir(path); absent(dir) {
		if err := errors.Join(os.MkdirAll(dir, 0o755), os.Chmod(dir, 0o755)); err != nil {
			return err
		}
	}
	return replaceFile(path, r, mode)
}
