package sqlitestore

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/logfile"
	"github.com/limpet-games/limpet/snapshot"
)

// withoutLog returns the directory of a crashed host whose log is gone, and a function that puts the log back.
func withoutLog(t *testing.T) (g *boardGames, dir string, putBack func()) {
	live := fastDir(t)
	g, dir = newBoardGames(t, live, 3), t.TempDir()
	g.move(100, 0, 1, 2)
	tend(t, g.store)
	must(t, os.CopyFS(dir, os.DirFS(live)))
	paths, _ := logFiles(t, g.store)
	path := filepath.Join(dir, filepath.Base(paths[0]))
	must(t, os.Rename(path, path+".away"))
	return g, dir, func() { must(t, os.Rename(path+".away", path)) }
}

func wantBehind(t *testing.T, s *Store, want int) {
	t.Helper()
	must(t, s.Verify(t.Context()))
	if rooms, cause, err := s.Behind(t.Context()); len(rooms) != want || err != nil {
		t.Fatalf("%v are behind (%v, %v), want %d rooms", rooms, cause, err, want)
	}
}

func TestLogThatIsPutBackLosesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, dir, putBack := withoutLog(t)
		s := mustOpen(t, dir)
		wantBehind(t, s, 3)
		log, err := OpenChangeLog(t.Context(), dir)
		must(t, err)
		if _, _, err := log.WriteSince(t.Context(), 0, new(strings.Builder)); !errors.Is(err, snapshot.ErrBehind) {
			t.Errorf("a backup ends with %v", err)
		}
		must(t, errors.Join(log.Close(), s.tidy(t.Context(), true), s.Shut()))
		putBack()
		s = mustOpen(t, dir)
		wantBehind(t, s, 0)
		loaded, err := s.Load(t.Context(), g.names)
		if must(t, errors.Join(err, s.Shut())); loaded[2].Err != nil || loaded[2].Journal.Last() != g.want[2].Journal.Last() {
			t.Errorf("the room is %+v", loaded[2])
		}
	})
}

func TestLossOfALogIsAcceptedForAllHosts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, dir, _ := withoutLog(t)
		knows, accepts := mustOpen(t, dir), mustOpen(t, dir)
		wantBehind(t, knows, 3)
		if n, err := accepts.AcceptLoss(t.Context()); n != 3 || err != nil {
			t.Errorf("%d rooms are given up: %v", n, err)
		}
		wantBehind(t, knows, 0)
		must(t, errors.Join(knows.Shut(), accepts.Shut()))
	})
}

func TestLiveRoomOutlastsItsLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newBoardGames(t, fastDir(t), 2)
		g.move(100, 0, 1)
		tend(t, g.store)
		before, err := g.store.Beat(t.Context(), "h", 1)
		files, listErr := logfile.List(g.store.logs.prefix)
		must(t, errors.Join(err, listErr))
		for _, f := range files {
			must(t, os.Remove(f.Path()))
		}
		r := g.want[0]
		errs, err := g.store.Append(t.Context(), []snapshot.AppendRequest{{Claim: r.Claim, First: r.Journal.Last() + 1, Entries: [][]byte{{1}}}})
		after, beatErr := g.store.Beat(t.Context(), "h", 2)
		if must(t, errors.Join(err, beatErr)); !errors.Is(errs[0], snapshot.ErrGap) || after.Server == before.Server {
			t.Errorf("an append ends with %v, and the server is still %q: no room is saved again", errs[0], after.Server)
		}
		wantBehind(t, g.store, 2)
		g.save(10, 0)
		wantBehind(t, g.store, 1)
	})
}

func TestDatabaseThatIsCopiedAlone(t *testing.T) {
	dir := t.TempDir()
	s := mustOpen(t, dir)
	must(t, s.TakeLease(t.Context(), "host#1/1", time.Millisecond))
	_, err := claimAll(t.Context(), s, "host#1/1")
	must(t, err)
	copyAlone := func() string {
		to := t.TempDir()
		must(t, copyFile(filepath.Join(dir, FileName), filepath.Join(to, FileName), nil))
		return to
	}
	young := copyAlone()
	for range 2 {
		if _, err := Open(t.Context(), young, Config{}); !errors.Is(err, errAlone) {
			t.Fatalf("a copy of a database in use opens with %v", err)
		}
	}
	damage, _, err := Repair(t.Context(), young)
	if must(t, errors.Join(err, mustOpen(t, young).Shut())); !errors.Is(damage, errAlone) {
		t.Errorf("a repair finds %v", damage)
	}
	must(t, errors.Join(s.EndLease(t.Context(), "host#1/1"), s.Shut()))
	whole := mustOpen(t, copyAlone())
	if n := count(t, whole, "room"); n != childRooms {
		t.Errorf("a copy after a stop has %d rooms", n)
	}
	must(t, whole.Shut())
}

func TestSecondCopyOverwritesTheFirst(t *testing.T) {
	dir, to := t.TempDir(), t.TempDir()
	s, claims := loggedTo(t, dir, 4)
	copyAll := func() {
		for _, name := range filesIn(t, dir) {
			must(t, copyFile(filepath.Join(dir, name), filepath.Join(to, name), nil))
		}
	}
	copyAll()
	must(t, errors.Join(saveAll(t.Context(), s, claims, 5), s.EndLease(t.Context(), "host#1/1"), s.Shut()))
	copyAll()
	moved := mustOpen(t, to)
	wantBehind(t, moved, 0)
	if n := count(t, moved, "room WHERE seq = 5"); n != childRooms {
		t.Errorf("%d rooms have their last checkpoint", n)
	}
	must(t, errors.Join(moved.Damage(), moved.Shut()))
}
