package serve

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/node/supervisor"
	"github.com/limpet-games/limpet/snapshot/redisstore"
)

// This file adapts serve to containers, and to the platforms that run them.

// hosting is what the surroundings say about the address for players. It is zero for install and for its service, where PORT may
// belong to the game.
type hosting struct {
	port      string
	container bool
}

func (a *app) hosting() hosting {
	if os.Getenv("INVOCATION_ID") != "" && os.Args[0] == (service{name: a.name}).program() { // systemd sets that variable
		return hosting{}
	}
	return hosting{port: flags.Trim(os.Getenv("PORT")), container: inContainer()}
}

// chooseListen sets the default of --listen, and decides whether players may arrive without TLS.
func (s *settings) chooseListen() error {
	s.noTLS = s.given("insecure-no-tls") == "true"
	switch p := s.hosting; {
	case s.secure():
		s.listen = cmp.Or(s.listen, ":443")
		s.noTLS = s.noTLS && !p.container // the image's default command has the flag
	case s.listen != "":
	case p.port != "":
		if n, err := strconv.ParseUint(p.port, 10, 16); err != nil || n == 0 {
			return fmt.Errorf("PORT %q: want a number from 1 to 65535, or set --listen", p.port)
		}
		s.listen = ":" + p.port
		s.noTLS = s.given("insecure-no-tls") != "false" // the platform's proxy ends TLS
	case p.container && s.noTLS:
		s.listen = ":8080"
	default:
		s.listen = "127.0.0.1:8080"
	}
	return nil
}

// predecessorWait outlasts the time that the manual gives a container to stop.
const predecessorWait = 3 * time.Minute

// awaitPredecessor waits for a while if another server has the data directory. Some platforms stop the old container only
// after they have started the new one.
func awaitPredecessor(ctx context.Context, dir datadir.Dir, log zerolog.Logger) {
	isLocked := func() bool {
		lock, err := supervisor.Lock(string(dir))
		if err == nil {
			_ = lock.Close()
		}
		return errors.Is(err, supervisor.ErrLocked) // lockData reports other errors
	}
	if !isLocked() {
		return
	}
	log.Warn().Str("data", string(dir)).Msg("the data directory is in use, so this server waits for the other one to stop: " +
		"if your platform waits for a health check first, turn its overlapping deploys off")
	ctx, cancel := context.WithTimeout(ctx, predecessorWait)
	defer cancel()
	for retry.Sleep(ctx, readyPoll) {
		if !isLocked() {
			return
		}
	}
}

// adviseOnVolume adds the remedy to the error of a data directory that cannot be written.
func adviseOnVolume(err error) error {
	switch {
	case errors.Is(err, syscall.EROFS):
		return fmt.Errorf("%w: mount a writable volume there, or choose another directory with --data", err)
	case errors.Is(err, fs.ErrPermission) && inContainer():
		return fmt.Errorf("%w: give the volume to the container's user with chown -R %d:%d, or run the container as the volume's owner "+
			"(docker run --user, fsGroup on Kubernetes, RAILWAY_RUN_UID=0 on Railway)", err, os.Geteuid(), os.Getegid())
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("%w: user %d cannot write there; run as its owner, change that with chown, or choose another with --data", err, os.Geteuid())
	}
	return err
}

// temporaryStorage describes where a directory is if the next deploy or reboot discards it, and otherwise returns "".
var temporaryStorage = whyTemporary

// checkVolume returns what will be lost with the container or in a reboot, if anything. It fails for a new server whose players would
// lose that for good. A server that has run in the directory before starts, because a refusal would save nothing.
func (s *settings) checkVolume(dir datadir.Dir, log zerolog.Logger) (problem string, err error) {
	needsNoVolume := s.redis != "" && hasGivenClusterKey(dir)
	if needsNoVolume {
		return "", nil
	}
	storage, err := s.storageOf(string(dir))
	if err != nil {
		log.Warn().Err(err).Msg("cannot tell whether the data directory is on a lasting disk")
	}
	if storage == "" {
		return "", nil
	}
	loss, remedy := "all rooms", "set --backup-to to a bucket and --backup-key to a key that you keep"
	if s.redis != "" {
		loss, remedy = "the cluster secret, and with it all seats", "set "+flags.ClusterKeyVariable
	}
	event, remedy := "deploy", "mount a named volume there or above it, or "+remedy
	if !s.hosting.container {
		event, remedy = "reboot", "choose a directory on a disk with --data"
	}
	problem = fmt.Sprintf("%s is on %s, so the next %s loses %s", dir, storage, event, loss)
	last, err := dir.ReadState()
	hasRun := err == nil && !last.Unused
	switch {
	case s.hosting.container && s.backupsOutliveContainer():
		return problem + " until you restore a remote backup", nil
	case s.trial, s.testCopy, hasRun:
		return problem, nil
	}
	return "", fmt.Errorf("%s\n%s; if this is only a trial, run serve with --trial or %s", problem, remedy, setting("trial", "true"))
}

// backupsOutliveContainer reports whether there are remote backups, in a bucket or on a volume.
func (s *settings) backupsOutliveContainer() bool {
	if !s.backupTo.IsDir() {
		return s.backupTo != ""
	}
	storage, err := s.storageOf(string(s.backupTo))
	return err == nil && storage == ""
}

// storageOf is temporaryStorage for a directory that may be created later.
func (s *settings) storageOf(dir string) (string, error) {
	for absent(dir) {
		dir = filepath.Dir(dir)
	}
	return temporaryStorage(dir, s.hosting.container)
}

func (srv *server) addRivalWatch(parts *daemon.Parts) {
	if srv.state.Redis {
		redisstore.LogClient(zerolog.Nop()) // the hosts report on Redis
		parts.Add("other servers", srv.watchRivals)
	}
}

// watchRivals looks for other servers on this one's Redis until ctx is done.
func (srv *server) watchRivals(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return nil
	case <-srv.started:
	}
	store, err := srv.settings.openRedis()
	if err != nil {
		return err
	}
	srv.rivals.Run(ctx, store, fmt.Sprintf("%s on %s, pid %d (%.6s)", srv.app.name, flags.HostName(), os.Getpid(), rand.Text()), srv.log)
	return store.Shut()
}
