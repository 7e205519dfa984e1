package sqlitestore

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/logfile"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// ownLog is the log that this process writes. It is safe for concurrent use.
//
// A batch is written as soon as the previous one is durable, and takes all records that have arrived by then. A log ends for good
// when it is sealed, or when anything fails. Its rooms are then read from its files, like those of another process.
type ownLog struct {
	id      int64
	file    *logfile.Writer // used by one call of run at a time
	syncer  *syncer
	running *sync.WaitGroup

	mu      sync.Mutex
	drafts  map[wire.RoomID]*draft // nil once the log has ended
	lastKey int64
	pending *logBatch // nil unless a caller waits for it
	writing bool      // run is running, or has closed the file
	durable uint64    // the number of the last batch that is

	// Of the current file.
	began          time.Time
	bytes, records int

	flushing *unflushed // nil unless there is an earlier file
}

// unflushed describes the file before the current one, until a flush has removed it.
type unflushed struct {
	bytes, records int
	next           *logBatch // the first of the current file
}

// logBatch is the records of one write to the disk.
type logBatch struct {
	data    []byte
	rotates bool // it begins a file

	done   chan struct{}
	number uint64 // 0 if the log has ended instead
}

// errLogEnded means that a batch may or may not be in the log.
var errLogEnded = errors.New("the log has ended")

// await returns nil once the batch is durable.
func (b *logBatch) await(ctx context.Context) error {
	select {
	case <-b.done:
	case <-ctx.Done():
		return fmt.Errorf("wait for the disk to sync: %w", ctx.Err())
	}
	if b.number == 0 {
		return errLogEnded
	}
	return nil
}

// add applies the writes that the log can take, and sets their verdicts, which count once the batch is durable. It returns the
// indexes of those writes, and of the others.
func (l *ownLog) add(writes []write, indexes []int, verdicts []error) (b *logBatch, taken, others []int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var passedOver map[wire.RoomID]bool // a room's writes keep their order
	for _, i := range indexes {
		w := &writes[i]
		d := l.drafts[w.claim.Room]
		if d != nil && !passedOver[w.claim.Room] && l.takesLocked(d, w) {
			b, taken = l.pendingLocked(), append(taken, i) // even a repeated write waits, because the first may not be durable yet
			verdicts[i] = d.apply(w, func(r record) {
				b.data = r.appendTo(b.data)
				l.bytes, l.records = l.bytes+len(r.data), l.records+1
			})
			continue
		}
		if others = append(others, i); d != nil {
			if passedOver == nil {
				passedOver = map[wire.RoomID]bool{}
			}
			passedOver[w.claim.Room] = true
		}
	}
	return b, taken, others
}

func (l *ownLog) takesLocked(d *draft, w *write) bool {
	if !sameClaim(d.claim, w.claim) || l.isOverfullLocked() || !l.syncer.isDurable(d.admitted) {
		return false
	}
	return w.seq == 0 || d.saved && len(w.checkpoint) <= maxLoggedCheckpoint // a room's row always shows whether it has a checkpoint
}

func sameClaim(a, b snapshot.Claim) bool { return a.Epoch == b.Epoch && a.Nonce == b.Nonce }

// pendingLocked returns the next batch, and makes sure that it is written.
func (l *ownLog) pendingLocked() *logBatch {
	if l.pending == nil {
		l.pending = &logBatch{done: make(chan struct{})}
		l.bytes += batchOverhead
		l.startLocked()
	}
	return l.pending
}

func (l *ownLog) startLocked() {
	if !l.writing {
		l.writing = true
		l.running.Go(l.run)
	}
}

// run writes batches until none is pending. It closes the file of a log that has ended.
func (l *ownLog) run() {
	for {
		l.mu.Lock()
		b, ended := l.pending, l.drafts == nil
		l.pending, l.writing = nil, b != nil || ended
		l.mu.Unlock()
		switch {
		case b != nil && ended:
			close(b.done)
		case b != nil:
			l.write(b)
		case ended:
			_ = l.file.Close() // all that counts is synced
			return
		default:
			return
		}
	}
}

func (l *ownLog) write(b *logBatch) {
	defer close(b.done)
	var err error
	if b.rotates {
		err = l.file.Rotate()
	}
	if err == nil {
		b.number, err = l.file.Append(b.data)
	}
	if err != nil {
		l.syncer.reportLogFailure(err)
		l.end()
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.durable = b.number
}

// end drops the drafts, and fails the batches that are not being written yet.
func (l *ownLog) end() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.drafts = nil
	l.startLocked()
}

// progress returns the number of the last durable batch, and whether the log goes on.
func (l *ownLog) progress() (durable uint64, live bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.durable, l.drafts != nil
}

// isFull reports whether the log has reached a limit for its size, so that a flush is urgent.
func (l *ownLog) isFull() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.drafts != nil && (l.bytes >= flushBytes || l.records >= flushRecords || l.isOverfullLocked())
}

// isOverfullLocked reports whether flushes fail or cannot keep up. Writes then go to the rows, and wait or fail as the database does.
func (l *ownLog) isOverfullLocked() bool {
	bytes, records := l.bytes, l.records
	if f := l.flushing; f != nil {
		bytes, records = bytes+f.bytes, records+f.records
	}
	return bytes >= maxLogBytes || records >= maxLogRecords
}

// admit adds the draft of a room's rows, and gives it a key. It reports false if the log has no place for it.
func (l *ownLog) admit(d *draft) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, highest := keysOf(l.id); l.lastKey == highest {
		l.drafts = nil
		l.startLocked()
	}
	if l.drafts == nil || len(l.drafts) >= maxLogged || l.isOverfullLocked() {
		return false
	}
	l.lastKey++
	d.key, d.admitted, l.drafts[d.claim.Room] = l.lastKey, notCommitted, d
	return true
}

// committed notes the number of the commit that has admitted some drafts.
func (l *ownLog) committed(drafts []*draft, commit uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, d := range drafts {
		d.admitted = commit
	}
}

// remove returns a room's draft, or nil. The log takes no further writes of the room.
func (l *ownLog) remove(room wire.RoomID) *draft {
	l.mu.Lock()
	defer l.mu.Unlock()
	d := l.drafts[room]
	delete(l.drafts, room)
	return d
}

// takeChanges returns a draft with the changes of a room, or nil if it has none. The caller must write them to the rows.
func (l *ownLog) takeChanges(room wire.RoomID) *draft {
	l.mu.Lock()
	defer l.mu.Unlock()
	d := l.drafts[room]
	if d == nil || !d.changed() {
		return nil
	}
	changes := *d
	d.forgetChanges()
	return &changes
}

// rotate begins a file, and returns its first batch, the age of the previous one, and the sizes of the rooms that may need it.
// After a flush that has failed it returns the same batch, so a log has at most two files.
func (l *ownLog) rotate() (first *logBatch, age time.Duration, sizes map[wire.RoomID]int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.drafts == nil {
		return nil, 0, nil
	}
	sizes = make(map[wire.RoomID]int, len(l.drafts))
	for room, d := range l.drafts {
		sizes[room] = len(d.data) + len(d.previous)
	}
	if l.flushing != nil {
		return l.flushing.next, 0, sizes
	}
	first, age = l.pendingLocked(), time.Since(l.began)
	l.flushing = &unflushed{l.bytes, l.records, first}
	first.rotates, l.began, l.bytes, l.records = true, time.Now(), 0, 0
	return first, age, sizes
}

// flushed notes that the file before the current one is gone.
func (l *ownLog) flushed() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.flushing = nil
}
