//go:build e2e && linux

package engine

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/snapshot/handover"
	"github.com/limpet-games/limpet/test/harness/tmpfs"
	"github.com/limpet-games/limpet/wire"
)

// fullMemory is shared memory with so many pages, and how much of it is free.
func fullMemory(t *testing.T, pages, free int) (path string) {
	t.Helper()
	dir := tmpfs.New(t, pages*memoryPage)
	if err := os.WriteFile(filepath.Join(dir, "other"), make([]byte, (pages-free)*memoryPage), 0o600); err != nil {
		t.Fatal(err)
	}
	return filepath.Join(dir, "rooms")
}

// TestRestartWithoutPlaceInSharedMemory: a room that finds none goes on from the
// store as it was, or lives on elsewhere. What is lost all the same is counted.
func TestRestartWithoutPlaceInSharedMemory(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		kind  rooms.Kind
		free  int // pages
		alone bool
		want  Adoption
	}{
		"no place for the room":                       {kind: tallyKind(), free: 2, want: Adoption{Rooms: 1, Stored: 1}},
		"a ticking one":                               {kind: tickingKind(), free: 2, want: Adoption{Rooms: 1, Stored: 1}},
		"a journaled one":                             {kind: journaled(tallyKind()), free: 2, want: Adoption{Rooms: 1, Stored: 1}},
		"no place for anything":                       {kind: tallyKind(), want: Adoption{Rooms: 1, Stored: 1, Error: "no space left on device"}},
		"one that is nowhere else":                    {kind: fleetingKind(), free: 2, want: Adoption{Rooms: 1, Other: 1}},
		"one that is nowhere else, and no other host": {kind: fleetingKind(), free: 2, alone: true, want: Adoption{Rooms: 1, Other: 1, Lost: 1}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				w := &handedOver{moving: newMoving(t, c.kind), path: fullMemory(t, 3, c.free)}
				if !c.alone {
					w.a.cfg.Place = func(directory.Want, func(directory.NodeID) bool) (*directory.Node, error) {
						return &directory.Node{ID: hostB, Role: directory.RoleHost, Link: w.b.addr}, nil
					}
				}
				w.leave(t)
				n := w.next(t, true, c.kind)
				got, _ := n.Handover.Adoption()
				got.Restarts, got.Build, got.FrozenMS, got.AdoptMS, got.TotalMS = 0, "", 0, 0, 0
				if strings.HasSuffix(got.Error, c.want.Error) {
					got.Error = c.want.Error
				}
				if got != c.want {
					t.Errorf("adoption is %+v, want %+v", got, c.want)
				}
				switch {
				case c.want.Lost > 0:
					wantCode(t, n.Host, w.p.room, wire.ModeJoin, wire.CodeNoRoom)
				case c.want.Other > 0:
					w.oneCopy(t, w.b, n)
					w.resumes(t, hostB, w.b.addr)
				default:
					activate(t, n.Host, w.p.room, wire.ModeJoin, w.at.Epoch) // nobody knew that it was here
					w.gw.dial(t, hostA, n.addr)
					if h := w.p.attach(t, peer.WhyReattach, w.at); h.kind != peer.KindAttached || h.at.Applied != 3 || h.at.How == wire.HowRewound {
						t.Errorf("the member came back to %v, %v", h, h.at.How)
					}
				}
			})
		})
	}
}

// TestRoomsLeftWithoutAStoreOrMemory: what neither has is counted by the next
// process, which takes the room from its last checkpoint.
func TestRoomsLeftWithoutAStoreOrMemory(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := leaveWithoutStore(t, tallyKind(), fullMemory(t, 3, 2))
		n := w.next(t, false, tallyKind())
		if rep, _ := n.Handover.Adoption(); rep.Stored != 1 || rep.Rewound != 1 || rep.Lost != 0 {
			t.Errorf("adoption is %+v", rep)
		}
	})
}

// TestOnlyRoomsWithoutPlaceGoThroughTheStore: the others wait in shared memory,
// those with players first.
func TestOnlyRoomsWithoutPlaceGoThroughTheStore(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const more, free = 9, 6 // header, index and four rooms
		w := &handedOver{moving: newMoving(t, tallyKind()), path: fullMemory(t, free, free)}
		for i := range more {
			activate(t, w.a.Host, wire.RoomID(fmt.Sprint("tally/", i)), wire.ModeCreate, 0)
		}
		w.leave(t)
		file, err := handover.Peek(w.path)
		if err != nil || w.legacy.Listed.Rooms != more+1 {
			t.Fatalf("%+v, %v, legacy %+v", file, err, w.legacy)
		}
		n := w.next(t, true, tallyKind())
		if rep, _ := n.Handover.Adoption(); rep.Rooms != more+1 || rep.Shared != 4 || rep.Stored != more-3 || rep.Rewound+rep.Lost+rep.Other != 0 {
			t.Errorf("adoption is %+v", rep)
		}
		if n.Load().Rooms != more+1 {
			t.Errorf("%d rooms live here", n.Load().Rooms)
		}
		w.resumes(t, hostA, n.addr) // it had its log along
	})
}
