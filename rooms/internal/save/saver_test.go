package save

import (
	"context"
	"crypto/rand"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/actor/command"
	"github.com/limpet-games/limpet/rooms/internal/save/commit"
	"github.com/limpet-games/limpet/rooms/internal/save/recentwrites"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// notebook keeps the data of its commands.
type notebook struct{ state struct{ Lines [][]byte } }

func (n *notebook) State() any { return &n.state }

func (n *notebook) Leave(rooms.Room, rooms.Member, rooms.Reason) {}

func (n *notebook) write(_ rooms.Room, line []byte) ([]byte, error) {
	n.state.Lines = append(n.state.Lines, line)
	return nil, nil
}

// store counts the writes that it accepts.
type store struct {
	snapshot.Store
	mu             sync.Mutex
	err            error // its response to each write
	saves, appends int
}

func (s *store) Save(_ context.Context, reqs []snapshot.SaveRequest) ([]error, error) {
	return s.respond(&s.saves, len(reqs)), nil
}

func (s *store) Append(_ context.Context, reqs []snapshot.AppendRequest) ([]error, error) {
	return s.respond(&s.appends, len(reqs)), nil
}

func (s *store) respond(count *int, writes int) (errs []error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for range writes {
		errs = append(errs, s.err)
	}
	if s.err == nil {
		*count += writes
	}
	return errs
}

func (s *store) fail(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.err = err
}

func (s *store) counts() (saves, appends int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.saves, s.appends
}

// loop plays the instance that owns a Saver.
type loop struct {
	Saver
	store   *store
	results chan error

	claimInDoubt, awaitsReminder bool

	verdict Verdict // the last other than Stands
	acks    []bool  // as announced
	opened  bool    // the output no longer waits for the journal
	last    []snapshot.SaveRequest
}

func (l *loop) HoldsClaim() bool                       { return !l.claimInDoubt }
func (l *loop) Closes() bool                           { return false }
func (l *loop) AwaitsReminder() bool                   { return l.awaitsReminder }
func (l *loop) ReminderAskedAt() time.Time             { return time.Time{} }
func (l *loop) StoreDown() bool                        { return false }
func (l *loop) NextSharedTick() time.Time              { return time.Time{} }
func (l *loop) PostSaved(err error)                    { l.results <- err }
func (l *loop) AnnounceAcks(_ time.Time, running bool) { l.acks = append(l.acks, running) }

func (l *loop) Bytes() int { return 0 }
func (l *loop) Open()      { l.opened = true }

func (l *loop) AddCheckpoint(req snapshot.SaveRequest)    { l.last = append(l.last, req) }
func (l *loop) Ensure(context.Context, wire.RoomID) error { return nil }

// withRoom runs a test on a room whose first checkpoint is stored. The store takes checkpoints of up to 64 KiB.
func withRoom(t *testing.T, d rooms.Durability, test func(*testing.T, *loop)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		k, err := rooms.Kind{
			Name: "notes", New: func() rooms.Handler { return new(notebook) }, Durability: d,
			Routes: []rooms.Route{rooms.OnCommand((*notebook).write)},
		}.Checked()
		if err != nil {
			t.Fatal(err)
		}
		claim := snapshot.Claim{Room: "notes/one", Incarnation: 1, Epoch: 1, Nonce: 1}
		room, err := actor.New(actor.Config{Kind: &k, Room: claim.Room, Incarnation: 1, Epoch: 1}, time.Now())
		if err != nil {
			t.Fatal(err)
		}
		l := &loop{store: new(store), results: make(chan error, 1)}
		var running sync.WaitGroup
		v := New(Config{
			Store: l.store, Kinds: map[string]*rooms.Kind{k.Name: &k}, CheckpointBytes: 64 << 10,
			Rewrites: recentwrites.New(time.Second, zerolog.Nop()), Clock: func(t time.Time) time.Time { return t },
			StateVersion: func(k *rooms.Kind) uint32 { return k.StateVersion }, Rejected: func(wire.RoomID, error) {},
			Go: running.Go, Log: zerolog.Nop(),
		})
		ctx, stop := context.WithCancel(t.Context())
		running.Go(func() { _ = v.Run(ctx) }) // it fails only by its context
		defer running.Wait()
		defer stop()

		l.Init(v, time.Now(), Instance{Claim: &claim, Room: room, Owner: l, Wake: func() {}})
		req, err := l.EncodeFirst(time.Now())
		if err == nil {
			err = l.StoreFirst(req, time.Second)
		}
		if err != nil {
			t.Fatal(err)
		}
		l.run(tick)
		test(t, l)
	})
}

// tick is the time between the steps of a loop.
const tick = 10 * time.Millisecond

// run takes steps for the given time.
func (l *loop) run(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(tick) {
		synctest.Wait()
		now := time.Now()
		select {
		case err := <-l.results:
			l.verdict = max(l.verdict, l.Answered(now, err))
		default:
		}
		v, _ := l.ReadJournal(now, l)
		l.verdict = max(l.verdict, v)
		l.room.Flush(now)
		l.WriteJournal()
		l.Checkpoint(now)
	}
}

// write changes the room by so many bytes, which do not compress.
func (l *loop) write(bytes int) commit.Promise {
	c := command.Command{Data: make([]byte, bytes)}
	rand.Read(c.ID[:])
	rand.Read(c.Data)
	_, promise := l.room.Command(time.Now(), c)
	return promise
}

func TestChangeIsDurableOnlyOnceTheStoreHasIt(t *testing.T) {
	for _, d := range []rooms.Durability{rooms.Checkpoint(time.Second), rooms.Journal()} {
		withRoom(t, d, func(t *testing.T, l *loop) {
			l.store.fail(snapshot.ErrUnknown)
			change := l.write(10)
			l.run(5 * time.Second)
			if l.room.Commit().Durable(change) || !l.Unsaved() || l.UnsavedSince().IsZero() {
				t.Errorf("%v: the change counts as saved in an outage", d)
			}
			l.store.fail(nil)
			l.run(5 * time.Second)
			if !l.room.Commit().Durable(change) || l.Unsaved() || l.InFlight() {
				t.Errorf("%v: the change is not saved after the outage", d)
			}
		})
	}
}

func TestOutputWaitsForTheJournalAndTheRoomPauses(t *testing.T) {
	withRoom(t, rooms.Journal(), func(t *testing.T, l *loop) {
		l.store.fail(snapshot.ErrUnknown)
		l.write(10)
		l.run(PauseAfter / 2)
		entry := l.room.Commit().Depends()
		if l.Released() >= entry || l.Unacknowledged() == 0 || l.Paused() {
			t.Errorf("entry %d of %d is released, %d wait; paused: %t", l.Released(), entry, l.Unacknowledged(), l.Paused())
		}
		if at, _ := l.Next(time.Now()); at.IsZero() || time.Until(at) > PauseAfter/2 {
			t.Errorf("the next step is in %v", time.Until(at))
		}
		l.run(2 * DegradeAfter)
		if !l.Paused() || l.PausedFor().IsZero() || l.opened {
			t.Error("the room goes on without its journal")
		}
		l.store.fail(nil)
		l.run(5 * time.Second)
		if l.Released() < entry || l.Paused() || !l.JournalIsDrained() {
			t.Error("the room does not resume")
		}
	})
}

func TestDegradingRoomReturnsToItsJournalWithACheckpoint(t *testing.T) {
	withRoom(t, rooms.Journal().Degrading(), func(t *testing.T, l *loop) {
		l.store.fail(snapshot.ErrUnknown)
		l.write(10)
		l.run(DegradeAfter + PauseAfter)
		if !l.opened || l.Paused() {
			t.Error("the room still waits for its journal")
		}
		l.store.fail(nil)
		l.run(5 * time.Second)
		if saves, _ := l.store.counts(); saves < 2 || !l.JournalIsStored() {
			t.Errorf("%d checkpoints; the journal is stored: %t", saves, l.JournalIsStored())
		}
	})
}

func TestNothingIsWrittenAheadOfTheReminderOrTheClaim(t *testing.T) {
	for name, c := range map[string]struct {
		rooms.Durability
		obstacle func(*loop) *bool
	}{
		"checkpoint, reminder": {rooms.Checkpoint(time.Second), func(l *loop) *bool { return &l.awaitsReminder }},
		"checkpoint, claim":    {rooms.Checkpoint(time.Second), func(l *loop) *bool { return &l.claimInDoubt }},
		"journal, reminder":    {rooms.Journal(), func(l *loop) *bool { return &l.awaitsReminder }},
	} {
		withRoom(t, c.Durability, func(t *testing.T, l *loop) {
			*c.obstacle(l) = true
			change := l.write(10)
			l.run(3 * time.Second)
			_, blocked := l.Next(time.Now())
			if saves, appends := l.store.counts(); saves+appends != 1 || !blocked {
				t.Errorf("%s: %d checkpoints and %d appends; blocked: %t", name, saves, appends, blocked)
			}
			*c.obstacle(l) = false
			l.run(3 * tick)
			if !l.room.Commit().Durable(change) {
				t.Errorf("%s: the change is not saved afterwards", name)
			}
		})
	}
}

func TestResponsesAboutTheClaimAreVerdicts(t *testing.T) {
	for _, d := range []rooms.Durability{rooms.Checkpoint(time.Second), rooms.Journal()} {
		for err, want := range map[error]Verdict{snapshot.ErrFenced: Fenced, snapshot.ErrMissing: Lost} {
			withRoom(t, d, func(t *testing.T, l *loop) {
				l.store.fail(err)
				change := l.write(10)
				l.run(3 * tick)
				if l.verdict != want || l.room.Commit().Durable(change) {
					t.Errorf("%v, %v: verdict %d, want %d", d, err, l.verdict, want)
				}
			})
		}
	}
}

func TestRejectedCheckpointPausesAcksUntilOneIsStored(t *testing.T) {
	withRoom(t, rooms.Checkpoint(time.Second), func(t *testing.T, l *loop) {
		l.store.fail(snapshot.ErrTooBig)
		l.write(10)
		l.run(time.Second)
		if !l.IsRejected() || !l.AcksPaused() {
			t.Error("acks go on")
		}
		l.store.fail(nil)
		l.run(rejectedRetry)
		if l.IsRejected() || len(l.acks) != 2 || l.acks[0] || !l.acks[1] {
			t.Errorf("announced %v, want a pause and its end", l.acks)
		}
	})
}

func TestDeltasFollowOnlyWhatTheStoreHas(t *testing.T) {
	withRoom(t, rooms.Checkpoint(time.Second), func(t *testing.T, l *loop) {
		save := func(bytes, wantSaves, wantAppends int) {
			t.Helper()
			l.write(bytes)
			l.run(3 * tick)
			if saves, appends := l.store.counts(); saves != wantSaves || appends != wantAppends {
				t.Fatalf("%d checkpoints and %d deltas, want %d and %d", saves, appends, wantSaves, wantAppends)
			}
		}
		save(2*deltasFrom, 2, 0)
		save(10, 2, 1)
		l.SaveAgain(time.Now()) // the store may have lost the base
		save(10, 3, 1)
		save(10, 3, 2)
	})
}

func TestEntriesBeyondTheLimitWaitForACheckpoint(t *testing.T) {
	withRoom(t, rooms.Journal(), func(t *testing.T, l *loop) {
		l.write(40 << 10)
		l.run(tick)
		l.write(40 << 10)
		l.run(2 * Gather)
		if saves, appends := l.store.counts(); saves != 2 || appends != 1 || l.Released() < l.room.Commit().Depends() {
			t.Errorf("%d checkpoints and %d appends, want a checkpoint to release the second change", saves, appends)
		}
	})
}

func TestLastCheckpointIsKeptUnlessTheStoreRefusesIt(t *testing.T) {
	for err, kept := range map[error]bool{nil: true, snapshot.ErrUnknown: true, snapshot.ErrMissing: true, snapshot.ErrFenced: false} {
		withRoom(t, rooms.Checkpoint(time.Second), func(t *testing.T, l *loop) {
			l.store.fail(err)
			got := l.SaveLast(*l.claim, time.Second, l)
			if (got == nil) != (err == nil) || (len(l.last) == 1) != kept || (!kept && !errors.Is(got, err)) {
				t.Errorf("%v: got %v, and %d checkpoints are kept", err, got, len(l.last))
			}
		})
	}
}
