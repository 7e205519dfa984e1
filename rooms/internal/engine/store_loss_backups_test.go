package engine

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/rooms/internal/engine/lossguard"
	"github.com/limpet-games/limpet/rooms/internal/save/recentwrites"
	"github.com/limpet-games/limpet/snapshot/storeloss"
	"github.com/limpet-games/limpet/wire"
)

// backedUp is a store with a bucket, of which only the newest backup matters.
type backedUp struct {
	*testing.T
	mem    *memStore
	newest atomic.Pointer[storeloss.Backup]
	hangs  atomic.Bool
}

func inBackedUp(t *testing.T, f func(*backedUp)) {
	synctest.Test(t, func(t *testing.T) {
		b := &backedUp{T: t, mem: newMemStore()}
		b.newest.Store(new(storeloss.Backup))
		f(b)
	})
}

func (b *backedUp) start(name string) *node {
	return startLinkedWith(b.T, b.mem, directory.NodeID(name+"#0000000000000001"), func(c *Config) {
		c.NewestBackup = func(ctx context.Context) (storeloss.Backup, error) {
			for b.hangs.Load() {
				if !retry.Sleep(ctx, time.Second) {
					return storeloss.Backup{}, errors.New("the bucket does not answer")
				}
			}
			return *b.newest.Load(), nil
		}
	}, tallyKind()).node
}

func (b *backedUp) backUp() {
	stamp := storeloss.StampOf(time.Now())
	if err := storeloss.RaiseStamp(b.Context(), b.mem, 0, stamp); err != nil {
		b.Fatal(err)
	}
	b.newest.Store(&storeloss.Backup{Time: time.Now(), Stamp: stamp, Own: true})
}

// image returns a function that takes the whole store back to this moment.
func (b *backedUp) image() func() {
	then := b.mem.Snapshot()
	return func() { b.mem.Rollback(then) }
}

// played returns a stopped host's store with the room tally/cold, and a function that returns it to before its last backup.
func (b *backedUp) played() (back func()) {
	h := b.start("first")
	activate(b.T, h.Host, "tally/cold", wire.ModeJoinOrCreate, 0)
	time.Sleep(time.Second)
	h.stop()
	b.backUp()
	back = b.image()
	time.Sleep(time.Minute)
	b.backUp()
	return back
}

func TestStoreBehindItsBackupWaits(t *testing.T) {
	for name, lose := range map[string]func(*backedUp, func()){
		"older":   func(_ *backedUp, back func()) { back() },
		"emptied": func(b *backedUp, _ func()) { b.mem.Flush() },
	} {
		t.Run(name, func(t *testing.T) {
			inBackedUp(t, func(b *backedUp) {
				lose(b, b.played())
				h := b.start("a")
				time.Sleep(4 * time.Second)
				wantHeld(b.T, h.Host, true)
				h.stop()
				b.hangs.Store(true) // the record suffices now
				h = b.start("b")
				wantHeld(b.T, h.Host, true)
				b.hangs.Store(false)
				if err := h.Health.Loss.Accept(b.Context()); err != nil {
					b.Fatal(err)
				}
				h.stop()
				wantHeld(b.T, b.start("c").Host, false)
			})
		})
	}
}

func TestNoRoomStartsBeforeTheComparison(t *testing.T) {
	inBackedUp(t, func(b *backedUp) {
		b.played()()
		if at, err := b.start("a").Activate(b.Context(), "tally/cold", wire.ModeJoin, 0); err == nil {
			b.Errorf("the room runs at %+v", at)
		}
	})
}

func TestSilentBucketDelaysOnlyAnEmptyStore(t *testing.T) {
	inBackedUp(t, func(b *backedUp) {
		b.hangs.Store(true)
		h := b.start("a")
		time.Sleep(time.Minute)
		wantHeld(b.T, h.Host, true)
		b.hangs.Store(false)
		time.Sleep(15 * time.Second)
		wantHeld(b.T, h.Host, false)
		h.stop()

		b.hangs.Store(true)
		began := time.Now()
		if wantHeld(b.T, b.start("b").Host, false); time.Since(began) > lossguard.BucketPatience {
			b.Errorf("the room has waited for %v", time.Since(began))
		}
	})
}

func TestFailoverThatLosesTheStampIsNoLoss(t *testing.T) {
	inBackedUp(t, func(b *backedUp) {
		b.played()
		h := b.start("a")
		time.Sleep(time.Minute)
		back := b.image()
		time.Sleep(2 * time.Second)
		b.backUp()
		time.Sleep(time.Second)
		back()
		next := b.start("b")
		time.Sleep(10 * time.Second)
		wantHeld(b.T, next.Host, false)
		if err := h.Health.Loss.Check(); err != nil {
			b.Error(err)
		}
	})
}

func TestOnlyLiveRoomsOutlastAnOlderStore(t *testing.T) {
	inBackedUp(t, func(b *backedUp) {
		b.played()
		h := b.start("a")
		_, p, _ := joined(b.T, h, "tally/live")
		back := b.image()
		time.Sleep(2 * recentwrites.Window)
		p.moves(1, 3)
		p.waitAck(b.T, 3, 3)
		back()
		time.Sleep(5 * time.Second)
		wantHeld(b.T, h.Host, true)
		p.moves(4, 4)
		p.waitAck(b.T, 4, 4)
		dropCopy(b.T, h, "tally/live")
		activate(b.T, h.Host, "tally/live", wire.ModeJoin, 0) // it has been saved since
	})
}
