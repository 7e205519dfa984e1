package rekey

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/test/support/memstore"
	"github.com/limpet-games/limpet/wire"
)

// keyed returns raw with a key for each digit. The options are "encrypt" and "unsealed".
func keyed(t *testing.T, raw snapshot.Store, keys string) snapshot.Store {
	t.Helper()
	digits, option, _ := strings.Cut(keys, " ")
	if digits == "" {
		return raw
	}
	var text string
	for _, d := range digits {
		text += strings.Repeat(string(d), 2*snapshot.KeySize) + "\n"
	}
	ring, err := snapshot.ParseKeyring(text, snapshot.SealOptions{Encrypt: option == "encrypt", AcceptUnsealed: option == "unsealed"})
	check(t, err)
	return snapshot.Sealed(raw, ring)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// start runs a keeper until the test ends, and returns after its first pass.
func start(t *testing.T, cfg Config) *Keeper {
	k := New(cfg)
	go func() { _ = k.Run(t.Context()) }()
	time.Sleep(time.Second)
	return k
}

func setRow(t *testing.T, s snapshot.Store, table string, from uint64, data string) {
	t.Helper()
	check(t, s.ChangeTable(t.Context(), table, from, from+1, map[string][]byte{"row": []byte(data)}))
}

func wantRow(t *testing.T, s snapshot.Store, table string, revision uint64, data string) {
	t.Helper()
	got, err := s.Table(t.Context(), table, 0)
	if err != nil || got.Revision != revision || string(got.Rows["row"]) != data {
		t.Errorf("table %s has %q at revision %d: %v", table, got.Rows, got.Revision, err)
	}
}

func TestTablesFollowTheKeys(t *testing.T) {
	for _, tc := range []struct{ before, during, after string }{
		{"", "1 unsealed", "1"},
		{"1", "21", "2"},
		{"1", "1 encrypt", "1 encrypt"},
	} {
		synctest.Test(t, func(t *testing.T) {
			raw, tables := memstore.New(), []string{"access", "deletions", "deleted-f", "changes"}
			for _, table := range tables {
				setRow(t, keyed(t, raw, tc.before), table, 0, "cheater")
			}
			check(t, start(t, Config{Store: keyed(t, raw, tc.during)}).Problem())
			for _, table := range tables {
				wantRow(t, keyed(t, raw, tc.after), table, 1, "cheater")
			}
			setRow(t, keyed(t, raw, tc.before), "access", 1, "spammer") // by a host that has not restarted yet
			time.Sleep(minInterval)
			wantRow(t, keyed(t, raw, tc.after), "access", 2, "spammer")
			stored, err := raw.Table(t.Context(), "access", 0)
			check(t, err)
			if bytes.Contains(stored.Rows["row"], []byte("spammer")) == strings.HasSuffix(tc.after, "encrypt") {
				t.Errorf("%+v: the store has %q", tc, stored.Rows)
			}
		})
	}
}

func TestSealingUndoesNoChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New()
		other := keyed(t, store, "12")
		setRow(t, other, "access", 0, "for a day")
		extend := sync.OnceFunc(func() { setRow(t, other, "access", 1, "for a year") })
		raw := store.Connect(func(_ context.Context, op string, do func()) error {
			if op == "ChangeTable" {
				extend()
			}
			do()
			return nil
		})
		start(t, Config{Store: keyed(t, raw, "21")})
		wantRow(t, keyed(t, raw, "2"), "access", 2, "for a year")
	})
}

func TestUnreadableRowIsReportedAndKept(t *testing.T) {
	for _, tc := range []struct{ before, after string }{{"", "1"}, {"1", "2"}, {"1", ""}} {
		synctest.Test(t, func(t *testing.T) {
			raw := memstore.New()
			setRow(t, keyed(t, raw, tc.before), "access", 0, "cheater")
			problem := fmt.Sprint(start(t, Config{Store: keyed(t, raw, tc.after)}).Problem())
			if !strings.HasPrefix(problem, "bans and maintenance: 1 unreadable") {
				t.Errorf("%+v: the problem is %s", tc, problem)
			}
			if tc.before != "" { // the problem names the key
				check(t, start(t, Config{Store: keyed(t, raw, tc.after), LostKeys: strings.Fields(problem)}).Problem())
			}
			wantRow(t, keyed(t, raw, tc.before), "access", 1, "cheater")
		})
	}
}

func TestUnreadableRecordsOfRoomsAreFound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, raw, expires, data := t.Context(), memstore.New(), time.Now().Add(time.Hour), []byte("data")
		old := keyed(t, raw, "1")
		_, err := old.Claim(ctx, []snapshot.ClaimRequest{{Room: "k/a", Holder: "a#1/1", Nonce: 1, Mode: wire.ModeCreate}})
		check(t, err)
		check(t, old.PutCopies(ctx, []snapshot.Copy{{Room: "k/a", Key: "c", Expires: expires, Data: data}}))
		check(t, old.AddReceipts(ctx, "k/a/outcomes", snapshot.ReceiptBatch{ID: 1, Expires: expires, Data: data}))
		for keys, want := range map[string]string{"21": "[]", "2": "[records of rooms: 2 unreadable"} {
			if found, err := New(Config{Store: keyed(t, raw, keys)}).CheckRooms(ctx); err != nil || !strings.HasPrefix(fmt.Sprint(found), want) {
				t.Errorf("with the keys %s: %v, %v", keys, found, err)
			}
		}

		check(t, old.Remind(ctx, []snapshot.Reminder{{Room: "k/b", Incarnation: 1, At: time.Now(), Data: data}}))
		store := keyed(t, raw, "2")
		k := start(t, Config{Store: store})
		if _, err := store.TakeDue(ctx, "k", time.Now(), expires, 1); err == nil || k.Problem() == nil {
			t.Errorf("the tasks of a closed room are not missed: %v", err)
		}
		time.Sleep(reportFor)
		check(t, k.Problem())
	})
}
