package storetest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/test/support/memstore"
	"github.com/limpet-games/limpet/wire"
)

// testRandom runs random operations of three processes on two rooms through
// both handles, and compares each answer with that of the store in memory.
func testRandom(t *testing.T, f *fixture) {
	var runs atomic.Int64
	rapid.Check(t, func(rt *rapid.T) {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		r := &run{t: rt, f: f, m: memstore.New(), ctx: ctx}
		n := runs.Add(1) // names are fresh in each run, so that the store need not be emptied
		for i := range 2 {
			r.rooms = append(r.rooms, wire.RoomID(fmt.Sprintf("k/run%d.%d", n, i)))
		}
		for i := range 4 {
			r.holders = append(r.holders, snapshot.Holder(fmt.Sprintf("run%d.%d#1/%d", n, i/2, i%2+1)))
		}
		rt.Repeat(map[string]func(*rapid.T){
			"take lease":  r.takeLease,
			"renew lease": r.renewLease,
			"end lease":   r.endLease,
			"claim":       r.claim,
			"claim again": r.claimAgain,
			"claim lost":  r.claimLost,
			"restore":     r.restore,
			"save":        r.save,
			"save more":   r.save,
			"append":      r.append,
			"append more": r.append,
			"mend":        r.mend,
			"close":       r.close,
			"hand off":    r.handOff,
			"hold":        r.hold,
			"check":       r.check,
			"load":        r.load,
		})
	})
}

// run is one sequence of operations.
type run struct {
	t       *rapid.T
	f       *fixture
	m       *memstore.Store // the reference
	ctx     context.Context
	rooms   []wire.RoomID
	holders []snapshot.Holder
	asked   []snapshot.ClaimRequest
	claims  []snapshot.Claim
}

func (r *run) store() snapshot.Store {
	if rapid.Bool().Draw(r.t, "other handle") {
		return r.f.b
	}
	return r.f.a
}

func (r *run) holder() snapshot.Holder { return rapid.SampledFrom(r.holders).Draw(r.t, "holder") }
func (r *run) room() wire.RoomID       { return rapid.SampledFrom(r.rooms).Draw(r.t, "room") }

func (r *run) want(what string, got, want error) {
	if !sameError(got, want) {
		r.t.Fatalf("%s: got %v, want %v", what, got, want)
	}
}

// sameError reports whether two errors mean the same under the contract.
func sameError(got, want error) bool {
	if held, ok := errors.AsType[*snapshot.HeldError](want); ok {
		h, ok := errors.AsType[*snapshot.HeldError](got)
		return ok && *h == *held
	}
	return errors.Is(got, want)
}

func sameJournal(a, b snapshot.Journal) bool {
	return a.Base == b.Base && slices.EqualFunc(a.Entries, b.Entries, bytes.Equal)
}

func sameData(a, b []byte) bool { return (a == nil) == (b == nil) && bytes.Equal(a, b) }

// ask sends one request to a store.
func ask[Q, A any](r *run, s snapshot.Store, op func(snapshot.Store, context.Context, []Q) ([]A, error), req Q) A {
	res, err := op(s, r.ctx, []Q{req})
	if err != nil || len(res) != 1 {
		r.t.Fatalf("%+v: %d answers, %v", req, len(res), err)
	}
	return res[0]
}

// compare sends one request to the store and to the reference.
func compare[Q any](r *run, what string, op func(snapshot.Store, context.Context, []Q) ([]error, error), req Q) {
	r.want(what, ask(r, r.store(), op, req), ask(r, r.m, op, req))
}

// issueNext sets the reference's clock so that it issues the same epoch as the store did, if that one is high enough.
func (r *run) issueNext(epoch wire.Epoch) {
	r.m.SetClock(func() time.Time { return time.UnixMilli(int64(max(epoch, 1) - 1)) })
}

func (r *run) takeLease(*rapid.T) {
	h := r.holder()
	r.want("take lease", r.store().TakeLease(r.ctx, h, ttl), r.m.TakeLease(r.ctx, h, ttl))
	r.alive(h)
}

func (r *run) renewLease(*rapid.T) {
	h := r.holder()
	r.want("renew lease", r.store().RenewLease(r.ctx, h, ttl), r.m.RenewLease(r.ctx, h, ttl))
	r.alive(h)
}

func (r *run) endLease(*rapid.T) {
	h := r.holder()
	r.want("end lease", r.store().EndLease(r.ctx, h), r.m.EndLease(r.ctx, h))
	r.alive(h)
}

func (r *run) alive(h snapshot.Holder) {
	ok, err := r.store().LeaseAlive(r.ctx, h)
	want, wantErr := r.m.LeaseAlive(r.ctx, h)
	if err := errors.Join(err, wantErr); err != nil || ok != want {
		r.t.Fatalf("lease of %s alive: %t, %v; want %t", h, ok, err, want)
	}
}

func (r *run) claim(*rapid.T) {
	mode := rapid.SampledFrom([]wire.Mode{wire.ModeJoin, wire.ModeCreate, wire.ModeJoinOrCreate, wire.ModeJoinOrCreate}).Draw(r.t, "mode")
	floor := wire.Epoch(0)
	if rapid.IntRange(0, 3).Draw(r.t, "far floor") == 0 {
		floor = wire.Epoch(rapid.Uint64Range(1, 1<<45).Draw(r.t, "floor"))
	}
	req := snapshot.ClaimRequest{Room: r.room(), Holder: r.holder(), Nonce: nonce(), Mode: mode, Floor: floor}
	if rapid.IntRange(0, 3).Draw(r.t, "guarded") == 0 {
		req.Guard.Epoch = r.some().Epoch
	}
	r.claimWith(req)
}

func (r *run) claimAgain(*rapid.T) {
	if len(r.asked) > 0 {
		r.claimWith(rapid.SampledFrom(r.asked).Draw(r.t, "request"))
	}
}

func (r *run) claimLost(*rapid.T) {
	if len(r.claims) == 0 {
		return
	}
	c := rapid.SampledFrom(r.claims).Draw(r.t, "claim")
	inc := c.Incarnation + wire.Incarnation(rapid.IntRange(0, 1).Draw(r.t, "next incarnation"))
	r.claimWith(snapshot.ClaimRequest{Room: c.Room, Holder: r.holder(), Nonce: nonce(), Floor: c.Epoch, Incarnation: inc})
}

// restore restores a claim that was given, or claims the room again at or above that claim's epoch.
func (r *run) restore(*rapid.T) {
	c := r.some()
	req := snapshot.ClaimRequest{Room: c.Room, Holder: r.holder(), Nonce: c.Nonce, Floor: c.Epoch - 1, Restore: true}
	req.Incarnation = max(c.Incarnation, 1) + wire.Incarnation(rapid.IntRange(0, 1).Draw(r.t, "next incarnation"))
	if ahead := rapid.IntRange(0, 3).Draw(r.t, "ahead"); ahead > 0 {
		req.Nonce, req.Floor = nonce(), req.Floor+wire.Epoch(ahead-1)
	}
	r.claimWith(req)
}

func (r *run) claimWith(req snapshot.ClaimRequest) {
	got := ask(r, r.store(), snapshot.Store.Claim, req)
	r.issueNext(got.Claim.Epoch)
	want := ask(r, r.m, snapshot.Store.Claim, req)
	if !sameError(got.Err, want.Err) || got.Claim != want.Claim || got.Created != want.Created ||
		!sameData(got.Data, want.Data) || !sameJournal(got.Journal, want.Journal) {
		r.t.Fatalf("%+v: got %+v, want %+v", req, got, want)
	}
	r.asked = append(r.asked, req)
	if got.Err == nil {
		r.claims = append(r.claims, got.Claim)
	}
}

// some is a claim that was given, the last one more often than not, or one
// that never was.
func (r *run) some() snapshot.Claim {
	if len(r.claims) == 0 {
		return snapshot.Claim{Room: r.room(), Epoch: 1, Nonce: 1}
	}
	switch rapid.IntRange(0, 9).Draw(r.t, "which claim") {
	case 0, 1, 2:
		return rapid.SampledFrom(r.claims).Draw(r.t, "claim")
	case 3:
		c := r.claims[len(r.claims)-1]
		c.Epoch += wire.Epoch(rapid.IntRange(0, 1).Draw(r.t, "later epoch"))
		c.Nonce++
		return c
	}
	return r.claims[len(r.claims)-1]
}

func (r *run) save(*rapid.T) {
	c := r.some()
	seq := uint64(rapid.IntRange(1, 12).Draw(r.t, "seq"))
	size := rapid.SampledFrom([]int{3, 4096, 4097, 9002}).Draw(r.t, "size")
	// One count means one content, so the count says the size.
	seq = seq*4 + uint64(size%4)
	text := fmt.Appendf(nil, "%d.%d.", c.Nonce, seq)
	req := snapshot.SaveRequest{Claim: c, Seq: seq, Data: bytes.Repeat(text, size/len(text)+1)[:size]}
	if room, ok := r.m.Room(c.Room); ok {
		req.Journal = uint64(max(0, int(room.Journal.Last())+rapid.IntRange(-3, 3).Draw(r.t, "covers")))
	}
	compare(r, "save", snapshot.Store.Save, req)
	r.read(c.Room)
}

// append adds a few entries, from somewhat before to somewhat behind the last.
func (r *run) append(*rapid.T) {
	c := r.some()
	req := snapshot.AppendRequest{Claim: c, First: 1}
	if room, ok := r.m.Room(c.Room); ok {
		req.First = uint64(max(1, int(room.Journal.Last())+rapid.IntRange(-3, 2).Draw(r.t, "first")))
	}
	for i := range rapid.IntRange(0, 4).Draw(r.t, "entries") {
		n := req.First + uint64(i)
		req.Entries = append(req.Entries, fmt.Appendf(nil, "%d.%d", c.Incarnation, n)) // one number means one content
	}
	compare(r, "append", snapshot.Store.Append, req)
	r.read(c.Room)
}

func (r *run) mend(*rapid.T) {
	req := snapshot.MendRequest{Claim: r.some()}
	if room, ok := r.m.Room(req.Claim.Room); ok && rapid.Bool().Draw(r.t, "of the journal") {
		req.Entry = uint64(max(0, int(room.Journal.Last())+rapid.IntRange(-3, 1).Draw(r.t, "entry")))
	}
	got, want := ask(r, r.store(), snapshot.Store.Mend, req), ask(r, r.m, snapshot.Store.Mend, req)
	if !sameError(got.Err, want.Err) || !sameData(got.Data, want.Data) || !sameJournal(got.Journal, want.Journal) {
		r.t.Fatalf("%+v: got %+v, want %+v", req, got, want)
	}
	r.read(req.Claim.Room)
}

func (r *run) close(*rapid.T) {
	if rapid.IntRange(0, 2).Draw(r.t, "close at all") > 0 {
		return
	}
	compare(r, "close", snapshot.Store.Close, snapshot.CloseRequest{Claim: r.some()})
}

func (r *run) handOff(*rapid.T) {
	c := r.some()
	req := snapshot.HandOffRequest{Claim: c, Holder: r.holder(), Nonce: nonce()}
	if rapid.Bool().Draw(r.t, "with a checkpoint") {
		req.Seq = uint64(rapid.IntRange(1, 12).Draw(r.t, "seq"))
		req.Data = bytes.Repeat([]byte("h"), rapid.SampledFrom([]int{3, 9002}).Draw(r.t, "size"))
		req.Journal = uint64(rapid.IntRange(0, 6).Draw(r.t, "covers"))
	}
	got := ask(r, r.store(), snapshot.Store.HandOff, req)
	r.issueNext(got.Claim.Epoch)
	if want := ask(r, r.m, snapshot.Store.HandOff, req); !sameError(got.Err, want.Err) || got.Claim != want.Claim {
		r.t.Fatalf("hand-off: got %+v, want %+v", got, want)
	}
	if got.Err == nil {
		r.claims = append(r.claims, got.Claim)
	}
	r.read(c.Room)
}

func (r *run) hold(*rapid.T) {
	req := snapshot.HoldRequest{Claim: r.some(), Holder: r.holder()}
	compare(r, "hold", snapshot.Store.Hold, req)
	r.read(req.Claim.Room)
}

func (r *run) check(*rapid.T) {
	compare(r, "check", snapshot.Store.Check, r.some())
}

func (r *run) load(*rapid.T) { r.read(r.room()) }

func (r *run) read(room wire.RoomID) {
	got, want := ask(r, r.store(), snapshot.Store.Load, room), ask(r, r.m, snapshot.Store.Load, room)
	r.want("load", got.Err, want.Err)
	if got.Err == nil && (got.Claim != want.Claim || got.Holder != want.Holder || got.Closed != want.Closed ||
		!sameData(got.Data, want.Data) || !sameJournal(got.Journal, want.Journal)) {
		r.t.Fatalf("load: got %+v, want %+v", got, want)
	}
}
