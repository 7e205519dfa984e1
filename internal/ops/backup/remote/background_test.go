package remote

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
)

// deploy gives the machine a build whose upload takes some time, and counts the uploads.
func (m *machine) deploy(version string, takes time.Duration) *atomic.Int32 {
	uploads := new(atomic.Int32)
	m.cfg.Files = func(context.Context) ([]File, error) {
		return []File{{Name: "build", Version: version, Background: true, Write: func(w io.Writer) error {
			uploads.Add(1)
			for range takes / time.Second {
				time.Sleep(time.Second)
				if _, err := w.Write(nil); err != nil {
					return err
				}
			}
			_, err := io.WriteString(w, version)
			return err
		}}}, nil
	}
	return uploads
}

func (m *machine) hasBuild(id ID, want string) {
	m.t.Helper()
	ctx, dir := m.t.Context(), m.t.TempDir()
	manifest, err := m.cfg.WithPending(ctx, m.manifest(id), m.list())
	must(m.t, err)
	must(m.t, m.cfg.RestoreFiles(ctx, manifest, dir, []string{"build"}))
	if got, err := os.ReadFile(filepath.Join(dir, "build")); string(got) != want {
		m.t.Errorf("%s has the build %q, want %q: %v", id, got, want, err)
	}
}

func (m *machine) runFor(d time.Duration) (stopped time.Time) {
	ctx, cancel := context.WithTimeout(m.t.Context(), d)
	defer cancel()
	stopped, _ = ctx.Deadline()
	m.Run(ctx)
	return stopped
}

func TestLastBackupWaitsForASlowBucketButNotForTheBuild(t *testing.T) {
	withMachine(t, day, func(t *testing.T, m *machine) {
		m.deploy("v1", time.Hour)
		m.bucket.SetFault(func(ctx context.Context, _, _ string, call func() error) error {
			retry.Sleep(ctx, time.Second)
			return call()
		})
		stopped := m.runFor(time.Second)
		if s := m.Status(); s.Last.Before(stopped) || len(s.Pending) != 1 || time.Since(stopped) > StopTimeout {
			t.Errorf("%v after the stop: %+v", time.Since(stopped), s)
		}
	})
}

func TestBackupFollowsTheArrivalOfTheBuild(t *testing.T) {
	for _, run := range []time.Duration{2 * time.Second, 30 * time.Second} {
		withMachine(t, day, func(t *testing.T, m *machine) {
			m.deploy("v1", 4*time.Second)
			m.runFor(run)
			if all := m.list(); len(all) != 3 { // at the start, the arrival and the stop
				t.Fatalf("backups of a run of %v: %v", run, all)
			}
			m.hasBuild(m.list()[0], "v1")
		})
	}
}

func TestBuildIsUploadedAgainOnlyIfItIsDamaged(t *testing.T) {
	withMachine(t, day, func(t *testing.T, m *machine) {
		run := func(version string, want int32) {
			t.Helper()
			uploads := m.deploy(version, 0)
			first := m.backUp()
			m.hasBuild(m.backUp(), version)
			m.hasBuild(first, version)
			if got := uploads.Load(); got != want {
				t.Errorf("%d uploads of %s, want %d", got, version, want)
			}
		}
		run("v1", 1)
		run("v2", 1)
		run("v1", 0)
		m = m.restored(m.head)
		run("v2", 0)
		build := m.manifest(m.head).Files["build"]
		m = m.restored(m.head)
		must(t, m.bucket.Delete(t.Context(), build.partAt(0)))
		must(t, m.bucket.Put(t.Context(), build.partAt(0), make([]byte, build.Size)))
		run("v2", 1)
	})
}

func TestRestoredServerReportsTheBackupsThatItInherits(t *testing.T) {
	withMachine(t, day, func(t *testing.T, old *machine) {
		m := old.restored(old.backUp())
		m.cfg.Files = func(context.Context) ([]File, error) { return nil, os.ErrPermission }
		if !m.Status().Unlisted {
			t.Error("the status is known before a listing")
		}
		_, err := m.try()
		if s := m.Status(); err == nil || s.Unlisted || !s.Last.Equal(old.head.Time) {
			t.Errorf("%+v, %v", s, err)
		}
	})
}
