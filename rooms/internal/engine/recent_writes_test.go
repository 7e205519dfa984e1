package engine

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/testkit/memstore"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
	"github.com/limpet-games/limpet/wire/peer"
)

// The store loses a room's last checkpoint before it hears that the host lets go of the room.
func TestLastWriteIsRepeatedForARoomAtRest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem := newMemStore()
		h := start(t, mem, "a#1", tallyKind())
		claim := mem.claim(snapshot.ClaimRequest{Room: "tally/one", Holder: h.lease.current(), Nonce: 7, Mode: wire.ModeCreate}).Claim
		h.recentWrites.add(time.Now(), snapshot.SaveRequest{Claim: claim, Seq: 3, Data: []byte("state")})
		h.rest(claim)
		synctest.Wait()
		rested := mem.saved("tally/one").Claim

		h.repeatWrites(t.Context())
		synctest.Wait()
		if r := mem.saved("tally/one"); string(r.Data) != "state" || r.Holder != atRest || r.Claim != rested {
			t.Errorf("stored %+v, want the state, at rest under %+v", r, rested)
		}

		mem.takenOver("tally/one")
		mem.Edit("tally/one", func(r *memstore.Room) { r.Data, r.Seq = []byte("theirs"), 0 })
		h.repeatWrites(t.Context())
		if r := mem.saved("tally/one"); string(r.Data) != "theirs" {
			t.Errorf("wrote over another host's room: %+v", r)
		}
	})
}

// A room that was unloaded and started again does not go back to its first time when the store loses everything.
func TestEarlierWriteIsNotRepeated(t *testing.T) {
	for _, then := range []string{"live", "unloaded"} {
		t.Run(then, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				k := tallyKind()
				k.EmptyAfter, k.Grace = time.Second, time.Second
				mem := newMemStore()
				h := start(t, mem, "a#1", k)
				unload := func(l *pipe) {
					h.linkDown(l)
					until(t, "the empty room is unloaded", func() bool { return h.find("tally/one") == nil })
				}
				l, p, _ := joined(t, h, "tally/one")
				p.moves(1, 1)
				p.waitAck(t, 1, 1)
				unload(l)
				activate(t, h.Host, "tally/one", wire.ModeJoin, 0)
				l = newPipe(h.Host)
				p = newPlayer(l, l.ear, "tally/one", 7, 101)
				p.attach(t, peer.WhyJoin, wire.Attach{})
				p.input(1, "second time")
				p.waitAck(t, 1, 1)
				if then == "unloaded" {
					unload(l)
				}
				synctest.Wait()
				mem.DropRooms()
				h.storeLost("everything")
				time.Sleep(2 * time.Second)
				if data := mem.saved("tally/one").Data; !bytes.Contains(data, []byte("second time")) {
					t.Errorf("stored %q", data)
				}
			})
		})
	}
}

// The store loses everything just before a room is unloaded, which learns of that from its last save.
func TestLastSaveThatFindsNoRoomIsRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := tallyKind()
		k.EmptyAfter, k.Grace = time.Second, time.Second
		mem := newMemStore()
		h := start(t, mem, "a#1", k)
		l, p, _ := joined(t, h, "tally/one")
		p.moves(1, 1)
		p.waitAck(t, 1, 1)
		h.linkDown(l)
		time.Sleep(1900 * time.Millisecond)
		if h.find("tally/one") == nil {
			t.Fatal("unloaded before its time")
		}
		mem.DropRooms()
		until(t, "the empty room is unloaded", func() bool { return h.find("tally/one") == nil })
		synctest.Wait()
		if r := mem.saved("tally/one"); !bytes.Contains(r.Data, []byte("move 1")) || r.Holder != atRest {
			t.Errorf("stored %+v, want the state, at rest", r)
		}
	})
}
