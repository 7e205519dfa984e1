package refill

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"reflect"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/ops/access"
	"github.com/limpet-games/limpet/internal/storedump"
	"github.com/limpet-games/limpet/internal/testkit/dumptest"
	"github.com/limpet-games/limpet/internal/testkit/memstore"
	"github.com/limpet-games/limpet/internal/testkit/wait"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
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

func room(name wire.RoomID, epoch wire.Epoch, data string) storedump.Room {
	return storedump.Room{Claim: snapshot.Claim{Room: name, Incarnation: 1, Epoch: epoch, Nonce: 7}, Holder: "gone#1/1", Data: []byte(data)}
}

func testStore(t *testing.T, store wholeStore) {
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
			errs, err := store.Save(ctx, []snapshot.SaveRequest{{Claim: got[0].Claim, Seq: 1, Data: bytes.Repeat([]byte(data), 2000)}})
			must(t, errors.Join(err, errs[0]))
		}
		if name == "a/closed" {
			errs, err := store.Close(ctx, []snapshot.CloseRequest{{Claim: got[0].Claim}})
			must(t, errors.Join(err, errs[0]))
		}
	}
	must(t, store.Remind(ctx, []snapshot.Reminder{{Room: "a/live", Incarnation: 1, At: soon.Add(time.Hour), Version: 1}}))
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
		backup = append(backup, room(name, 10, "old"))
	}
	idle, gone := room("a/idle", 10, string(bytes.Repeat([]byte("large"), 10_000))), room("a/gone", 10, "")
	idle.Base, idle.Entries, gone.Data, gone.Closed = 5, 4000, nil, time.Now()
	for i := range int64(idle.Entries) {
		backup = append(backup, storedump.Entry{Room: "a/idle", Index: i, Data: fmt.Append(nil, i)})
	}
	backup = append(backup, idle, gone)

	for _, want := range []Result{{Restored: 4, Kept: 3}, {Kept: 7}} {
		if got, err := Run(ctx, store, backup, func(Result) {}); err != nil || got != want {
			t.Fatalf("got %+v, %v; want %+v", got, err, want)
		}
	}
	describe := func(name wire.RoomID) string {
		loaded, err := store.Load(ctx, []wire.RoomID{name})
		must(t, errors.Join(err, loaded[0].Err))
		if l := loaded[0]; !l.Closed {
			return fmt.Sprintf("%.3s %d", l.Data, l.Journal.Last())
		}
		return "closed"
	}
	for name, want := range map[wire.RoomID]string{
		"a/live": "new 0", "a/same": "new 0", "a/closed": "closed", "a/outdated": "old 0", "a/unsaved": "old 0", "a/idle": "lar 4005", "a/gone": "closed",
	} {
		if got := describe(name); got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
	claimed, err := store.Claim(ctx, []snapshot.ClaimRequest{{Room: "a/idle", Holder: "h#1/1", Nonce: 2, Mode: wire.ModeJoin}})
	must(t, errors.Join(err, claimed[0].Err))
	if c := claimed[0]; !bytes.Equal(c.Data, idle.Data) || string(c.Journal.Entries[3999]) != "3999" {
		t.Errorf("a/idle starts from %d bytes and %d entries", len(c.Data), len(c.Journal.Entries))
	}
	due, err := store.TakeDue(ctx, "a", soon, soon, 10)
	if err != nil || len(due) != 1 || string(due[0].Data) != "work" {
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

// Hosts read the tables at any time during a refill.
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
		if awaited, _ := IsAwaited(t.Context(), store); method == "AddMissing" && (!awaited || !has(access.Table) || has("deletions") || has("deletions-to-repeat")) {
			t.Error("the rooms come at the wrong time")
		}
		do()
		return nil
	})
	_, err := Run(t.Context(), watched, append(backup, room("profile/ann", 1, "ann")), func(Result) {})
	if awaited, _ := IsAwaited(t.Context(), store); err != nil || awaited || !has("deletions") || !has("deletions-to-repeat") {
		t.Errorf("the refill has not finished: %v", err)
	}
}
