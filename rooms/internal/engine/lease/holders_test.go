package lease

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/test/support/memstore"
)

func TestHolderNamesItsNode(t *testing.T) {
	for in, want := range map[snapshot.Holder]string{"a#1/1": "a#1", "x/y#2/17": "x/y#2", "odd": "odd"} {
		if got := NodeOf(in); string(got) != want {
			t.Errorf("node of %q is %q, want %q", in, got, want)
		}
	}
}

func TestEndLeasesFindsTheDeadProcessesLease(t *testing.T) {
	store := memstore.New()
	dead, living := directory.MakeNodeID("host-1", 1), directory.MakeNodeID("host-1", 2)
	lease := func(node directory.NodeID, count int) snapshot.Holder {
		h := snapshot.Holder(fmt.Sprintf("%s/%d", node, count))
		if err := store.TakeLease(t.Context(), h, time.Minute); err != nil {
			t.Fatal(err)
		}
		return h
	}
	theirs, other := lease(dead, 3), lease(living, 1)
	if err := EndAll(t.Context(), store, dead); err != nil {
		t.Fatal(err)
	}
	for h, want := range map[snapshot.Holder]bool{theirs: false, other: true} {
		if alive, err := store.LeaseAlive(t.Context(), h); err != nil || alive != want {
			t.Errorf("%s alive: %v, %v", h, alive, err)
		}
	}
	if NodeOf(theirs) != dead {
		t.Errorf("holder %s is not of %s: leases are named otherwise", theirs, dead)
	}
}

func TestEndAllSparesANodeInAHandover(t *testing.T) {
	store := memstore.New()
	for _, h := range []snapshot.Holder{Name("a#1", 1), RestartMarker("a#1", 2)} {
		if err := store.TakeLease(t.Context(), h, time.Hour); err != nil {
			t.Fatal(err)
		}
	}
	if err := EndAll(t.Context(), store, "a#1"); !errors.Is(err, directory.ErrRestarting) {
		t.Errorf("EndAll: %v, want ErrRestarting", err)
	}
	if alive, err := store.LeaseAlive(t.Context(), Name("a#1", 1)); !alive {
		t.Errorf("lease ended: %v", err)
	}
}
