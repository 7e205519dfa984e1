package sqlitestore

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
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

var randomFlips = flag.Int("flips", 20, "bits that TestFlippedBitsInTheSpoolStopNoRoom tries")

const pageSize = 4096

// dropWitnesses gives a file the layout of 0.10.0.
const dropWitnesses = `DROP TABLE _log; DROP TABLE _logged; ALTER TABLE lease DROP COLUMN logs;
	DROP TRIGGER witness_insert; DROP TRIGGER witness_delete; DROP TABLE _witness;
	ALTER TABLE journal DROP COLUMN sum; ALTER TABLE spool_writer DROP COLUMN tally;`

// specimen is the file of a crashed host of 0.13.0, with rooms of several sizes, journals, tombstones and a spool.
type specimen struct {
	file, earlier []byte
	trees         map[int]string // the table or index of each page, counting from 0
	leaves        map[int]bool   // whether it holds data, and not only links
	rooms         []wire.RoomID
	want          []snapshot.LoadResult
}

func newSpecimen(t *testing.T) *specimen {
	ctx, s, sp := wait.Context(t), mustOpen(t, t.TempDir()), &specimen{trees: map[int]string{}, leaves: map[int]bool{}}
	check := func(errs []error, err error) { must(t, errors.Join(append(errs, err)...)) }
	var claims []snapshot.Claim
	seqs := map[int]uint64{}
	old := &oldHost{T: t, store: s}
	s.hostLog.busy = func(int) bool { return false }
	play := func(i int, spools bool) {
		seqs[i]++
		c, size := claims[i], 100
		if i%23 == 0 {
			size = 6000
		}
		data, err := snapshot.AppendUncompressed(nil, snapshot.Header{Kind: "k", Seq: seqs[i]}, bytes.Repeat([]byte{byte(i) + byte(seqs[i])}, size))
		must(t, err)
		entries := [][]byte{data[:min(len(data), 2000)]}
		if spools {
			old.spool(write{claim: c, seq: seqs[i], n: seqs[i] - 1, checkpoint: data}, write{claim: c, n: seqs[i], entries: entries})
			return
		}
		check(s.Save(ctx, []snapshot.SaveRequest{{Claim: c, Seq: seqs[i], Data: data, Journal: seqs[i] - 1}}))
		check(s.Append(ctx, []snapshot.AppendRequest{{Claim: c, First: seqs[i], Entries: entries}}))
	}
	for round, image := range []*[]byte{&sp.earlier, &sp.file} {
		must(t, s.TakeLease(ctx, snapshot.Holder(fmt.Sprint("h#1/", round+1)), time.Second))
		for range 30 {
			room := wire.RoomID(fmt.Sprintf("k/%02d-%s", len(claims)*7%60, strings.Repeat("x", 60)))
			res, err := s.Claim(ctx, []snapshot.ClaimRequest{{Room: room, Holder: "h#1/1", Nonce: 1, Mode: wire.ModeCreate}})
			must(t, errors.Join(err, res[0].Err, s.Remind(ctx, []snapshot.Reminder{{Room: room, Incarnation: 1, At: time.Now()}})))
			claims, sp.rooms = append(claims, res[0].Claim), append(sp.rooms, room)
		}
		for i := range claims {
			if round == 0 || i >= 30 || i%5 != 1 { // the others stay in the spool
				play(i, false)
			}
		}
		if round == 1 {
			check(s.Close(ctx, []snapshot.CloseRequest{{Claim: claims[0]}, {Claim: claims[12]}}))
		}
		for i := 1; i < len(claims); i += 5 {
			play(i, true)
		}
		time.Sleep(time.Second)
		_, err := s.write.Exec("PRAGMA wal_checkpoint(TRUNCATE)")
		must(t, err)
		*image, err = os.ReadFile(s.path)
		must(t, err)
	}
	must(t, s.view(ctx, func(c *conn) error {
		rows := c.Query("SELECT pageno - 1, name, pagetype != 'internal' FROM dbstat")
		for rows.Next() {
			var page int
			var name string
			var leaf bool
			must(t, rows.Scan(&page, &name, &leaf))
			sp.trees[page], sp.leaves[page] = name, leaf
		}
		return rows.Err()
	}))
	var err error
	sp.want, err = s.Load(ctx, sp.rooms)
	must(t, errors.Join(err, s.Verify(ctx), s.Damage(), s.Shut()))
	return sp
}

func dirWith(t *testing.T, file []byte) string {
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, FileName), file, 0o600))
	must(t, os.WriteFile(filepath.Join(dir, FileName+syncedSuffix), nil, 0o600))
	return dir
}

// harmed returns the number of rooms that a store does not have as they were. The damage must account for each.
func (sp *specimen) harmed(t *testing.T, s *Store, damage func() error) (n int) {
	t.Helper()
	loaded, err := s.Load(wait.Context(t), sp.rooms)
	must(t, err)
	report := new(DamageError)
	errors.As(damage(), &report)
	for i, got := range loaded {
		want, room := sp.want[i], sp.rooms[i]
		absent := errors.Is(got.Err, snapshot.ErrNoRoom) || got.Closed
		sameState := bytes.Equal(got.Data, want.Data) && slices.EqualFunc(got.Journal.Entries, want.Journal.Entries, bytes.Equal)
		if absent == want.Closed && sameState {
			continue
		}
		n++
		switch {
		case slices.Contains(report.Tables, "room"): // names are lost
		case absent || got.Err == nil && got.Data == nil:
			t.Errorf("%.5s is absent or empty: %v", room, report)
		case slices.Contains(report.Lost, room), slices.Contains(report.Rewound, room):
		case i%5 == 1 && slices.ContainsFunc(report.Tables, func(table string) bool { return strings.HasPrefix(table, "spool") }):
		default:
			t.Errorf("%.5s has changed unnoticed: %v; %v", room, got.Err, report)
		}
	}
	return n
}

// play opens a damaged file as a host does, and returns the number of rooms that are harmed, and of those that cannot be
// claimed and saved.
func (sp *specimen) play(t *testing.T, file []byte) (harmed, stopped int) {
	ctx := wait.Context(t)
	s, err := Open(ctx, dirWith(t, file), Config{})
	if err != nil {
		if !strings.Contains(err.Error(), "command restore") {
			t.Error(err)
		}
		return len(sp.rooms), len(sp.rooms)
	}
	defer func() { _ = s.Shut() }()
	must(t, errors.Join(s.TakeLease(ctx, "h#2/1", time.Hour), s.Verify(ctx)))
	harmed = sp.harmed(t, s, s.Damage)
	if page, _, err := s.List(ctx, "", 1000); err != nil || len(page) != len(sp.rooms) {
		t.Errorf("%d rooms are listed: %v", len(page), err)
	}
	_, err = s.AcceptLoss(ctx)
	must(t, err)
	var claims []snapshot.ClaimRequest
	for i, room := range sp.rooms {
		if !sp.want[i].Closed {
			claims = append(claims, snapshot.ClaimRequest{Room: room, Holder: "h#2/1", Nonce: 2, Mode: wire.ModeJoinOrCreate})
		}
	}
	results, err := s.Claim(ctx, claims)
	must(t, err)
	var saves []snapshot.SaveRequest
	for _, r := range results {
		if r.Created {
			t.Errorf("%s is created again", r.Claim.Room)
		}
		saves = append(saves, snapshot.SaveRequest{Claim: r.Claim, Seq: 1, Data: r.Data, Journal: r.Journal.Last()})
	}
	errs, err := s.Save(ctx, saves)
	must(t, errors.Join(err, s.Remind(ctx, []snapshot.Reminder{{Room: sp.rooms[1], Incarnation: 1, Version: 1, At: time.Now()}})))
	return harmed, len(slices.DeleteFunc(errs, func(err error) bool { return err == nil }))
}

// repair returns the number of rooms that are harmed after a repair, whose result must be sound.
func (sp *specimen) repair(t *testing.T, file []byte) int {
	dir := dirWith(t, file)
	damage, kept, err := Repair(wait.Context(t), dir)
	must(t, err)
	if old, _ := os.ReadFile(kept); damage != nil && !bytes.Equal(old, file) {
		t.Error("the damaged file is not kept")
	}
	if err := checkSound(wait.Context(t), filepath.Join(dir, FileName)); err != nil {
		t.Fatalf("after repairing %q: %v", damage, err)
	}
	s := mustOpen(t, dir)
	defer func() { must(t, errors.Join(s.Damage(), s.Shut())) }()
	return sp.harmed(t, s, func() error {
		if damage == nil {
			return nil
		}
		return damage
	})
}

// withPage returns the file with a page of another image, or zeros if that is too short.
func (sp *specimen) withPage(page int, image []byte) []byte {
	file := slices.Clone(sp.file)
	target := file[page*pageSize:][:pageSize]
	clear(target)
	copy(target, image[min(len(image), page*pageSize):])
	return file
}

func TestEveryDamagedPageStaysWithItsRooms(t *testing.T) {
	var sp *specimen
	synctest.Test(t, func(t *testing.T) { sp = newSpecimen(t) })
	const perPage = 25 // rooms, at most
	tried := map[string]bool{}
	for page := range len(sp.file) / pageSize {
		tree := sp.trees[page]
		holdsState := sp.leaves[page] && slices.Contains([]string{"room", "spool"}, tree) || tree == "journal"
		stopsHosts := tree == "" || tree == "sqlite_schema" // the freelist has no name
		leadsToRooms := tree == "sqlite_autoindex_room_1" || tree == "room" && !sp.leaves[page]
		files := map[string][]byte{"zeroed": sp.withPage(page, nil), "truncated": sp.file[:page*pageSize+pageSize/2]}
		if page*pageSize < len(sp.earlier) {
			files["outdated"] = sp.withPage(page, sp.earlier)
		}
		for how, file := range files {
			sample := holdsState && !tried[tree+how]
			if bytes.Equal(file, sp.file) || testing.Short() && !sample {
				continue
			}
			tried[tree+how] = true
			t.Run(fmt.Sprint(how, "/", tree, "/", page), func(t *testing.T) {
				limit := 0
				if holdsState {
					limit = perPage
				}
				if n := sp.repair(t, file); n > limit && how != "truncated" {
					t.Errorf("%d rooms are harmed after the repair", n)
				}
				harmed, stopped := sp.play(t, file)
				if how == "truncated" || stopsHosts || leadsToRooms {
					return
				}
				if tree == "spool" && how == "outdated" { // only a repair looks for pages that a valid table has lost
					limit = perPage
				}
				if harmed > limit || stopped > limit || stopped > 0 && tree != "room" {
					t.Errorf("%d rooms are harmed, and %d stopped", harmed, stopped)
				}
			})
		}
	}
}

func TestFlippedBitsInTheSpoolStopNoRoom(t *testing.T) {
	var sp *specimen
	synctest.Test(t, func(t *testing.T) { sp = newSpecimen(t) })
	random, flips := rand.New(rand.NewPCG(1, 0)), *randomFlips
	if testing.Short() {
		flips = 2
	}
	for flips > 0 {
		at, bit := random.IntN(len(sp.file)), random.IntN(8)
		tree := sp.trees[at/pageSize]
		if !strings.Contains(tree, "spool") || sp.file[at] == sp.file[at-1] { // a run of bytes is filling
			continue
		}
		flips--
		t.Run(fmt.Sprint(tree, "/", at, ".", bit), func(t *testing.T) {
			file := slices.Clone(sp.file)
			file[at] ^= 1 << bit
			sp.repair(t, file)
			if _, stopped := sp.play(t, file); stopped > 0 {
				t.Errorf("%d rooms are stopped", stopped)
			}
		})
	}
}

func TestEveryBitOfASpoolRowStaysWithItsRoom(t *testing.T) {
	s, _ := spooled(t, t.TempDir(), 3)
	must(t, s.change(wait.Context(t), func(tx *conn) error {
		var contents, data []byte
		must(t, tx.QueryRow("SELECT contents, data FROM spool WHERE id = 1").Scan(&contents, &data))
		const padding = 4 // bytes of it that are tried
		for allowed, column := range [][]byte{contents, data[:len(bytes.TrimRight(data, "\x00"))+padding]} {
			for bit := range 8 * len(column) {
				column[bit/8] ^= 1 << (bit % 8)
				must(t, tx.Exec("UPDATE spool SET contents = ?, data = ? WHERE id = 1", string(contents), data))
				column[bit/8] ^= 1 << (bit % 8)
				found := new(damageLog)
				drafts, err := spooledDrafts(tx, found, "TRUE")
				if err != nil || len(drafts) != 3 || len(found.rooms) > allowed {
					t.Errorf("bit %d of %q: %v, %v", bit, column, err, found.err())
				}
				for _, d := range drafts {
					if want := map[bool]string{false: "2"}[d.rewound]; string(d.data) != want {
						t.Errorf("bit %d of %q: %+v", bit, column, d)
					}
				}
			}
		}
		return nil
	}))
}

func TestBackupSavesWhatIsReadable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sp := newSpecimen(t)
		page := len(sp.file) / pageSize
		for sp.trees[page] != "room" || sp.file[page*pageSize] != 13 { // a leaf
			page--
		}
		dir, file := dirWith(t, sp.withPage(page, nil)), filepath.Join(t.TempDir(), "backup")
		if err := Export(wait.Context(t), dir, nil); err == nil || !strings.Contains(err.Error(), "command restore") {
			t.Errorf("export: %v", err)
		}
		host := mustOpen(t, dir)
		damage := Backup(wait.Context(t), dir, file)
		if _, _, err := Repair(wait.Context(t), dir); !errors.Is(err, ErrInUse) {
			t.Errorf("a repair under a host: %v", err)
		}
		must(t, host.Shut())
		_, err := Restore(wait.Context(t), file, dir)
		must(t, err)
		s := mustOpen(t, dir)
		if n := sp.harmed(t, s, func() error { return damage }); n == 0 || n > 15 {
			t.Errorf("%d rooms are harmed: %v", n, damage)
		}
		must(t, s.Shut())
	})
}

// Applying one room's records must fence the process that has spooled them, which looks for its ID.
func TestDamagedStoreStillFences(t *testing.T) {
	s, claims := spooled(t, t.TempDir(), childRooms)
	s.damage.blocking.Store(true)
	for _, c := range claims[:2] {
		got, err := s.Claim(wait.Context(t), []snapshot.ClaimRequest{{Room: c.Room, Holder: "host#1/1", Nonce: 1, Mode: wire.ModeJoin}})
		if must(t, errors.Join(err, s.Damage())); string(got[0].Data) != "2" || count(t, s, "spool_writer WHERE id = 1") > 0 {
			t.Errorf("claimed %+v", got[0])
		}
	}
}

// SQLite's own check accepts such a row.
func TestWrongTypeInTheSpoolStopsNoRoom(t *testing.T) {
	dir := t.TempDir()
	s, _ := spooled(t, dir, childRooms)
	_, err := s.write.Exec("UPDATE spool SET writer = 'x' WHERE id = 1")
	must(t, err)
	other := mustOpen(t, dir)
	if claims, err := claimAll(wait.Context(t), other, "host#1/1"); len(claims) != childRooms || other.Damage() == nil {
		t.Errorf("claimed %d rooms: %v; damage: %v", len(claims), err, other.Damage())
	}
	must(t, other.Shut())
}

func TestRunningRoomRestoresItsLostRow(t *testing.T) {
	s, claims := hosted(t, t.TempDir())
	c := claims[0]
	_, err := s.write.Exec("DROP TRIGGER witness_delete; DELETE FROM room WHERE name = ?", string(c.Room))
	must(t, err)
	got, err := s.Claim(wait.Context(t), []snapshot.ClaimRequest{
		{Room: c.Room, Holder: "host#1/1", Nonce: 1, Mode: wire.ModeCreate},
		{Room: c.Room, Holder: "host#1/1", Nonce: 2, Incarnation: c.Incarnation, Floor: c.Epoch, Restore: true},
	})
	if err != nil || !errors.Is(got[0].Err, snapshot.ErrMissing) || got[1].Err != nil {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestFileOfTheLastRelease(t *testing.T) {
	ctx, dir := wait.Context(t), t.TempDir()
	s, claims := hosted(t, dir)
	_, err := s.write.Exec(dropWitnesses + `DROP TRIGGER spool_apply;
		CREATE TRIGGER spool_apply BEFORE DELETE ON spool_writer BEGIN SELECT '[1]' ->> 0; END;
		INSERT INTO spool_writer VALUES (1, 0); INSERT INTO spooled VALUES (1, 'k/r0', 1), (2, 'k/r1', 1);
		INSERT INTO spool VALUES (1, 1, '{"1":[p,1,2,1],"2":[0,1,3,1]}', x'006162')`)
	must(t, errors.Join(err, s.Shut()))
	for _, writes := range []bool{false, true} {
		if s, err = OpenReadOnly(ctx, dir, Config{}); writes {
			must(t, s.Shut())
			s = mustOpen(t, dir)
		}
		must(t, errors.Join(err, s.Verify(ctx)))
		got, err := s.Load(ctx, []wire.RoomID{claims[0].Room, claims[1].Room})
		if err != nil || fmt.Sprintf("%s%s", got[0].Journal.Entries, got[1].Journal.Entries) != "[][b]" || s.Damage() == nil {
			t.Errorf("%+v, %v; damage: %v", got, err, s.Damage())
		}
		if writes && count(t, s, "_witness") != childRooms+1 {
			t.Error("not all rooms have a witness")
		}
		if writes && count(t, s, "sqlite_schema WHERE sql LIKE '%->%'") > 0 {
			t.Error("tools before SQLite 3.38 cannot read the schema")
		}
		must(t, s.Shut())
	}
}

func TestArchiveMayHoldACorruptCheckpoint(t *testing.T) {
	for room, damaged := range map[wire.RoomID]bool{"k/a": true, "k/a~aside-1": false} {
		ctx, dir := wait.Context(t), t.TempDir()
		s := mustOpen(t, dir)
		res, err := s.Claim(ctx, []snapshot.ClaimRequest{{Room: room, Holder: "h#1/1", Nonce: 1, Mode: wire.ModeCreate}})
		must(t, err)
		errs, err := s.Save(ctx, []snapshot.SaveRequest{{Claim: res[0].Claim, Seq: 1, Data: []byte("LMPT")}})
		must(t, errors.Join(append(errs, err, s.Verify(ctx), s.Shut())...))
		if found, _, err := Repair(ctx, dir); err != nil || (found != nil) != damaged || (s.Damage() != nil) != damaged {
			t.Errorf("%s: the check finds %v, and the repair %v, %v", room, s.Damage(), found, err)
		}
	}
}

func TestCheckAndRepairAgreeOnACorruptCheckpoint(t *testing.T) {
	sound, err := snapshot.Encode(snapshot.Header{Kind: "k"}, []byte("state"))
	must(t, err)
	corrupt := sound[:len(sound)-1]
	for _, saves := range [][][]byte{{corrupt}, {corrupt, corrupt}, {sound, corrupt}} {
		ctx, dir := wait.Context(t), t.TempDir()
		s := mustOpen(t, dir)
		s.hostLog.busy = func(int) bool { return false }
		res, err := s.Claim(ctx, []snapshot.ClaimRequest{{Room: "k/a", Holder: "h#1/1", Nonce: 1, Mode: wire.ModeCreate}})
		must(t, err)
		for i, data := range saves {
			errs, err := s.Save(ctx, []snapshot.SaveRequest{{Claim: res[0].Claim, Seq: uint64(i + 1), Data: data}})
			must(t, errors.Join(append(errs, err)...))
		}
		must(t, errors.Join(s.Verify(ctx), s.Shut()))
		repaired, _, err := Repair(ctx, dir)
		must(t, err)
		checked, ok := errors.AsType[*DamageError](s.Damage())
		if !ok || !slices.Equal(checked.Lost, repaired.Lost) || !slices.Equal(checked.Rewound, repaired.Rewound) {
			t.Errorf("the check finds %v, and the repair %v", s.Damage(), repaired)
		}
	}
}
