package check

import (
	"cmp"
	"context"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/backup/bucket"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
	"github.com/limpet-games/limpet/wire"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// server has one sealed room, and one remote backup.
type server struct {
	*remote.Uploader
	remote.Repository
	t              *testing.T
	dir            datadir.Dir
	checkpointKeys string // as its backups have them
}

func withServer(t *testing.T, test func(*testing.T, *server)) {
	synctest.Test(t, func(t *testing.T) {
		s := &server{t: t, dir: datadir.Dir(t.TempDir()), checkpointKeys: strings.Repeat("5a", 32)}
		must(t, os.Mkdir(s.dir.Path(datadir.Secrets), 0o700))
		must(t, offsite.Destination(t.TempDir()).Prepare(s.dir))
		var err error
		s.Repository, err = offsite.RepositoryOf(s.dir)
		must(t, err)
		s.Uploader = remote.NewUploader(remote.Config{
			Repository: s.Repository, Dir: s.dir.Path(datadir.Remote), Store: s.dir.Path(datadir.Store), Every: time.Minute, Keep: interval,
			Log: zerolog.Nop(), Files: func(context.Context) ([]remote.File, error) {
				return []remote.File{
					remote.FileOf(datadir.ClusterKey, []byte("secret")),
					remote.FileOf(datadir.RestoredSettings+"/checkpoint-keys-file", []byte(s.checkpointKeys)),
				}, nil
			},
		})
		defer s.Close()
		s.saveRoom()
		s.backUp()
		test(t, s)
	})
}

func (s *server) saveRoom() {
	t, ctx := s.t, s.t.Context()
	plain, err := sqlitestore.Open(ctx, s.dir.Path(datadir.Store), sqlitestore.Config{})
	must(t, err)
	defer func() { must(t, plain.Shut()) }()
	keys, err := snapshot.ParseKeyring(s.checkpointKeys, snapshot.SealOptions{})
	must(t, err)
	claimed, err := plain.Claim(ctx, []snapshot.ClaimRequest{{Room: "profile/ann", Holder: "nobody/nobody", Nonce: 1, Mode: wire.ModeJoinOrCreate}})
	must(t, err)
	data, err := snapshot.Encode(snapshot.Header{Kind: "profile"}, []byte("gold"))
	must(t, err)
	errs, err := snapshot.Sealed(plain, keys).Save(ctx, []snapshot.SaveRequest{{Claim: claimed[0].Claim, Seq: 1, Data: data}})
	must(t, cmp.Or(append(errs, err)...))
}

func (s *server) backUp() {
	time.Sleep(time.Minute)
	_, err := s.BackUp(s.t.Context())
	must(s.t, err)
}

func (s *server) check() Result { return Restore(s.t.Context(), s.dir, s.t.TempDir()) }

func (s *server) replaceKey() {
	key, err := remote.NewKey()
	must(s.t, err)
	must(s.t, os.WriteFile(s.dir.Path(datadir.BackupKey), []byte(key.Text()), 0o600))
}

func TestSlipsFailTheCheck(t *testing.T) {
	for want, slip := range map[string]func(*server){
		"does not open":      (*server).replaceKey,
		"put their key back": func(s *server) { must(s.t, os.Remove(s.dir.Path(datadir.BackupKey))) },
		"it is missing":      func(s *server) { must(s.t, os.RemoveAll(filepath.Join(s.Bucket.String(), "data"))) },
		"has no backup":      func(s *server) { must(s.t, os.RemoveAll(filepath.Join(s.Bucket.String(), "backups"))) },
		"profile/ann is unreadable": func(s *server) {
			s.checkpointKeys = strings.Repeat("6b", 32)
			s.backUp()
		},
	} {
		withServer(t, func(t *testing.T, s *server) {
			if got := s.check(); got != (Result{Rooms: 1}) {
				t.Fatalf("before the slip: %+v", got)
			}
			slip(s)
			if got := s.check(); !strings.Contains(got.Error, want) {
				t.Errorf("got %+v, want %q", got, want)
			}
		})
	}
}

func TestDamagedObjectsAreFoundAndReplaced(t *testing.T) {
	withServer(t, func(t *testing.T, s *server) {
		objects, err := s.Bucket.List(t.Context(), "data", "")
		must(t, err)
		for _, name := range slices.Sorted(maps.Keys(objects)) {
			must(t, s.Bucket.Put(t.Context(), name, make([]byte, objects[name])))
		}
		failures := 0
		for result := s.check(); result.Error != ""; result = s.check() {
			if failures++; failures > len(objects) {
				t.Fatalf("the damage stays: %+v", result)
			}
			s.Replace(result.DamagedObject)
			s.backUp()
		}
		if failures < 3 { // the files and the store
			t.Errorf("only %d checks have failed", failures)
		}
	})
}

func TestWhenChecksRun(t *testing.T) {
	withServer(t, func(t *testing.T, s *server) {
		var checks atomic.Int32
		var scheduler *Scheduler
		start := func() (stop func()) {
			scheduler = NewScheduler(Config{Dir: s.dir, Key: s.Repository.Key, Log: zerolog.Nop(), Backups: s.Status, Restore: func(context.Context) Result {
				checks.Add(1)
				return s.check()
			}})
			ctx, cancel := context.WithCancel(t.Context())
			var running sync.WaitGroup
			running.Go(func() { scheduler.Run(ctx) })
			return func() { cancel(); running.Wait() }
		}
		after := func(event string, want int32) api.BackupCheck {
			t.Helper()
			time.Sleep(5 * time.Second)
			synctest.Wait()
			if got := checks.Swap(0); got != want || scheduler.Status().Running {
				t.Errorf("after %s: %d checks, want %d; %+v", event, got, want, scheduler.Status())
			}
			return scheduler.Status()
		}
		stop := start()
		after("the start", 0)
		s.backUp()
		after("the first backup", 1)
		stop()
		time.Sleep(interval - 2*time.Minute)
		defer start()()
		s.backUp()
		if after("a restart", 0).Passed.IsZero() {
			t.Error("the result is forgotten")
		}
		s.backUp()
		after("a day", 1)
		scheduler.Request()
		after("a request", 1)
		s.replaceKey()
		if status := after("a change of the key", 1); !status.WrongKey || !strings.Contains(status.Error, previousKeyFile) {
			t.Errorf("with another key: %+v", status)
		}
		time.Sleep(afterFailure.Delay(1))
		after("a failure", 1)
		must(t, os.Rename(s.dir.Path(previousKeyFile), s.dir.Path(datadir.BackupKey)))
		if status := after("the key's return", 1); status.Error != "" {
			t.Errorf("with the rescued key: %+v", status)
		}
	})
}

type writeOnly struct{ bucket.Bucket }

func (writeOnly) Get(context.Context, string) ([]byte, error) { return nil, bucket.ErrRejected }

func TestAccessLeavesNothingBehind(t *testing.T) {
	b := bucket.Dir(t.TempDir())
	must(t, Access(t.Context(), b))
	if Access(t.Context(), writeOnly{b}) == nil {
		t.Error("a bucket that cannot be read passes")
	}
	if left, err := b.List(t.Context(), probeFolder, ""); err != nil || len(left) > 0 {
		t.Errorf("the bucket has %v, %v", left, err)
	}
}
