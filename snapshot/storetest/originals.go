package storetest

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// testOriginals checks that a room has a limited number of originals, and that one can be put back.
func testOriginals(t *testing.T, f *fixture) {
	keys, err := snapshot.ParseKeyring(strings.Repeat("a", 2*snapshot.KeySize), snapshot.SealOptions{Encrypt: true})
	if err != nil {
		t.Fatal(err)
	}
	h := lease(t, f.a, "n1")
	entries := [][]byte{[]byte("two"), []byte("three")}
	for name, s := range map[string]snapshot.Store{"plain": f.a, "sealed": snapshot.Sealed(f.a, keys)} {
		room := wire.Room("k", strings.Repeat("x", wire.MaxRoomNameLen-len("sealed"))+name) // they differ only at the end
		c := take(t, s, room, h).Claim
		o := snapshot.Origin{Room: room, Incarnation: c.Incarnation, Epoch: c.Epoch, Expires: time.Now().Add(time.Hour)}
		keep := func(state byte, n int) wire.RoomID {
			t.Helper()
			data, err := snapshot.Encode(snapshot.Header{Kind: "k", Incarnation: c.Incarnation, Epoch: c.Epoch, Seq: 2}, []byte{state})
			if err != nil {
				t.Fatal(err)
			}
			other := snapshot.Origin{Room: wire.Room("k", name), Incarnation: 1, Epoch: 1, Expires: o.Expires}
			kept, err := snapshot.KeepOriginals(timeout(t), s, nobody, []snapshot.OriginalRequest{
				{Origin: other, Journal: snapshot.Journal{Entries: entries}, Nonce: nonce()},
				{Origin: o, Data: data, Journal: snapshot.Journal{Base: 1, Entries: entries[:n]}, Nonce: nonce()},
			})
			if err != nil || kept[0].Err != nil || kept[1].Err != nil || !snapshot.IsOriginal(kept[1].As) {
				t.Fatalf("%s: kept as %v, %v", name, kept, err)
			}
			wantJournal(t, load(t, s, kept[0].As).Journal, 0, "two", "three")
			as := kept[1].As
			l := load(t, s, as)
			if l.Err != nil || !bytes.Equal(l.Data, data) || len(l.Journal.Entries) != n {
				t.Errorf("%s: state %d is kept as %+v", name, state, l)
			}
			return as
		}
		first := keep(0, 1) // as after an interruption
		if again := [2]wire.RoomID{keep(0, 2), keep(0, 2)}; again != [2]wire.RoomID{first, first} {
			t.Errorf("%s: retries of %s are kept as %s", name, first, again)
		}
		names := map[wire.RoomID]bool{first: true}
		for state := range byte(6) {
			names[keep(1+state, 0)] = true
		}
		if len(names) != 4 {
			t.Errorf("%s: the originals are %v, want four", name, names)
		}

		if errs, err := s.Close(timeout(t), []snapshot.CloseRequest{{Claim: c}}); err != nil || errs[0] != nil {
			t.Fatalf("%s: the room has changed: %v, %v", name, errs, err)
		}
		if got, err := snapshot.PutBack(timeout(t), s, first, nobody, nonce()); err != nil || got != room {
			t.Fatalf("%s: put back as %s, %v", name, got, err)
		}
		back := take(t, s, room, h)
		if _, state, err := snapshot.Decode(back.Data, "k", 0); err != nil || !bytes.Equal(state, []byte{0}) {
			t.Errorf("%s: came back with state %v, %v", name, state, err)
		}
		if back.Claim.Incarnation == c.Incarnation {
			t.Errorf("%s: came back in the incarnation that has run on", name)
		}
		wantJournal(t, back.Journal, 1, "two", "three")
	}
}
