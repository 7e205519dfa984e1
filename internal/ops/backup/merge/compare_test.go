package merge

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/storedump"
	"github.com/limpet-games/limpet/snapshot/storeloss"
	"github.com/limpet-games/limpet/test/support/dumptest"
	"github.com/limpet-games/limpet/test/support/memstore"
	"github.com/limpet-games/limpet/wire"
)

// state is a room whose checkpoint was saved under the claim savedIn, which defaults to 10, like its present claim.
type state struct {
	text             string
	incarnation      wire.Incarnation
	claim, savedIn   wire.Epoch
	seq              uint64
	entries          string // a letter each
	closed, isBroken bool
}

func (s state) of(name wire.RoomID) (r storedump.Replacement) {
	r.Room = storedump.Room{
		Claim:  snapshot.Claim{Room: name, Incarnation: cmp.Or(s.incarnation, 1), Epoch: cmp.Or(s.claim, 10), Nonce: 7},
		Holder: "gone#1/1", Seq: cmp.Or(s.seq, 1), Entries: uint64(len(s.entries)),
	}
	if s.closed {
		r.Room.Closed = time.Now()
		return r
	}
	if r.Room.Data = checkpoint(cmp.Or(s.savedIn, 10), r.Room.Seq, s.text); s.isBroken {
		r.Room.Data[len(r.Room.Data)-1]++
	}
	for _, letter := range []byte(s.entries) {
		r.Entries = append(r.Entries, []byte{letter})
	}
	return r
}

func (s state) records(name wire.RoomID) (all dumptest.Records) {
	r := s.of(name)
	for i, entry := range r.Entries {
		all = append(all, storedump.Entry{Room: name, Index: int64(i), Data: entry})
	}
	return append(all, r.Room)
}

// testHistories merges one room at a time into a store that has no record of a loss.
func testHistories(t *testing.T, store wholeStore) {
	const lacksStamp, hasStamp = true, false
	for i, c := range []struct {
		name           string
		stamp          bool
		stored, backup state
		want, archived string
	}{
		{"the same", hasStamp, state{text: "one"}, state{text: "one"}, "one 0", ""},
		{"played on", hasStamp, state{text: "two", claim: 20, savedIn: 20}, state{text: "one"}, "two 0", ""},
		{"created again", hasStamp, state{text: "two", incarnation: 20, claim: 20, savedIn: 20}, state{text: "one"}, "two 0", ""},
		{"entries lost within an epoch", hasStamp, state{text: "one", entries: "a"}, state{text: "one", entries: "abc"}, "one 3", ""},
		{"a checkpoint lost within an epoch", hasStamp, state{text: "one"}, state{text: "two", seq: 2}, "two 0", ""},
		{"damaged", hasStamp, state{text: "two", seq: 2, isBroken: true}, state{text: "one"}, "one 0", ""},
		{"damaged in the backup", lacksStamp, state{text: "one"}, state{text: "two", seq: 2, isBroken: true}, "one 0", ""},
		{"closed since", lacksStamp, state{closed: true}, state{text: "one", entries: "ab"}, "closed", ""},
		{"closed in the backup", lacksStamp, state{text: "one", claim: 20}, state{closed: true}, "closed", ""},
		{"an earlier room of that name", lacksStamp, state{text: "one"}, state{text: "two", incarnation: 20, claim: 20, savedIn: 20}, "two 0", ""},
		{"only claimed while behind", lacksStamp, state{text: "one", claim: 20}, state{text: "two", seq: 2}, "two 0", "one 0"},
		{"other entries", hasStamp, state{text: "one", claim: 20, entries: "ax"}, state{text: "one", entries: "abc"}, "one 2", "one 3"},
		{"saved while behind", lacksStamp, state{text: "two", claim: 20, savedIn: 20}, state{text: "one"}, "two 0", "one 0"},
		{"begun anew while behind", lacksStamp, state{text: "two", incarnation: 20, claim: 20, savedIn: 20}, state{text: "one"}, "two 0", "one 0"},
		{"only continued while behind", lacksStamp, state{text: "one", claim: 20, entries: "abc"}, state{text: "one", entries: "a"}, "one 3", ""},
	} {
		ctx, name, stamp := t.Context(), wire.RoomID(fmt.Sprint("a/history-", i)), storeloss.Stamp(10*(i+1))
		must(t, storeloss.RaiseStamp(ctx, store, 0, stamp))
		if c.stamp == lacksStamp {
			stamp++
		}
		_, err := store.ReplaceRooms(ctx, []storedump.Replacement{c.stored.of(name)})
		must(t, err)
		backup := Backup{Source: c.backup.records(name), Stamp: stamp}
		got, err := Run(ctx, store, backup, func(Result) {})
		must(t, err)
		archived := ""
		for _, d := range got.Diverged {
			archived += describe(t, store, d.Archive)
		}
		if has := describe(t, store, name); has != c.want || archived != c.archived || isAwaited(t, store) {
			t.Errorf("%s: the room is %q, and its archive %q; want %q and %q", c.name, has, archived, c.want, c.archived)
		}
		if again, err := Run(ctx, store, backup, func(Result) {}); err != nil || again.Restored > 0 {
			t.Errorf("%s: a second merge has the result %+v, %v", c.name, again, err)
		}
	}
}

func TestStoreThatHasLostNothingIsNotWritten(t *testing.T) {
	store, ctx := memstore.New(), t.Context()
	_, err := store.ReplaceRooms(ctx, []storedump.Replacement{state{text: "two", seq: 2}.of("a/ann")})
	must(t, err)
	must(t, storeloss.RaiseStamp(ctx, store, 0, 5))
	before, err := dumptest.OfLive(ctx, store.Client, "")
	must(t, err)
	// The rooms may have closed, and their tombstones expired.
	records := slices.Concat(dumptest.Records{storedump.Row{Table: "other", Name: "removed", Data: []byte("1")}},
		state{text: "one"}.records("a/ann"), state{text: "one"}.records("a/bob"))
	got, err := Run(ctx, store, Backup{records, time.Now().Add(-snapshot.TombstonesKept - time.Hour), 5}, func(Result) {})
	must(t, err)
	after, err := dumptest.OfLive(ctx, store.Client, "")
	if err != nil || !slices.Equal(before, after) || got.Settled || got.Kept != 1 || got.Expired != 1 {
		t.Errorf("got %+v, %v, and the store has changed by %q", got, err, dumptest.Missing(before, after))
	}
}

func TestRoomThatChangesDuringTheMergeWins(t *testing.T) {
	store := memstore.New()
	stored := state{text: "one"}.of("a/ann")
	_, err := store.ReplaceRooms(t.Context(), []storedump.Replacement{stored})
	must(t, err)
	racing := store.Connect(func(_ context.Context, method string, do func()) error {
		if method == "ReplaceRooms" {
			errs, err := store.Save(t.Context(), []snapshot.SaveRequest{{Claim: stored.Room.Claim, Seq: 3, Data: checkpoint(10, 3, "new")}})
			must(t, cmp.Or(err, errs[0]))
		}
		do()
		return nil
	})
	got, err := Run(t.Context(), racing, Backup{Source: state{text: "two", seq: 2}.records("a/ann")}, func(Result) {})
	if has := describe(t, store, "a/ann"); err != nil || has != "new 0" || got.Kept != 1 {
		t.Errorf("the room is %q after %+v, %v", has, got, err)
	}
}
