package sqlitestore

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

// spoolRow returns a row of the table spool as 0.13.0 writes it.
func spoolRow(s stamp, records ...spoolRecord) (contents, data []byte) {
	contents, data = []byte("{"), []byte{framedData}
	for _, r := range records {
		for _, number := range [...]uint64{uint64(r.key), r.seq, r.n, uint64(len(r.data))} {
			data = binary.AppendUvarint(data, number)
		}
		data = binary.BigEndian.AppendUint32(data, r.sum)
		contents = fmt.Appendf(contents, `"%d":[%d,%d,%d,%d],`, r.key, r.seq, r.n, len(data)+1, len(r.data))
		data = append(data, r.data...)
	}
	contents = appendLetters(appendLetters(append(contents, '"'), s.written, stampLetters), s.sum, stampLetters)
	contents = append(contents, `":null`...)
	return appendSeal(contents, contents), append(data, make([]byte, max(0, 4000-len(contents)-len(data)))...)
}

// oldHost writes a spool as a host of 0.13.0 does.
type oldHost struct {
	*testing.T
	store *Store
	stamp stamp
}

// spool adds a row with one record for each write.
func (h *oldHost) spool(writes ...write) {
	must(h.T, h.store.change(h.Context(), func(tx *conn) error {
		var records []spoolRecord
		for _, w := range writes {
			r := spoolRecord{record: record{seq: w.seq, n: w.n, data: slices.Concat(append(w.entries, w.checkpoint)...)}}
			must(h.T, tx.QueryRow("INSERT INTO spooled (name, writer) VALUES (?, 1) ON CONFLICT DO UPDATE SET writer = 1 RETURNING key", string(w.claim.Room)).Scan(&r.key))
			r.sum = r.sumFor(w.claim)
			records = append(records, r)
		}
		h.stamp.written = max(h.stamp.written+stampsPerMS, uint64(nowMS())*stampsPerMS)
		h.stamp.sum += h.stamp.written
		contents, data := spoolRow(h.stamp, records...)
		must(h.T, tx.Exec("INSERT INTO spool (writer, contents, data) VALUES (1, ?, ?)", string(contents), data))
		return tx.Exec("INSERT INTO spool_writer VALUES (1, ?1, ?2) ON CONFLICT DO UPDATE SET seen = ?1, tally = tally + ?2", h.stamp.time(), tx.LastInsertID())
	}))
}

// spooled returns a store in which the first rooms have checkpoint 2, which is only in a spool.
func spooled(t *testing.T, dir string, rooms int) (*Store, []snapshot.Claim) {
	s, claims := hosted(t, dir)
	var writes []write
	for _, c := range claims[:rooms] {
		writes = append(writes, write{claim: c, seq: 2, checkpoint: []byte("2")})
	}
	(&oldHost{T: t, store: s}).spool(writes...)
	return s, claims
}

func TestSpoolIsApplied(t *testing.T) {
	for name, apply := range map[string]func(t *testing.T, s *Store, claims []snapshot.Claim){
		"by a claim": func(t *testing.T, s *Store, claims []snapshot.Claim) {
			_, err := s.Claim(t.Context(), []snapshot.ClaimRequest{{Room: claims[0].Room, Holder: "host#1/1", Nonce: 1, Mode: wire.ModeJoin}})
			must(t, err)
		},
		"once it is abandoned": func(t *testing.T, s *Store, _ []snapshot.Claim) {
			time.Sleep(abandonedAfter + time.Second)
			tend(t, s)
			synctest.Wait()
		},
		"in SQL": func(t *testing.T, s *Store, _ []snapshot.Claim) { must(t, triggerSpools(t.Context(), s.write)) },
	} {
		synctest.Test(t, func(t *testing.T) {
			s, claims := spooled(t, fastDir(t), childRooms)
			apply(t, s, claims)
			if n := count(t, s, "room WHERE data = CAST('2' AS BLOB)"); n != childRooms || count(t, s, "spool") > 0 || s.Damage() != nil {
				t.Errorf("%s: %d rooms are up to date; damage: %v", name, n, s.Damage())
			}
		})
	}
}

// A disk that loses a write leaves an earlier version of a row.
func TestOutdatedRowOfASpoolIsNoticed(t *testing.T) {
	for id := 1; id <= 3; id++ {
		s, claims := hosted(t, t.TempDir())
		old := &oldHost{T: t, store: s}
		for seq := range uint64(3) {
			old.spool(write{claim: claims[0], seq: seq + 2})
		}
		contents, data := spoolRow(stamp{})
		_, err := s.write.Exec("UPDATE spool SET contents = ?, data = ? WHERE id = ?", string(contents), data, id)
		must(t, err)
		if _, err := s.Load(t.Context(), []wire.RoomID{claims[0].Room}); err != nil || !s.damage.inTable("spool") {
			t.Errorf("row %d: %v; damage: %v", id, err, s.Damage())
		}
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

func FuzzRecords(f *testing.F) {
	one := record{key: 1, seq: 2, n: 3, data: []byte("abc")}
	contents, data := spoolRow(stamp{}, spoolRecord{record: one})
	f.Add(contents, data[:20])
	f.Add([]byte(`{"1":[2,3,0,9]}`), one.appendTo(nil))
	f.Fuzz(func(t *testing.T, contents, data []byte) {
		framedRecords(data, func(spoolRecord) {})
		listedRecords(contents, data, true, func(spoolRecord) {})
		stampOf(appendSeal(slices.Clone(contents), contents))
		parseRecords(7, data, func(r record) {
			var again []record
			if !parseRecords(7, r.appendTo(nil), func(r record) { again = append(again, r) }) || fmt.Sprint(again) != fmt.Sprint([]record{r}) {
				t.Errorf("%v becomes %v", r, again)
			}
		})
	})
}
