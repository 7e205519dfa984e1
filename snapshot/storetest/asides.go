package storetest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// nobody is a holder without a lease.
const nobody = snapshot.Holder("n1#1/nobody")

// testAside: what is stored of a room is kept under another name, whatever it is; the
// room may begin anew, and what was kept comes back in its own incarnation.
func testAside(t *testing.T, f *fixture) {
	keys, err := snapshot.ParseKeyring(strings.Repeat("a", 2*snapshot.KeySize), snapshot.SealOptions{Encrypt: true})
	if err != nil {
		t.Fatal(err)
	}
	h := lease(t, f.a, "n1")
	for name, s := range map[string]snapshot.Store{"plain": f.a, "sealed": snapshot.Sealed(f.a, keys)} {
		for _, size := range []int{10, 20_000} {
			room := wire.Room("k", fmt.Sprint(name, size, strings.Repeat("x", 50)))
			c := take(t, s, room, h).Claim
			if _, err := snapshot.SetAside(timeout(t), s, c, nobody, ""); !errors.Is(err, snapshot.ErrUnsaved) {
				t.Errorf("%s: set aside unsaved: %v", room, err)
			}
			state := bytes.Repeat([]byte{7}, size)
			data, err := snapshot.Encode(snapshot.Header{Kind: "k", StateVersion: 3, Incarnation: c.Incarnation, Epoch: c.Epoch, Seq: 2}, state)
			if err != nil {
				t.Fatal(err)
			}
			entries := [][]byte{[]byte("one"), []byte("two"), []byte("three")}
			if errs, err := s.Append(timeout(t), []snapshot.AppendRequest{{Claim: c, First: 1, Entries: entries}}); err != nil || errs[0] != nil {
				t.Fatal(errs, err)
			}
			if err := saveCovering(t, s, c, 2, data, 1); err != nil {
				t.Fatal(err)
			}

			old := c
			old.Epoch--
			if _, err := snapshot.SetAside(timeout(t), s, old, nobody, ""); !errors.Is(err, snapshot.ErrFenced) {
				t.Errorf("%s: set aside under an old claim: %v", room, err)
			}
			as, err := snapshot.SetAside(timeout(t), s, c, nobody, "it \xff panics")
			if err != nil || !snapshot.IsAside(as) || snapshot.IsAside(room) {
				t.Fatalf("%s: set aside as %s, %v", room, as, err)
			}
			l := load(t, s, as)
			if l.Err != nil || !bytes.Equal(l.Data, data) {
				t.Errorf("%s: %d bytes are set aside, %v", as, len(l.Data), l.Err)
			}
			wantJournal(t, l.Journal, 1, "two", "three")
			all, err := snapshot.ListAside(timeout(t), s, 10)
			if err != nil || len(all) == 0 || all[len(all)-1].Room != room && all[0].Room != room || all[0].Why != "it  panics" {
				t.Errorf("%s: listed %+v, %v", room, all, err)
			}
			if all, err := snapshot.ListAside(timeout(t), failedLoads{s}, 10); !errors.Is(err, snapshot.ErrUnknown) {
				t.Errorf("%s: listed %+v, %v while loads fail", room, all, err)
			}

			anew := take(t, s, room, h)
			if !anew.Created || anew.Data != nil || anew.Claim.Incarnation == c.Incarnation {
				t.Errorf("%s begins with %+v", room, anew)
			}
			if _, err := putBack(timeout(t), s, as, nobody, nonce()); !errors.Is(err, snapshot.ErrExists) {
				t.Errorf("%s: put back into a room that has begun anew: %v", room, err)
			}
			if errs, err := s.Close(timeout(t), []snapshot.CloseRequest{{Claim: anew.Claim}}); err != nil || errs[0] != nil {
				t.Fatal(errs, err)
			}
			interrupt := func(snapshot.Origin, snapshot.Claim, []byte, *snapshot.Journal) ([]byte, error) {
				return nil, snapshot.ErrUnknown
			}
			if _, err := snapshot.Unarchive(timeout(t), s, as, nobody, nonce(), interrupt); !errors.Is(err, snapshot.ErrUnknown) {
				t.Errorf("%s: an interrupted call returns %v", room, err)
			}
			if got, err := putBack(timeout(t), s, as, nobody, nonce()); err != nil || got != room {
				t.Fatalf("%s: put back as %s, %v", room, got, err)
			}
			back := take(t, s, room, h)
			head, got, err := snapshot.Decode(back.Data, "k", 0)
			if err != nil || !bytes.Equal(got, state) || head.StateVersion != 3 || head.Incarnation != back.Claim.Incarnation || back.Claim.Incarnation != c.Incarnation {
				t.Errorf("%s: came back as %+v with %d bytes, %v", room, head, len(got), err)
			}
			if back.Damage != nil || back.Created || len(back.Note) > 0 || back.Claim.Epoch <= anew.Claim.Epoch {
				t.Errorf("%s: came back created %t, %v", room, back.Created, back.Damage)
			}
			wantJournal(t, back.Journal, 1, "two", "three")
			if _, err := putBack(timeout(t), s, as, nobody, nonce()); !errors.Is(err, snapshot.ErrNoRoom) {
				t.Errorf("%s: put back again: %v", room, err)
			}
			if again, err := snapshot.SetAside(timeout(t), s, back.Claim, nobody, ""); err != nil || again != as {
				t.Fatalf("%s: set aside again as %s, %v", room, again, err)
			}
			if _, err := putBack(timeout(t), s, as, nobody, nonce()); err != nil {
				t.Errorf("%s: put back its second archive: %v", room, err)
			}
		}
	}
}

// failedLoads is a store whose Load fails.
type failedLoads struct{ snapshot.Store }

func (failedLoads) Load(context.Context, []wire.RoomID) ([]snapshot.LoadResult, error) {
	return nil, snapshot.ErrUnknown
}

// putBack unarchives a room with its state unchanged.
func putBack(ctx context.Context, s snapshot.Store, as wire.RoomID, holder snapshot.Holder, n snapshot.Nonce) (wire.RoomID, error) {
	unchanged := func(_ snapshot.Origin, _ snapshot.Claim, state []byte, _ *snapshot.Journal) ([]byte, error) {
		return state, nil
	}
	return snapshot.Unarchive(ctx, s, as, holder, n, unchanged)
}
