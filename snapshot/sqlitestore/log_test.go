package sqlitestore

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/logfile"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/storedump"
	"github.com/limpet-games/limpet/test/support/simdisk"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

// openLogging opens a store that logs every room that it can.
func openLogging(t testing.TB, dir string) *Store {
	s := mustOpen(t, dir)
	s.hostLog.busy = func(int) bool { return true }
	return s
}

func count(t *testing.T, s *Store, from string) (n int) {
	t.Helper()
	must(t, s.read.QueryRow("SELECT count(*) FROM "+from).Scan(&n))
	return n
}

// loggedTo returns a store whose rooms have the given checkpoint, which is only in its log.
func loggedTo(t *testing.T, dir string, seq uint64) (*Store, []snapshot.Claim) {
	t.Helper()
	s, claims := hosted(t, dir)
	for n := uint64(2); n <= seq; n++ {
		must(t, saveAll(wait.Context(t), s, claims, n))
	}
	if n := count(t, s, fmt.Sprint("room WHERE seq < ", seq)); n != childRooms {
		t.Fatalf("%d rooms are logged", n)
	}
	return s, claims
}

// tend starts the upkeep if it is due, as the renewal of a lease does.
func tend(t *testing.T, s *Store) {
	t.Helper()
	must(t, s.EndLease(t.Context(), "x#1/1"))
}

// crash closes a store, and leaves its log as it is.
func crash(t testing.TB, s *Store) {
	s.hostLog.closing.Store(true)
	must(t, s.Shut())
}

// logFiles returns the paths of the files with batches, and their contents without the zeros at their ends.
func logFiles(t *testing.T, s *Store) (paths []string, contents []byte) {
	names, err := logfile.List(s.logs.prefix)
	must(t, err)
	for _, n := range names {
		data, err := os.ReadFile(n.Path())
		if n.First > 0 && err == nil {
			paths, contents = append(paths, n.Path()), append(contents, bytes.TrimRight(data, "\x00")...)
		}
	}
	return paths, contents
}

func mount(t *testing.T, seed uint64) *simdisk.Disk {
	disk, err := simdisk.Mount(t.TempDir(), seed)
	must(t, err)
	t.Cleanup(disk.Unmount)
	return disk
}

// boardGames plays journaled rooms, and knows what the store must have.
type boardGames struct {
	*testing.T
	store *Store
	names []wire.RoomID
	want  []snapshot.LoadResult
	seq   uint64
}

// newBoardGames returns rooms that have just entered the log, and have no checkpoint.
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
	for range busyWrites {
		g.move(10, rand.Perm(rooms)...)
	}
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

func TestMoveWritesOneSectorAndWaitsForOneSync(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const rooms, moves, syncTime = 500, 1000, 3 * time.Millisecond
		disk := mount(t, 1)
		g := newBoardGames(t, disk.Dir(), rooms)
		began := time.Now()
		pages := g.pagesWritten(func() {
			defer disk.Inject(simdisk.Fault{SyncTime: syncTime})()
			for i := range moves {
				g.move(200, i%rooms)
			}
		})
		_, logged := logFiles(t, g.store)
		if took := time.Since(began); pages > 0 || len(logged) > moves*512 || took != moves*syncTime {
			t.Errorf("%d moves have written %d pages and %d bytes, in %v", moves, pages, len(logged), took)
		}
	})
}

func TestSlowDiskMakesBatchesLarger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const rooms, syncTime = 300, 100 * time.Millisecond
		disk := mount(t, 1)
		g := newBoardGames(t, disk.Dir(), rooms)
		defer disk.Inject(simdisk.Fault{SyncTime: syncTime})()
		var wg sync.WaitGroup
		for i := range rooms {
			wg.Go(func() {
				began := time.Now()
				if g.move(10, i); time.Since(began) > 2*syncTime {
					t.Errorf("move %d has taken %v", i, time.Since(began))
				}
			})
			time.Sleep(time.Millisecond)
		}
		if wg.Wait(); disk.Stats().SlowSyncs > 5 {
			t.Errorf("%d syncs", disk.Stats().SlowSyncs)
		}
	})
}

func TestLogIsReadableAtEveryMoment(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const rooms = 3 * flushStepRooms // so that a flush takes several transactions
		dir, seed := fastDir(t), rand.Uint64()
		t.Log("seed", seed)
		g, random, reader := newBoardGames(t, dir, rooms), rand.New(rand.NewPCG(seed, 0)), mustOpen(t, dir)
		defer func() { must(t, reader.Shut()) }()
		for step := range 240 {
			g.move(random.IntN(2000), random.Perm(rooms)[:1+random.IntN(16)]...)
			if step%50 == 0 {
				g.save(maxLoggedCheckpoint+random.IntN(2), 0)
			}
			g.save(random.IntN(2000), random.IntN(4))
			time.Sleep(flushAfter / 40)
			g.verify(reader)
		}
	})
}

// Deleted players' data must leave the log.
func TestLogStaysBoundedAndEmpties(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, claims := loggedTo(t, fastDir(t), 4)
		errs, err := s.Save(t.Context(), []snapshot.SaveRequest{{Claim: claims[0], Seq: 5, Data: []byte("her name")}})
		must(t, errors.Join(append(errs, err)...))
		seq := uint64(5)
		for began := time.Now(); seq < 200; time.Sleep(time.Second) {
			seq++
			must(t, saveAll(t.Context(), s, claims, seq))
			paths, contents := logFiles(t, s)
			if age := time.Since(began); len(paths) > 2 || age > flushAfter*3/2 && bytes.Contains(contents, []byte("her name")) {
				t.Fatalf("after %v, there are the files %v, or they still have her name", age, paths)
			}
		}
		for range 3 * flushAfter / time.Second {
			time.Sleep(time.Second)
			tend(t, s)
		}
		files, err := logfile.List(s.logs.prefix)
		must(t, err)
		if left := count(t, s, "_log") + count(t, s, "_logged") + count(t, s, fmt.Sprint("room WHERE seq != ", seq)); left+len(files) > 0 {
			t.Errorf("%d rows and the files %v are left of idle rooms", left, files)
		}
	})
}

func TestFullFileIsFlushedEarly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newBoardGames(t, t.TempDir(), 1)
		for range flushBytes/maxLoggedCheckpoint + 4 {
			g.save(maxLoggedCheckpoint, 0)
			synctest.Wait()
		}
		if _, contents := logFiles(t, g.store); len(contents) > flushBytes/4 {
			t.Errorf("the log has %d bytes", len(contents))
		}
		g.verify(g.store)
	})
}

func TestFlushIsSpreadOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const rooms = 10 * flushStepRooms
		g := newBoardGames(t, fastDir(t), rooms)
		g.move(10, rand.Perm(rooms)...)
		time.Sleep(flushAfter)
		tend(t, g.store)
		for _, want := range [][2]int{{rooms * 4 / 10, rooms * 6 / 10}, {rooms, rooms}} {
			time.Sleep(time.Duration(flushSpread*float64(flushAfter))/2 - time.Millisecond)
			if n := count(t, g.store, "journal WHERE n = 3"); n < want[0] || n > want[1] {
				t.Errorf("%d rooms are flushed, want %v", n, want)
			}
		}
	})
}

func TestLogIsRetiredAfterItsProcess(t *testing.T) {
	for name, end := range map[string]func(t *testing.T, s, other *Store){
		"shuts": func(t *testing.T, s, _ *Store) { must(t, s.Shut()) },
		"has paused it": func(t *testing.T, s, _ *Store) {
			_, err := s.PauseLog(t.Context())
			must(t, err)
		},
		"has crashed": func(t *testing.T, s, other *Store) {
			crash(t, s)
			time.Sleep(abandonedAfter + time.Second)
			tend(t, other)
		},
		"has lost a room": func(t *testing.T, s, other *Store) {
			_, err := other.Claim(t.Context(), []snapshot.ClaimRequest{{Room: roomName(0), Holder: "host#1/1", Nonce: 1, Mode: wire.ModeJoin}})
			must(t, err)
			time.Sleep(flushAfter)
			tend(t, other)
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			dir := fastDir(t)
			s, _ := loggedTo(t, dir, 4)
			other := mustOpen(t, dir)
			end(t, s, other)
			synctest.Wait()
			files, err := logfile.List(s.logs.prefix)
			if n := count(t, other, "room WHERE data = CAST('4' AS BLOB)"); n != childRooms || len(files) > 0 {
				t.Errorf("after it %s, %d rooms are up to date, and the files %v are left", name, n, files)
			}
			must(t, errors.Join(err, other.Shut()))
		})
	}
}

// The successor takes a room at any time around a write that is slow to sync. If the write is confirmed, the successor has it.
func TestSuccessorFencesTheLog(t *testing.T) {
	for _, takenAfter := range []time.Duration{-1, 1, 3} {
		synctest.Test(t, func(t *testing.T) {
			disk := mount(t, 1)
			s, claims := loggedTo(t, disk.Dir(), 4)
			other := mustOpen(t, disk.Dir())
			must(t, other.EndLease(t.Context(), "host#1/1"))
			synctest.Wait()
			defer disk.Inject(simdisk.Fault{SyncTime: 2 * time.Millisecond})()
			var wg sync.WaitGroup
			var saved [2]error
			wg.Go(func() {
				time.Sleep(10 * time.Millisecond)
				saved[0] = saveAll(t.Context(), s, claims[:1], 5)
			})
			time.Sleep((10 + takenAfter) * time.Millisecond)
			got, err := other.Claim(t.Context(), []snapshot.ClaimRequest{{Room: claims[0].Room, Holder: "heir#1/1", Nonce: 1, Mode: wire.ModeJoin}})
			must(t, errors.Join(err, got[0].Err))
			wg.Wait()
			saved[1] = saveAll(t.Context(), s, claims[:1], 4) // a repeated write
			confirmed := saved[0] == nil
			if confirmed != (takenAfter == 3) || confirmed && string(got[0].Data) != "5" || !errors.Is(saved[1], snapshot.ErrFenced) {
				t.Errorf("after %d ms, the successor gets %q, and the writes %v", takenAfter, got[0].Data, saved)
			}
			must(t, errors.Join(saveAll(t.Context(), s, claims[1:], 5), s.SyncFailure(), other.Shut()))
		})
	}
}

// Rooms write on two hosts, through flushes, until the power fails.
func TestPowerCutsLoseNothingOfTheLog(t *testing.T) {
	for seed := range uint64(12) {
		synctest.Test(t, func(t *testing.T) {
			const writers = 6
			disk, random := mount(t, seed), rand.New(rand.NewPCG(seed, 0))
			hosts := [...]*Store{mustOpen(t, disk.Dir()), mustOpen(t, disk.Dir())}
			claims, err := claimAll(t.Context(), hosts[0], "h#1/1")
			must(t, err)
			disk.Inject(simdisk.Fault{SyncTime: 200 * time.Millisecond, TearOneIn: []int{0, 0, 100}[seed%3]})
			var wg sync.WaitGroup
			var confirmed [writers]uint64
			for i := range writers {
				wg.Go(func() {
					for !disk.IsOff() {
						n := confirmed[i] + 1
						errs, err := hosts[i%2].Append(t.Context(), []snapshot.AppendRequest{{Claim: claims[i], First: n, Entries: [][]byte{fmt.Appendf(nil, "%900d", n)}}})
						if err == nil && errs[0] == nil {
							confirmed[i] = n
						}
						time.Sleep(time.Duration(i+1) * 300 * time.Millisecond)
					}
				})
			}
			time.Sleep([]time.Duration{0, flushAfter, flushAfter}[random.IntN(3)])
			<-disk.PowerOffDuring(1 + random.IntN(100))
			wg.Wait()
			dir := t.TempDir()
			_, err = disk.Image(dir)
			must(t, err)
			_, _ = hosts[0].Shut(), hosts[1].Shut() // they have no power
			s := mustOpen(t, dir)
			for i, n := range confirmed {
				got, err := s.Claim(t.Context(), []snapshot.ClaimRequest{{Room: claims[i].Room, Holder: "h#2/1", Nonce: 2, Mode: wire.ModeJoin}})
				if must(t, errors.Join(err, got[0].Err)); got[0].Journal.Last() < n {
					t.Errorf("seed %d: entry %d is confirmed, and a power cut leaves %d", seed, n, got[0].Journal.Last())
				}
			}
			must(t, errors.Join(s.Damage(), s.Shut()))
		})
	}
}

func TestLogWaitsForTheKeyOfARoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newDiskRoom(t)
		must(t, r.save(1))
		defer time.Sleep(time.Second) // for the next sync
		defer r.disk.Inject(simdisk.Fault{FailSyncsOf: FileName + "-wal"})()
		if r.save(2) == nil || count(t, r.store, "_logged") != 1 || r.save(3) == nil {
			t.Error("a write is confirmed while its room's key is not durable")
		}
	})
}

func TestLogOutlivesAFailedFlush(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := mount(t, 1)
		g := newBoardGames(t, disk.Dir(), 2)
		g.move(10, 0, 1)
		_, err := g.store.write.Exec("CREATE TRIGGER fails BEFORE INSERT ON journal BEGIN SELECT RAISE(ABORT, 'failure'); END")
		must(t, err)
		for _, statement := range []string{"DROP TRIGGER fails", "SELECT 1"} {
			time.Sleep(flushAfter)
			tend(t, g.store)
			synctest.Wait()
			_, err = g.store.write.Exec(statement)
			must(t, err)
			g.verify(g.store)
		}
	})
}

func TestWritesGoToTheRowsIfTheLogFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newDiskRoom(t)
		for seq := 1; seq <= 10; seq++ {
			if seq == 5 {
				defer r.disk.Inject(simdisk.Fault{FailSyncsOf: FileName + logSuffix + "*"})()
			}
			must(t, r.save(seq))
			if kept := r.afterPowerCut(); kept != seq || (r.store.SyncFailure() != nil) != (seq >= 5) {
				t.Errorf("checkpoint %d is confirmed, and a power cut leaves %d; reported: %v", seq, kept, r.store.SyncFailure())
			}
		}
	})
}

func TestFullDiskRefusesWritesUntilItHasRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newDiskRoom(t)
		must(t, errors.Join(r.save(1), r.save(2), r.save(3)))
		end := r.disk.Inject(simdisk.Fault{Full: true, CopyOnWrite: true})
		if err := r.save(4); !errors.Is(err, snapshot.ErrFull) || r.afterPowerCut() != 3 {
			t.Errorf("got %v, and checkpoint %d is kept", err, r.afterPowerCut())
		}
		end()
		must(t, errors.Join(r.save(4), r.save(5), r.store.SyncFailure()))
		if kept := r.afterPowerCut(); kept != 5 {
			t.Errorf("checkpoint %d is kept", kept)
		}
	})
}

// Each move has a sector. Only the last is written after the host's last commit.
func TestEveryDamagedSectorOfALogIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const moves = 6
		dir := fastDir(t)
		g := newBoardGames(t, dir, 3)
		for i, room := range [moves]int{0, 1, 0, 2, 2, 2} {
			if i == moves-1 {
				tend(t, g.store)
			}
			g.move(100, room)
		}
		paths, _ := logFiles(t, g.store)
		// Any room may have had a write in a batch that is lost. One that follows shows whether it had.
		r0, r1, r2 := g.names[0], g.names[1], g.names[2]
		behind := map[int][]wire.RoomID{-1: {r0, r1, r2}, 0: {r0}, 1: {r1}, 2: {r0, r1}, 3: {r0, r1, r2}, 4: {r0, r1, r2}}
		for sector := -1; sector < moves; sector++ {
			crashed := t.TempDir()
			must(t, os.CopyFS(crashed, os.DirFS(dir)))
			path := filepath.Join(crashed, filepath.Base(paths[0]))
			data, err := os.ReadFile(path)
			must(t, errors.Join(err, os.Remove(path)))
			if sector >= 0 {
				data[sector*512+sector*13] ^= 4
				must(t, os.WriteFile(path, data, 0o600))
			}
			for range 2 { // the evidence survives a restart
				s := mustOpen(t, crashed)
				must(t, s.Verify(t.Context()))
				named, cause, err := s.Behind(t.Context())
				if err != nil || !slices.Equal(named, behind[sector]) || cause != nil && !strings.Contains(cause.Error(), filepath.Base(path)) {
					t.Errorf("sector %d: %v are behind: %v, %v", sector, named, cause, err)
				}
				for _, room := range behind[sector] {
					claimed, err := s.Claim(t.Context(), []snapshot.ClaimRequest{{Room: room, Holder: "h#2/1", Nonce: 9, Mode: wire.ModeJoinOrCreate}})
					if err != nil || !errors.Is(claimed[0].Err, snapshot.ErrBehind) {
						t.Errorf("sector %d: the claim of %s ends with %v, %v", sector, room, claimed[0].Err, err)
					}
				}
				must(t, errors.Join(s.tidy(t.Context(), true), s.Damage(), s.Shut()))
			}
			repaired, _, err := Repair(t.Context(), crashed)
			if err != nil || (repaired == nil) != (sector == moves-1) || repaired != nil && !slices.Equal(repaired.Rewound, behind[sector]) {
				t.Errorf("sector %d: %v, %v", sector, repaired, err)
			}
		}
	})
}

func TestLostTableOfLoggedRoomsCostsNothing(t *testing.T) {
	for _, table := range []string{"_log", "_logged", "sqlite_autoindex__logged_1"} {
		dir := t.TempDir()
		s, _ := loggedTo(t, dir, 4)
		var page int
		must(t, s.read.QueryRow("SELECT rootpage FROM sqlite_schema WHERE name = ?", table).Scan(&page))
		crash(t, s)
		file, err := os.ReadFile(s.path)
		must(t, err)
		clear(file[(page-1)*pageSize:][:pageSize])
		must(t, os.WriteFile(s.path, file, 0o600))
		s = mustOpen(t, dir)
		claims, err := claimAll(wait.Context(t), s, "host#1/1")
		if n := count(t, s, "room WHERE data = CAST('4' AS BLOB)"); len(claims) != childRooms || n != childRooms || s.Damage() == nil {
			t.Errorf("%s: %d rooms are claimed, and %d up to date: %v; damage: %v", table, len(claims), n, err, s.Damage())
		}
		must(t, s.Shut())
	}
}

func TestReadersSeeTheLog(t *testing.T) {
	ctx, dir, file := wait.Context(t), t.TempDir(), filepath.Join(t.TempDir(), FileName)
	s, claims := loggedTo(t, dir, 4)
	must(t, Backup(ctx, dir, file))
	for _, dir := range []string{dir, filepath.Dir(file)} {
		reader, err := OpenReadOnly(ctx, dir, Config{})
		must(t, err)
		got, err := reader.Load(ctx, []wire.RoomID{claims[0].Room})
		must(t, err)
		if logged := count(t, reader, "_log") > 0; string(got[0].Data) != "4" || logged == (dir == filepath.Dir(file)) {
			t.Errorf("%s: got %q; it has a log: %t", dir, got[0].Data, logged)
		}
		must(t, reader.Shut())
	}
	must(t, s.EndLease(ctx, "host#1/1"))
	crash(t, s)
	checkpoints := map[string]int{}
	must(t, Export(ctx, dir, func(from storedump.Source) error {
		return from.Each(ctx, func(r storedump.Record) error {
			if room, ok := r.(storedump.Room); ok {
				checkpoints[string(room.Previous)+string(room.Data)]++
			}
			return nil
		})
	}))
	if !reflect.DeepEqual(checkpoints, map[string]int{"34": childRooms}) {
		t.Errorf("exported %v", checkpoints)
	}
}

// Two hosts write in turns, also while a backup is between the beginning of its transaction and the logs.
func TestCutIsOfOneInstant(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := fastDir(t)
		a, claims := loggedTo(t, dir, 4)
		b, seq := mustOpen(t, dir), uint64(4)
		defer func() { must(t, b.Shut()) }()
		must(t, a.Shut())
		a = mustOpen(t, dir)
		defer func() { must(t, a.Shut()) }()
		turn := func() {
			seq++
			must(t, errors.Join(saveAll(t.Context(), a, claims[:1], seq), saveAll(t.Context(), b, claims[1:2], seq)))
			time.Sleep(time.Millisecond)
		}
		for range 3 {
			turn()
		}
		must(t, atOneInstant(t.Context(), a.path, func(logs *logCut) error {
			turn()
			must(t, saveAll(t.Context(), b, claims[2:3], 5)) // to the rows, so the backup has it, and must have what has led to it
			want := strconv.FormatUint(seq, 10)
			return a.viewRooms(t.Context(), func(tx *conn, _ layout, _ confiner) error {
				must(t, tx.Exec("SELECT * FROM mark"))
				turn()
				time.Sleep(flushAfter)
				turn() // a flush removes the files
				synctest.Wait()
				drafts, err := logs.drafts(tx, &a.damage)
				for _, d := range drafts {
					if string(d.data) != want {
						t.Errorf("%s has checkpoint %s, want %s", d.claim.Room, d.data, want)
					}
				}
				if len(drafts) != 2 {
					t.Errorf("%d rooms are logged", len(drafts))
				}
				return errors.Join(err, a.Damage())
			})
		}))
	})
}

func TestReadBeginsAgainAfterAFlush(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := loggedTo(t, fastDir(t), 4)
		attempts := 0
		must(t, despiteFlushes(func(missed missedFiles) error {
			return s.viewRooms(t.Context(), func(tx *conn, _ layout, _ confiner) error {
				drafts, err := selectDrafts(tx, "_logged", "TRUE")
				if attempts++; attempts == 1 {
					time.Sleep(flushAfter)
					tend(t, s)
					time.Sleep(flushAfter)
				}
				return errors.Join(err, s.logs.replay(tx, drafts, &s.damage, missed))
			})
		}))
		if must(t, s.Damage()); attempts != 2 {
			t.Errorf("%d attempts", attempts)
		}
	})
}

func TestChangeLogThatIgnoresLogsIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := fastDir(t)
		loggedTo(t, dir, 4)
		old, err := OpenChangeLog(t.Context(), dir)
		must(t, err)
		must(t, old.conn.Script(changeTriggers("_logged", "_logged", []string{"key"}))) // as 0.13.0 does
		fingerprint, err := readFingerprint(old.conn)
		must(t, errors.Join(err, old.conn.Exec("UPDATE _backup_state SET fingerprint = ?", fingerprint), old.Close()))
		log, err := OpenChangeLog(t.Context(), dir)
		must(t, err)
		must(t, log.Close())
		if log.id == old.id {
			t.Error("the backups continue a chain that lacks the writes in logs")
		}
	})
}

func TestThousandsOfRoomsAreLogged(t *testing.T) {
	rooms := maxLogged + 10
	if testing.Short() {
		rooms = 1000
	}
	synctest.Test(t, func(t *testing.T) {
		g := newBoardGames(t, fastDir(t), rooms)
		g.move(10, rand.Perm(rooms)...)
		if n := count(t, g.store, "_logged"); n != min(rooms, maxLogged) {
			t.Errorf("%d rooms are logged", n)
		}
		g.verify(g.store)
	})
}

// BenchmarkTakeOver measures what a crash adds to the first claim: reading a log whose file is full.
func BenchmarkTakeOver(b *testing.B) {
	for b.Loop() {
		b.StopTimer()
		dir := b.TempDir()
		s := openLogging(b, dir)
		claims, err := claimAll(b.Context(), s, "h#1/1")
		must(b, err)
		const perCall, size = 20, flushBytes / flushRecords
		entries := slices.Repeat([][]byte{make([]byte, size)}, perCall)
		for n := range uint64(flushRecords / perCall / childRooms * 9 / 10) {
			var reqs []snapshot.AppendRequest
			for _, c := range claims {
				reqs = append(reqs, snapshot.AppendRequest{Claim: c, First: n*perCall + 1, Entries: entries})
			}
			errs, err := s.Append(b.Context(), reqs)
			must(b, errors.Join(append(errs, err)...))
		}
		crash(b, s)
		s = mustOpen(b, dir)
		b.StartTimer()
		_, err = s.Claim(b.Context(), []snapshot.ClaimRequest{{Room: roomName(0), Holder: "h#1/1", Nonce: 2, Mode: wire.ModeJoin}})
		b.StopTimer()
		must(b, errors.Join(err, s.Damage(), s.Shut()))
		b.StartTimer()
	}
}
