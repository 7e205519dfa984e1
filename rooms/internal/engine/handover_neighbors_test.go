package engine

import (
	"errors"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/rooms/internal/engine/claimer"
	"github.com/limpet-games/limpet/wire"
)

// The hosts of a machine stop during a store outage, and one of them starts sooner than the other.
func TestHostsLeaveTheirNeighborsRoomsInSharedMemory(t *testing.T) {
	for name, returns := range map[string]bool{"the neighbor returns": true, "it stays away": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir := t.TempDir()
				w := leaveWithoutStore(t, tallyKind(), filepath.Join(dir, claimer.SharedPrefix+"a"))
				until(t, "A's lease has ended", func() bool { return !w.mem.alive(hostA + "/1") })
				first := startLinkedWith(t, w.mem, "c#0000000000000003", func(c *Config) {
					c.Shared = filepath.Join(dir, claimer.SharedPrefix+"c")
				}, tallyKind())
				wantCode(t, first.Host, w.p.room, wire.ModeJoin, wire.CodeUnavailable)
				activate(t, first.Host, w.p.room+"-other", wire.ModeCreate, 0)
				if !returns {
					time.Sleep(claimer.NeighborWait)
					activate(t, first.Host, w.p.room, wire.ModeJoin, 0)
					return
				}
				n := w.next(t, false, tallyKind())
				if rep, _ := n.Handover.Adoption(); rep.Shared != 1 || rep.Rewound != 0 {
					t.Errorf("adoption is %+v", rep)
				}
				if _, err := first.Activate(t.Context(), w.p.room, wire.ModeJoin, 0); !errors.As(err, new(*directory.HeldElsewhere)) {
					t.Errorf("after the adoption, the first host responds with %v", err)
				}
			})
		})
	}
}
