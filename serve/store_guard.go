package serve

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/cluster/certs"
	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
	"github.com/limpet-games/limpet/internal/ops/backup/recovery"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/redisstore"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
	"github.com/limpet-games/limpet/wire"
)

// checkStore keeps a server from starting on a store that lacks its rooms. Players would get new profiles there, which
// could never be merged with their old ones.
func (s *settings) checkStore(dir datadir.Dir) error {
	if err := recovery.CheckFinished(dir); err != nil {
		return err
	}
	last, err := dir.ReadState()
	ran := err == nil && !last.Unused
	if ran && absent(dir.Path(datadir.ClusterKey)) && !hasGivenClusterKey(dir) {
		return fmt.Errorf("%s is missing, by which the server knows its guests: put it back, or run limpet restore, which keeps the rooms",
			dir.Path(datadir.ClusterKey))
	}
	awaitsRedis := !ran && !absent(dir.Path(datadir.RoomsInRedis)) && absent(databaseIn(dir))
	startsAloneOnRedis := s.redis != "" && s.given("join") == "" && !dir.Running()
	if startsAloneOnRedis && (awaitsRedis || offsite.IsCopy(dir)) {
		if err := s.checkRedisIsFree(); err != nil {
			return err
		}
	}
	if getsNewSecret := !dir.Has(datadir.ClusterKey) && !hasGivenClusterKey(dir); startsAloneOnRedis && !ran && getsNewSecret {
		if err := s.checkRedisIsUnowned(); err != nil {
			return err
		}
	}
	switch {
	case s.redis == "" && awaitsRedis:
		return fmt.Errorf("the restored server kept its rooms in Redis: set --redis, or remove %s to start without them", dir.Path(datadir.RoomsInRedis))
	case s.redis == "" && !ran:
		return sqlitestore.CheckWhole(context.Background(), dir.Path(datadir.Store))
	case s.redis == "" && last.Redis:
		return fmt.Errorf("this server last kept its rooms in Redis: set --redis, or remove %s to use the embedded store",
			dir.Path(datadir.StateFile))
	case s.redis == "":
		return checkDatabase(dir)
	case ran && last.Redis:
		return s.checkOtherRedis(dir, last.RedisAt)
	case awaitsRedis:
		return s.withRedis(func(ctx context.Context, target *redisstore.Store) error {
			if found, err := hasRooms(ctx, target); found || err != nil {
				return err
			}
			return fmt.Errorf("it has no rooms: run limpet restore with this --redis, or remove %s to start without them", dir.Path(datadir.RoomsInRedis))
		})
	}
	return s.checkCopy(dir, ran)
}

// checkRedisIsUnowned refuses the store of another server before a new one has changed anything.
func (s *settings) checkRedisIsUnowned() error {
	err := s.withRedis(func(ctx context.Context, store *redisstore.Store) error { return store.CheckUnowned(ctx) })
	if errors.Is(err, redisstore.ErrUnsuitable) {
		return err
	}
	return nil // the hosts wait for a Redis that is down, and report it
}

// checkOtherDirectory keeps install from replacing the world in the last data directory with an empty one.
func (s *settings) checkOtherDirectory(last datadir.Found, next datadir.Dir) error {
	isSame := last.Dir == "" || isSameFile(string(last.Dir), string(next))
	if isSame || last.State.Unused || last.Dir.Has(datadir.TestCopy) {
		return nil
	}
	if !last.State.Redis && !hasEmbeddedRooms(last.Dir) {
		return nil
	}
	// With Redis, a directory still has the secret by which the server recognizes its guests.
	roomsAreElsewhere := s.redis != "" || s.given("join") != ""
	hasWorld := hasEmbeddedRooms(next) || (roomsAreElsewhere && next.Has(datadir.ClusterKey))
	isOutdatedCopy := last.Running && !last.State.Redis && next.Has(datadir.StateFile) // a restore brings no such file
	howToMove := fmt.Sprintf("to move the data, stop the service, run cp -a %s/. %s while that is empty, and repeat this command", last.Dir, next)
	switch {
	case !hasWorld:
		return fmt.Errorf("the game's data is in %s, and %s lacks it: players would start anew\n%s; to start without it, stop the service and remove %s",
			last.Dir, next, howToMove, last.Dir.Path(datadir.StateFile))
	case isOutdatedCopy:
		return fmt.Errorf("the server still runs on %s, so %s lacks its latest saves\n%s", last.Dir, next, howToMove)
	}
	return nil
}

// checkNoRoomsLeft keeps a server with rooms from becoming a mere gateway, of a cluster that does not have them.
func checkNoRoomsLeft(dir datadir.Dir) error {
	if last, err := dir.ReadState(); (err == nil && last.Redis) || !hasEmbeddedRooms(dir) {
		return nil
	}
	return fmt.Errorf("without --redis this machine runs no room host, and its rooms would stay behind: add --redis to take "+
		"them along, or move %s away to start without them", dir.Path(datadir.Store))
}

// hasEmbeddedRooms reports whether a directory has an embedded store with rooms. One that cannot be read may have some.
func hasEmbeddedRooms(dir datadir.Dir) bool {
	if absent(databaseIn(dir)) {
		return false
	}
	latest, err := latestClaim(dir.Path(datadir.Store))
	return err != nil || latest.Epoch > 0
}

func databaseIn(dir datadir.Dir) string { return dir.Path(datadir.Store, sqlitestore.FileName) }

// checkDatabase rejects a database that SQLite would take for a new one.
func checkDatabase(dir datadir.Dir) error {
	const pageSize = 4096
	what := "missing"
	switch info, err := os.Stat(databaseIn(dir)); {
	case errors.Is(err, os.ErrNotExist):
	case err == nil && info.Size() < pageSize:
		what = "truncated"
	case err == nil:
		return sqlitestore.CheckWhole(context.Background(), dir.Path(datadir.Store))
	default:
		return err
	}
	return fmt.Errorf("%s is %s: run limpet restore, or remove %s and %s to start without rooms, and accept that loss", databaseIn(dir), what,
		dir.Path(datadir.Store), dir.Path(datadir.StateFile))
}

// checkOtherRedis rejects a move from one Redis to another that is empty. The same Redis may be down: the hosts wait for it.
func (s *settings) checkOtherRedis(dir datadir.Dir, last string) error {
	if last == redisLocation(s.redis) {
		return nil
	}
	return s.withRedis(func(ctx context.Context, target *redisstore.Store) error {
		if last == "" { // 0.10.0 did not record it, so this is probably the same
			if used, err := target.Used(ctx); used || err != nil {
				return nil
			}
			last = "another"
		}
		if found, err := hasRooms(ctx, target); found || err != nil {
			return err
		}
		return fmt.Errorf("it has no rooms, and this server last used %s: copy that Redis, or remove %s to start without its rooms",
			last, dir.Path(datadir.StateFile))
	})
}

// checkCopy rejects a Redis without the rooms of the embedded store. If the server last ran on that store, the copy must
// also have the room that started last there, which an earlier trial has not.
func (s *settings) checkCopy(dir datadir.Dir, ranOnIt bool) error {
	if absent(databaseIn(dir)) {
		return nil
	}
	wayOut := fmt.Sprintf("stop the server and run limpet restore %[1]s --redis URL, or move %[1]s away to start without its rooms", dir.Path(datadir.Store))
	latest, err := latestClaim(dir.Path(datadir.Store))
	if err != nil {
		return fmt.Errorf("%w: %s", err, wayOut)
	}
	if latest.Epoch == 0 {
		return nil
	}
	return s.withRedis(func(ctx context.Context, target *redisstore.Store) error {
		copied, err := hasRooms(ctx, target)
		if copied && ranOnIt {
			copied, err = hasClaim(ctx, target, latest)
		}
		if copied || err != nil {
			return err
		}
		return errors.New("it has no current copy of the embedded store: " + wayOut)
	})
}

// latestClaim returns the claim with the highest epoch among the open rooms of an embedded store, or the zero value.
func latestClaim(dir string) (latest snapshot.Claim, err error) {
	ctx := context.Background()
	store, err := sqlitestore.OpenReadOnly(ctx, dir, sqlitestore.Config{})
	if err != nil {
		return latest, err
	}
	err = eachOpenRoom(ctx, store, func(c snapshot.Claim) bool {
		if c.Epoch > latest.Epoch {
			latest = c
		}
		return true
	})
	return latest, errors.Join(err, store.Damage(), store.Shut())
}

func hasRooms(ctx context.Context, store snapshot.Store) (found bool, err error) {
	err = eachOpenRoom(ctx, store, func(snapshot.Claim) bool {
		found = true
		return false
	})
	return found, err
}

// hasClaim reports whether a store has a room at that claim, or later.
func hasClaim(ctx context.Context, store snapshot.Store, c snapshot.Claim) (bool, error) {
	loaded, err := store.Load(ctx, []wire.RoomID{c.Room})
	if err != nil {
		return false, err
	}
	if errors.Is(loaded[0].Err, snapshot.ErrUnknown) {
		return false, loaded[0].Err
	}
	return loaded[0].Claim.Epoch >= c.Epoch, nil
}

// eachOpenRoom calls f until that returns false.
func eachOpenRoom(ctx context.Context, store snapshot.Store, f func(snapshot.Claim) bool) error {
	for cursor := ""; ; {
		page, next, err := store.List(ctx, cursor, 1000)
		for _, e := range page {
			if !e.Closed && !f(e.Claim) {
				return nil
			}
		}
		if err != nil || next == "" {
			return err
		}
		cursor = next
	}
}

func (s *settings) redisConfig() (redisstore.Config, error) {
	files := daemon.RedisTLS{CA: s.hostSetting("redis-ca"), Cert: s.hostSetting("redis-cert"), Key: s.hostSetting("redis-key")}
	tls, err := files.Open(certs.Watch{Log: zerolog.Nop(), What: "redis"})
	return redisstore.Config{TLS: tls}, err
}

// openRedis returns the hosts' store.
func (s *settings) openRedis() (*redisstore.Store, error) {
	cfg, err := s.redisConfig()
	if err != nil {
		return nil, err
	}
	return redisstore.New(s.redis, cfg)
}

// withRedis calls f with the Redis of the settings, and names that in errors. Each call of the store has its default timeout.
func (s *settings) withRedis(f func(context.Context, *redisstore.Store) error) error {
	redisstore.LogClient(zerolog.Nop())
	store, err := s.openRedis()
	if err != nil {
		return err
	}
	if err := errors.Join(f(context.Background(), store), store.Shut()); err != nil {
		return fmt.Errorf("cannot move to the Redis at %s: %w", redisLocation(s.redis), err)
	}
	return nil
}

// hostSetting returns the value that the hosts get for a flag that serve does not have.
func (s *settings) hostSetting(name string) string {
	if i, prefix := findValue(s.hostArgs, name); i >= 0 {
		return s.hostArgs[i][len(prefix):]
	}
	return variable(name)
}

// redisLocation returns the parts of a URL that select the data, without credentials. It is empty if the URL is, or is invalid.
func redisLocation(url string) string {
	o, set, err := redisstore.ParseURL(url)
	if err != nil {
		return ""
	}
	at := fmt.Sprintf("%s/%d", strings.Join(slices.Sorted(slices.Values(o.Addrs)), ","), o.DB)
	if o.MasterName != "" {
		at += " master_name=" + o.MasterName
	}
	if set.Prefix != "" {
		at += " prefix=" + set.Prefix
	}
	return at
}

// checkDestination keeps a server from starting empty beside its backups.
func (s *settings) checkDestination(ctx context.Context, dir datadir.Dir) error {
	if s.backupTo == "" && !dir.Has(datadir.ClusterKey) { // only the backups were brought to this directory
		return offsite.DefaultOf(dir).CheckEmpty(ctx)
	}
	if s.backupTo == "" {
		return nil
	}
	ownData := databaseIn(dir)
	if s.redis != "" {
		ownData = dir.Path(datadir.ClusterKey)
	}
	return s.backupTo.Check(ctx, dir, absent(ownData))
}
