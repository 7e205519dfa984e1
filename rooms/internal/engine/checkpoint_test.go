package engine

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/save"
	"github.com/limpet-games/limpet/rooms/internal/save/recentwrites"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// paddedKind is tallyKind with a state of the given size, of which so many bytes are random.
func paddedKind(size, random int) (k rooms.Kind, pad []byte) {
	k, pad = tallyKind(), make([]byte, size)
	rand.Read(pad[:random])
	k.New = func() rooms.Handler { return &tally{state: tallyState{Pad: bytes.Clone(pad)}} }
	return k, pad
}

func TestPeriodicCheckpointsSkipPoorCompression(t *testing.T) {
	const saves = 40 // compression is tried again after 30
	for name, c := range map[string]struct{ random, limit, compressed int }{
		"compression saves 30%":  {2310, 0, 2},
		"compression saves 70%":  {990, 0, saves},
		"near the store's limit": {2310, 3000, saves},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				k, pad := paddedKind(3300, c.random) // too small for deltas
				mem := newMemStore()
				v := newView(mem)
				cfg := testConfig(v, "a#1", []rooms.Kind{k})
				cfg.CheckpointBytes = c.limit
				h := startWith(t, v, cfg)
				isCompressed := func() bool {
					data := mem.saved("tally/one").Data
					if _, state, err := snapshot.Decode(data, "tally", 0); err != nil || !bytes.Contains(state, pad) {
						t.Fatalf("the checkpoint does not have the state: %v", err)
					}
					return len(data) < len(pad)
				}
				_, p, _ := joined(t, h, "tally/one")
				compressed := 0
				for n := 1; n <= saves; n++ {
					p.moves(n, n)
					if p.waitAck(t, wire.Input(n), wire.Input(n)); isCompressed() {
						compressed++
					}
				}
				if compressed != c.compressed {
					t.Errorf("%d of %d checkpoints are compressed, want %d", compressed, saves, c.compressed)
				}
				time.Sleep(2 * recentwrites.Window)
				if h.stop(); !isCompressed() {
					t.Error("the checkpoint of the unloaded room is not compressed")
				}
			})
		})
	}
}

func TestSavedRoomNeedsNoStoreToStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, _ := paddedKind(10_000, 7000)
		var log bytes.Buffer
		v := newView(newMemStore())
		cfg := testConfig(v, "a#1", []rooms.Kind{k})
		cfg.Log = zerolog.New(zerolog.SyncWriter(&log))
		h := startWith(t, v, cfg)
		_, p, _ := joined(t, h, "tally/one")
		for n := 1; n <= 2; n++ { // the second checkpoint is uncompressed
			p.moves(n, n)
			p.waitAck(t, wire.Input(n), wire.Input(n))
		}
		time.Sleep(2 * recentwrites.Window)
		v.fail(snapshot.ErrUnknown)
		if h.stop(); bytes.Contains(log.Bytes(), []byte("failed to save")) {
			t.Errorf("a saved room is reported as unsaved:\n%s", &log)
		}
	})
}

func TestMassFailoverPostponesOnlyUnchangedRooms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		starting := tallyKind()
		starting.Name, starting.New = "aged", func() rooms.Handler { return &aged{started: make(chan rooms.Start, 1)} }
		mem := newMemStore()
		a, b := start(t, mem, "a#1", tallyKind(), starting), start(t, mem, "b#1", tallyKind(), starting)
		before := map[wire.RoomID]wire.Attach{}
		for i := range 20 {
			for _, kind := range []string{"tally", "aged"} {
				id := wire.Room(kind, fmt.Sprint(i))
				_, p, got := joined(t, a, id)
				p.moves(1, 1)
				p.waitAck(t, 1, 1)
				before[id] = got.at
			}
		}
		a.store.fail(snapshot.ErrUnknown)
		a.endLease()
		resume := b.store.hang()
		var starts sync.WaitGroup
		for id, at := range before {
			starts.Go(func() { activate(t, b.Host, id, wire.ModeJoin, at.Epoch) })
		}
		synctest.Wait()
		resume()
		starts.Wait()
		unsaved := func() (all []wire.RoomID) {
			for id, at := range before {
				if head, _ := snapshot.ReadHeader(mem.saved(id).Data); head.Epoch == at.Epoch {
					all = append(all, id)
				}
			}
			return all
		}
		time.Sleep(time.Second)
		postponed := unsaved()
		if len(postponed) <= 20-massFailover {
			t.Fatalf("only %d rooms have postponed their checkpoints", len(postponed))
		}
		for _, id := range postponed {
			if id.Kind() == "aged" {
				t.Errorf("%s has not saved what Start may have changed", id)
			}
		}

		l := newPipe(b.Host)
		p := newPlayer(l, l.ear, postponed[0], 7, 100)
		p.attach(t, peer.WhyReattach, before[postponed[0]])
		synctest.Wait()
		newPlayer(l, l.ear, postponed[1], 8, 100).attach(t, peer.WhyReattach, before[postponed[1]]) // it sleeps until it saves
		sent := time.Now()
		p.moves(2, 2)
		if p.waitAck(t, 2, 2); time.Since(sent) > 300*time.Millisecond {
			t.Errorf("an input became durable after %s", time.Since(sent))
		}
		if time.Sleep(2 * save.FailoverPause); len(unsaved()) > 0 {
			t.Errorf("never saved: %v", unsaved())
		}
	})
}
