package offsite

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/backup"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/storeloss"
	"github.com/limpet-games/limpet/test/support/memstore"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

const diskSize = 1 << 30

// server is a data directory on a disk whose free space the test sets.
type server struct {
	*Service
	t    *testing.T
	dir  datadir.Dir
	free atomic.Int64
	stop func()
}

func newServer(t *testing.T) *server {
	s := &server{t: t, dir: datadir.Dir(t.TempDir())}
	s.free.Store(diskSize)
	must(t, os.Mkdir(s.dir.Path(datadir.Secrets), 0o700))
	must(t, EnsureIdentity(s.dir))
	must(t, backup.WithTables(t.Context(), s.dir.Path(datadir.Store), func(snapshot.Tables) error { return nil }))
	return s
}

// start makes backups, which are kept for two hours. redis may be nil.
func (s *server) start(to Destination, redis Redis) {
	var err error
	s.Service, err = New(Config{
		Schedule: Schedule{Keep: 2 * time.Hour, Limit: Limit{percent: 20}}, Dir: s.dir, To: to, Redis: redis, Log: zerolog.Nop(),
		Settings: func() ([]remote.File, error) { return nil, nil },
		Build:    func() (id, path string) { return "v1", os.DevNull },
		Disk:     func(string) (size, free int64, err error) { return diskSize, s.free.Load(), nil },
	})
	must(s.t, err)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { s.Run(ctx) })
	s.stop = func() { cancel(); running.Wait() }
	s.t.Cleanup(s.stop)
	time.Sleep(time.Second)
}

func (s *server) list() []backup.Backup {
	s.t.Helper()
	all, err := List(s.t.Context(), s.dir)
	must(s.t, err)
	return all
}

// wantRecent checks that there is a backup of the last minute, and that it opens.
func (s *server) wantRecent() {
	s.t.Helper()
	b, _ := backup.Latest(s.list(), time.Now())
	if status := s.Status(); time.Since(b.Time) > remote.Interval || status.Error != "" {
		s.t.Fatalf("at %v, the newest backup is of %v: %+v", time.Now(), b.Time, status)
	}
	store, err := b.Open(s.t.Context())
	must(s.t, err)
	store.Discard()
}

func TestDefaultDirectoryNeedsNoKeyAndReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t)
		s.start("", nil)
		s.wantRecent()
		if status := s.Status(); !status.Local || status.KeyUnsaved || status.LimitBytes != diskSize/5 || s.dir.Has(datadir.BackupKey) {
			t.Errorf("it reports %+v, or has made a key for a bucket", status)
		}
		must(t, os.RemoveAll(s.dir.Path(datadir.Backups)))
		time.Sleep(remote.Interval)
		s.wantRecent()
	})
}

func TestDefaultDirectoryLeavesTheStoreItsReserve(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t)
		s.start("", nil)
		time.Sleep(5 * remote.Interval)
		all := s.list()
		s.free.Store(diskSize / 20)
		time.Sleep(5 * remote.Interval)
		if rest := s.list(); len(rest) != 1 || !rest[0].Time.Equal(all[len(all)-1].Time) || !strings.Contains(s.Status().Error, "disk space") {
			t.Errorf("of %d backups, it keeps %v, and reports %+v", len(all), rest, s.Status())
		}
		if err := s.WithSpace(t.Context(), func(context.Context, string) error { return nil }); err == nil {
			t.Error("a check may begin")
		}
		s.free.Store(diskSize)
		err := s.WithSpace(t.Context(), func(ctx context.Context, _ string) error {
			s.free.Store(0)
			<-ctx.Done()
			return ctx.Err()
		})
		if !strings.Contains(fmt.Sprint(err), "disk space") {
			t.Errorf("a check that fills the disk ends with %v", err)
		}
		s.free.Store(diskSize)
		time.Sleep(remote.Interval)
		s.wantRecent()
	})
}

func TestBackupsThatAreNoLongerMadeExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t)
		s.start("", nil)
		s.stop()
		archive := s.dir.Path(datadir.Backups, time.Now().UTC().Format("scheduled-20060102T150405Z.tar.gz"))
		must(t, errors.Join(os.WriteFile(archive, nil, 0o600), os.WriteFile(archive+".kept", nil, 0o600)))
		to := Destination(t.TempDir())
		places := func() (all []string) {
			for _, b := range s.list() {
				all = append(all, b.Place)
			}
			return slices.Compact(all)
		}
		s.start(to, nil)
		time.Sleep(time.Hour)
		if got, want := places(), []string{archive, s.dir.Path(datadir.Backups), string(to)}; !slices.Equal(got, want) {
			t.Errorf("after an hour, there are backups in %q, want %q", got, want)
		}
		time.Sleep(2 * time.Hour)
		if _, err := os.Stat(archive + ".kept"); err != nil || !slices.Equal(places(), []string{string(to)}) {
			t.Errorf("after three hours, there are backups in %q; the renamed one: %v", places(), err)
		}
	})
}

func TestRedisThatIsBehindIsNotBackedUp(t *testing.T) {
	for name, lose := range map[string]func(*memstore.Store, *memstore.Snapshot){
		"without a shard": func(redis *memstore.Store, _ *memstore.Snapshot) { redis.SetMark("other") },
		"emptied":         func(redis *memstore.Store, _ *memstore.Snapshot) { redis.Flush() },
		"older":           (*memstore.Store).Rollback,
	} {
		for _, to := range []Destination{"", Destination(t.TempDir())} {
			t.Run(name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s, redis, ctx := newServer(t), memstore.New(), t.Context()
					s.start(to, redis)
					earlier := redis.Snapshot()
					time.Sleep(remote.Interval)
					s.wantRecent()
					whole := len(s.list())
					lose(redis, earlier)
					beat, err := redis.Beat(ctx, "host", 1)
					must(t, err)
					time.Sleep(3 * remote.Interval)
					s.stop()
					s.start(to, redis)
					if all := s.list(); len(all) != whole || !strings.Contains(s.Status().Error, "lacks confirmed writes") {
						t.Fatalf("there are %d backups, after %d: %+v", len(all), whole, s.Status())
					}
					must(t, storeloss.RaiseStamp(ctx, redis, 0, storeloss.StampOf(time.Now())))
					_, err = storeloss.Update(ctx, redis, func(l *storeloss.Loss) error {
						if id := storeloss.ID(beat.Mark); !l.IsOpen(id) || l.Older != (name == "older") {
							t.Errorf("the record is %+v", l.Record)
						}
						l.Settle(storeloss.ID(beat.Mark), time.Now())
						return nil
					})
					must(t, err)
					time.Sleep(2 * remote.Interval)
					s.wantRecent()
				})
			})
		}
	}
}

func TestLimitFlag(t *testing.T) {
	for text, want := range map[string]int64{"10%": 100, "450B": 450, "1KiB": 1024, "500": 0, "1,5GB": 0, "0%": 0, "101%": 0, "lots": 0} {
		var l Limit
		if err := l.set(text); (err != nil) != (want == 0) || l.of(1000) != want {
			t.Errorf("%s of 1000 bytes is %d, %v; want %d", text, l.of(1000), err, want)
		}
	}
}
