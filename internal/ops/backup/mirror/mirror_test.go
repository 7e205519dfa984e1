package mirror

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/ops/backup"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
	"github.com/limpet-games/limpet/snapshot/storedump"
	"github.com/limpet-games/limpet/test/support/dumptest"
	"github.com/limpet-games/limpet/test/support/memstore"
	"github.com/limpet-games/limpet/wire"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// purses are rooms whose states are numbers.
type purses struct {
	store  snapshot.Store
	claims []snapshot.Claim
	seq    uint64
}

func newPurses(t testing.TB, store snapshot.Store, n int) *purses {
	p := &purses{store: store}
	var requests []snapshot.ClaimRequest
	for i := range n {
		requests = append(requests, snapshot.ClaimRequest{Room: wire.Room("purse", fmt.Sprintf("%03d", i)), Holder: "host#1/1", Nonce: 1, Mode: wire.ModeCreate})
	}
	results, err := store.Claim(context.Background(), requests)
	must(t, err)
	for i, r := range results {
		must(t, r.Err)
		p.claims = append(p.claims, r.Claim)
		must(t, p.save(i, "0"))
	}
	return p
}

func (p *purses) save(i int, state string) error {
	p.seq++
	errs, err := p.store.Save(context.Background(), []snapshot.SaveRequest{{Claim: p.claims[i], Seq: p.seq, Data: []byte(state)}})
	if err != nil {
		return err
	}
	return errs[0]
}

func newMirror(t *testing.T, from storedump.Live, dir string) *Mirror {
	m := New(Config{From: from, Dir: filepath.Join(dir, "mirror"), Log: zerolog.Nop()})
	t.Cleanup(m.Close)
	return m
}

func refresh(t *testing.T, m *Mirror) backup.Cut {
	t.Helper()
	cut, err := m.Refresh(context.Background())
	must(t, err)
	return cut
}

// contents reads a copy of the mirror, which stays open.
func contents(t *testing.T, m *Mirror) []string {
	t.Helper()
	dir := m.cfg.Dir + ".copy"
	must(t, os.MkdirAll(dir, 0o700))
	defer os.RemoveAll(dir)
	must(t, sqlitestore.Backup(context.Background(), m.cfg.Dir, filepath.Join(dir, sqlitestore.FileName)))
	lines, err := dumptest.OfSQLite(context.Background(), dir)
	must(t, err)
	return lines
}

func wantSame(t *testing.T, got []string, store storedump.Live) {
	t.Helper()
	want, err := dumptest.OfLive(context.Background(), store)
	must(t, err)
	if !slices.Equal(got, want) {
		t.Fatalf("the copy lacks %q, and has %q", dumptest.Missing(got, want), dumptest.Missing(want, got))
	}
}

func TestCopyIsOfOneInstant(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New()
		p := newPurses(t, store, 3*partsPerStep)
		// All rooms change before each of the first reads, of which one round takes several.
		var states [][]string
		writes := 6
		m := newMirror(t, store.Connect(func(ctx context.Context, op string, do func()) error {
			if op == "Load" && writes > 0 {
				writes--
				for i := range p.claims {
					must(t, p.save(i, fmt.Sprint(writes)))
				}
			}
			if do(); op == "Changes" {
				state, err := dumptest.OfLive(ctx, store)
				must(t, err)
				states = append(states, state)
			}
			return nil
		}), dir)
		cut := refresh(t, m)
		if got := contents(t, m); cut.Why != "" || !slices.ContainsFunc(states, func(s []string) bool { return slices.Equal(s, got) }) {
			t.Errorf("the copy is none of the store's %d states: %+v", len(states), cut)
		}
	})
}

func TestChangesAfterTheInstantComeNextTime(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New()
		p, calls := newPurses(t, store, 2), 0
		m := newMirror(t, store.Connect(func(_ context.Context, op string, do func()) error {
			if op == "Changes" {
				if calls++; calls == 2 {
					must(t, p.save(1, "late"))
				}
			}
			do()
			return nil
		}), dir)
		refresh(t, m)
		refresh(t, m)
		wantSame(t, contents(t, m), store)
	})
}

func TestRoomThatNeverRestsIsReported(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New()
		p := newPurses(t, store, 1)
		m := newMirror(t, store.Connect(func(_ context.Context, _ string, do func()) error {
			time.Sleep(50 * time.Millisecond)
			must(t, p.save(0, "busy"))
			do()
			return nil
		}), dir)
		if cut := refresh(t, m); cut.Why == "" || cut.Spread == 0 || cut.Spread > time.Second || !strings.Contains(cut.Caveat(), "in both or in neither") {
			t.Errorf("%+v: %s", cut, cut.Caveat())
		}
	})
}

func TestCopyFollowsARollback(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New()
		p := newPurses(t, store, 1)
		earlier := store.Snapshot()
		time.Sleep(time.Second)
		_, err := store.Claim(t.Context(), []snapshot.ClaimRequest{
			{Room: p.claims[0].Room, Holder: "host#1/1", Nonce: 2, Mode: wire.ModeJoin}, {Room: "purse/new", Holder: "host#1/1", Nonce: 2, Mode: wire.ModeCreate},
		})
		must(t, err)
		m := newMirror(t, store, dir)
		refresh(t, m)
		store.Rollback(earlier)
		refresh(t, m)
		wantSame(t, contents(t, m), store)
	})
}

// Without an instant, a room that gets an alarm during the scan must not end up without its reminder.
func TestUntrackedRoomHasItsReminder(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New()
		store.HideServer()
		p := newPurses(t, store, 1)
		m := newMirror(t, store.Connect(func(ctx context.Context, op string, do func()) error {
			if do(); op == "ListParts" {
				must(t, store.Remind(ctx, []snapshot.Reminder{{Room: p.claims[0].Room, Incarnation: p.claims[0].Incarnation, At: time.Now()}}))
				must(t, p.save(0, "with an alarm"))
			}
			return nil
		}), dir)
		if cut := refresh(t, m); cut.Why == "" {
			t.Error("the copy claims to be of one instant")
		}
		wantSame(t, contents(t, m), store)
	})
}

func TestDamagedCopyIsMadeAgain(t *testing.T) {
	store := memstore.New()
	newPurses(t, store, 1)
	m := newMirror(t, store, t.TempDir())
	must(t, os.Mkdir(m.cfg.Dir, 0o700))
	must(t, os.WriteFile(filepath.Join(m.cfg.Dir, sqlitestore.FileName), []byte(strings.Repeat("not a database", 1000)), 0o600))
	if _, err := m.Refresh(t.Context()); err == nil {
		t.Error("the damage is not reported")
	}
	refresh(t, m)
	wantSame(t, contents(t, m), store)
}

// resharding is a store whose listings miss everything while it is moving.
type resharding struct {
	storedump.Live
	isMoving *bool
}

func (r resharding) ListParts(ctx context.Context, f func([]storedump.Part)) error {
	if *r.isMoving {
		return storedump.ErrListingIncomplete
	}
	return r.Live.ListParts(ctx, f)
}

func (resharding) Track(context.Context) (storedump.Tracker, error) {
	return nil, storedump.ErrNoTracking
}

func TestOnlyAWholeCopyGoesOnWhileSlotsMove(t *testing.T) {
	store, isMoving := memstore.New(), true
	p, m := newPurses(t, store, 5), newMirror(t, resharding{store, &isMoving}, t.TempDir())
	if _, err := m.Refresh(t.Context()); !errors.Is(err, storedump.ErrListingIncomplete) {
		t.Fatalf("the first copy: %v", err)
	}
	isMoving = false
	refresh(t, m)
	isMoving = true
	must(t, p.save(3, "later"))
	refresh(t, m)
	wantSame(t, contents(t, m), store)
}
