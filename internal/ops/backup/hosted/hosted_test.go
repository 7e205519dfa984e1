package hosted

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/backup/check"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
	"github.com/limpet-games/limpet/snapshot/storeloss"
	"github.com/limpet-games/limpet/test/support/membucket"
	"github.com/limpet-games/limpet/test/support/memstore"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// world is a bucket, and the Redis of a cluster.
type world struct {
	t        *testing.T
	dir      string
	bucket   *membucket.Bucket
	key      remote.Key
	store    *memstore.Store
	imported bool
	checks   atomic.Int32
}

func inWorld(t *testing.T, f func(*testing.T, *world)) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		key, err := remote.NewKey()
		must(t, err)
		f(t, &world{t: t, dir: dir, bucket: new(membucket.Bucket), key: key, store: memstore.New()})
	})
}

// withRedis returns another cluster with the same bucket.
func (w *world) withRedis(imported bool) *world {
	return &world{t: w.t, dir: w.dir, bucket: w.bucket, key: w.key, store: memstore.New(), imported: imported}
}

type testStore struct {
	*memstore.Client
	imported bool
}

func (s testStore) Imported(context.Context) (bool, error) { return s.imported, nil }

func (s testStore) Identify(ctx context.Context) (mark, imported string, err error) {
	if mark, _, err = s.Client.Identify(ctx); s.imported {
		imported = "a backup"
	}
	return mark, imported, err
}

type host struct {
	*Agent
	cutOff atomic.Bool // from the store
	stop   func()
}

func (w *world) start(node directory.NodeID) *host {
	h := new(host)
	client := w.store.Connect(func(_ context.Context, _ string, do func()) error {
		if h.cutOff.Load() {
			return errors.New("connection refused")
		}
		do()
		return nil
	})
	h.Agent = New(Config{
		Node: node, Store: testStore{client, w.imported}, To: offsite.Destination(filepath.Join(w.dir, "bucket")), Bucket: w.bucket, Key: w.key,
		Keep: 24 * time.Hour, Dir: datadir.Dir(filepath.Join(w.dir, string(node))), Log: zerolog.Nop(),
		IsHeld:   func() bool { return node.Name() == "held" },
		Settings: func() ([]remote.File, error) { return nil, nil },
		Build:    func() (id, path string) { return "build", os.DevNull },
		Check:    func(context.Context, string) check.Result { return check.Result{Rooms: int(w.checks.Add(1))} },
	})
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		h.Run(ctx)
	}()
	h.stop = func() { cancel(); <-done }
	w.t.Cleanup(h.stop)
	synctest.Wait()
	return h
}

// head returns the newest backup, and its maker.
func (w *world) head() (remote.ID, string) {
	w.t.Helper()
	all, err := remote.List(context.Background(), w.bucket)
	must(w.t, err)
	if len(all) == 0 {
		w.t.Fatal("there is no backup")
	}
	m, err := remote.Repository{Bucket: w.bucket, Key: w.key}.Manifest(context.Background(), all[len(all)-1])
	must(w.t, err)
	return all[len(all)-1], strings.TrimPrefix(m.Server, "the host ")
}

func (w *world) wantHead(by string, generation int) {
	w.t.Helper()
	if id, maker := w.head(); maker != by || id.Generation != generation || time.Since(id.Time) > remote.Interval {
		w.t.Fatalf("at %v, the newest backup is %s by %s; want a recent one of generation %d by %s", time.Now(), id, maker, generation, by)
	}
}

func TestAnotherHostTakesOver(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		a, b := w.start("a#1"), w.start("b#1")
		time.Sleep(90 * time.Second)
		w.wantHead("a", 1)
		if s := b.Status(); s.Host != "a" || s.Last.IsZero() || s.Check.Passed.IsZero() || s.Error != "" || s.Overdue {
			t.Errorf("the other host reports %+v", s)
		}

		a.cutOff.Store(true)
		time.Sleep(Patience + 3*poll)
		w.wantHead("b", 1)
		a.cutOff.Store(false)
		time.Sleep(2 * remote.Interval)
		w.wantHead("b", 1)
		if s := a.Status(); s.Host != "b" || s.Error != "" || a.cfg.Dir.Has(datadir.Remote) {
			t.Errorf("the replaced host reports %+v, or has kept its copy", s)
		}

		b.stop()
		time.Sleep(2 * poll) // it has resigned
		w.wantHead("a", 1)
	})
}

func TestRestartedLeaderDoesNotWait(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		before := w.start("a#1")
		w.start("b#1")
		time.Sleep(10 * time.Second)
		before.cutOff.Store(true)
		restarted := time.Now()
		w.start("a#2")
		time.Sleep(poll)
		if id, maker := w.head(); maker != "a" || id.Time.Before(restarted) {
			t.Errorf("the newest backup is %s by %s", id, maker)
		}
	})
}

func TestHeldHostGoesLast(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.start("held#1")
		time.Sleep(5 * time.Second)
		a := w.start("a#1")
		time.Sleep(remote.Interval)
		w.wantHead("a", 1)
		a.stop()
		time.Sleep(remote.Interval)
		w.wantHead("held", 1)
	})
}

func (w *world) acceptLoss() {
	ctx := context.Background()
	mark, _, err := w.store.Identify(ctx)
	must(w.t, errors.Join(err, storeloss.RaiseStamp(ctx, w.store, 0, storeloss.StampOf(time.Now()))))
	_, err = storeloss.Update(ctx, w.store, func(l *storeloss.Loss) error {
		if !l.IsOpen(storeloss.ID(mark)) {
			w.t.Error("no loss is recorded")
		}
		l.Settle(storeloss.ID(mark), time.Now())
		return nil
	})
	must(w.t, err)
}

func TestEmptiedRedisIsNotBackedUp(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		a, b := w.start("a#1"), w.start("b#1")
		time.Sleep(remote.Interval - time.Millisecond) // the next backup comes before the leader's next report
		good, _ := w.head()
		w.store.Flush()
		time.Sleep(10 * time.Minute)
		if id, _ := w.head(); id != good || !strings.Contains(a.Status().Error, "lacks confirmed") || a.Status().Error != b.Status().Error {
			t.Fatalf("the newest backup is %s, not %s; the hosts report %+v", id, good, a.Status())
		}
		w.acceptLoss()
		time.Sleep(3*remote.Interval + remote.Grace)
		w.wantHead(a.Status().Host, 2)
	})
}

func TestImportedRedisContinuesOnceTheOriginalIsSilent(t *testing.T) {
	for _, originalRuns := range []bool{false, true} {
		inWorld(t, func(t *testing.T, w *world) {
			original := w.start("old#1")
			time.Sleep(10 * time.Second)
			if !originalRuns {
				original.stop()
			}
			restored := w.withRedis(true).start("new#1")
			time.Sleep(30 * time.Second)
			if s := restored.Status(); !s.Waiting || s.Error != "" || s.NoAlerts || s.NoHeartbeat {
				t.Errorf("while it watches, the cluster reports %+v", s)
			}
			time.Sleep(2 * time.Minute)
			if originalRuns {
				w.wantHead("old", 1)
			} else {
				w.wantHead("new", 2)
			}
			if s := restored.Status(); s.OtherServer != originalRuns {
				t.Errorf("with the original running: %v, the cluster reports %+v", originalRuns, s)
			}
		})
	}
}

// serve runs the backups of a server on this Redis for a while. It is restored from the newest backup.
func (w *world) serve(d time.Duration) datadir.Dir {
	dir := datadir.Dir(filepath.Join(w.dir, "serve"))
	head, _ := w.head()
	must(w.t, os.MkdirAll(dir.Path(datadir.Secrets), 0o700))
	must(w.t, errors.Join(offsite.AdoptKey(dir, w.key), offsite.EnsureIdentity(dir), remote.Standing{}.Inherit(dir.Path(datadir.Remote), head, "")))
	backups, err := offsite.New(offsite.Config{
		Dir: dir, To: offsite.Destination(filepath.Join(w.dir, "bucket")), Bucket: w.bucket, Schedule: offsite.Schedule{Keep: time.Hour}, Server: "serve",
		Redis:    testStore{w.store.Connect(func(_ context.Context, _ string, do func()) error { do(); return nil }), true},
		Settings: func() ([]remote.File, error) { return nil, nil }, Build: func() (id, path string) { return "build", os.DevNull },
	})
	must(w.t, err)
	ctx, cancel := context.WithTimeout(context.Background(), d)
	defer cancel()
	backups.Run(ctx)
	return dir
}

func TestHostsThatSucceedServeWatchNoLongerThanIt(t *testing.T) {
	const watch = remote.Interval + remote.Grace
	for _, served := range []time.Duration{watch - 20*time.Second, 2 * watch} {
		inWorld(t, func(t *testing.T, w *world) {
			original := w.start("old#1")
			time.Sleep(10 * time.Second)
			original.stop()
			restored := w.withRedis(true)
			dir := restored.serve(served)
			must(t, Succeed(t.Context(), restored.store.Connect(func(_ context.Context, _ string, do func()) error { do(); return nil }), dir))
			restored.start("new#1")
			time.Sleep(40 * time.Second)
			w.wantHead("new", 2)
		})
	}
}

func TestWatchThatBeginsAgainAndAgainIsOverdue(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		original := w.start("old#1")
		time.Sleep(10 * time.Second)
		original.stop()
		restored := w.withRedis(true)
		for i, node := range []directory.NodeID{"new#1", "new#2", "new#3"} {
			h := restored.start(node)
			time.Sleep(remote.Interval)
			if s := h.Status(); !s.Waiting || s.Overdue != (i == 2) {
				t.Errorf("after %d minutes, the cluster reports %+v", i+1, s)
			}
			h.stop()
		}
	})
}

func TestOlderRedisIsNotBackedUp(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		a := w.start("a#1")
		time.Sleep(30 * time.Second)
		earlier := w.store.Snapshot()
		time.Sleep(remote.Interval)
		a.stop()
		w.store.Rollback(earlier)
		w.start("b#1")
		good, _ := w.head()
		time.Sleep(10 * time.Minute)
		if id, _ := w.head(); id != good {
			t.Fatalf("the newest backup is %s, not %s", id, good)
		}
		w.acceptLoss()
		time.Sleep(remote.Interval + poll)
		w.wantHead("b", 2)
	})
}

func TestOtherKeyIsReported(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		a := w.start("a#1")
		time.Sleep(10 * time.Second)
		a.stop()
		other, err := remote.NewKey()
		must(t, err)
		w.key, other = other, w.key
		b := w.start("b#1")
		time.Sleep(2 * remote.Interval)
		w.key = other
		if _, maker := w.head(); maker != "a" || !strings.Contains(b.Status().Error, "key") {
			t.Errorf("%s has made the newest backup, and the host reports %+v", maker, b.Status())
		}
	})
}

func TestBackupsAreOverdueWithoutALeader(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		a := w.start("a#1")
		time.Sleep(10 * time.Second)
		a.cutOff.Store(true)
		time.Sleep(80 * time.Second)
		if s := a.Status(); s.Error != "" || s.Overdue {
			t.Errorf("after one missed backup: %+v", s)
		}
		time.Sleep(3 * time.Minute)
		if s := a.Status(); s.Error == "" || !s.Overdue {
			t.Errorf("before five minutes have passed: %+v", s)
		}
	})
}

func TestCheckOnRequest(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		if err := Send(t.Context(), w.store, Check); !errors.Is(err, ErrNoBackups) {
			t.Errorf("without hosts: %v", err)
		}
		w.start("a#1")
		time.Sleep(90 * time.Second)
		before := int(w.checks.Load())
		must(t, Send(t.Context(), w.store, Check))
		time.Sleep(3 * poll)
		if s, waits, err := Progress(t.Context(), w.store, Check); err != nil || waits || s.Check.Running || s.Check.Rooms != before+1 {
			t.Errorf("after %d checks and an order: %+v, %v, %v", before, s.Check, waits, err)
		}
	})
}

func TestBackupsOutliveTheirDirectory(t *testing.T) {
	for _, removed := range []string{"", datadir.ServerID, "remote/claim.json", "remote/mirror"} {
		inWorld(t, func(t *testing.T, w *world) {
			a := w.start("a#1")
			time.Sleep(90 * time.Second)
			synctest.Wait() // for what the host does at this instant
			must(t, os.RemoveAll(a.cfg.Dir.Path(removed)))
			time.Sleep(remote.Interval + time.Second)
			w.wantHead("a", 1)
			if s := a.Status(); s.Error != "" || s.OtherServer {
				t.Errorf("without %q, the host reports %+v", removed, s)
			}
		})
	}
}
