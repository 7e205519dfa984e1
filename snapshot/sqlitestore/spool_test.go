package sqlitestore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/storedump"
	"github.com/limpet-games/limpet/internal/testkit/wait"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// openSpooling opens a store that spools every room that it can.
func openSpooling(t testing.TB, dir string) *Store {
	s := mustOpen(t, dir)
	s.write.spool.busy = func(int) bool { return true }
	return s
}

func count(t *testing.T, s *Store, from string) (n int) {
	t.Helper()
	must(t, s.read.QueryRow("SELECT count(*) FROM "+from).Scan(&n))
	return n
}

// spooledTo returns a store whose rooms have the given checkpoint, which is only in its spool.
func spooledTo(t *testing.T, dir string, seq uint64) (*Store, []snapshot.Claim) {
	t.Helper()
	s, claims := hosted(t, dir)
	for n := uint64(2); n <= seq; n++ {
		must(t, saveAll(wait.Context(t), s, claims, n))
	}
	if n := count(t, s, fmt.Sprint("room WHERE seq < ", seq)); n != childRooms {
		t.Fatalf("%d rooms are spooled", n)
	}
	return s, claims
}

// twins are two files that get the same operations. Only the first has a spool.
type twins struct {
	*testing.T
	random *rand.Rand
	stores [2][2]*Store // two processes on each file
	rooms  [6]twinRoom
}

type twinRoom struct {
	claim     snapshot.Claim
	seq, last uint64
}

// both runs an operation in one of the processes of each file, and returns the result on which they agree.
func both[Q, R any](w *twins, op func(*Store, context.Context, []Q) ([]R, error), reqs ...Q) []R {
	w.Helper()
	process := w.random.IntN(20) / 19
	w.stores[0][process].write.next, w.stores[1][process].write.next = time.Time{}, time.Time{} // epochs depend on the time
	got, err := op(w.stores[0][process], w.Context(), reqs)
	must(w.T, err)
	want, err := op(w.stores[1][process], w.Context(), reqs)
	must(w.T, err)
	if fmt.Sprintf("%v", got) != fmt.Sprintf("%v", want) {
		w.Fatalf("%.300s:\n got %.2000s\nwant %.2000s", fmt.Sprintf("%T", reqs), fmt.Sprint(got), fmt.Sprint(want))
	}
	return got
}

func (w *twins) data() []byte {
	size := w.random.IntN(10)
	switch n := w.random.IntN(100); {
	case n == 0:
		size = maxSpoolWrite - 1 + w.random.IntN(3)
	case n < 10:
		size = w.random.IntN(rowSize)
	}
	return bytes.Repeat([]byte{byte(w.random.Uint32())}, size)
}

func (w *twins) claim(r *twinRoom) {
	res := both(w, (*Store).Claim, snapshot.ClaimRequest{Room: r.claim.Room, Holder: "h#1/1", Nonce: snapshot.Nonce(w.random.Uint64()), Mode: wire.ModeJoinOrCreate})[0]
	*r = twinRoom{claim: res.Claim, last: res.Journal.Last()}
}

func (w *twins) step() {
	r, other := &w.rooms[w.random.IntN(len(w.rooms))], w.rooms[w.random.IntN(len(w.rooms))]
	around := func(n uint64) uint64 { return max(n, 2) - uint64(w.random.IntN(2)*w.random.IntN(3)) }
	switch n := w.random.IntN(100); {
	case n < 35:
		req := snapshot.AppendRequest{Claim: r.claim, First: around(r.last + 1), Entries: [][]byte{w.data(), w.data()}}
		if both(w, (*Store).Append, req, req)[0] == nil {
			r.last = max(r.last, req.First+1)
		}
	case n < 70:
		r.seq++
		req := snapshot.SaveRequest{Claim: r.claim, Seq: around(r.seq), Data: w.data(), Journal: around(r.last+1) * uint64(min(1, w.random.IntN(4)))}
		both(w, (*Store).Save, req, snapshot.SaveRequest{Claim: other.claim, Seq: other.seq + 1, Data: w.data()})
		r.last = max(r.last, req.Journal)
	case n < 85:
		both(w, (*Store).Load, r.claim.Room, other.claim.Room)
	case n < 91:
		time.Sleep(flushAfter)
	case n < 93:
		w.claim(r)
	case n < 95:
		r.last = both(w, (*Store).Mend, snapshot.MendRequest{Claim: r.claim, Entry: around(r.last) * uint64(w.random.IntN(2))})[0].Journal.Last()
	case n < 97:
		req := snapshot.HandOffRequest{Claim: r.claim, Holder: "h#1/1", Nonce: snapshot.Nonce(w.random.Uint64())}
		if w.random.IntN(2) == 0 {
			req.Seq, req.Data, req.Journal = 1, w.data(), r.last
		}
		next := both(w, (*Store).HandOff, req)[0].Claim
		both(w, (*Store).Save, snapshot.SaveRequest{Claim: r.claim, Seq: r.seq + 1})
		r.claim, r.seq = next, req.Seq
	case n < 98:
		both(w, (*Store).Close, snapshot.CloseRequest{Claim: r.claim})
		both(w, (*Store).Save, snapshot.SaveRequest{Claim: r.claim, Seq: r.seq + 1})
		w.claim(r)
	default: // a transaction fails after a write
		s, failure := w.stores[0][0], errors.New("failure")
		err := s.change(w.Context(), func(tx *conn) error {
			verdict, err := s.write.spool.save(tx, snapshot.SaveRequest{Claim: r.claim, Seq: r.seq + 100, Data: []byte("lost")})
			return errors.Join(verdict, err, failure)
		})
		if err.Error() != failure.Error() {
			w.Fatal(err)
		}
	}
}

// dump returns a file's rooms and journals, after the given statement, which is rolled back.
func (w *twins) dump(file int, statement string) (rows string) {
	tx, err := w.stores[file][0].write.Begin()
	must(w.T, err)
	defer func() { must(w.T, tx.Rollback()) }()
	_, err = tx.Exec(statement)
	must(w.T, err)
	must(w.T, tx.QueryRow(`SELECT group_concat(line, char(10)) FROM (
		SELECT concat_ws(' ', name, seq, base, quote(data), quote(prev)) AS line FROM room
		UNION ALL SELECT concat_ws(' ', name, n, quote(entry)) FROM journal ORDER BY 1)`).Scan(&rows))
	return rows
}

func TestSpoolChangesNoResult(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		seed := rand.Uint64()
		w, dirs := &twins{T: t, random: rand.New(rand.NewPCG(seed, 0))}, [2]string{fastDir(t), fastDir(t)}
		t.Log("seed", seed)
		for file, dir := range dirs {
			for process := range 2 {
				s := mustOpen(t, dir)
				s.write.spool.busy = func(int) bool { return file == 0 }
				w.stores[file][process] = s
				defer func() { must(t, errors.Join(s.Damage(), s.Shut())) }()
			}
		}
		for i := range w.rooms {
			w.rooms[i].claim.Room = roomName(i)
			w.claim(&w.rooms[i])
		}
		records := 0
		for i := range 3000 {
			if w.step(); i%15 != 0 {
				continue
			}
			records += count(t, w.stores[0][0], "spool WHERE contents LIKE '%[%'")
			if got, want := w.dump(0, "DELETE FROM spool_writer"), w.dump(1, "SELECT 1"); got != want {
				t.Fatalf("applying the spool after step %d:\n got %.3000s\nwant %.3000s", i, got, want)
			}
		}
		if records < 200 {
			t.Errorf("only %d rows were applied", records)
		}
	})
}

func TestSpoolWritesFewPages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		written := func(spools bool) int64 {
			s := mustOpen(t, t.TempDir())
			defer func() { must(t, s.Shut()) }()
			s.write.spool.busy = func(int) bool { return spools }
			claims, err := claimAll(t.Context(), s, "h#1/1")
			must(t, err)
			save := func(seq uint64) int64 {
				var reqs []snapshot.SaveRequest
				for _, c := range claims {
					reqs = append(reqs, snapshot.SaveRequest{Claim: c, Seq: seq, Data: bytes.Repeat([]byte{byte(seq)}, 1100)})
				}
				errs, err := s.Save(t.Context(), reqs)
				info, errStat := os.Stat(s.path + "-wal")
				must(t, errors.Join(append(errs, err, errStat)...))
				return info.Size()
			}
			save(1)
			before := save(2)
			return save(3) - before
		}
		if with, without := written(true), written(false); with > without*3/4 {
			t.Errorf("wrote %d bytes, and %d without a spool", with, without)
		}
	})
}

// A match appends many entries in each tick, and has checkpoints that are too large for the spool.
func TestJournalsOfMatchesPassThroughTheSpool(t *testing.T) {
	for matches := 1; matches <= 2; matches++ {
		synctest.Test(t, func(t *testing.T) {
			const interval, perTick = 10, 16 // ticks between checkpoints, and entries
			dir := t.TempDir()
			s, claims := hosted(t, dir)
			other := mustOpen(t, dir)
			defer func() { must(t, errors.Join(other.Damage(), other.Shut())) }()
			entries := bytes.Split(make([]byte, perTick), nil)
			for tick := range uint64(4 * interval) {
				last := (tick + 1) * perTick
				for i, c := range claims[:matches] {
					errs, err := s.Append(t.Context(), []snapshot.AppendRequest{{Claim: c, First: tick*perTick + 1, Entries: entries}})
					must(t, errors.Join(append(errs, err)...))
					if int(tick)%interval == 3*i {
						errs, err := s.Save(t.Context(), []snapshot.SaveRequest{{Claim: c, Seq: tick + 2, Journal: last, Data: make([]byte, maxSpoolWrite+1)}})
						must(t, errors.Join(append(errs, err)...))
					}
					loaded, err := other.Load(t.Context(), []wire.RoomID{c.Room})
					must(t, err)
					if got := loaded[0].Journal.Last(); got != last {
						t.Fatalf("tick %d: the journal ends at %d, want %d", tick, got, last)
					}
				}
				if direct := count(t, s, "journal"); tick > interval && direct > 0 {
					t.Fatalf("tick %d: %d entries have rows of their own", tick, direct)
				}
			}
		})
	}
}

func TestSpoolStaysBoundedAndEmpties(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, claims := spooledTo(t, t.TempDir(), 4)
		seq := uint64(4)
		for ; seq < 200; time.Sleep(time.Second) {
			seq++
			must(t, saveAll(t.Context(), s, claims, seq))
			if n := count(t, s, "spool"); n > 2*int(flushAfter/time.Second)+10 {
				t.Fatalf("%d rows after %d saves", n, seq)
			}
		}
		for range 4 * flushAfter / time.Second {
			time.Sleep(time.Second)
			must(t, s.RenewLease(t.Context(), "host#1/1", time.Hour))
		}
		if left := count(t, s, "spool") + count(t, s, "spooled") + count(t, s, "spool_writer") + count(t, s, fmt.Sprint("room WHERE seq != ", seq)); left > 0 {
			t.Errorf("%d rows are left of idle rooms", left)
		}
	})
}

func TestFlushIsSpreadOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := openSpooling(t, t.TempDir())
		defer func() { must(t, s.Shut()) }()
		var reqs []snapshot.ClaimRequest
		var claims []snapshot.Claim
		for i := range 20 * flushStep {
			reqs = append(reqs, snapshot.ClaimRequest{Room: roomName(i), Holder: "h#1/1", Nonce: 1, Mode: wire.ModeCreate})
		}
		results, err := s.Claim(t.Context(), reqs)
		for _, r := range results {
			claims = append(claims, r.Claim)
		}
		must(t, errors.Join(err, saveAll(t.Context(), s, claims, 1), saveAll(t.Context(), s, claims, 2)))
		time.Sleep(flushAfter)
		for _, want := range [][2]int{{120, 240}, {len(claims), len(claims)}} {
			for range 100 {
				must(t, s.EndLease(t.Context(), "x#1/1")) // any transaction
				time.Sleep(time.Duration(flushSpread*float64(flushAfter)) / 180)
			}
			if n := count(t, s, "room WHERE seq = 2"); n < want[0] || n > want[1] {
				t.Errorf("%d rooms are flushed, want %v", n, want)
			}
		}
	})
}

func TestSpoolIsAppliedAfterItsProcess(t *testing.T) {
	for name, end := range map[string]func(t *testing.T, s, other *Store){
		"shuts": func(t *testing.T, s, _ *Store) { must(t, s.Shut()) },
		"has crashed": func(t *testing.T, _, other *Store) {
			time.Sleep(abandonedAfter + time.Second)
			must(t, other.EndLease(t.Context(), "x#1/1"))
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			dir := t.TempDir()
			s, _ := spooledTo(t, dir, 4)
			other := mustOpen(t, dir)
			end(t, s, other)
			if n := count(t, other, "room WHERE seq = 4"); n != childRooms || count(t, other, "spool") > 0 {
				t.Errorf("after it %s, %d rooms are up to date", name, n)
			}
			must(t, other.Shut())
		})
	}
}

func TestReadersSeeTheSpool(t *testing.T) {
	ctx, dir, file := wait.Context(t), t.TempDir(), filepath.Join(t.TempDir(), FileName)
	s, claims := spooledTo(t, dir, 4)
	must(t, Backup(ctx, dir, file))
	for _, dir := range []string{dir, filepath.Dir(file)} {
		reader, err := OpenReadOnly(ctx, dir, Config{})
		must(t, err)
		got, err := reader.Load(ctx, []wire.RoomID{claims[0].Room})
		must(t, err)
		if spooled := count(t, reader, "spool") > 0; string(got[0].Data) != "4" || spooled == (dir == filepath.Dir(file)) {
			t.Errorf("%s: got %q; it has a spool: %t", dir, got[0].Data, spooled)
		}
		must(t, reader.Shut())
	}
	must(t, s.EndLease(ctx, "host#1/1"))
	s.write.spool.forget() // as in a crash
	must(t, s.Shut())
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

func TestFileWithoutASpool(t *testing.T) {
	ctx, dir := wait.Context(t), t.TempDir()
	s, claims := hosted(t, dir)
	_, err := s.write.Exec(dropWitnesses + `DROP VIEW spool_save; DROP TABLE spool_writer; DROP TABLE spool; DROP TABLE spooled; ALTER TABLE lease DROP COLUMN spools`)
	must(t, errors.Join(err, s.Shut(), Backup(ctx, dir, filepath.Join(t.TempDir(), "backup"))))
	for _, open := range []func(context.Context, string, Config) (*Store, error){OpenReadOnly, Open} {
		s, err := open(ctx, dir, Config{})
		must(t, err)
		got, err := s.Load(ctx, []wire.RoomID{claims[0].Room})
		if must(t, errors.Join(err, s.Shut())); string(got[0].Data) != "1" {
			t.Errorf("got %+v", got[0])
		}
	}
}

// BenchmarkApplySpool measures what a crash adds to the first claim: applying a spool whose halves are both full.
func BenchmarkApplySpool(b *testing.B) {
	for _, rooms := range []int{2000, maxSpooled} {
		b.Run(fmt.Sprint(rooms, "-rooms"), func(b *testing.B) {
			for b.Loop() {
				b.StopTimer()
				s := openSpooling(b, b.TempDir())
				fillSpool(b, s, rooms)
				b.StartTimer()
				s.write.spool.forget()
				_, err := s.Claim(b.Context(), []snapshot.ClaimRequest{{Room: roomName(0), Holder: "h#1/1", Nonce: 2, Mode: wire.ModeJoin}})
				b.StopTimer()
				must(b, errors.Join(err, s.Damage(), s.Shut()))
				b.StartTimer()
			}
		})
	}
}

// fillSpool writes checkpoints and entries until a second flush is near.
func fillSpool(b *testing.B, s *Store, rooms int) {
	claims, spool := make([]snapshot.Claim, rooms), s.write.spool
	data, entries := make([]byte, 1500), [][]byte{make([]byte, 80), make([]byte, 20)}
	for i := 0; spool.flushSize == 0 || spool.fullness() < 0.95; {
		s.write.next = time.Time{}
		must(b, s.change(b.Context(), func(tx *conn) (err error) {
			for end := i + 50; i < end && err == nil; i++ {
				c, round := &claims[i%rooms], uint64(i/rooms)
				if round == 0 {
					res, _ := s.claim(tx, snapshot.ClaimRequest{Room: roomName(i), Holder: "h#1/1", Nonce: 1, Mode: wire.ModeCreate})
					*c = res.Claim
				}
				_, errSave := spool.save(tx, snapshot.SaveRequest{Claim: *c, Seq: round + 1, Data: data, Journal: 2 * round})
				_, errAppend := spool.append(tx, snapshot.AppendRequest{Claim: *c, First: 2*round + 1, Entries: entries})
				err = errors.Join(errSave, errAppend)
			}
			return err
		}))
	}
}

func FuzzRecords(f *testing.F) {
	contents, data := record{key: 1, seq: 2, n: 3, data: []byte("abc")}.appendTo(nil, nil)
	f.Add(appendSeal(contents, contents), data)
	f.Add([]byte(`{"1":[2,3,0,9]}`), data)
	f.Fuzz(func(t *testing.T, contents, data []byte) {
		framedRecords(data, func(record) {})
		stampOf(appendSeal(slices.Clone(contents), contents))
		listedRecords(contents, data, true, func(r record) {
			r.key = max(r.key, 1)
			var again []record
			add := func(r record) { again = append(again, r) }
			row, stamped := new(ring), stamp{r.seq, r.n}
			contents, data := r.appendTo(nil, nil)
			row.encode(contents, data, stamped)
			contents, data = row.contents, row.data
			if got, _ := stampOf(contents); got != stamped {
				t.Errorf("%v becomes %v", stamped, got)
			}
			complete := isSealed(contents) && listedRecords(contents, data, true, add) && framedRecords(data, add)
			if !complete || fmt.Sprint(again) != fmt.Sprint([]record{r, r}) {
				t.Errorf("%v becomes %v", r, again)
			}
		})
	})
}
