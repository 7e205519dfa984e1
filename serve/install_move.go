package serve

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/backup"
	"github.com/limpet-games/limpet/internal/ops/backup/hosted"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
	"github.com/limpet-games/limpet/internal/ops/backup/recovery"
	"github.com/limpet-games/limpet/internal/ops/health"
	"github.com/limpet-games/limpet/snapshot/redisstore"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
	"github.com/limpet-games/limpet/snapshot/storedump"
)

// A move takes the rooms from the installed service to the one that replaces it. Most installs have nothing to move:
// the same hosts start again on the same store.
type move struct {
	from     datadir.Found // the data directory that the machine has used last, if any
	settings *settings
	toRedis  bool // the embedded store must be copied
	// leaving are the hosts that will not start again as they were. A host that cannot save leaves its rooms in shared
	// memory, where only a host with its name, its address and its store finds them.
	leaving []string
}

// planMove returns an error if the service would start without the rooms that this machine has served so far.
func (v service) planMove(ctx context.Context, s *settings, m *membership) (mv move, err error) {
	mv.settings = s
	if mv.from, err = datadir.Find(v.name, string(v.lastData)); err != nil {
		return mv, err
	}
	if m.keyFile == "" { // otherwise the operator has named another world
		if err := s.checkOtherDirectory(mv.from, v.data); err != nil {
			return mv, err
		}
	}
	if onlyGateway := m.joins() && s.redis == ""; onlyGateway {
		err = checkNoRoomsLeft(v.data)
	} else if mv.toRedis, err = s.needsCopy(v.data); err == nil && !mv.toRedis {
		err = s.checkStore(v.data)
	}
	if err != nil {
		return mv, err
	}
	mv.leaving = v.leavingHosts(mv, s)
	return mv, errors.Join(mv.checkSaving(ctx), mv.checkSharedMemory())
}

func (v service) leavingHosts(mv move, s *settings) (names []string) {
	last := mv.from.State
	for i, n := range last.Nodes {
		isGateway := i == 0
		stays := v.nodes == nil && i <= s.hosts
		if last.Joined {
			isGateway = strings.HasSuffix(n.Runtime, "-"+gatewayRole)
			stays = slices.ContainsFunc(v.nodes, func(next clusterNode) bool { return next.Name == n.Name && next.Gossip == n.Gossip })
		}
		if !isGateway && (mv.toRedis || !stays) {
			names = append(names, n.Name)
		}
	}
	return names
}

const saveFirst = "Let them save first: repair the store or, if Redis has a new address or password, run install with only --redis. " +
	"Then repeat this command"

// checkSaving spares the players a stop that checkSharedMemory would have to take back.
func (mv move) checkSaving(ctx context.Context) error {
	if len(mv.leaving) == 0 {
		return nil
	}
	var running []string
	for _, n := range mv.from.State.Nodes {
		if mv.from.Running || (n.Runtime != "" && !absent(n.Runtime)) {
			running = append(running, "http://"+n.Ops)
		}
	}
	client, err := adminClient(mv.from.Dir, running)
	if err != nil || running == nil {
		return nil // checkSharedMemory decides after the stop
	}
	cluster, _ := admin.GetCluster.Call(ctx, client, api.ClusterRequest{Rooms: 1}) // as above, if nobody responds
	for _, host := range cluster.Hosts {
		cannotSave := host.Health != nil && slices.ContainsFunc(host.Health.Problems, isStoreOutage)
		if cannotSave && host.RoomCount > 0 && slices.Contains(mv.leaving, host.Name) {
			return fmt.Errorf("%s cannot save to its store, so the new hosts would rewind its rooms\n"+saveFirst, host.Name)
		}
	}
	return nil
}

func isStoreOutage(p api.Problem) bool {
	return slices.Contains([]string{health.NoLease.Code, health.StoreSilent.Code, health.StoreRefuses.Code, health.StoreFull.Code}, p.Code)
}

// checkSharedMemory returns an error if a leaving host has left rooms there.
func (mv move) checkSharedMemory() error {
	dir := valueOf(mv.settings.hostArgs, "shared-memory", "/dev/shm")
	var left []string
	for _, name := range mv.leaving {
		files, err := filepath.Glob(filepath.Join(dir, "limpet-"+name+"-"+strings.Repeat("[0-9a-f]", 16)))
		if err != nil {
			return err
		}
		for _, file := range files {
			if haveSameOwner(file, mv.from.Dir.Path(datadir.Secrets)) { // other games have hosts of these names too
				left = append(left, file)
			}
		}
	}
	if left == nil {
		return nil
	}
	return fmt.Errorf("the hosts could not save their rooms, and have left them in shared memory, where the new hosts would not look\n"+
		saveFirst+". To rewind the rooms instead, remove %s", strings.Join(left, " and "))
}

func haveSameOwner(a, b string) bool {
	first, firstErr := os.Lstat(a)
	second, secondErr := os.Lstat(b)
	if firstErr != nil || secondErr != nil {
		return false
	}
	firstUser, _ := owner(first)
	secondUser, _ := owner(second)
	return firstUser == secondUser
}

// run stops the installed units and moves the rooms, if there is anything to move. After a failure it starts the units
// again that were running, whose files and data are still unchanged.
func (mv move) run(ctx context.Context, v service, out io.Writer) (err error) {
	if !mv.toRedis && len(mv.leaving) == 0 {
		return nil
	}
	work, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM, syscall.SIGHUP) // the game must not stay down
	defer stop()
	var stopped []string
	for _, unit := range v.installed() {
		if systemctl(ctx, "is-active", unit) == nil {
			stopped = append(stopped, unit)
		}
		err = errors.Join(err, systemctl(ctx, "stop", unit))
	}
	if err == nil {
		err = mv.checkSharedMemory()
	}
	if err == nil && mv.toRedis {
		err = mv.copyStore(work, v.data, out)
	}
	if err == nil {
		return nil
	}
	for _, unit := range slices.Backward(stopped) {
		if failed := systemctl(ctx, "start", unit); failed != nil {
			return errors.Join(err, failed)
		}
		err = fmt.Errorf("%w\n%s runs again with its previous settings", err, unit)
	}
	return err
}

// passBackups lets the hosts that replace serve go on with its backups. It follows run, which has stopped serve.
func (mv move) passBackups(v service) error {
	s := mv.settings
	replacesServe := v.nodes != nil && len(mv.leaving) > 0 && !mv.from.State.Joined
	if !replacesServe || s.backupTo == "" {
		return nil
	}
	last, err := offsite.LastDestination(mv.from.Dir)
	if err != nil || backup.WithoutCredentials(string(last)) != backup.WithoutCredentials(string(s.backupTo)) {
		return err
	}
	return s.withRedis(func(ctx context.Context, store *redisstore.Store) error {
		return hosted.Succeed(ctx, store, mv.from.Dir)
	})
}

func (mv move) copyStore(ctx context.Context, dir datadir.Dir, out io.Writer) (err error) {
	redis := recovery.Redis{URL: mv.settings.redis, Name: redisLocation(mv.settings.redis)}
	if redis.Config, err = mv.settings.redisConfig(); err != nil {
		return err
	}
	_, _ = fmt.Fprintf(out, "copying the rooms to the Redis at %s; the game is down meanwhile\n", redis.Name)
	return copyToRedis(ctx, dir.Path(datadir.Store), redis, out)
}

// copyToRedis copies a SQLite store that no host uses to a Redis without other data, and verifies the copy.
func copyToRedis(ctx context.Context, store string, redis recovery.Redis, out io.Writer) error {
	var notes backup.Notes
	progress := showProgress(out)
	if err := offsite.CheckNoLoss(ctx, store); err != nil {
		return fmt.Errorf("cannot move to Redis: %w", err)
	}
	err := sqlitestore.Export(ctx, store, func(from storedump.Source) error {
		return redis.Use(ctx, &notes, func(to *redisstore.Store) error {
			t, err := to.Import(ctx, from, false, func(done storedump.Progress) { progress(done.Rooms) })
			if err == nil {
				notes.Addf("copied and verified: rooms %d, closed rooms %d, journal entries %d, task reminders %d, bans and maintenance %d, "+
					"other records %d", t.Rooms, t.Tombstones, t.Entries, t.Reminders, t.Rows, t.Other)
			}
			return err
		})
	})
	for _, note := range notes {
		_, _ = fmt.Fprintln(out, note)
	}
	if err != nil {
		return fmt.Errorf("cannot move to Redis: %w", err)
	}
	return nil
}

// needsCopy reports whether a server that has last run on the embedded store can take that to the Redis of the settings.
// If it is false, checkStore decides whether the server may start.
func (s *settings) needsCopy(dir datadir.Dir) (needed bool, err error) {
	last, err := dir.ReadState()
	if ranEmbedded := err == nil && !last.Unused && !last.Redis; !ranEmbedded || s.redis == "" || absent(databaseIn(dir)) {
		return false, nil
	}
	if err := recovery.CheckFinished(dir); err != nil {
		return false, err
	}
	var filled, used bool
	var use redisstore.Use
	err = s.withRedis(func(ctx context.Context, target *redisstore.Store) (err error) {
		if filled, err = hasRooms(ctx, target); err != nil {
			return err
		}
		if used, err = target.Used(ctx); err != nil {
			return err
		}
		use, err = target.Use(ctx)
		return err
	})
	switch {
	case err != nil:
		return false, err
	case use.HasHosts, filled && used: // a copy never replaces what hosts have written
		return false, nil
	}
	// An earlier copy may be incomplete, or older than the last saves. Only a new one is certain.
	return true, nil
}
