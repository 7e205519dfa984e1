//go:build integration

package mirror

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/redisstore"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
	"github.com/limpet-games/limpet/snapshot/storedump"
	"github.com/limpet-games/limpet/snapshot/storetest"
	"github.com/limpet-games/limpet/wire"
)

// rights are those of Limpet's own user in docs/operations/redis.md.
const rights = "on >secret resetchannels &{limpet* ~{limpet* +subscribe +@read +@write +@scripting +@connection +select +wait +asking +cluster +command +time +info +role +config|get"

// startRedis returns the store of Limpet's own user with some more rules, and a client of the administrator.
func startRedis(t *testing.T, more string, args ...string) (*redisstore.Store, *redis.Client) {
	_, server := storetest.StartRedis(t, args...)
	admin := redis.NewClient(&redis.Options{Addr: server.Addr})
	t.Cleanup(func() { _ = admin.Close() })
	command := []any{"ACL", "SETUSER", "limpet"}
	for rule := range strings.FieldsSeq(rights + " " + more) {
		command = append(command, rule)
	}
	must(t, admin.Do(t.Context(), command...).Err())
	return open(t, "redis://limpet:secret@"+server.Addr), admin
}

func open(t *testing.T, url string) *redisstore.Store {
	store, err := redisstore.New(url, redisstore.Config{})
	must(t, err)
	t.Cleanup(func() { _ = store.Shut() })
	return store
}

func noErrors(t *testing.T) func([]error, error) {
	return func(errs []error, err error) {
		t.Helper()
		for _, err := range append(errs, err) {
			must(t, err)
		}
	}
}

// fill stores every kind of data, and returns the rooms.
func fill(t *testing.T, store *redisstore.Store) *purses {
	ctx, ok, later := t.Context(), noErrors(t), time.Now().Add(time.Hour)
	p := newPurses(t, store, 5)
	large, journaled, closed := p.claims[0], p.claims[1], p.claims[2]
	must(t, p.save(0, strings.Repeat("large", 2000)))
	ok(store.Append(ctx, []snapshot.AppendRequest{{Claim: journaled, First: 1, Entries: [][]byte{[]byte("one"), []byte("two")}}}))
	ok(store.Note(ctx, []snapshot.NoteRequest{{Claim: journaled, Number: 7, Note: []byte("note")}}))
	ok(store.Close(ctx, []snapshot.CloseRequest{{Claim: closed}}))
	_, err := store.Claim(ctx, []snapshot.ClaimRequest{{Room: "purse/lost", Holder: "host#1/1", Nonce: 1, Mode: wire.ModeCreate, Reserve: true}})
	must(t, err)
	must(t, store.Remind(ctx, []snapshot.Reminder{
		{Room: large.Room, Incarnation: large.Incarnation, At: later, Version: 1},
		{Room: closed.Room, Incarnation: closed.Incarnation, At: later, Data: []byte("a task"), Version: 1},
	}))
	must(t, store.AddReceipts(ctx, large.Room, snapshot.ReceiptBatch{ID: 1 << 63, Expires: later, Data: []byte("receipts")}))
	must(t, store.PutCopies(ctx, []snapshot.Copy{{Room: large.Room, Key: "before:1", Expires: later, Data: []byte("copy")}}))
	bans := map[string][]byte{}
	for i := range 600 { // several pages
		bans[fmt.Sprint("ban-", i)] = bytes.Repeat([]byte("x"), 70)
	}
	must(t, store.ChangeTable(ctx, "access", 0, 1, bans))
	must(t, store.TakeLease(ctx, "fact/1", 30*24*time.Hour))
	must(t, store.TakeLease(ctx, "host#1/1", time.Minute))
	return p
}

// change changes or removes some of each kind of data.
func change(t *testing.T, store *redisstore.Store, p *purses) {
	ctx, ok := t.Context(), noErrors(t)
	large, journaled := p.claims[0], p.claims[1]
	must(t, p.save(0, strings.Repeat("larger", 2000)))
	ok(store.Save(ctx, []snapshot.SaveRequest{{Claim: journaled, Seq: 1000, Data: []byte("1"), Journal: 1}}))
	ok(store.Close(ctx, []snapshot.CloseRequest{{Claim: p.claims[3]}}))
	must(t, store.Remind(ctx, []snapshot.Reminder{
		{Room: large.Room, Incarnation: large.Incarnation, Version: 2}, {Room: journaled.Room, Incarnation: journaled.Incarnation, At: time.Now(), Version: 1},
	}))
	must(t, store.AddReceipts(ctx, large.Room, snapshot.ReceiptBatch{ID: 2, Expires: time.Now().Add(time.Hour), Data: []byte("more")}))
	must(t, store.ChangeTable(ctx, "access", 1, 2, map[string][]byte{"ban-7": nil, "new": []byte("ban")}))
	must(t, store.EndLease(ctx, "fact/1"))
}

func wantKinds(t *testing.T, lines []string, want map[string]int) {
	t.Helper()
	got := map[string]int{}
	for _, line := range lines {
		got[strings.Fields(line)[0]]++
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("the copy has the records %v, want %v", got, want)
	}
}

func TestEverythingInRedisIsCopied(t *testing.T) {
	for name, start := range map[string]func(*testing.T) (store *redisstore.Store, why string){
		"one server": func(t *testing.T) (*redisstore.Store, string) {
			store, _ := startRedis(t, "")
			return store, ""
		},
		"without the right to track": func(t *testing.T) (*redisstore.Store, string) {
			store, _ := startRedis(t, "-client")
			return store, "+@connection"
		},
		"Cluster": func(t *testing.T) (*redisstore.Store, string) {
			_, admin := startRedis(t, "", "--cluster-enabled", "yes")
			must(t, admin.ClusterAddSlotsRange(t.Context(), 0, 16383).Err())
			for !strings.Contains(admin.ClusterInfo(t.Context()).Val(), "cluster_state:ok") {
				time.Sleep(50 * time.Millisecond)
			}
			return open(t, "redis://limpet:secret@"+admin.Options().Addr+"?cluster=true"), "Redis Cluster"
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			store, why := start(t)
			p, m := fill(t, store), newMirror(t, store, t.TempDir())
			if cut := refresh(t, m); !strings.Contains(cut.Why, why) || (why == "") != (cut.Why == "") {
				t.Errorf("the copy is not of one instant because %q, want %q", cut.Why, why)
			}
			wantKinds(t, contents(t, m), map[string]int{"room": 6, "entry": 2, "reminder": 2, "receipts": 1, "copy": 1, "row": 601, "lease": 1})
			wantSame(t, contents(t, m), store)

			url, _ := storetest.StartRedis(t, "--appendonly", "yes")
			m.Close()
			must(t, sqlitestore.Export(t.Context(), m.cfg.Dir, func(from storedump.Source) error {
				to, _, err := redisstore.OpenTarget(t.Context(), url, redisstore.Config{})
				if err != nil {
					return err
				}
				_, err = to.Import(t.Context(), from, false, func(storedump.Progress) {})
				return errors.Join(err, to.Shut())
			}))
			wantSame(t, contents(t, m), open(t, url))

			refresh(t, m)
			change(t, store, p)
			refresh(t, m)
			wantKinds(t, contents(t, m), map[string]int{"room": 6, "entry": 1, "reminder": 2, "receipts": 2, "copy": 1, "row": 601})
			wantSame(t, contents(t, m), store)
		})
	}
}

// tracking matches a connection that tracks changes, in CLIENT LIST.
var tracking = regexp.MustCompile(` flags=\w*t`)

func TestCopyOutlivesTheLossOfTracking(t *testing.T) {
	store, admin := startRedis(t, "")
	p, m := fill(t, store), newMirror(t, store, t.TempDir())
	refresh(t, m)
	for line := range strings.Lines(admin.ClientList(t.Context()).Val()) {
		if tracking.MatchString(line) {
			must(t, admin.ClientKillByFilter(t.Context(), "ID", strings.TrimPrefix(strings.Fields(line)[0], "id=")).Err())
		}
	}
	change(t, store, p)
	before := m.tracker
	if refresh(t, m); m.tracker == before {
		t.Error("the connection was not closed")
	}
	wantSame(t, contents(t, m), store)

	must(t, admin.FlushAll(t.Context()).Err())
	refresh(t, m)
	wantKinds(t, contents(t, m), map[string]int{})
}

func TestCopyOutlivesASlowReply(t *testing.T) {
	store, admin := startRedis(t, "")
	fill(t, store)
	m := newMirror(t, store, t.TempDir())
	m.cfg.From = afterListing{store, func() { must(t, admin.ClientPause(t.Context(), 1500*time.Millisecond).Err()) }} // the store waits for 1 s
	refresh(t, m)
	wantSame(t, contents(t, m), store)
}

func TestReadsAreLimitedInBytes(t *testing.T) {
	const rooms = 3
	store, _ := startRedis(t, "")
	p, large := newPurses(t, store, 4*rooms), strings.Repeat("x", snapshot.DefaultMaxBytes)
	var checkpoints, copies []storedump.Part
	for i, c := range p.claims {
		must(t, p.save(i, large))
		checkpoints = append(checkpoints, storedump.Part{Kind: storedump.RoomPart, Name: string(c.Room)})
	}
	for _, c := range p.claims[:rooms] {
		for i := range 5 {
			kept := snapshot.Copy{Room: c.Room, Key: fmt.Sprint("before:", i), Expires: time.Now().Add(time.Hour), Data: []byte(large)}
			must(t, store.PutCopies(t.Context(), []snapshot.Copy{kept}))
		}
		copies = append(copies, storedump.Part{Kind: storedump.CopiesPart, Name: string(c.Room)})
	}
	for want, parts := range map[int][]storedump.Part{snapshot.MaxBatchBytes / len(large): checkpoints, 1: copies} {
		if records, err := store.ReadParts(t.Context(), parts); err != nil || len(records) != want {
			t.Errorf("has read %d of %d parts, want %d; %v", len(records), len(parts), want, err)
		}
	}
	m := newMirror(t, store, t.TempDir())
	refresh(t, m)
	wantSame(t, contents(t, m), store)
}

type afterListing struct {
	storedump.Live
	do func()
}

func (a afterListing) ListParts(ctx context.Context, f func([]storedump.Part)) error {
	defer a.do()
	return a.Live.ListParts(ctx, f)
}

// A writer passes a counter from room to room. So at any instant the rooms have consecutive numbers.
func TestRedisIsCopiedAtOneInstant(t *testing.T) {
	const rooms = 300
	store, _ := startRedis(t, "")
	p, m := newPurses(t, store, rooms), newMirror(t, store, t.TempDir())
	write := func(n int) error { return p.save(n*7%rooms, strconv.Itoa(n)) } // not in the order of the copy
	for n := range rooms {
		must(t, write(n))
	}
	var writer sync.WaitGroup
	defer writer.Wait()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	writer.Go(func() {
		for n := rooms; ctx.Err() == nil; n++ {
			for write(n) != nil && ctx.Err() == nil { // on a slow machine
			}
		}
	})
	var ids []wire.RoomID
	for _, c := range p.claims {
		ids = append(ids, c.Room)
	}
	for instants, previous := 0, 0; instants < 10; {
		if cut, err := m.Refresh(ctx); err != nil || cut.Why != "" {
			t.Logf("%+v, %v", cut, err) // on a slow machine
			continue
		}
		copied, err := sqlitestore.OpenReadOnly(ctx, m.cfg.Dir, sqlitestore.Config{})
		must(t, err)
		loaded, err := copied.Load(ctx, ids)
		must(t, err)
		must(t, copied.Shut())
		least, most := 1<<62, 0
		for _, l := range loaded {
			n, err := strconv.Atoi(string(l.Data))
			must(t, err)
			least, most = min(least, n), max(most, n)
		}
		if most-least != rooms-1 {
			t.Fatalf("the copy has the writes from %d to %d", least, most)
		}
		if most > previous {
			instants, previous = instants+1, most
		}
	}
}

func TestFullRedisIsCopiedAtOneInstant(t *testing.T) {
	store, admin := startRedis(t, "")
	fill(t, store)
	must(t, admin.ConfigSet(t.Context(), "maxmemory", "1").Err())
	m := newMirror(t, store, t.TempDir())
	if cut := refresh(t, m); cut.Why != "" {
		t.Errorf("the copy is not of one instant: %s", cut.Why)
	}
	wantSame(t, contents(t, m), store)
	must(t, store.ChangeTable(t.Context(), "backups", 0, 1, map[string][]byte{"none": nil, "leader": []byte("host")})) // see offsite.ChangeState
}

func TestRedisLimitsWhatItKeepsForATracker(t *testing.T) {
	store, admin := startRedis(t, "")
	refresh(t, newMirror(t, store, t.TempDir()))
	subscribers, err := admin.Do(t.Context(), "CLIENT", "LIST", "TYPE", "pubsub").Text()
	if err != nil || !tracking.MatchString(subscribers) {
		t.Errorf("the tracker is not among the clients with a limit: %q, %v", subscribers, err)
	}
}
