//go:build integration

package redisstore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
	"github.com/limpet-games/limpet/snapshot/storedump"
	"github.com/limpet-games/limpet/snapshot/storetest"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

func noError(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

var (
	sampleRooms = []wire.RoomID{
		"k/unsaved", "k/empty", "k/small", "k/big", "k/grown", "k/shrunk", "k/journal", "k/journal-only", "k/covered",
		"k/mended", "k/closed", "k/owed", "k/small~aside-1",
	}
	sampleTotals = storedump.Totals{Rooms: 12, Tombstones: 1, Entries: 1103, Reminders: 2, Rows: 2, Other: 9}
)

// sampleStore returns the directory of a stopped SQLite store with every kind of record.
func sampleStore(t *testing.T) string {
	t.Helper()
	ctx, dir := wait.Context(t), t.TempDir()
	s, err := sqlitestore.Open(ctx, dir, sqlitestore.Config{})
	noError(t, err)
	all := func(errs []error, err error) { t.Helper(); noError(t, append(errs, err)...) }
	claims := map[string]snapshot.Claim{}
	for i, room := range sampleRooms {
		r := snapshot.ClaimRequest{Room: room, Holder: "old#1/1", Nonce: math.MaxUint64 - snapshot.Nonce(i), Mode: wire.ModeCreate}
		if room == "k/owed" {
			r.Incarnation, r.Floor, r.Restore = 5, 6, true
		}
		got, err := s.Claim(ctx, []snapshot.ClaimRequest{r})
		noError(t, err, got[0].Err)
		claims[string(room[2:])] = got[0].Claim
	}
	large := func(b byte) []byte { return bytes.Repeat([]byte{b, 0, 0xff}, inlineLimit) }
	for name, saves := range map[string][][]byte{
		"empty": {{}, {}}, "small": {{1}, {2, 0, '\r', '\n'}}, "big": {large(1), large(2)}, "grown": {{1}, large(2)},
		"shrunk": {large(1), {2}}, "mended": {{1}, {2}}, "closed": {large(1)}, "small~aside-1": {{7}},
	} {
		for i, data := range saves {
			all(s.Save(ctx, []snapshot.SaveRequest{{Claim: claims[name], Seq: uint64(i + 1), Data: data}}))
		}
	}
	for name, n := range map[string]int{"journal": 1102, "journal-only": 3, "covered": 2, "mended": 1} {
		entries := make([][]byte, n)
		for i := range entries {
			entries[i] = []byte(strings.Repeat(fmt.Sprint(i), i%3))
		}
		all(s.Append(ctx, []snapshot.AppendRequest{{Claim: claims[name], First: 1, Entries: entries}}))
	}
	for _, name := range []string{"journal", "covered"} {
		all(s.Save(ctx, []snapshot.SaveRequest{{Claim: claims[name], Seq: 1, Data: []byte{9}, Journal: 2}}))
	}
	for _, entry := range []uint64{1, 0} {
		got, err := s.Mend(ctx, []snapshot.MendRequest{{Claim: claims["mended"], Entry: entry}})
		noError(t, err, got[0].Err)
	}
	all(s.Note(ctx, []snapshot.NoteRequest{{Claim: claims["small"], Number: 3, Note: []byte("note")}}))
	all(s.Close(ctx, []snapshot.CloseRequest{{Claim: claims["closed"]}}))
	now := time.Now()
	noError(t,
		s.Remind(ctx, []snapshot.Reminder{
			{Room: "k/small", Incarnation: 1, At: now, Version: 5}, {Room: "k/big", Incarnation: 1, Version: 7},
			{Room: "k/closed", Incarnation: 1, At: now.Add(48 * time.Hour), Data: large(3), Version: 1<<53 - 1},
		}),
		s.AddReceipts(ctx, "k/small", snapshot.ReceiptBatch{ID: math.MaxUint64, Expires: now.Add(time.Hour), Data: []byte("r")}),
		s.AddReceipts(ctx, "k/big", snapshot.ReceiptBatch{ID: 1, Expires: now.Add(-time.Hour), Data: []byte("expired")}),
		s.ChangeTable(ctx, "access", 0, 77, map[string][]byte{"ban Zoë {x}": []byte("a"), "maintenance": {0}}),
		s.TakeLease(ctx, "confirmed/k/2", 1000*24*time.Hour), s.EndLease(ctx, "old#1/1"), s.Shut())
	return dir
}

// observe uses a copy of the sample store as hosts would, and returns all responses.
func observe(t *testing.T, s snapshot.Store, now time.Time) (seen []string) {
	t.Helper()
	ctx := wait.Context(t)
	see := func(v any, err error) { t.Helper(); noError(t, err); seen = append(seen, fmt.Sprintf("%+v", v)) }
	for cursor, more := "", true; more; more = cursor != "" {
		page, next, err := s.List(ctx, cursor, 1000)
		noError(t, err)
		for _, e := range page {
			see(e, nil)
		}
		cursor = next
	}
	slices.Sort(seen)
	seen = slices.Compact(seen)
	loaded, err := s.Load(ctx, sampleRooms)
	noError(t, err)
	for _, l := range loaded {
		see(l, nil)
		see(l.Data == nil, nil)
		room := []wire.RoomID{l.Claim.Room}
		// Repeated requests of the last holder change nothing.
		see(s.Note(ctx, []snapshot.NoteRequest{{Claim: l.Claim, Number: 2, Note: []byte("older")}}))
		if len(l.Data) > 0 {
			see(s.Save(ctx, []snapshot.SaveRequest{{Claim: l.Claim, Seq: 1, Data: []byte("older")}}))
			see(s.Mend(ctx, []snapshot.MendRequest{{Claim: l.Claim}})) // reveals the previous checkpoint
		}
		see(s.Claim(ctx, []snapshot.ClaimRequest{{Room: room[0], Holder: l.Holder, Nonce: l.Claim.Nonce, Mode: wire.ModeJoin}}))
		got, err := s.Claim(ctx, []snapshot.ClaimRequest{{Room: room[0], Holder: "new#1/1", Nonce: 1, Mode: wire.ModeJoin}})
		noError(t, err)
		claim := got[0].Claim
		got[0].Claim.Epoch = 0
		see(got, nil)
		see(claim.Epoch > l.Claim.Epoch, nil)
		if got[0].Err == nil {
			see(s.Append(ctx, []snapshot.AppendRequest{{Claim: claim, First: got[0].Journal.Last() + 1, Entries: [][]byte{{1}}}}))
			see(s.Save(ctx, []snapshot.SaveRequest{{Claim: claim, Seq: 1, Data: big, Journal: got[0].Journal.Base}}))
			after, err := s.Load(ctx, room)
			noError(t, err)
			after[0].Claim.Epoch = 0
			see(after, nil)
		}
		see(s.LoadReceipts(ctx, room[0], func(uint64) bool { return false }))
	}
	noError(t, s.Remind(ctx, []snapshot.Reminder{{Room: "k/big", Incarnation: 1, At: now, Version: 6}})) // deleted by version 7
	see(s.TakeDue(ctx, "k", now.Add(time.Hour), now.Add(100*time.Hour), 10))
	see(s.TakeDue(ctx, "k", now.Add(49*time.Hour), now.Add(100*time.Hour), 10))
	see(s.Table(ctx, "access", 0))
	see(s.LeaseAlive(ctx, "confirmed/k/2"))
	see(s.LeaseAlive(ctx, "old#1/1"))
	return seen
}

func importFrom(ctx context.Context, dir, url string, cfg Config, progress func(storedump.Progress)) (got storedump.Totals, err error) {
	if progress == nil {
		progress = func(storedump.Progress) {}
	}
	err = sqlitestore.Export(ctx, dir, func(from storedump.Source) (err error) {
		cfg.AssumeDurable = true
		got, _, err = importInto(ctx, url, cfg, from, progress)
		return err
	})
	return got, err
}

// connected repeats step while it times out: a TLS handshake or a Sentinel has a second, which a stalled machine misses.
func connected(t *testing.T, step func() error) {
	t.Helper()
	wait.For(t, "a connection", func() error {
		err := step()
		if err != nil && !strings.Contains(err.Error(), "deadline exceeded") && !strings.Contains(err.Error(), "timeout") {
			t.Fatal(err)
		}
		return err
	})
}

func TestImportedStoreBehavesLikeItsSource(t *testing.T) {
	pki := newPKI(t, "127.0.0.1")
	for name, target := range map[string]func(t *testing.T) (url string, cfg Config){
		"limited user": func(t *testing.T) (string, Config) {
			return strings.Replace(shared.URL(), "//", "//"+documentedUser(t, shared), 1) + "/2", Config{}
		},
		"TLS": func(t *testing.T) (string, Config) {
			return "rediss://" + startSecure(t, pki), Config{TLS: pki.settings(t, "client")}
		},
		"Cluster": func(t *testing.T) (string, Config) {
			url, nodes := startCluster(t)
			return strings.Replace(url, "//", "//"+documentedUser(t, nodes...), 1), Config{}
		},
		"one shard": func(t *testing.T) (string, Config) {
			_, nodes := startShards(t, 1)
			return nodes[0].URL(), Config{}
		},
		"Sentinel": func(t *testing.T) (string, Config) {
			_, primary := storetest.StartRedis(t, "--repl-diskless-sync-delay", "0")
			host, port, _ := net.SplitHostPort(primary.Addr)
			storetest.StartRedis(t, "--replicaof", host+" "+port)
			conf := filepath.Join(t.TempDir(), "sentinel.conf")
			noError(t, os.WriteFile(conf, fmt.Appendf(nil, "sentinel monitor main %s %s 1\n", host, port), 0o600))
			return storetest.StartSentinel(t, conf).URL() + "?master_name=main&wait_replicas=1", Config{}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, dir := wait.Context(t), sampleStore(t)
			url, cfg := target(t)
			cfg.Prefix = "limpet-" + prefixOf(t)
			for range 2 { // an unused copy is replaced
				var got storedump.Totals
				connected(t, func() (err error) { got, err = importFrom(ctx, dir, url, cfg, nil); return err })
				if got != sampleTotals {
					t.Fatalf("copied %+v, want %+v", got, sampleTotals)
				}
			}
			var copied *Store
			connected(t, func() (err error) {
				copied, _, err = Open(ctx, strings.TrimSuffix(url, "&wait_replicas=1"), cfg)
				return err
			})
			defer func() { noError(t, copied.Shut()) }()
			for key, expires := range map[string]bool{
				copied.roomKey("k/closed"): true, copied.roomKey("k/mended") + asideOf: true, copied.receiptsKey("k/big"): true,
				copied.roomKey("k/big"): false, copied.roomKey("k/big") + ":blob:copy:last": false, copied.tableKeys("access")[0]: false,
				copied.reminders.keysOf("k/closed")[0]: false, copied.reminders.keysOf("k/closed")[1]: true,
			} {
				if left, err := copied.client.Do(ctx, "PTTL", key).Int64(); err != nil || left == -2 || (left > 0) != expires {
					t.Errorf("%s expires in %d ms, %v", key, left, err)
				}
			}
			source, err := sqlitestore.Open(ctx, dir, sqlitestore.Config{})
			noError(t, err)
			now := time.Now()
			got, want := observe(t, copied, now), observe(t, source, now)
			noError(t, source.Shut())
			for i := range want {
				if i >= len(got) || got[i] != want[i] {
					t.Fatalf("response %d:\n got %.600s\nwant %.600s", i, got[min(i, len(got)-1)], want[i])
				}
			}
			connected(t, func() error {
				if _, err := importFrom(ctx, dir, url, cfg, nil); err == nil || !strings.Contains(err.Error(), "hosts have used") {
					return errors.Join(errors.New("a copy that hosts have changed is not rejected"), err)
				}
				return nil
			})
		})
	}
}

func TestImportLeavesOtherDataAlone(t *testing.T) {
	ctx, dir, s := wait.Context(t), sampleStore(t), dialed(t, shared.URL())
	rejects := func(dir, want string) {
		t.Helper()
		if _, err := importFrom(ctx, dir, shared.URL(), s.cfg, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Fatalf("%v, want %q", err, want)
		}
		_, err := s.Beat(ctx, "n#1", 0) // still usable
		noError(t, err)
	}
	noError(t, s.TakeLease(ctx, "n#1/1", time.Hour))
	rejects(dir, "hosts are running")
	noError(t, s.EndLease(ctx, "n#1/1"), s.ChangeTable(ctx, "access", 0, 1, nil))
	rejects(dir, "another store")
	noError(t, s.client.Del(ctx, s.tableKeys("access")...).Err())
	made(t, s, "k/a", 7)
	rejects(dir, "another store")
	noError(t, s.client.Del(ctx, s.roomKey("k/a")).Err())

	// Traces of hosts that stored nothing are no obstacle, and neither are other prefixes.
	others := []string{"{" + s.cfg.Prefix + "x:k/a}", "{" + s.cfg.Prefix + "-2}:mark", "{" + s.cfg.Prefix + ".0}:mark", s.cfg.Prefix}
	for _, key := range others {
		noError(t, s.client.Set(ctx, key, "mine", 0).Err())
	}
	_, err := importFrom(ctx, dir, shared.URL(), s.cfg, nil)
	noError(t, err)
	if n := s.client.Exists(ctx, others...).Val(); n != int64(len(others)) {
		t.Errorf("%d keys of others are left", n)
	}
	rejects(sampleStore(t), "another store")
}

func TestInterruptedImportIsRepeated(t *testing.T) {
	ctx, dir, s := wait.Context(t), sampleStore(t), dialed(t, shared.URL())
	for name, tt := range map[string]struct {
		fault func(cancel func()) error
		want  string
	}{
		"canceled":       {func(cancel func()) error { cancel(); return nil }, "canceled"},
		"room lost":      {func(func()) error { return s.client.Del(ctx, s.roomKey("k/unsaved")).Err() }, "verification failed"},
		"value changed":  {func(func()) error { return s.client.HSet(ctx, s.roomKey("k/small"), "pdata", "x").Err() }, "verification failed"},
		"entry repeated": {func(func()) error { return s.client.RPush(ctx, s.roomKeys("k/journal")[1], "x").Err() }, "verification failed"},
		"host started":   {func(func()) error { return s.client.Set(ctx, s.leaseKeys("n#1/1")[0], 1, time.Hour).Err() }, "hosts were started"},
	} {
		short, cancel := context.WithCancel(ctx)
		_, err := importFrom(short, dir, shared.URL(), s.cfg, func(p storedump.Progress) {
			if !p.Verifying {
				noError(t, tt.fault(cancel))
			}
		})
		cancel()
		if err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Fatalf("%s: %v", name, err)
		}
		if _, err := s.Inspect(ctx); !errors.Is(err, errIncompleteCopy) {
			t.Fatalf("%s: inspection: %v", name, err)
		}
		if _, err := s.Beat(ctx, "n#1", 1); err == nil { // all that stops a host of an earlier release
			t.Fatalf("%s: a heartbeat succeeds", name)
		}
		noError(t, s.EndLease(ctx, "n#1/1"))
	}
	// The source was used meanwhile, and lost a record that the incomplete copy has.
	source, err := sqlitestore.Open(ctx, dir, sqlitestore.Config{})
	noError(t, err)
	noError(t, source.ChangeTable(ctx, "access", 77, 78, map[string][]byte{"maintenance": nil}), source.Shut())
	noError(t, s.client.HSet(ctx, s.tableKeys("access")[0], "maintenance", "on").Err())
	_, err = importFrom(ctx, dir, shared.URL(), s.cfg, nil)
	noError(t, err)
	_, err = s.Inspect(ctx)
	noError(t, err)
	if got, err := s.Table(ctx, "access", 0); err != nil || len(got.Rows) != 1 {
		t.Errorf("%+v, %v", got, err)
	}
}

func importInto(ctx context.Context, url string, cfg Config, from storedump.Source, progress func(storedump.Progress)) (storedump.Totals, []string, error) {
	s, warnings, err := OpenTarget(ctx, url, cfg)
	if err != nil {
		return storedump.Totals{}, nil, err
	}
	copied, err := s.Import(ctx, from, false, progress)
	return copied, warnings, errors.Join(err, s.Shut())
}
