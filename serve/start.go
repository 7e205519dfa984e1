package serve

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/node/supervisor"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
	"github.com/limpet-games/limpet/internal/program/cli"
	"github.com/limpet-games/limpet/snapshot/handover"
)

func (a *app) runServe(ctx context.Context, args []string, std cli.Streams) int {
	s, err := newSettings("serve", "Runs the game on this machine: a gateway, which serves the page and gets its certificate, and "+
		"room hosts. Restarts them if they crash or hang. SIGHUP rolls out the executable that is now at this path, like limpet rollout. "+
		"If this is another build than the last, it is rehearsed first, and the last one keeps running if stored rooms would break or lose data. "+
		"The variables LIMPET_CLUSTER_KEY and LIMPET_OPS_TOKENS can hold the cluster secret, and tokens as ROLE TOKEN NAME, separated by commas.")
	if err == nil {
		err = s.inherit(a, args)
	}
	if err != nil {
		a.reportFailedStart(ctx, args, err, std.Err)
		return std.Status("serve", err)
	}
	s.flags.String(&s.acceptBuild, "accept-build", "", "ID", "start this build even if stored rooms do not load or lose data; a start "+
		"that rejects a build names its ID")
	s.flags.Bool(&s.trial, "trial", "start although the next deploy or reboot discards the data directory, or the game has its data in another")
	s.hosting = a.hosting()
	if status, ok := a.parseServe(s, args, std); !ok {
		if status != 0 {
			a.reportFailedStart(ctx, args, errInvalidSetting, std.Err)
		}
		return status
	}
	outliveLogReader()
	err = a.serve(ctx, s, std)
	status := std.Status("serve", err)
	if err != nil && !s.hasStarted {
		a.reportFailedStart(ctx, args, err, std.Err)
	}
	if failed, ok := errors.AsType[*supervisor.StartError](err); ok && failed.Settings {
		return flags.ExitUsage
	}
	return status
}

// parseServe is like settings.parse, and also questions the settings.
func (a *app) parseServe(s *settings, args []string, std cli.Streams) (status int, ok bool) {
	if status, ok := s.parse(args, std); !ok {
		return status, false
	}
	dir, err := a.dataDir(s.data)
	if err != nil {
		return std.Status("serve", err), false
	}
	if err := s.questionStart(dir); err != nil {
		return s.flags.Bad(err), false
	}
	return 0, true
}

// serve runs twice. The first time, it copies the executable to the data directory and executes the copy.
func (a *app) serve(ctx context.Context, s *settings, std cli.Streams) error {
	dir, err := a.dataDir(s.data)
	if err != nil {
		return err
	}
	log := s.log.New(std.Err, "serve", a.name)
	if err := s.checkChoice(ctx, a.name, dir); err != nil {
		return err
	}
	if s.hosting.container {
		awaitPredecessor(ctx, dir, log)
	}
	lock, err := lockData(dir)
	if err != nil {
		return err
	}
	defer func() { _ = lock.Close() }()
	if err := errors.Join(initData(dir), a.checkOwner(dir), s.checkStore(dir)); err != nil {
		return err
	}
	dataTemporary, err := s.checkVolume(dir, log)
	if err != nil {
		return err
	}
	reserve := dir.Path(reserveFile)
	if spent, err := spendReserve(reserve, handover.Free(string(dir))); spent || err != nil {
		log.Warn().Err(err).Msg("the disk is full, so the server starts on its reserve: free some space soon")
	}
	bs := builds{dir: dir, name: a.name}
	st := starter{settings: s, builds: bs, log: log}
	own, copied := bs.running()
	if !copied {
		if err := errors.Join(checkPorts(s.publicAddrs()), s.checkDestination(ctx, dir)); err != nil {
			return err
		}
		if err := st.avoidRejected(ctx); err != nil {
			return err
		}
		return executeCopy(ctx, bs, a.game.Pages)
	}
	if s.inherited {
		log.Info().Str("file", dir.Path(offsite.SettingsFile)).Msg("settings default to those of the restored backup")
	}
	if err := s.takeBackupKey(ctx, a.name, dir); err != nil {
		return err
	}
	if err := s.prepareSecrets(dir, log); err != nil {
		return err
	}
	current, notDeployed, err := st.deploy(ctx, own)
	if err != nil {
		return err
	}
	last, _ := dir.ReadState() // there is none at first
	s.chooseHosts(daemon.Cores(), last.Nodes)
	if err := fillReserve(reserve, handover.Free(string(dir))); err != nil {
		log.Warn().Err(err).Msg("cannot reserve space for a start on a full disk")
	}
	srv, err := newServer(a, s, bs, own, current, std.Err)
	if err != nil {
		return err
	}
	if notDeployed != "" {
		log.Warn().Msg(notDeployed)
		srv.notDeployed.Store(&notDeployed)
	}
	if dataTemporary != "" {
		log.Warn().Msg(dataTemporary)
		srv.dataTemporary = dataTemporary
	}
	srv.recordBuilds(current.id == own.id)
	return srv.run(ctx)
}

// dataDir returns the absolute path of --data, or the default.
func (a *app) dataDir(data string) (datadir.Dir, error) {
	if data == "" {
		return datadir.Default(a.name)
	}
	abs, err := filepath.Abs(data)
	return datadir.Dir(abs), err
}

func lockData(dir datadir.Dir) (*os.File, error) {
	lock, err := supervisor.Lock(string(dir))
	if errors.Is(err, supervisor.ErrLocked) {
		user := "another process"
		if state, err := dir.ReadState(); err == nil && dir.Running() {
			user = fmt.Sprintf("limpet serve (pid %d)", state.PID)
		}
		return nil, fmt.Errorf("data directory %s is in use by %s: stop that first, or choose another with --data", dir, user)
	}
	if err != nil {
		return nil, fmt.Errorf("data directory %s: %w", dir, adviseOnVolume(err))
	}
	return lock, nil
}

// checkOwner rejects another user's directory. Root must not run what that user can replace, nor leave files that the
// user cannot write.
func (a *app) checkOwner(dir datadir.Dir) error {
	if info, err := os.Stat(dir.Path(datadir.Secrets)); err == nil {
		if uid, _ := owner(info); uid != os.Geteuid() {
			return fmt.Errorf("data directory %s belongs to user %d: run as that user or, after limpet install, with systemctl start %s",
				dir, uid, a.name)
		}
	}
	return nil
}

// initData makes a directory private at its first use. It rejects one with other files, which serve might overwrite.
func initData(dir datadir.Dir) error {
	if !absent(dir.Path(datadir.ClusterKey)) || (!absent(dir.Path(buildsDir)) || !absent(dir.Path(datadir.StateFile))) && !absent(dir.Path(datadir.Secrets)) {
		return nil
	}
	if state, err := os.Stat(dir.Path(datadir.StateFile)); err == nil { // a server has lost its secrets
		uid, gid := owner(state)
		if err := os.Mkdir(dir.Path(datadir.Secrets), 0o700); err != nil || uid == os.Geteuid() {
			return err
		}
		return os.Lchown(dir.Path(datadir.Secrets), uid, gid)
	}
	entries, err := os.ReadDir(string(dir))
	if err != nil {
		return err
	}
	for _, e := range entries {
		if !slices.Contains([]string{"lock", "lost+found", datadir.Restoring, datadir.RestoreFailed, acceptedLink, startFailedFile, keepRoomsFile, datadir.Store, datadir.Secrets, datadir.Certificates, datadir.Backups}, e.Name()) {
			return fmt.Errorf("data directory %s holds other files, such as %q: choose a new or empty one", dir, e.Name())
		}
	}
	// A container's volume may belong to another user. The entries are private in any case.
	if err := os.Chmod(string(dir), 0o700); err != nil && !errors.Is(err, fs.ErrPermission) {
		return err
	}
	return errors.Join(os.MkdirAll(dir.Path(datadir.Secrets), 0o700), os.MkdirAll(dir.Path(datadir.Store), 0o700))
}

// checkPorts explains why the gateway could not listen.
func checkPorts(addrs []string) error {
	for _, addr := range addrs {
		ln, err := net.Listen("tcp", addr)
		switch {
		case errors.Is(err, fs.ErrPermission):
			return fmt.Errorf("cannot listen on %s without privileges: use sudo, or limpet install", addr)
		case errors.Is(err, syscall.EADDRINUSE):
			if strings.HasSuffix(addr, ":80") || strings.HasSuffix(addr, ":443") {
				return fmt.Errorf("%s is in use: stop the other server, or run behind it without --domain, or set --listen and "+
					"--listen-http", addr)
			}
			return fmt.Errorf("%s is in use: stop the other server, or choose another address, as with --listen", addr)
		case err != nil:
			return err
		}
		_ = ln.Close()
	}
	return nil
}

// executeCopy returns only on failure.
func executeCopy(ctx context.Context, bs builds, pages fs.FS) error {
	b, ok := bs.stored()
	if !ok || !bs.hasPages(b, pages) {
		executable, err := os.Open(self)
		if err != nil {
			return err
		}
		defer func() { _ = executable.Close() }()
		b, err = bs.add(ctx, executable)
		if last := bs.dir.Path(currentLink, binDir, bs.name); errors.Is(err, syscall.ENOSPC) && !absent(last) {
			err = fmt.Errorf("%w\nfree some space, or start the build that ran last, which needs no copy: %s", err, last)
		}
		if err != nil {
			return err
		}
	}
	return fmt.Errorf("run %s: %w", b.program, execute(b.program))
}

// ensureSecrets generates the secrets that are missing. Loopback is no protection, because other users can reach it.
func ensureSecrets(dir datadir.Dir) error {
	if err := supervisor.EnsureSecret(dir.Path(datadir.ClusterKey)); err != nil || !absent(dir.Path(datadir.OpsTokens)) {
		return err
	}
	return supervisor.WriteFile(dir.Path(datadir.OpsTokens),
		fmt.Appendf(nil, "destroy %s operator\nread %s monitoring\nbackend %s backend\n", rand.Text(), rand.Text(), rand.Text()))
}
