package copies

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// During a rollout, a build also changes rooms that it does not run, by the messages and replies of those that it does. Such a
// room gets two copies, which belong to the deploy of the messages' author: one from before the first message, and one from
// after the last, which is replaced as further ones come. No message waits for either.

const (
	maxReached      = 1 << 16  // rooms that wait for either copy; further ones get none, and a restore reports that
	maxReachedBytes = 64 << 20 // of the first copies that wait
	reachedAtOnce   = 16
	orderSlack      = 20 * time.Millisecond // by which an earlier copy's time may be ahead
	// Between two rounds of last copies, the keeper rests several times as long as it has worked, within these limits.
	reachedRestFactor              = 9
	minReachedRest, maxReachedRest = time.Second, 10 * time.Second
)

// Reach is a room that gets messages from another build.
type Reach struct {
	Room    wire.RoomID
	Author  uint64 // see api.Change.Author
	PerUser bool
}

// reachQueue holds the rooms that wait for a copy with one cause. It is safe for concurrent use.
type reachQueue struct {
	cause api.Cause
	wake  chan struct{} // capacity 1

	mu     sync.Mutex
	rooms  map[Reach]api.StoredCopy // with their data, for api.CauseMessage
	bytes  int
	missed map[uint64]bool // the authors for which a copy was not kept
}

func newReachQueue(cause api.Cause) *reachQueue {
	return &reachQueue{cause: cause, wake: make(chan struct{}, 1), rooms: map[Reach]api.StoredCopy{}, missed: map[uint64]bool{}}
}

// add adds a room unless it waits already. It returns false if the queue is full.
func (q *reachQueue) add(r Reach, data api.StoredCopy) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if _, waits := q.rooms[r]; waits {
		return true
	}
	if len(q.rooms) >= maxReached || q.bytes >= maxReachedBytes {
		return false
	}
	q.rooms[r], q.bytes = data, q.bytes+len(data.Data)
	q.signal()
	return true
}

func (q *reachQueue) miss(author uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.missed[author] = true
	q.signal()
}

func (q *reachQueue) signal() {
	select {
	case q.wake <- struct{}{}:
	default:
	}
}

func (q *reachQueue) take() (rooms map[Reach]api.StoredCopy, missed map[uint64]bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	rooms, missed = q.rooms, q.missed
	q.rooms, q.missed, q.bytes = map[Reach]api.StoredCopy{}, map[uint64]bool{}, 0
	return rooms, missed
}

// BeforeFirstMessage is called before an instance of a room handles the first message of an author. It calls encode, and
// does not wait for the store.
func (k *Keeper) BeforeFirstMessage(r Reach, encode func() (api.StoredCopy, error)) {
	if data, err := encode(); err != nil || !k.firstMessages.add(r, data) { // the room reports that it cannot be saved
		k.missReached(k.firstMessages, r)
	}
}

// BeforeMessage is called before each further message. It does not block.
func (k *Keeper) BeforeMessage(r Reach) {
	if !k.lastMessages.add(r, api.StoredCopy{}) {
		k.missReached(k.lastMessages, r)
	}
}

func (k *Keeper) missReached(q *reachQueue, r Reach) {
	k.skipped.WithLabelValues(string(q.cause)).Inc()
	k.lastMessages.miss(r.Author)
}

func (k *Keeper) copyFirstMessages(ctx context.Context) error {
	for ctx.Err() == nil {
		k.copyReached(ctx, k.firstMessages, k.keepFirst)
	}
	return nil
}

func (k *Keeper) copyLastMessages(ctx context.Context) error {
	for ctx.Err() == nil {
		worked := k.copyReached(ctx, k.lastMessages, k.keepLast)
		retry.Sleep(ctx, min(max(reachedRestFactor*worked, minReachedRest), maxReachedRest))
	}
	return nil
}

// copyReached waits for rooms in a queue, keeps their copies, and returns how long that took.
func (k *Keeper) copyReached(ctx context.Context, q *reachQueue, keep func(context.Context, Reach, Copy) error) time.Duration {
	select {
	case <-q.wake:
	case <-ctx.Done():
		return 0
	}
	began := time.Now()
	deploys, err := persist(ctx, func() (map[uint64]string, error) { return k.deploysByAuthor(ctx) })
	if err != nil { // ctx is done
		return 0
	}
	rooms, missed := q.take()
	var all errgroup.Group
	all.SetLimit(reachedAtOnce)
	for r, data := range rooms {
		if deploys[r.Author] == "" {
			continue
		}
		all.Go(func() error {
			ctx, cancel := context.WithTimeout(ctx, keepTimeout)
			defer cancel()
			err := keep(ctx, r, Copy{StoredCopy: data, Cause: q.cause, Change: deploys[r.Author]})
			if err != nil {
				k.missReached(q, r)
			}
			return err
		})
	}
	for author := range missed {
		all.Go(func() error { return k.flagIncomplete(ctx, author, deploys[author]) })
	}
	if err := all.Wait(); err != nil && ctx.Err() == nil && !errors.Is(err, ErrNoSpace) { // the host reports a full store
		k.cfg.Log.Warn().Err(err).Msg("failed to copy some rooms that get messages from another build")
	}
	return time.Since(began)
}

// flagIncomplete records that a deploy lacks copies. If that fails, the next round tries again.
func (k *Keeper) flagIncomplete(ctx context.Context, author uint64, deploy string) error {
	ctx, cancel := context.WithTimeout(ctx, keepTimeout)
	defer cancel()
	err := k.changes.flag(ctx, deploy, func(c *api.Change) *bool { return &c.Incomplete })
	if err != nil {
		k.lastMessages.miss(author)
	}
	return err
}

// deploysByAuthor returns the ID of each author's latest deploy, if that is recent enough to get copies. It omits hosts of other
// kinds, which are deployed independently and are always of another build.
func (k *Keeper) deploysByAuthor(ctx context.Context) (map[uint64]string, error) {
	ctx, cancel := context.WithTimeout(ctx, keepTimeout)
	defer cancel()
	own, err := k.currentDeploy(ctx)
	if err != nil {
		return nil, err
	}
	all, err := k.changes.read(ctx)
	ids := map[uint64]string{}
	for _, c := range deploysBeside(own.Change, all) {
		if k.now().Sub(c.Time) < KeptFor && !sameProgram(c, own.Change) {
			ids[c.Author] = c.ID
		}
	}
	return ids, err
}

// latestOfMessages returns a room's latest copy for a deploy's messages, unless another change has touched the room since.
func latestOfMessages(have []entry, deploy string) (entry, bool) {
	for _, e := range slices.Backward(have) {
		ofOtherAuthor := e.ofMessages() && e.Change != deploy
		if !ofOtherAuthor && e.Cause != api.CauseSchedule {
			return e, e.ofMessages()
		}
	}
	return entry{}, false
}

// keepFirst keeps the copy from before the first message, unless an earlier instance of the room has.
func (k *Keeper) keepFirst(ctx context.Context, r Reach, c Copy) (err error) {
	defer k.BeforeMessage(r)
	if c.Time, err = SavedAt(c.StoredCopy); err != nil {
		return err
	}
	have, err := k.awaitEntries(ctx, r.Room)
	if slices.ContainsFunc(have, func(e entry) bool { return e.Cause == api.CauseEnd && !e.Time.Before(c.Time) }) {
		return nil // that must remain the room's last copy
	}
	// The copy belongs before any that the room has got while it was waiting.
	have = slices.DeleteFunc(have, func(e entry) bool { return e.Time.Sub(c.Time) > orderSlack })
	if last, found := latestOfMessages(have, c.Change); err != nil || (found && last.incarnation == c.Claim.Incarnation) {
		return err
	}
	return k.addReached(ctx, r, c, have)
}

// keepLast keeps the room's current state as that after the last message.
func (k *Keeper) keepLast(ctx context.Context, r Reach, c Copy) (err error) {
	var runs bool
	c.Time = k.now()
	if c.StoredCopy, runs = k.cfg.Host.Current(ctx, r.Room); !runs {
		if c.StoredCopy, err = loadOpen(ctx, k.cfg.Store, r.Room); err != nil || isEmpty(c.StoredCopy) {
			return err
		}
	}
	have, err := k.awaitEntries(ctx, r.Room)
	if last, found := latestOfMessages(have, c.Change); !found || last.incarnation != c.Claim.Incarnation {
		return err
	}
	return k.addReached(ctx, r, c, have)
}

// addReached is like add. The room does not wait for it, so its user may have been deleted meanwhile. Then no copy stays.
func (k *Keeper) addReached(ctx context.Context, r Reach, c Copy, have []entry) error {
	hasEnded := func() (bool, error) {
		if !r.PerUser {
			return false, nil
		}
		now, err := loadOpen(ctx, snapshot.Unsealed(k.cfg.Store), r.Room)
		return now.Claim.Incarnation != c.Claim.Incarnation, err
	}
	if ended, err := hasEnded(); err != nil || ended {
		return err
	}
	e := nextEntry(c, have, c.Time, KeptFor)
	if err := k.put(ctx, e, c, have); err != nil {
		return err
	}
	if ended, err := hasEnded(); err != nil || !ended {
		return err
	}
	return k.write(ctx, e.inStore(nil))
}

// loadOpen returns a stored room, which is zero if the room is gone.
func loadOpen(ctx context.Context, store snapshot.Store, room wire.RoomID) (api.StoredCopy, error) {
	return persist(ctx, func() (api.StoredCopy, error) {
		all, err := store.Load(ctx, []wire.RoomID{room})
		if err != nil || all[0].Closed || errors.Is(all[0].Err, snapshot.ErrNoRoom) {
			return api.StoredCopy{}, err
		}
		return Stored(all[0]), all[0].Err
	})
}
