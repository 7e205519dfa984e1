package remote

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/ops/backup/bucket"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
)

func TestUploadsFollowChangesAlsoAfterARestart(t *testing.T) {
	withMachine(t, day, func(t *testing.T, m *machine) {
		m.backUp()
		_, first := m.blobs()
		m.play(99, 2)
		m.restart()
		m.backUp()
		sizes, total := m.blobs()
		if total-first > first/10 {
			t.Errorf("two rooms cost %d bytes, and everything %d", total-first, first)
		}
		m.verify(m.list()...)
		for name := range sizes {
			if data, _ := m.bucket.Get(t.Context(), name); !bytes.HasPrefix(data, []byte("age-encryption.org/v1\n")) {
				t.Errorf("%s is not encrypted", name)
			}
		}
	})
}

func TestPruningLeavesExactlyWhatKeptBackupsNeed(t *testing.T) {
	withMachine(t, 8*time.Minute, func(t *testing.T, m *machine) {
		must(t, m.bucket.Put(t.Context(), "data/notes.txt", []byte("the operator's")))
		first := m.manifest(m.backUp())
		for i := range 20 {
			m.play(i*3, 10)
			m.backUp()
		}
		all := m.list()
		if span := all[len(all)-1].Time.Sub(all[0].Time); span < m.cfg.Keep || span > 2*m.cfg.Keep {
			t.Errorf("backups reach back %v", span)
		}
		m.verify(all...)
		rest, _ := m.blobs()
		if wholeIn(rest, first.Layers[0]) {
			t.Error("the first base is still there")
		}
		for _, id := range all {
			for _, b := range m.manifest(id).blobs() {
				delete(rest, b.partAt(0))
			}
		}
		if m.base != nil {
			delete(rest, m.base.result.Layers[0].partAt(0))
		}
		if len(rest) != 1 || rest["data/notes.txt"] == 0 {
			t.Errorf("other objects: %v", rest)
		}
	})
}

func TestRetention(t *testing.T) {
	r, now := retention{every: time.Minute, keep: 30 * day}, time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	var all []ID
	for i := range 40 * 24 * 60 {
		now = now.Add(time.Minute)
		all = append(all, ID{Generation: 1, number: i, Time: now})
		if i%600 == 599 {
			all, _ = r.split(all)
			slices.Reverse(all)
		}
	}
	for age, precision := range map[time.Duration]time.Duration{23 * time.Hour: time.Minute, 6 * day: time.Hour, 30 * day: day} {
		at := now.Add(-age + 20*time.Minute)
		if id, ok := Latest(all, at); !ok || at.Sub(id.Time) >= precision {
			t.Errorf("%v ago: %v", age, id)
		}
	}
	if len(all) > 24*60+6*24+23+3 {
		t.Errorf("%d are kept", len(all))
	}
	if kept, _ := r.split(append(all, ID{Generation: 1, Time: now.AddDate(10, 0, 0)})); len(kept) < 6*24 {
		t.Errorf("%d are kept after a jump of the clock", len(kept))
	}
}

func (m *machine) isRefused() {
	m.t.Helper()
	before := m.list()
	if _, err := m.try(); !errors.Is(err, ErrOtherServer) || !m.Status().OtherServer || !slices.Equal(before, m.list()) {
		m.t.Fatalf("the server was not refused: %v", err)
	}
}

func TestOnlyOneServerWrites(t *testing.T) {
	withMachine(t, day, func(t *testing.T, old *machine) {
		early := old.backUp()
		clone, trial := old.clone(), old.restored(early)
		old.play(0, 5)
		old.backUp()
		clone.isRefused()
		trial.isRefused()

		successor := old.restored(early)
		successor.play(10, 5)
		successor.backUp()
		old.isRefused()
		must(t, TakeOver(old.cfg.Dir))
		old.backUp()
		successor.isRefused()
		must(t, TakeOver(successor.cfg.Dir))
		successor.backUp()
		old.isRefused()

		stranger := old.other(states{}, func(string) {})
		stranger.cfg.Key, _ = NewKey()
		stranger.play(0, 1)
		stranger.isRefused()
		must(t, TakeOver(stranger.cfg.Dir))
		stranger.isRefused()
		old.verify(old.list()...)
	})
}

func TestRestoredServerWinsARaceWithTheOld(t *testing.T) {
	withMachine(t, day, func(t *testing.T, old *machine) {
		successor := old.restored(old.backUp())
		old.bucket.SetFault(func(_ context.Context, method, name string, call func() error) error {
			if method == "put" && strings.HasPrefix(name, manifestFolder) {
				old.bucket.SetFault(nil)
				old.play(0, 1)
				old.backUp()
				old.backUp()
			}
			return call()
		})
		successor.backUp()
		old.isRefused()
		old.verify(successor.backUp())
	})
}

func TestBackupsFollowAStoreThatLosesItsLastWrites(t *testing.T) {
	withMachine(t, day, func(t *testing.T, m *machine) {
		m.backUp()
		earlier := m.clone()
		m.play(95, 10)
		m.backUp()
		must(t, errors.Join(os.RemoveAll(m.cfg.Store), os.Rename(earlier.cfg.Store, m.cfg.Store)))
		m.rooms = earlier.rooms
		m.restart()
		m.verify(m.backUp())
	})
}

func TestDamagedObjectsAreNamedAndReplaced(t *testing.T) {
	withMachine(t, day, func(t *testing.T, m *machine) {
		ctx := t.Context()
		lastLayer := func(id ID) string { layers := m.manifest(id).Layers; return layers[len(layers)-1].partAt(0) }
		cut := func(b []byte) []byte { return b[:len(b)-1] }
		whole := m.backUp()
		for i, c := range []struct {
			object func(ID) string
			change func([]byte) []byte // nil deletes it
			shared bool                // by all backups
		}{
			{lastLayer, cut, false},
			{lastLayer, nil, false},
			{ID.manifestName, cut, false},
			{func(id ID) string { return m.manifest(id).Layers[0].partAt(0) }, cut, true},
			{func(id ID) string { return m.manifest(id).Files["build"].partAt(0) }, nil, true},
		} {
			m.play(i, 1)
			id := m.backUp()
			name := c.object(id)
			data, err := m.bucket.Get(ctx, name)
			must(t, errors.Join(err, m.bucket.Delete(ctx, name)))
			if c.change != nil {
				must(t, m.bucket.Put(ctx, name, c.change(data)))
			}
			if damage, ok := errors.AsType[*DamageError](m.restoreTo(id, t.TempDir())); !ok || damage.Object != name {
				t.Fatalf("case %d: got %v, want damage of %s", i, damage, name)
			}
			if got, err := m.cfg.LatestWhole(ctx, m.list(), name); (err != nil) != c.shared || (err == nil && got != whole) {
				t.Errorf("case %d: the way out is %v, %v", i, got, err)
			}
			whole = m.backUp()
			m.verify(whole)
		}
	})
}

func TestBlobsHavePartsAndAChecksum(t *testing.T) {
	for _, size := range []int{bucket.MaxObject, 2*bucket.MaxObject + 1} {
		dir, data := bucket.Dir(t.TempDir()), make([]byte, size)
		_, _ = rand.Read(data)
		b, err := putBlob(t.Context(), dir, ID{}.at(time.Now()), FileOf("", data).Write)
		var got bytes.Buffer
		must(t, errors.Join(err, b.copyTo(t.Context(), dir, &got)))
		if !bytes.Equal(got.Bytes(), data) {
			t.Errorf("%d bytes came back changed", size)
		}
		data[7] ^= 1
		must(t, dir.Put(t.Context(), b.partAt(0), data[:bucket.MaxObject]))
		if err := b.copyTo(t.Context(), dir, io.Discard); !isDamage(err) {
			t.Errorf("a wrong bit: %v", err)
		}
	}
}

// damage changes the database at a room's state.
func (m *machine) damage(n int, change func(file []byte, at int)) {
	path := filepath.Join(m.cfg.Store, sqlitestore.FileName)
	file, err := os.ReadFile(path)
	must(m.t, err)
	for state := []byte(m.rooms[room(n)]); bytes.Contains(file, state); {
		change(file, bytes.Index(file, state))
	}
	must(m.t, os.WriteFile(path, file, 0o600))
}

func flipBit(file []byte, at int)  { file[at] ^= 1 }
func zeroPage(file []byte, at int) { clear(file[at&^4095:][:4096]) }

func TestDamageOfTheStoreReplacesNoGoodBackup(t *testing.T) {
	for named, change := range map[string]func([]byte, int){"profile/50": flipBit, "table room": zeroPage} {
		withMachine(t, 8*time.Minute, func(t *testing.T, m *machine) {
			m.backUp()
			m.play(50, 1)
			m.backUp()
			m.damage(50, change)
			m.play(99, 1)
			for range 5 { // summaries, and attempts at a base
				time.Sleep(2 * time.Minute)
				m.backUp()
			}
			m.verify(m.backUp())
			if s := m.Status(); !slices.Contains(s.Damaged, named) || s.Error == "" {
				t.Errorf("%+v", s)
			}
		})
	}
}

func TestFirstBackupOfADamagedStoreHasTheRest(t *testing.T) {
	withMachine(t, day, func(t *testing.T, m *machine) {
		m.damage(50, zeroPage)
		id := m.backUp()
		got, named := m.read(id), m.manifest(id).Damaged
		for name, state := range m.rooms {
			if got[name] != state && !slices.Contains(named, string(name)) {
				t.Errorf("%s is neither saved nor named", name)
			}
		}
		if len(got) < 70 {
			t.Errorf("%d rooms were saved", len(got))
		}
	})
}

func TestBackupsGoOnDuringASlowBase(t *testing.T) {
	withMachine(t, 8*time.Minute, func(t *testing.T, m *machine) {
		first := m.manifest(m.backUp()).Layers[0].ID
		time.Sleep(m.cfg.Keep)
		m.bucket.SetFault(func(ctx context.Context, method, _ string, call func() error) error {
			if method == "put" && ctx != t.Context() {
				retry.Sleep(ctx, 5*time.Minute)
			}
			return call()
		})
		for i := range 7 {
			m.play(i, 1)
			m.backUp()
			if took := m.Status().LastTookMS; took > 1000 {
				t.Fatalf("a backup took %d ms", took)
			}
		}
		if m.manifest(m.head).Layers[0].ID == first {
			t.Error("the new base is not used")
		}
		m.verify(m.head)
	})
}

func TestRunReportsABucketInTroubleAndCatchesUp(t *testing.T) {
	withMachine(t, day, func(t *testing.T, m *machine) {
		var trouble atomic.Value
		m.bucket.SetFault(func(ctx context.Context, method, name string, call func() error) error {
			switch is := trouble.Load(); {
			case is == "gone", is == "full" && method == "put":
				return errors.New("refused")
			case is == "mute" && method == "put" && strings.HasPrefix(name, manifestFolder):
				return errors.Join(call(), errors.New("no response"))
			case is == "slow":
				retry.Sleep(ctx, 3*time.Minute)
			}
			return call()
		})
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		running := startJob(func(context.Context) (any, error) { m.Run(ctx); return nil, nil })
		for i, name := range []string{"gone", "full", "mute", "slow"} {
			trouble.Store(name)
			m.play(i, 1)
			time.Sleep(150 * time.Second)
			if s := m.Status(); !s.Overdue || (s.Error == "") != (name == "slow") {
				t.Errorf("%s: %+v", name, s)
			}
			trouble.Store("")
			time.Sleep(2 * time.Minute)
			if s := m.Status(); s.Overdue || s.Error != "" {
				t.Errorf("no longer %s: %+v", name, s)
			}
		}
		m.play(9, 1)
		stop()
		<-running.done
		m.history[m.head] = m.rooms
		m.verify(m.head)
	})
}
