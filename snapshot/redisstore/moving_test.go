//go:build integration

package redisstore

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/storedump"
	"github.com/limpet-games/limpet/snapshot/storetest"
	"github.com/limpet-games/limpet/test/support/wait"
	"github.com/limpet-games/limpet/wire"
)

// mover moves a slot of a Cluster between two nodes by hand, as redis-cli does.
type mover struct {
	t        *testing.T
	slot     int
	from, to *redis.Client
	ids      [2]string // of from and to
	all      []*redis.Client
}

// startMoving begins to move the slot of a hash tag; no key moves yet.
func startMoving(t *testing.T, nodes []*storetest.Redis, tag string) *mover {
	t.Helper()
	m := &mover{t: t, slot: slot(strings.Trim(tag, "{}"))}
	owner := m.slot * len(nodes) / slots
	for i, n := range nodes {
		c := redis.NewClient(&redis.Options{Addr: n.Addr})
		t.Cleanup(func() { c.Close() })
		m.all = append(m.all, c)
		id := m.must(c.Do(wait.Context(t), "cluster", "myid").Text())
		switch i {
		case owner:
			m.from, m.ids[0] = c, id
		case (owner + 1) % len(nodes):
			m.to, m.ids[1] = c, id
		}
	}
	m.do(m.to, "cluster", "setslot", m.slot, "importing", m.ids[0])
	m.do(m.from, "cluster", "setslot", m.slot, "migrating", m.ids[1])
	return m
}

func (m *mover) must(s string, err error) string {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
	return s
}

func (m *mover) do(c *redis.Client, args ...any) {
	m.t.Helper()
	if err := c.Do(wait.Context(m.t), args...).Err(); err != nil {
		m.t.Fatal(args, err)
	}
}

// move moves those keys of the slot that a test picks.
func (m *mover) move(pick func(key string) bool) {
	m.t.Helper()
	keys, err := m.from.ClusterGetKeysInSlot(wait.Context(m.t), m.slot, 1000).Result()
	if err != nil {
		m.t.Fatal(err)
	}
	host, port, _ := strings.Cut(m.to.Options().Addr, ":")
	for _, key := range keys {
		if pick(key) {
			m.do(m.from, "migrate", host, port, key, 0, 5000)
		}
	}
}

// finish moves what is left, and makes the other node the slot's.
func (m *mover) finish() {
	m.t.Helper()
	m.move(func(string) bool { return true })
	m.do(m.to, "cluster", "setslot", m.slot, "node", m.ids[1])
	m.do(m.from, "cluster", "setslot", m.slot, "node", m.ids[1])
	for _, c := range m.all {
		m.do(c, "cluster", "setslot", m.slot, "node", m.ids[1])
	}
}

// resident is a room whose state and journal a test knows.
type resident struct {
	t     *testing.T
	s     *Store
	c     snapshot.Claim
	seq   uint64
	data  string
	base  uint64   // entries that data covers
	tail  []string // those after it
	nonce snapshot.Nonce
}

func (r *resident) save(data string) {
	r.t.Helper()
	r.seq++
	r.base += uint64(len(r.tail))
	errs, err := r.s.Save(wait.Context(r.t), []snapshot.SaveRequest{{Claim: r.c, Seq: r.seq, Data: []byte(data), Journal: r.base}})
	if err := errors.Join(append(errs, err)...); err != nil {
		r.t.Errorf("save %d bytes: %v", len(data), err)
	}
	r.data, r.tail = data, nil
}

// write appends an entry; where the journal can't take it, a checkpoint does.
func (r *resident) write(entry string) {
	r.t.Helper()
	errs, err := r.s.Append(wait.Context(r.t), []snapshot.AppendRequest{{Claim: r.c, First: r.base + uint64(len(r.tail)) + 1, Entries: [][]byte{[]byte(entry)}}})
	r.tail = append(r.tail, entry)
	if err == nil && errors.Is(errs[0], snapshot.ErrGap) {
		r.save(r.data + entry)
	} else if err := errors.Join(append(errs, err)...); err != nil {
		r.t.Errorf("append: %v", err)
	}
}

func (r *resident) same(what string, claim snapshot.Claim, data []byte, j snapshot.Journal) {
	r.t.Helper()
	var tail []string
	for _, e := range j.Entries {
		tail = append(tail, string(e))
	}
	if claim != r.c || string(data) != r.data || j.Base != r.base || !slices.Equal(tail, r.tail) {
		r.t.Errorf("%s: %+v with %d bytes and %d entries after %d, want %+v with %d and %d after %d", what, claim, len(data), len(tail), j.Base,
			r.c, len(r.data), len(r.tail), r.base)
	}
}

// live has the room do all that rooms do: change hosts, be saved, read and written.
func (r *resident) live(phase string, data string) {
	r.t.Helper()
	res, err := r.s.Load(wait.Context(r.t), []wire.RoomID{r.c.Room})
	if err != nil || res[0].Err != nil {
		r.t.Fatalf("%s: load: %v, %+v", phase, err, res)
	}
	r.same(phase+": load", res[0].Claim, res[0].Data, res[0].Journal)
	r.nonce++
	got := claimRoom(r.t, r.s, snapshot.ClaimRequest{Room: r.c.Room, Holder: "n#1.1", Nonce: r.nonce})
	if got.Err != nil {
		r.t.Fatalf("%s: claim: %v", phase, got.Err)
	}
	r.c, r.seq = got.Claim, 0
	r.same(phase+": claim", got.Claim, got.Data, got.Journal)
	r.save(data)
	r.write("one")
	r.nonce++
	r.seq, r.base, r.data, r.tail = 1, r.base+uint64(len(r.tail)), data+"moved", nil
	hand, err := r.s.HandOff(wait.Context(r.t), []snapshot.HandOffRequest{{Claim: r.c, Holder: "n#1.1", Nonce: r.nonce, Seq: 1, Data: []byte(r.data), Journal: r.base}})
	if err != nil || hand[0].Err != nil {
		r.t.Fatalf("%s: hand off: %v, %+v", phase, err, hand)
	}
	r.c = hand[0].Claim
	r.write("two")
	r.write("three")
}

func TestSlotsThatMove(t *testing.T) {
	url, nodes := startCluster(t)
	url = strings.Replace(url, "//", "//"+documentedUser(t, nodes...), 1)
	for name, test := range map[string]func(*testing.T, *Store, []*storetest.Redis){
		"rooms": testRoomsWhoseSlotMoves, "rooms that end and begin": testRoomsEndAndBegin,
		"leases": testLeasesWhoseSlotMoves, "beats": testBeatsWhileSlotsMove, "listing for a backup": testListingWhileSlotsMove,
	} {
		t.Run(name, func(t *testing.T) {
			s := dialLimited(t, url)
			defer s.Shut()
			test(t, s, nodes)
		})
	}
}

// While a Cluster moves their slot, also for good or with the keys of one room on
// two nodes, rooms are taken, read, saved, journaled and closed as ever.
func testRoomsWhoseSlotMoves(t *testing.T, s *Store, nodes []*storetest.Redis) {
	for name, first := range map[string]func(key string) bool{
		"the room first":  func(key string) bool { return strings.HasSuffix(key, "}") },
		"the room last":   func(key string) bool { return !strings.HasSuffix(key, "}") },
		"journal first":   func(key string) bool { return strings.HasSuffix(key, journalOf) },
		"a big one first": func(key string) bool { return strings.Contains(key, ":blob:") },
	} {
		t.Run(name, func(t *testing.T) {
			room := wire.Room("k", strings.ReplaceAll(name, " ", "-"))
			r := &resident{t: t, s: s, c: made(t, s, room, 7), nonce: 7}
			r.save(string(big))
			r.live("before", string(big)+"0")
			m := startMoving(t, nodes, s.roomKey(room))
			r.live("begun, big", string(big)+"1")
			r.live("begun, small", "small")
			r.save(string(big))
			m.move(first)
			r.live("some keys moved, big", string(big)+"2")
			r.live("some keys moved, small", "small2")
			other := made(t, s, room+"2", 8)
			if err := saved(t, s, other, 1, big); err != nil {
				t.Error(err)
			}
			m.finish()
			r.live("moved", string(big)+"3")
			r.live("moved, small", "small3")
			if errs, err := s.Close(wait.Context(t), []snapshot.CloseRequest{{Claim: r.c}, {Claim: other}}); err != nil || errs[0] != nil || errs[1] != nil {
				t.Fatal(errs, err)
			}
			for _, c := range m.all {
				left, err := c.Keys(wait.Context(t), s.roomKey(room)+"?*").Result()
				for _, key := range left {
					if ttl := c.PTTL(wait.Context(t), key).Val(); ttl < 0 {
						t.Errorf("%s is left for good", key)
					}
				}
				if err != nil {
					t.Error(err)
				}
			}
		})
	}
}

func testRoomsEndAndBegin(t *testing.T, s *Store, nodes []*storetest.Redis) {
	for i, data := range []string{"small", string(big)} {
		room := wire.RoomID(fmt.Sprint("k/r", i))
		r := &resident{t: t, s: s, c: made(t, s, room, 7), nonce: 7}
		r.save(data)
		m := startMoving(t, nodes, s.roomKey(room))
		for range 2 { // the second time it is on the other node
			if errs, err := s.Close(wait.Context(t), []snapshot.CloseRequest{{Claim: r.c}}); err != nil || errs[0] != nil {
				t.Fatal(errs, err)
			}
			again := claimRoom(t, s, snapshot.ClaimRequest{Room: room, Holder: "n#1.1", Nonce: r.nonce + 1, Mode: wire.ModeCreate})
			if again.Err != nil || again.Data != nil || again.Claim.Incarnation == r.c.Incarnation {
				t.Fatalf("created anew: %+v", again)
			}
			r = &resident{t: t, s: s, c: again.Claim, nonce: r.nonce + 1}
			r.save(data)
			m.move(func(string) bool { return true })
		}
		m.finish()
		r.live("moved", data)
	}
}

func testLeasesWhoseSlotMoves(t *testing.T, s *Store, nodes []*storetest.Redis) {
	ctx := wait.Context(t)
	want := func(what string, err, want error) {
		t.Helper()
		if !errors.Is(err, want) || want == nil && err != nil {
			t.Errorf("%s: %v, want %v", what, err, want)
		}
	}
	for i, pick := range []func(string) bool{
		func(string) bool { return false },
		func(key string) bool { return strings.HasSuffix(key, ":taken") },
		func(key string) bool { return !strings.HasSuffix(key, ":taken") },
	} {
		h := snapshot.Holder(fmt.Sprintf("n#%d.1", i))
		for _, step := range []string{"running", "ended"} {
			h += "1"
			if step == "ended" {
				want("take", s.TakeLease(ctx, h, time.Minute), nil)
				want("end", s.EndLease(ctx, h), nil)
			}
			m := startMoving(t, nodes, s.leaseKeys(h)[0])
			if step == "running" {
				want("take", s.TakeLease(ctx, h, time.Minute), nil)
			}
			m.move(pick)
			want(step+": take again", s.TakeLease(ctx, h, time.Minute), snapshot.ErrLeaseEnded)
			ended, failed := s.probe(ctx, []snapshot.Holder{h})
			if len(failed) > 0 || ended[h] != (step == "ended") {
				t.Errorf("%s: probed as ended %v, %v", step, ended, failed)
			}
			if step == "running" {
				want("renew", s.RenewLease(ctx, h, time.Minute), nil)
				want("end", s.EndLease(ctx, h), nil)
			}
			want("renew an ended one", s.RenewLease(ctx, h, time.Minute), snapshot.ErrLeaseEnded)
			m.finish()
			want("take an ended one", s.TakeLease(ctx, h, time.Minute), snapshot.ErrLeaseEnded)
		}
	}
}

func testBeatsWhileSlotsMove(t *testing.T, s *Store, nodes []*storetest.Redis) {
	first, err := s.Beat(wait.Context(t), "n#1", 1)
	if err != nil {
		t.Fatal(err)
	}
	m := startMoving(t, nodes, clusterTags(s.cfg.Prefix)[0])
	for n := uint64(2); n < 8; n++ {
		if b, err := s.Beat(wait.Context(t), "n#1", n); err != nil || b.Mark != first.Mark || b.Last != n-1 {
			t.Errorf("beat %d: %+v, %v", n, b, err)
		}
		if b, err := s.Beat(wait.Context(t), "n#2", n); err != nil || b.Mark != first.Mark || b.Last != n-1 && n > 2 {
			t.Errorf("beat %d of a new process: %+v, %v", n, b, err)
		}
		switch n {
		case 4:
			m.move(func(key string) bool { return strings.HasSuffix(key, ":mark") })
		case 6:
			m.finish()
		}
	}
}

// A listing says that it is incomplete if a slot is moving, or has moved while it ran.
func testListingWhileSlotsMove(t *testing.T, s *Store, nodes []*storetest.Redis) {
	ctx := wait.Context(t)
	if _, err := s.Claim(ctx, []snapshot.ClaimRequest{{Room: "list/one", Holder: "h#1/1", Nonce: 1, Mode: wire.ModeCreate}}); err != nil {
		t.Fatal(err)
	}
	list := func(during func()) error {
		once := sync.OnceFunc(during)
		return s.ListParts(ctx, func([]storedump.Part) { once() })
	}
	m := startMoving(t, nodes, s.roomKey("list/one"))
	if err := list(func() {}); !errors.Is(err, storedump.ErrListingIncomplete) {
		t.Errorf("while the slot is moving: %v", err)
	}
	m.finish()
	wait.For(t, "a complete listing", func() error { return list(func() {}) })
	if err := list(func() { startMoving(t, nodes, s.roomKey("list/two")).finish() }); !errors.Is(err, storedump.ErrListingIncomplete) {
		t.Errorf("after a slot has moved: %v", err)
	}
}
