package engine

import (
	"context"
	"errors"
	"sync"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/test/support/memstore"
	"github.com/limpet-games/limpet/wire"
)

// memStore is the store that the hosts of a test share, with counts of what they asked of it.
type memStore struct {
	*memstore.Store

	mu                    sync.Mutex
	claimCalls, claimReqs int // guarded by mu
	appendMost            int // rooms in a call; guarded by mu
}

// newMemStore returns an empty store. All have the same mark.
func newMemStore() *memStore {
	s := &memStore{Store: memstore.New()}
	s.SetMark("mark")
	return s
}

// saved returns the record of a room, which is zero if there is none.
func (s *memStore) saved(id wire.RoomID) memstore.Room {
	r, _ := s.Room(id)
	return r
}

// image returns a function that rolls the store back to this moment, except for leases.
func (s *memStore) image() (back func()) {
	now := s.Snapshot()
	return func() { s.RollbackRooms(now) }
}

func (s *memStore) alive(h snapshot.Holder) bool {
	return answer(s.LeaseAlive(context.Background(), h))
}

func (s *memStore) endLease(h snapshot.Holder) {
	answer(0, s.EndLease(context.Background(), h))
}

func (s *memStore) claim(q snapshot.ClaimRequest) snapshot.ClaimResult {
	return answer(s.Claim(context.Background(), []snapshot.ClaimRequest{q}))[0]
}

func (s *memStore) save(q snapshot.SaveRequest) error {
	return answer(s.Save(context.Background(), []snapshot.SaveRequest{q}))[0]
}

func (s *memStore) check(c snapshot.Claim) error {
	return answer(s.Check(context.Background(), []snapshot.Claim{c}))[0]
}

// answer returns the result of a call that cannot fail.
func answer[T any](result T, err error) T {
	if err != nil {
		panic(err)
	}
	return result
}

// view is one host's connection to a memStore, which can be made to fail.
type view struct {
	*memstore.Client
	memStore *memStore

	mu     sync.Mutex
	stall  chan struct{}     // calls wait until it is closed; nil: they don't
	err    error             // calls fail
	forget int               // so many claim calls lose their answer
	beats  error             // of beats alone
	writes func() error      // called before saves and appends, which fail with its error
	claims func()            // called before claims
	closes func()            // called before closes
	noted  func()            // called after a note
	hand   func(before bool) // called before and after a hand-off; the answer is lost if the view fails then
}

func newView(mem *memStore) *view {
	v := &view{memStore: mem}
	v.Client = mem.Connect(v.around)
	return v
}

var errDown = errors.New("connection refused")

func (v *view) fail(err error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.err = err
}

func (v *view) failBeats(err error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.beats = err
}

func (v *view) onWrite(f func() error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.writes = f
}

// hang makes calls wait until the returned function is called.
func (v *view) hang() (resume func()) {
	ch := make(chan struct{})
	v.mu.Lock()
	defer v.mu.Unlock()
	v.stall = ch
	return func() {
		v.mu.Lock()
		defer v.mu.Unlock()
		v.stall = nil
		close(ch)
	}
}

// onHandOff has f called before and after the next hand-off.
func (v *view) onHandOff(f func(before bool)) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.hand = f
}

func (v *view) watchHandOff(before bool) {
	v.mu.Lock()
	f := v.hand
	if !before {
		v.hand = nil
	}
	v.mu.Unlock()
	if f != nil {
		f(before)
	}
}

func (v *view) failed() bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.err != nil
}

// enter waits while the view hangs, and returns the error that it fails with.
func (v *view) enter(ctx context.Context) error {
	v.mu.Lock()
	stall, err := v.stall, v.err
	v.mu.Unlock()
	if stall != nil {
		select {
		case <-stall:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return err
}

func (v *view) around(ctx context.Context, op string, do func()) error {
	if err := v.before(ctx, op); err != nil {
		return err
	}
	if err := v.enter(ctx); err != nil {
		return err
	}
	do()
	return v.after(op)
}

func (v *view) before(ctx context.Context, op string) error {
	v.mu.Lock()
	writes, claims, closes, beats := v.writes, v.claims, v.closes, v.beats
	v.mu.Unlock()
	switch {
	case (op == "Save" || op == "Append") && writes != nil:
		return writes()
	case op == "Claim" && claims != nil:
		claims()
	case op == "Close" && closes != nil:
		closes()
	case op == "Beat":
		return beats
	case op == "HandOff":
		if err := v.enter(ctx); err != nil {
			return err
		}
		v.watchHandOff(true)
	}
	return nil
}

func (v *view) after(op string) error {
	v.mu.Lock()
	noted, lost := v.noted, op == "Claim" && v.forget > 0
	if lost {
		v.forget--
	}
	v.mu.Unlock()
	switch {
	case op == "Note" && noted != nil:
		noted()
	case op == "HandOff":
		v.watchHandOff(false)
		lost = v.failed()
	}
	if lost {
		return errDown
	}
	return nil
}

func (v *view) Claim(ctx context.Context, qs []snapshot.ClaimRequest) ([]snapshot.ClaimResult, error) {
	s := v.memStore
	s.mu.Lock()
	s.claimCalls++
	s.claimReqs += len(qs)
	s.mu.Unlock()
	return v.Client.Claim(ctx, qs)
}

func (v *view) Append(ctx context.Context, qs []snapshot.AppendRequest) ([]error, error) {
	s := v.memStore
	s.mu.Lock()
	s.appendMost = max(s.appendMost, len(qs))
	s.mu.Unlock()
	return v.Client.Append(ctx, qs)
}
