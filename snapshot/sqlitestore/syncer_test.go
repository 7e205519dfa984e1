package sqlitestore

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/storeloss"
	"github.com/limpet-games/limpet/test/support/simdisk"
	"github.com/limpet-games/limpet/wire"
)

// fastDir returns a directory whose syncs cost nothing, for tests with thousands of commits.
func fastDir(t *testing.T) string { return mount(t, 1).Dir() }

// diskRoom is one room in a store on a simulated disk.
type diskRoom struct {
	*testing.T
	disk   *simdisk.Disk
	store  *Store
	claims []snapshot.Claim
}

func newDiskRoom(t *testing.T) diskRoom {
	disk, err := simdisk.Mount(t.TempDir(), 1)
	must(t, err)
	s, err := Open(t.Context(), disk.Dir(), Config{})
	must(t, err)
	t.Cleanup(func() { must(t, s.Shut()); disk.Unmount() })
	res, err := s.Claim(t.Context(), []snapshot.ClaimRequest{{Room: "k/a", Holder: "h#1/1", Nonce: 1, Mode: wire.ModeCreate}})
	must(t, err)
	return diskRoom{t, disk, s, []snapshot.Claim{res[0].Claim}}
}

func (r diskRoom) save(seq int) error { return saveAll(r.Context(), r.store, r.claims, uint64(seq)) }

// afterPowerCut returns the oldest checkpoint that the room has in several outcomes of a power cut.
func (r diskRoom) afterPowerCut() int {
	oldest := 1 << 30
	for range 3 {
		dir := r.TempDir()
		_, err := r.disk.Image(dir)
		must(r.T, err)
		s, err := OpenReadOnly(r.Context(), dir, Config{})
		must(r.T, err)
		got, err := s.Load(r.Context(), []wire.RoomID{"k/a"})
		must(r.T, errors.Join(err, s.Damage(), s.Shut()))
		seq, _ := strconv.Atoi(string(got[0].Data)) // 0 without one
		oldest = min(oldest, seq)
	}
	return oldest
}

func TestPowerCutLosesNoConfirmedWrite(t *testing.T) {
	for _, syncTime := range []time.Duration{0, 10 * time.Millisecond, 2400 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			r := newDiskRoom(t)
			r.disk.Inject(simdisk.Fault{SyncTime: syncTime})
			for seq := 1; seq <= 10; seq++ {
				began := time.Now()
				must(t, r.store.EndLease(t.Context(), "x#1/1"))
				if time.Since(began) > 0 {
					t.Fatal("a lease has waited for the disk")
				}
				must(t, r.save(seq))
				if kept := r.afterPowerCut(); kept != seq {
					t.Fatalf("with syncs of %v, checkpoint %d is confirmed, and a power cut leaves %d", syncTime, seq, kept)
				}
			}
		})
	}
}

func TestLoneRoomWaitsForOneSync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const syncTime = 3 * time.Millisecond
		r := newDiskRoom(t)
		r.disk.Inject(simdisk.Fault{SyncTime: syncTime})
		for seq := 1; seq <= 200; seq++ {
			began := time.Now()
			must(t, r.save(seq))
			if took := time.Since(began); took != syncTime {
				t.Fatalf("checkpoint %d has taken %v, want %v", seq, took, syncTime)
			}
		}
	})
}

func TestFailedSyncLeavesNoHole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newDiskRoom(t)
		r.store.hostLog.busy = func(int) bool { return false }
		end := r.disk.Inject(simdisk.Fault{FailSyncsOf: FileName + "-wal"})
		for seq := 1; seq <= 2; seq++ {
			if err := r.save(seq); err == nil {
				t.Error("a write is confirmed while syncs fail")
			}
		}
		end()
		time.Sleep(time.Second)
		must(t, r.save(3))
		if kept := r.afterPowerCut(); kept != 3 || r.store.SyncFailure() == nil {
			t.Errorf("checkpoint %d is kept; reported: %v", kept, r.store.SyncFailure())
		}
		time.Sleep(syncFailureShown)
		must(t, r.store.SyncFailure())
	})
}

func TestVanishedDatabaseIsNotCreatedAgain(t *testing.T) {
	for name, lose := range map[string]func(path string) error{
		"removed": os.Remove,
		"emptied": func(path string) error { return os.Truncate(path, 0) },
		"only the log of an earlier release is left": func(path string) error {
			return errors.Join(os.Remove(path+syncedSuffix), os.Rename(path, path+"-wal"))
		},
	} {
		dir := t.TempDir()
		must(t, errors.Join(mustOpen(t, dir).Shut(), lose(filepath.Join(dir, FileName))))
		for range 2 {
			if _, err := Open(t.Context(), dir, Config{}); !errors.Is(err, errVanished) {
				t.Fatalf("%s: %v", name, err)
			}
		}
	}
}

func TestDamagedLogIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		s, _ := hosted(t, dir)
		time.Sleep(time.Second)
		must(t, s.RenewLease(t.Context(), "host#1/1", time.Hour))
		time.Sleep(time.Second)
		for _, flip := range []byte{0, 1} {
			crashed := t.TempDir()
			must(t, os.CopyFS(crashed, os.DirFS(dir)))
			path := filepath.Join(crashed, FileName+"-wal")
			log, err := os.ReadFile(path)
			log[len(log)*3/4] ^= flip
			must(t, errors.Join(err, os.WriteFile(path, log, 0o600)))
			for range 2 { // the first start overwrites the note
				next := mustOpen(t, crashed)
				if loss, err := storeloss.Read(t.Context(), next); err != nil || (loss.Older && !loss.Settled) != (flip == 1) {
					t.Errorf("with %d wrong bits: %+v, %v", flip, loss, err)
				}
				must(t, next.Shut())
			}
		}
	})
}
