package engine

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/wire"
)

func (*pipe) Queued() int       { return 0 }
func (*calledLink) Queued() int { return 0 }
func (discard) Queued() int     { return 0 }

// slowLink has a link's default queue, which its gateway empties slowly.
type slowLink struct {
	mu       sync.Mutex
	queued   int
	peak     int // of queued
	large    int // messages that hold a member's full state
	refused  []peer.Who
	overflow bool
}

const fullState = 60_000

func (l *slowLink) Peer() string { return "g#1" }
func (l *slowLink) Flush()       {}
func (l *slowLink) Close(error)  {}

func (l *slowLink) Queued() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.queued
}

func (l *slowLink) Queue(kind uint8, head, tail []byte) (bool, error) {
	return false, l.Send(kind, head, tail)
}

func (l *slowLink) Send(kind uint8, head, tail []byte) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	n := len(head) + len(tail)
	if l.queued += n; l.queued > 16<<20 {
		l.overflow = true
		return link.ErrFull
	}
	l.peak = max(l.peak, l.queued)
	if n >= fullState {
		l.large++
	}
	if kind == peer.KindRefused {
		who, _, err := peer.DecodeRefused(head)
		l.refused = append(l.refused, who)
		return err
	}
	return nil
}

// read takes bytes out of the queue, and returns the attaches that were refused.
func (l *slowLink) read(bytes int) (refused []peer.Who) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.queued = max(0, l.queued-bytes)
	refused, l.refused = l.refused, nil
	return refused
}

// chests shows each member a large state of its own.
type chests struct {
	tally
	shown struct{ Chest rooms.Own[[]byte] }
}

func (c *chests) Shared() rooms.View { return &c.shown }

func (c *chests) Join(_ rooms.Room, m rooms.Member, _ []byte) error {
	if c.shown.Chest == nil {
		c.shown.Chest = rooms.Own[[]byte]{}
	}
	c.shown.Chest[m.ID()] = make([]byte, fullState)
	return nil
}

// syncedChests sends it as a message.
type syncedChests struct{ tally }

func (*syncedChests) Sync(_ rooms.Room, m rooms.Member) { m.Send(make([]byte, fullState)) }

// TestFullStatesDoNotOverflowTheLink: 48 MB for a gateway that reads 10 MB a second all arrive over one link.
func TestFullStatesDoNotOverflowTheLink(t *testing.T) {
	roomCount := 16
	if testing.Short() {
		roomCount = 6 // their states still exceed what a link holds
	}
	const members = 50
	for name, handler := range map[string]func() rooms.Handler{
		"shared": func() rooms.Handler { return &chests{} }, "sync": func() rooms.Handler { return &syncedChests{} },
	} {
		for durability, d := range durableKinds {
			t.Run(name+"/"+durability, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					h := start(t, newMemStore(), "a#1", rooms.Kind{Name: "chests", New: handler, Routes: tallyRoutes, Durability: d})
					gateway := new(slowLink)
					attach := func(who peer.Who) {
						a := peer.Attach{Handle: who.Handle, Room: wire.Room("chests", fmt.Sprint(who.Handle)), Why: peer.WhyJoin,
							Member: who.Member, Generation: 1, Instance: wire.Instance{1}}
						h.gateways.onMessage(gateway, peer.KindAttach, a.Append(nil))
					}
					for handle := wire.Handle(1); int(handle) <= roomCount; handle++ {
						activate(t, h.Host, wire.Room("chests", fmt.Sprint(handle)), wire.ModeCreate, 0)
						for m := range wire.MemberID(members) {
							attach(peer.Who{Handle: handle, Member: m + 1})
						}
					}
					for range 100 {
						h.gateways.onBatch(gateway)
						time.Sleep(100 * time.Millisecond)
						for _, who := range gateway.read(1 << 20) {
							attach(who)
						}
					}
					synctest.Wait()
					if gateway.overflow || gateway.large != roomCount*members {
						t.Errorf("%d of %d full states were sent, overflow %t", gateway.large, roomCount*members, gateway.overflow)
					}
					if name == "shared" && gateway.peak >= maxAttachBacklog {
						t.Errorf("%d bytes were queued, but shared states must wait before attaches are refused", gateway.peak)
					}
				})
			})
		}
	}
}
