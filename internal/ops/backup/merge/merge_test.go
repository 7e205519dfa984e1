package merge

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/ops/access"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
	"github.com/limpet-games/limpet/snapshot/storedump"
	"github.com/limpet-games/limpet/snapshot/storeloss"
	"github.com/limpet-games/limpet/test/support/dumptest"
	"github.com/limpet-games/limpet/test/support/memstore"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

type wholeStore interface {
	snapshot.Store
	Store
}

func TestMemory(t *testing.T) { testStore(t, memstore.New()) }

func TestSQLite(t *testing.T) {
	dir := t.TempDir()
	store, err := sqlitestore.Open(wait.Context(t), dir, sqlitestore.Config{})
	must(t, err)
	mirror, err := sqlitestore.OpenMirror(wait.Context(t), dir)
	must(t, err)
	defer func() { must(t, errors.Join(mirror.Close(), store.Shut())) }()
	testStore(t, struct {
		*sqlitestore.Store
		storedump.Target
	}{store, mirror})
}

// checkpoint returns one that was saved in an epoch, with a state that begins with text, and is large if that is "new".
func checkpoint(epoch wire.Epoch, seq uint64, text string) []byte {
	state := []byte(text)
	if text == "new" || text == "large" {
		state = bytes.Repeat(state, 2000)
	}
	data, _ := snapshot.AppendUncompressed(nil, snapshot.Header{Kind: "a", Incarnation: 1, Epoch: epoch, Seq: seq}, state)
	return data
}

func saved(name wire.RoomID, epoch wire.Epoch, text string) storedump.Room {
	return storedump.Room{Claim: snapshot.Claim{Room: name, Incarnation: 1, Epoch: epoch, Nonce: 7}, Holder: "gone#1/1", Data: checkpoint(epoch, 1, text)}
}

// describe returns the beginning of a room's state, and its last entry.
func describe(t *testing.T, store Store, name wire.RoomID) string {
	t.Helper()
	l, err := snapshot.LoadOne(t.Context(), store, name)
	must(t, err)
	if l.Closed {
		return "closed"
	}
	_, state, err := snapshot.Decode(l.Data, "a", 0)
	if err := cmp.Or(l.Err, err); err != nil {
		return err.Error()
	}
	return fmt.Sprintf("%.3s %d", state, l.Journal.Last())
}

func isAwaited(t *testing.T, store Store) bool {
	t.Helper()
	beat, err := store.Beat(t.Context(), "test", 0)
	must(t, err)
	loss, err := storeloss.Read(t.Context(), store)
	must(t, err)
	return loss.Awaits(storeloss.ID(beat.Mark))
}

func testStore(t *testing.T, store wholeStore) {
	defer testHistories(t, store)
	ctx, soon := wait.Context(t), time.UnixMilli(time.Now().Add(time.Hour).UnixMilli())
	// What hosts have written since the loss.
	for name, data := range map[wire.RoomID]string{"a/live": "new", "a/same": "new", "a/closed": "new", "a/outdated": "older", "a/unsaved": ""} {
		floor := map[wire.RoomID]wire.Epoch{"a/same": 9, "a/outdated": 5}[name]
		if floor == 0 {
			floor = 10
		}
		got, err := store.Claim(ctx, []snapshot.ClaimRequest{{Room: name, Holder: "h#1/1", Nonce: 1, Incarnation: 1, Floor: floor, Restore: true}})
		must(t, errors.Join(err, got[0].Err))
		if data != "" {
			errs, err := store.Save(ctx, []snapshot.SaveRequest{{Claim: got[0].Claim, Seq: 2, Data: checkpoint(floor+1, 2, data)}})
			must(t, errors.Join(err, errs[0]))
		}
		if name == "a/closed" {
			errs, err := store.Close(ctx, []snapshot.CloseRequest{{Claim: got[0].Claim}})
			must(t, errors.Join(err, errs[0]))
		}
	}
	must(t, store.Remind(ctx, []snapshot.Reminder{{Room: "a/live", Incarnation: 1, At: soon.Add(time.Hour), Version: 1}}))
	beat, err := store.Beat(ctx, "test", 0)
	must(t, err)
	_, err = storeloss.Update(ctx, store, func(l *storeloss.Loss) error {
		l.Record = storeloss.Record{Store: storeloss.ID(beat.Mark), Was: 1, Watched: true}
		return nil
	})
	must(t, err)
	must(t, store.ChangeTable(ctx, access.Table, 0, 20, map[string][]byte{"later": []byte("ban")}))
	must(t, store.ChangeTable(ctx, "other", 0, 1, map[string][]byte{"both": []byte("new")}))

	backup := dumptest.Records{
		storedump.Row{Table: access.Table, Data: []byte("10")}, storedump.Row{Table: access.Table, Name: "lifted", Data: []byte("ban")},
		storedump.Row{Table: "other", Name: "both", Data: []byte("old")}, storedump.Row{Table: "other", Name: "lost", Data: []byte("old")},
		storedump.Lease{Holder: "confirmed/a", Expires: soon.Add(1000 * time.Hour)},
		storedump.Reminder{Room: "a/live", Incarnation: 1, At: soon}, storedump.Reminder{Room: "a/gone", Incarnation: 1, At: soon, Data: []byte("work")},
		storedump.Receipts{Room: "a/idle", ReceiptBatch: snapshot.ReceiptBatch{ID: 3, Expires: soon, Data: []byte("keys")}},
		storedump.Copy{Room: "a/idle", Key: "deploy", Expires: soon, Data: []byte("earlier")},
	}
	for _, name := range []wire.RoomID{"a/live", "a/same", "a/closed", "a/outdated", "a/unsaved"} {
		backup = append(backup, saved(name, 10, "old"))
	}
	idle, gone := saved("a/idle", 10, "large"), saved("a/gone", 10, "")
	idle.Base, idle.Entries, gone.Data, gone.Closed = 5, 4000, nil, time.Now()
	for i := range int64(idle.Entries) {
		backup = append(backup, storedump.Entry{Room: "a/idle", Index: i, Data: fmt.Append(nil, i)})
	}
	backup = append(backup, idle, gone)

	for _, want := range []Result{{Restored: 4, Kept: 3, Settled: true}, {Kept: 7}} {
		if got, err := Run(ctx, store, Backup{Source: backup}, func(Result) {}); err != nil || got.Restored != want.Restored || got.Kept != want.Kept ||
			got.Settled != want.Settled || got.Diverged != nil {
			t.Fatalf("got %+v, %v; want %+v", got, err, want)
		}
	}
	for name, want := range map[wire.RoomID]string{
		"a/live": "new 0", "a/same": "new 0", "a/closed": "closed", "a/outdated": "old 0", "a/unsaved": "old 0", "a/idle": "lar 4005", "a/gone": "closed",
	} {
		if got := describe(t, store, name); got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
	claimed, err := store.Claim(ctx, []snapshot.ClaimRequest{{Room: "a/idle", Holder: "h#1/1", Nonce: 2, Mode: wire.ModeJoin}})
	must(t, errors.Join(err, claimed[0].Err))
	if c := claimed[0]; !bytes.Equal(c.Data, idle.Data) || string(c.Journal.Entries[3999]) != "3999" {
		t.Errorf("a/idle starts from %d bytes and %d entries", len(c.Data), len(c.Journal.Entries))
	}
	due, err := store.TakeDue(ctx, "a", soon, soon, 10)
	if err != nil || len(due) != 2 || string(due[0].Data)+string(due[1].Data) != "work" {
		t.Errorf("the reminders that are due: %+v, %v", due, err)
	}
	receipts, err := store.LoadReceipts(ctx, "a/idle", func(uint64) bool { return false })
	copied, copyErr := store.LoadCopy(ctx, snapshot.Copy{Room: "a/idle", Key: "deploy", Expires: soon})
	confirmed, leaseErr := store.LeaseAlive(ctx, "confirmed/a")
	if err := errors.Join(err, copyErr, leaseErr); err != nil || len(receipts) != 1 || string(copied) != "earlier" || !confirmed {
		t.Errorf("receipts %v, copy %q, lease %t: %v", receipts, copied, confirmed, err)
	}
	for name, want := range map[string]map[string][]byte{access.Table: {"later": []byte("ban")}, "other": {"both": []byte("new"), "lost": []byte("old")}} {
		if got, err := store.Table(ctx, name, 0); err != nil || !reflect.DeepEqual(got.Rows, want) {
			t.Errorf("the table %s has %q, %v", name, got.Rows, err)
		}
	}
}

// Hosts read the tables at any time during a merge.
func TestBansPrecedeRoomsAndDeletionsFollowThem(t *testing.T) {
	store := memstore.New()
	has := func(table string) bool {
		got, err := store.Table(t.Context(), table, 0)
		must(t, err)
		return len(got.Rows) > 0
	}
	backup := dumptest.Records{storedump.Row{Table: access.Table, Data: []byte("1")}}
	for _, table := range []string{access.Table, "deletions", "deletions-to-repeat"} {
		backup = append(backup, storedump.Row{Table: table, Name: "ann", Data: []byte("1")})
	}
	watched := store.Connect(func(_ context.Context, method string, do func()) error {
		if method == "ReplaceRooms" && (!isAwaited(t, store) || !has(access.Table) || has("deletions") || has("deletions-to-repeat")) {
			t.Error("the rooms come at the wrong time")
		}
		do()
		return nil
	})
	_, err := Run(t.Context(), watched, Backup{Source: append(backup, saved("profile/ann", 1, "ann"))}, func(Result) {})
	if err != nil || isAwaited(t, store) || !has("deletions") || !has("deletions-to-repeat") {
		t.Errorf("the merge has not finished: %v", err)
	}
}
