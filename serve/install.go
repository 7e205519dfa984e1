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

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/atomicfile"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/backup/bucket"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
	"github.com/limpet-games/limpet/internal/program/cli"
)

const aboutInstall = "Installs this executable as a systemd service that runs limpet serve with these settings, " +
	"as an unprivileged user, and starts it. Run it again to change a setting: it keeps the others, prints what changes, and " +
	"restarts the service. It rejects a build other than the one that the server runs: use limpet rollout for that. " +
	"With --redis it moves the rooms of the embedded store there. With --join it installs a room host or a gateway of a " +
	"cluster, or both, in place of serve."

func (a *app) runInstall(ctx context.Context, args []string, std cli.Streams) int {
	s, err := newSettings("install", aboutInstall)
	if err != nil {
		return std.Status("install", err)
	}
	k, err := newKeeper(a.name, std.Err)
	if err != nil {
		return std.Status("install", err)
	}
	cleanUp, err := k.importFile(a.name, args)
	defer func() { std.Status("install", cleanUp()) }() // only a warning
	if err != nil {
		return s.flags.Bad(err)
	}
	if err := errors.Join(k.setDefaults(s, args), s.inherit(a, args)); err != nil {
		return std.Status("install", err)
	}
	var dryRun, printSettings bool
	var r reloadRequest
	var m membership
	k.register(s.flags)
	m.register(s.flags)
	s.flags.Bool(&r.Force, "force", "proceed even if this is not the server's build, stored rooms do not load or lose data, or the bucket fails")
	cli.AcceptFlag(s.flags, &r.Accept)
	s.flags.Bool(&dryRun, "dry-run", "print what would change, the unit and the other files, and change nothing")
	s.flags.Bool(&printSettings, "print-settings", "print the settings and secrets that the machines of this cluster share, "+
		"for --settings-file, and change nothing")
	s.flags.String(new(string), "settings-file", "", "FILE", "join the cluster whose --print-settings has written FILE, or update its settings here")
	if status, ok := s.parse(args, std); !ok {
		return status
	}
	if printSettings {
		return std.Status("install", k.printSettings(a.name, std.Out, std.Err))
	}
	v, err := planService(a.name, s, &m, k)
	if err == nil {
		err = s.questionInstall(v.data, k, r.Force)
	}
	if err != nil {
		return s.flags.Bad(err)
	}
	notes := std.Out
	if dryRun { // whose output is the files
		notes = std.Err
	}
	if err := k.describe(v, s, func(text string) { _, _ = fmt.Fprintln(notes, text) }); err != nil {
		return std.Status("install", err)
	}
	check := exec.CommandContext(ctx, self, "gatewayd", "describe")
	check.Env, check.Stderr = append(s.gatewayEnv(v.data), setting("pages", "")), std.Err // there may be no pages yet
	if check.Run() != nil {
		return flags.ExitUsage
	}
	if !dryRun {
		return std.Status("install", cli.AdviseAccept(v.install(ctx, s, &m, r, std.Out), asTyped("install", args)...))
	}
	err = v.checkBuild(ctx, s, r, std.Err)
	std.Status("install", cli.AdviseAccept(err, asTyped("install", args)...)) // only a warning
	for _, f := range v.files() {
		_, _ = fmt.Fprintf(std.Out, "==> %s <==\n%s\n", f.path, maskBucket(f.text))
	}
	return 0
}

// planService returns the service that parsed settings ask for.
func planService(game string, s *settings, m *membership, k *keeper) (service, error) {
	v, err := newService(game, s)
	if err := errors.Join(err, m.resolve(s)); err != nil {
		return v, err
	}
	if m.joins() {
		v.nodes = m.plan(v, s)
	}
	k.keepOthers(&v)
	v.lastData = datadir.Dir(k.installed.get("data"))
	if k.imported != nil {
		err = errors.Join(k.imported.checkRedis(s), k.imported.adopt(&v))
	} else if m.keyFile != "" && k.installed.variables == nil {
		v.notes = append(v.notes, "warning: this machine gets only the cluster's secret: for the game's variables, the alerts and "+
			"the backups, use --settings-file in place of --cluster-key-file")
	}
	if err != nil {
		return v, err
	}
	err = v.repairGameEnv(v.gameEnv())
	return v, err
}

// certificateWait is how long install waits for the first certificate.
const certificateWait = time.Minute

func (v service) install(ctx context.Context, s *settings, m *membership, r reloadRequest, out io.Writer) error {
	secret, mv, err := v.prepare(ctx, s, m, r, out)
	if err != nil {
		return err
	}
	if v.backupKey == nil { // otherwise it is the cluster's
		if v.givenKey, err = s.chooseBackupKey(ctx, v.name, v.data); err != nil {
			return err
		}
	}
	isNewMachine := absent(v.data.Path(datadir.ClusterKey))
	isNewHost := m.joins() && s.redis != "" && !slices.Contains(v.installed(), v.nodeUnit(hostRole))
	if err := mv.run(ctx, v, out); err != nil {
		return err
	}
	say := lines(func(text string) { _, _ = fmt.Fprintln(out, text) })
	if err := mv.passBackups(v); err != nil {
		say.printf("warning: the hosts first watch the bucket, so backups pause for two minutes: %v", err)
	}
	if err := v.replaceUnits(ctx, s, secret, say); err != nil && isNewMachine && secret != nil { // the store refuses a wrong secret
		return errors.Join(err, v.leave(ctx), errors.New("the units are removed again: check that the secret is the cluster's"))
	} else if err != nil {
		return err
	}
	state, err := v.data.ReadState()
	if err != nil {
		return err
	}
	if m.joins() {
		if err := m.awaitCluster(ctx, v, out); err != nil && isNewMachine {
			return errors.Join(err, v.leave(ctx), errors.New("the units are removed again"))
		} else if err != nil {
			return fmt.Errorf("the service keeps trying: %w", err)
		}
		state.URL = s.url()
	}
	for _, ops := range state.OpsURLs() {
		if err := awaitReady(ctx, ops, certificateWait); err != nil {
			return fmt.Errorf("the service is not ready, and keeps trying: %w", err)
		}
	}
	if isNewHost {
		v.takeShare(ctx, say)
	}
	if !m.joins() || s.hasGateway() {
		say(serving(state, s))
	}
	if s.backupTo != "" && offsite.KeyUnsaved(v.data) {
		say(saveKeyAdvice("sudo " + v.name))
	}
	return nil
}

// prepare makes all the checks that need no stop. secret is as from membership.secret.
func (v service) prepare(ctx context.Context, s *settings, m *membership, r reloadRequest, out io.Writer) (secret []byte, mv move, err error) {
	if err = v.check(s); err == nil && m.joins() {
		secret, err = m.secret(v.data, r.Force)
	}
	if err == nil && !m.joins() { // serve would refuse it
		_, err = s.checkVolume(v.data, zerolog.Nop())
	}
	if err == nil {
		mv, err = v.planMove(ctx, s, m)
	}
	if err == nil {
		err = m.checkBackups(ctx, v, s)
	}
	if err == nil && !r.Force {
		err = tryBucket(ctx, s.backupTo, v.data)
	}
	if err == nil {
		err = v.checkBuild(ctx, s, r, out)
	}
	return secret, mv, err
}

// replaceUnits writes and starts the units of v, and removes the game's others.
func (v service) replaceUnits(ctx context.Context, s *settings, secret []byte, say lines) (err error) {
	for _, unit := range v.installed() {
		if !slices.Contains(v.units(), unit) {
			err = errors.Join(err, v.remove(ctx, unit))
		} else if v.nodes != nil {
			err = errors.Join(err, systemctl(ctx, "stop", unit))
		}
	}
	if err != nil {
		return err
	}
	if err := errors.Join(v.write(ctx, s, secret), systemctl(ctx, "daemon-reload")); err != nil {
		return err
	}
	log := "sudo journalctl -u " + strings.ReplaceAll(strings.Join(v.units(), " -u "), ".service", "")
	for _, unit := range v.units() {
		if err := errors.Join(systemctl(ctx, "enable", unit), systemctl(ctx, "restart", unit)); err != nil {
			return fmt.Errorf("%w\nthe log has the reason: %s", err, log)
		}
	}
	say.printf("installed %s and started %s; log: %s", v.program(), strings.Join(v.units(), " and "), log)
	return nil
}

func systemctl(ctx context.Context, args ...string) error {
	if _, err := output(exec.CommandContext(ctx, "systemctl", args...)); err != nil {
		return fmt.Errorf("systemctl %s: %w", strings.Join(args, " "), err)
	}
	return nil
}

// installed returns the game's units that install has written, in the order in which they stop.
func (v service) installed() (units []string) {
	for _, unit := range []string{v.unit(), v.nodeUnit(gatewayRole), v.nodeUnit(hostRole)} {
		// The unit of a game named NAME-host has another user.
		if text, _ := os.ReadFile(filepath.Join(unitDir, unit)); bytes.HasPrefix(text, []byte(generated)) && bytes.Contains(text, []byte("\nUser="+v.user()+"\n")) {
			units = append(units, unit)
		}
	}
	return units
}

// remove stops a unit and deletes it.
func (v service) remove(ctx context.Context, unit string) error {
	if err := systemctl(ctx, "disable", "--now", unit); err != nil {
		return err
	}
	return os.Remove(filepath.Join(unitDir, unit))
}

// check returns an error if the service could not start, or would replace something else.
func (v service) check(s *settings) error {
	if os.Geteuid() != 0 {
		return errors.New("this needs root: use sudo")
	}
	if absent("/run/systemd/system") {
		return errors.New("systemd is not running on this machine: run limpet serve under another supervisor")
	}
	installed := v.installed()
	var taken, addrs []string
	for _, unit := range v.units() {
		if !slices.Contains(installed, unit) {
			taken = append(taken, filepath.Join(unitDir, unit), "/lib/systemd/system/"+unit, "/usr/lib/systemd/system/"+unit)
		}
	}
	if installed == nil {
		taken = append(taken, "/bin/"+v.name, "/sbin/"+v.name, "/usr/bin/"+v.name, "/usr/sbin/"+v.name, v.program())
	}
	for _, path := range taken {
		if !absent(path) && !sameContents(path, self) {
			return fmt.Errorf("%s exists and is not this game's: remove it, or give the game another name", path)
		}
	}
	if installed != nil && hidesOriginal(v.name, v.data) {
		return fmt.Errorf("%s is a copy, and would replace the service of this machine: run it with limpet serve, or on another machine", v.data)
	}
	running, _ := datadir.Find(v.name, "")
	if running.Running && (running.State.Program != v.program() || installed == nil) {
		return fmt.Errorf("limpet serve is running (pid %d): stop it first", running.State.PID)
	}
	if !running.Running && !slices.Contains(installed, v.nodeUnit(gatewayRole)) && (v.nodes == nil || s.hasGateway()) {
		addrs = s.publicAddrs()
	}
	for _, n := range v.nodes {
		if !slices.Contains(installed, v.nodeUnit(n.role)) {
			addrs = append(addrs, n.Gossip, n.Link)
		}
	}
	return checkPorts(addrs)
}

// write installs the executable and the files, and creates the user and the data directory.
func (v service) write(ctx context.Context, s *settings, secret []byte) error {
	if err := os.MkdirAll(string(v.data), 0o700); err != nil {
		return err
	}
	if err := initData(v.data); err != nil {
		return err
	}
	hasNewKey := v.givenKey != (remote.Key{})
	if hasNewKey {
		if err := offsite.AdoptKey(v.data, v.givenKey); err != nil {
			return err
		}
	}
	if v.nodes != nil {
		if err := v.writeNodeData(s, secret); err != nil {
			return err
		}
	} else if err := v.acceptBuild(); err != nil {
		return err
	}
	for _, f := range append(v.files(), v.adopted...) {
		if err := installFile(f.path, strings.NewReader(f.text), f.mode); err != nil {
			return err
		}
	}
	if v.inherited { // the unit has these settings now
		if err := errors.Join(os.Remove(v.data.Path(offsite.SettingsFile)), os.RemoveAll(filepath.Join(v.config(), datadir.RestoredSettings))); err != nil {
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
	if err := v.shareImported(ctx); err != nil {
		return fmt.Errorf("let user %s read the imported files: %w", v.user(), err)
	}
	system := datadir.System(v.name)
	if v.data != system || v.nodes != nil || hasNewKey { // otherwise systemd does it
		if _, err := output(exec.CommandContext(ctx, "chown", "-R", v.user()+":", string(v.data)+"/")); err != nil {
			return fmt.Errorf("give %s to user %s: %w", v.data, v.user(), err)
		}
	}
	if v.backupDir != "" {
		if err := v.giveBackupDir(ctx); err != nil {
			return err
		}
	}
	return v.data.Announce(system)
}

// giveBackupDir creates the directory of the remote backups, and gives it to the service's user if it has nothing else.
func (v service) giveBackupDir(ctx context.Context) error {
	if err := os.MkdirAll(v.backupDir, 0o755); err != nil {
		return err
	}
	entries, err := os.ReadDir(v.backupDir)
	if err != nil {
		return err
	}
	backups, err := remote.List(ctx, bucket.Dir(v.backupDir))
	if err != nil {
		return err
	}
	onlyBackups := len(backups) > 0 && len(entries) <= remote.Folders
	if len(entries) == 0 || onlyBackups {
		// Network file systems may reject this, and yet let the user write. Otherwise the server reports the failure.
		_ = exec.CommandContext(ctx, "chown", "-R", v.user()+":", v.backupDir+"/").Run()
	}
	return nil
}

// installFile replaces a file. A new parent directory is open to all users, whatever the umask.
func installFile(path string, r io.Reader, mode os.FileMode) error {
	if dir := filepath.Dir(path); absent(dir) {
		if err := errors.Join(os.MkdirAll(dir, 0o755), os.Chmod(dir, 0o755)); err != nil {
			return err
		}
	}
	return atomicfile.Copy(path, atomicfile.Options{Mode: mode}, r)
}
