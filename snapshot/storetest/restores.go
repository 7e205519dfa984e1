package storetest

import (
	"errors"
	"fmt"
	"testing"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// restoreAbove is the request of a live copy whose claim, at an epoch, the store has lost.
func restoreAbove(c snapshot.Claim, epoch wire.Epoch, h snapshot.Holder) snapshot.ClaimRequest {
	return snapshot.ClaimRequest{Room: c.Room, Holder: h, Nonce: nonce(), Floor: epoch, Incarnation: c.Incarnation, Restore: true}
}

// testRestoreHeld: the store has lost a migration or a takeover, and names the former host, whose lease runs.
func testRestoreHeld(t *testing.T, f *fixture) {
	former, live := lease(t, f.a, "n1"), lease(t, f.b, "n2")
	old := take(t, f.a, "k/a", former).Claim
	must(t, save(t, f.a, old, 1, []byte("old")))
	got := claim(t, f.b, restoreAbove(old, old.Epoch+5, live))
	if got.Err != nil || got.Claim.Epoch != old.Epoch+6 || got.Claim.Incarnation != old.Incarnation || string(got.Data) != "old" {
		t.Fatalf("restore above %+v: %+v", old, got)
	}
	must(t, save(t, f.b, got.Claim, 1, []byte("new")))
	if err := save(t, f.a, old, 2, []byte("stale")); !errors.Is(err, snapshot.ErrFenced) {
		t.Errorf("save of the former host: %v", err)
	}
}

// testRestoreOrder: the higher epoch wins in either order, even if its holder has no lease.
func testRestoreOrder(t *testing.T, f *fixture) {
	h := lease(t, f.a, "n1")
	for room, lowerFirst := range map[wire.RoomID]bool{"k/a": true, "k/b": false} {
		c := snapshot.Claim{Room: room, Incarnation: 5}
		lower, higher := restoreAbove(c, 10, h), restoreAbove(c, 20, nobody)
		if lowerFirst {
			must(t, claim(t, f.a, lower).Err)
		}
		won := claim(t, f.b, higher)
		must(t, won.Err)
		if err := claim(t, f.a, lower).Err; !errors.Is(err, snapshot.ErrFenced) {
			t.Errorf("%s: the lower epoch got %v", room, err)
		}
		must(t, check(t, f.b, won.Claim))
	}
}

// testRestoreIncarnations: the store has lost a tombstone and the next incarnation, or has a tombstone that counts.
func testRestoreIncarnations(t *testing.T, f *fixture) {
	former, live := lease(t, f.a, "n1"), lease(t, f.b, "n2")
	old := take(t, f.a, "k/a", former).Claim
	must(t, save(t, f.a, old, 1, []byte("old")))
	next := snapshot.Claim{Room: old.Room, Incarnation: old.Incarnation + 10}
	got := claim(t, f.b, restoreAbove(next, old.Epoch+10, live))
	if got.Err != nil || got.Claim.Incarnation != next.Incarnation || got.Data != nil {
		t.Fatalf("restore of the next incarnation: %+v", got)
	}
	if err := claim(t, f.a, restoreAbove(old, old.Epoch, former)).Err; !errors.Is(err, snapshot.ErrNoRoom) {
		t.Errorf("restore of the former incarnation: %v", err)
	}
	must(t, closeRoom(t, f.b, got.Claim))
	if err := claim(t, f.b, restoreAbove(next, got.Claim.Epoch, live)).Err; !errors.Is(err, snapshot.ErrNoRoom) {
		t.Errorf("restore at the tombstone's epoch: %v", err)
	}
	if err := claim(t, f.b, restoreAbove(next, got.Claim.Epoch+1, live)).Err; err != nil {
		t.Errorf("restore above the tombstone of a superseded copy: %v", err)
	}
}

// testRestoreReleases: a restored claim changes its holder and keeps its epoch and its data.
func testRestoreReleases(t *testing.T, f *fixture) {
	req := restoreAbove(snapshot.Claim{Room: "k/a", Incarnation: 5}, 10, lease(t, f.a, "n1"))
	c := claim(t, f.a, req).Claim
	must(t, save(t, f.a, c, 3, []byte("last")))
	req.Holder = nobody
	must(t, claim(t, f.a, req).Err)
	if l := load(t, f.b, c.Room); l.Claim != c || l.Holder != nobody || string(l.Data) != "last" {
		t.Errorf("stored %+v, want %+v without a holder", l, c)
	}
	req.Incarnation = 0
	if err := claim(t, f.a, req).Err; !errors.Is(err, snapshot.ErrBadRequest) {
		t.Errorf("restore without an incarnation: %v", err)
	}
}

// testGuardEpoch: a store that is behind an epoch that the caller has seen does not grant the room.
func testGuardEpoch(t *testing.T, f *fixture) {
	c := take(t, f.a, "k/a", nobody).Claim
	req := snapshot.ClaimRequest{Room: c.Room, Holder: lease(t, f.b, "n2"), Guard: snapshot.Guard{Epoch: c.Epoch + 1}}
	if err := claim(t, f.b, req).Err; !errors.Is(err, snapshot.ErrMissing) {
		t.Errorf("claim of a record that is behind: %v", err)
	}
	must(t, check(t, f.a, c))
	req.Guard.Epoch = c.Epoch
	must(t, claim(t, f.b, req).Err)
}

// testGuardUnseen: a store does not create a room over a tombstone that the caller has not seen.
func testGuardUnseen(t *testing.T, f *fixture) {
	c := take(t, f.a, "k/a", nobody).Claim
	req := snapshot.ClaimRequest{Room: c.Room, Holder: nobody, Mode: wire.ModeJoinOrCreate, Guard: snapshot.Guard{Unseen: c.Incarnation}}
	open := claim(t, f.b, req)
	must(t, open.Err)
	errs, err := f.a.Close(t.Context(), []snapshot.CloseRequest{{Claim: open.Claim}})
	must(t, errors.Join(append(errs, err)...))
	if err := claim(t, f.b, req).Err; !errors.Is(err, snapshot.ErrNoRoom) {
		t.Errorf("claim behind a tombstone: %v", err)
	}
	req.Guard.Unseen++
	if next := claim(t, f.b, req); next.Err != nil || !next.Created {
		t.Errorf("claim after the tombstone: %+v", next)
	}
}

// testGuardBeat: claims that carry the caller's last heartbeat, as those of a host do, are granted singly and in batches.
func testGuardBeat(t *testing.T, f *fixture) {
	beat, err := f.a.Beat(timeout(t), "n1#1", 3)
	must(t, err)
	guard, h := snapshot.Guard{Process: "n1#1", Beat: 3, Server: beat.Server}, lease(t, f.a, "n1")
	for _, n := range []int{40, 1} {
		reqs := make([]snapshot.ClaimRequest, n)
		for i := range reqs {
			room := wire.RoomID(fmt.Sprintf("k/%d-of-%d", i, n))
			reqs[i] = snapshot.ClaimRequest{Room: room, Holder: h, Nonce: nonce(), Mode: wire.ModeCreate, Guard: guard}
		}
		results, err := f.a.Claim(timeout(t), reqs)
		must(t, err)
		for _, r := range results {
			must(t, r.Err)
			must(t, check(t, f.b, r.Claim))
		}
	}
}
