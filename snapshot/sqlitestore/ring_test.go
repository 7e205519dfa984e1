package sqlitestore

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// boardGames plays journaled rooms, and knows what the store must have.
type boardGames struct {
	*testing.T
	store *Store
	names []wire.RoomID
	want  []snapshot.LoadResult
	seq   uint64
}

// newBoardGames returns rooms that have one entry, and no checkpoint.
func newBoardGames(t *testing.T, dir string, rooms int) *boardGames {
	g := &boardGames{T: t, store: mustOpen(t, dir)}
	t.Cleanup(func() { must(t, errors.Join(g.store.Damage(), g.store.Shut())) })
	var reqs []snapshot.ClaimRequest
	for i := range rooms {
		reqs = append(reqs, snapshot.ClaimRequest{Room: roomName(i), Holder: "h#1/1", Nonce: 1, Mode: wire.ModeCreate})
	}
	results, err := g.store.Claim(t.Context(), reqs)
	must(t, err)
	for _, r := range results {
		g.names, g.want = append(g.names, r.Claim.Room), append(g.want, snapshot.LoadResult{Claim: r.Claim})
	}
	g.move(10, rand.Perm(rooms)...)
	return g
}

// move appends an entry to each of the rooms, in one call.
func (g *boardGames) move(size int, rooms ...int) {
	g.Helper()
	var reqs []snapshot.AppendRequest
	for _, i := range rooms {
		r := &g.want[i]
		entry := fmt.Appendf(nil, "%*d", size, r.Journal.Last())
		r.Journal.Entries = append(r.Journal.Entries, entry)
		reqs = append(reqs, snapshot.AppendRequest{Claim: r.Claim, First: r.Journal.Last(), Entries: [][]byte{entry}})
	}
	errs, err := g.store.Append(g.Context(), reqs)
	must(g.T, errors.Join(append(errs, err)...))
}

// save stores a checkpoint that covers a room's journal.
func (g *boardGames) save(size, room int) {
	g.Helper()
	r := &g.want[room]
	g.seq++
	r.Data, r.Journal = fmt.Appendf(nil, "%*d", size, g.seq), snapshot.Journal{Base: r.Journal.Last()}
	errs, err := g.store.Save(g.Context(), []snapshot.SaveRequest{{Claim: r.Claim, Seq: g.seq, Data: r.Data, Journal: r.Journal.Base}})
	must(g.T, errors.Join(append(errs, err)...))
}

// verify checks what another process loads.
func (g *boardGames) verify(reader *Store) {
	g.Helper()
	loaded, err := reader.Load(g.Context(), g.names)
	must(g.T, errors.Join(err, reader.Damage()))
	for i, got := range loaded {
		want := g.want[i]
		sameJournal := got.Journal.Base == want.Journal.Base && slices.EqualFunc(got.Journal.Entries, want.Journal.Entries, bytes.Equal)
		if got.Err != nil || !bytes.Equal(got.Data, want.Data) || !sameJournal {
			g.Fatalf("%s has checkpoint %s and entries up to %d, want %s and %d: %v", g.names[i],
				bytes.TrimSpace(got.Data), got.Journal.Last(), bytes.TrimSpace(want.Data), want.Journal.Last(), got.Err)
		}
	}
}

// verifyTrigger checks the checkpoints that applying the spool in SQL yields.
func (g *boardGames) verifyTrigger() {
	g.Helper()
	undo := errors.New("roll back")
	err := inTransaction(g.Context(), g.store.path, existingFile, func(tx *conn) error {
		must(g.T, tx.Exec("DELETE FROM spool_writer"))
		for i, want := range g.want {
			r, err := readRoom(tx, g.names[i])
			if err != nil || !bytes.Equal(r.data, want.Data) || r.journal.Last() != want.Journal.Last() {
				g.Errorf("in SQL, %s gets checkpoint %s, want %s: %v", r.name, bytes.TrimSpace(r.data), bytes.TrimSpace(want.Data), err)
			}
		}
		return undo
	})
	if !errors.Is(err, undo) || g.Failed() {
		g.Fatal(err)
	}
}

// pagesWritten returns the number of pages that f adds to the write-ahead log.
func (g *boardGames) pagesWritten(f func()) int {
	const frameSize = pageSize + 24
	size := func() int {
		info, err := os.Stat(g.store.path + "-wal")
		must(g.T, err)
		return int(info.Size())
	}
	must(g.T, g.store.write.use(g.Context(), func(c *conn) error {
		return c.Script("PRAGMA wal_autocheckpoint = 0; PRAGMA wal_checkpoint(TRUNCATE)")
	}))
	f()
	return size() / frameSize
}

// The figures include the growth of the ring, and several flushes.
func TestSmallCommitsWriteFewPages(t *testing.T) {
	for _, c := range []struct {
		name  string
		rooms int
		pause time.Duration
		most  float64 // pages per commit
	}{
		{"a lone room", 1, 100 * time.Millisecond, 1.2},
		{"many rooms", 300, 100 * time.Millisecond, 1.4},
		{"a slow room", 1, time.Second, 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			g, commits := newBoardGames(t, fastDir(t), c.rooms), int(4*flushAfter/c.pause)
			for range busyWrites {
				g.move(10, rand.Perm(c.rooms)...)
			}
			pages := g.pagesWritten(func() {
				for i := range commits {
					g.move(100, i%c.rooms)
					time.Sleep(c.pause)
				}
			})
			if each := float64(pages) / float64(commits); each < 1 || each > c.most {
				t.Errorf("%s: a commit writes %.2f pages", c.name, each)
			}
		})
	}
}

func TestOnlyACrowdWaitsForOthers(t *testing.T) {
	for _, c := range []struct {
		rooms int
		pause time.Duration // between two moves
		waits bool
	}{
		{500, 5 * time.Millisecond, true},
		{500, 100 * time.Millisecond, false},
		{50, 5 * time.Millisecond, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			g := newBoardGames(t, t.TempDir(), c.rooms)
			for range busyWrites {
				g.move(10, rand.Perm(c.rooms)...)
			}
			time.Sleep(flushAfter) // the next flush forgets that burst
			for i := range 100 {
				g.store.write.next = time.Time{} // as if each move had its own caller
				g.move(10, i%c.rooms)
				time.Sleep(c.pause)
			}
			g.move(10, 0)
			began := time.Now()
			g.move(10, 1)
			if waited := time.Since(began); (waited > 0) != c.waits {
				t.Errorf("%d rooms with a move every %v: one waits for %v", c.rooms, c.pause, waited)
			}
		})
	}
}

func TestRingIsReadableAtEveryMoment(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const rooms = 3 * flushStep // so that a flush takes several transactions
		dir, seed := t.TempDir(), rand.Uint64()
		t.Log("seed", seed)
		g, random, reader := newBoardGames(t, dir, rooms), rand.New(rand.NewPCG(seed, 0)), mustOpen(t, dir)
		defer func() { must(t, reader.Shut()) }()
		for lap := range 6 {
			for step := range 40 {
				largest := []int{50, 1500, 2 * pageSize}[(lap+random.IntN(2))%3] // the halves grow and shrink
				g.move(random.IntN(largest), random.Perm(rooms)[:1+random.IntN(8)]...)
				g.save(random.IntN(largest), random.IntN(4))
				time.Sleep(flushAfter / 40)
				if g.verify(reader); step == 4 || step == 24 {
					g.verifyTrigger()
				}
			}
		}
	})
}

func TestRingReusesItsRowsAndShrinks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newBoardGames(t, t.TempDir(), 1)
		play := func(laps, perLap int) (rows int) {
			for range laps * perLap {
				g.save(3000, 0)
				time.Sleep(flushAfter / time.Duration(perLap))
			}
			return count(t, g.store, "spool")
		}
		if rows := play(5, 200); rows < 2*200 || rows > 2*(200+spareRows) {
			t.Errorf("%d rows for 200 writes between two flushes", rows)
		}
		if rows := play(4, 20); rows > 2*(20+spareRows) {
			t.Errorf("%d rows for 20 writes between two flushes", rows)
		}
	})
}

// Deleted players' data must leave the spool, even if nothing overwrites it.
func TestOldRecordsLeaveTheRing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newBoardGames(t, t.TempDir(), 1)
		for range 10 {
			g.save(3000, 0)
		}
		const withData = "spool WHERE instr(data, CAST('   ' AS BLOB))"
		before := count(t, g.store, withData)
		for range 4 * 6 {
			g.save(maxSpoolWrite+1, 0) // it keeps the room spooled, and adds no record
			time.Sleep(flushAfter / 6)
		}
		if after := count(t, g.store, withData); before == 0 || after > 0 {
			t.Errorf("%d of %d rows still have their records", after, before)
		}
	})
}

func TestThousandsOfRoomsAreSpooled(t *testing.T) {
	rooms := maxSpooled + 10
	if testing.Short() {
		rooms = 1000
	}
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		g := newBoardGames(t, dir, rooms)
		for range busyWrites {
			g.move(10, rand.Perm(len(g.names))...)
		}
		if n := count(t, g.store, "spooled"); n != min(rooms, maxSpooled) {
			t.Errorf("%d rooms are spooled", n)
		}
		g.verify(g.store)
	})
}

// A disk that loses a write leaves an earlier version of a row.
func TestEveryOutdatedRowIsNoticed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		type version struct {
			id             int64
			contents, data string
		}
		g, versions := newBoardGames(t, t.TempDir(), 2), map[version]bool{}
		current := func(c *conn) (all []version) {
			rows := c.Query("SELECT id, contents, data FROM spool")
			for rows.Next() {
				var v version
				must(t, rows.Scan(&v.id, &v.contents, &v.data))
				all = append(all, v)
			}
			must(t, rows.Err())
			return all
		}
		for i := range 35 {
			g.move(1500, i%2)
			must(t, g.store.view(t.Context(), func(c *conn) error {
				for _, v := range current(c) {
					versions[v] = true
				}
				return nil
			}))
			time.Sleep(flushAfter / 10)
		}
		g.move(10, 0)
		g.move(10, 1) // too soon for the witness, which a later transaction must bring up to date
		time.Sleep(witnessAfter)
		must(t, g.store.EndLease(t.Context(), "x#1/1"))

		tried := 0
		must(t, inTransaction(t.Context(), g.store.path, existingFile, func(tx *conn) error {
			put := func(v version) {
				must(t, tx.Exec("UPDATE spool SET contents = ?, data = ? WHERE id = ?", v.contents, []byte(v.data), v.id))
			}
			for _, now := range current(tx) {
				for old := range versions {
					if old.id != now.id {
						continue
					}
					put(old)
					found := new(damageLog)
					must(t, withWitnesses.replay(tx, nil, found))
					if tried++; found.inTable("spool") != (old != now) {
						t.Errorf("row %d with %s in place of %s: %v", now.id, old.contents, now.contents, found.err())
					}
				}
				put(now)
			}
			return nil
		}))
		if tried < 30 {
			t.Errorf("only %d versions were tried", tried)
		}
	})
}

func TestLostRowIsNotWrittenTo(t *testing.T) {
	s, claims := spooledTo(t, t.TempDir(), 4)
	_, err := s.write.Exec("DELETE FROM spool")
	must(t, errors.Join(err, saveAll(t.Context(), s, claims, 5)))
	if n := count(t, s, "room WHERE seq = 5"); n != childRooms || s.Damage() == nil {
		t.Errorf("%d rooms have the confirmed checkpoint; damage: %v", n, s.Damage())
	}
}

func TestTriggerOfEarlierReleasesIsReplaced(t *testing.T) {
	dir := t.TempDir()
	s := mustOpen(t, dir)
	_, err := s.write.Exec(strings.Replace(spoolTrigger, "json_extract(r.value, '$[0]') DESC", "s.id DESC, r.id DESC", 1))
	must(t, err)
	for _, want := range []int{1, 0} {
		if n := count(t, s, "sqlite_schema WHERE sql LIKE '%r.id DESC%'"); n != want {
			t.Errorf("%d triggers take the last rows for the latest, want %d", n, want)
		}
		must(t, s.Shut())
		s = mustOpen(t, dir)
	}
	must(t, s.Shut())
}
