package mailbox

import "github.com/limpet-games/limpet/rooms/internal/engine/runqueue"

// Wake makes the room take a step. It never blocks.
func (b *Box[E, S]) Wake() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.wakeLocked()
}

func (b *Box[E, S]) wakeLocked() {
	b.signaled = true
	b.resumeLocked()
}

// Ring makes the room look at its timer, which has fired.
func (b *Box[E, S]) Ring(t *Timer) {
	t.rung.Store(true)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.resumeLocked()
}

func (b *Box[E, S]) resumeLocked() {
	if room := b.resting; room != nil {
		b.resting = nil
		b.queue.Add(room, b.laneLocked())
		return
	}
	select {
	case b.waiter <- struct{}{}:
	default:
	}
}

func (b *Box[E, S]) laneLocked() runqueue.Lane {
	if b.signaled {
		return runqueue.Events
	}
	return runqueue.Timers
}

// TakeSignal reports whether the room was woken since the last call.
func (b *Box[E, S]) TakeSignal() (signaled bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	signaled, b.signaled = b.signaled, false
	return signaled
}

// Rest leaves a room with the given timer to the run queue. The caller must not touch it again.
func (b *Box[E, S]) Rest(room runqueue.Job, t *Timer) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.resting = room
	if b.signaled || t.rung.Load() {
		b.resumeLocked()
	}
}

// Ready returns a channel for a room that waits without resting. It receives after every later Wake or Ring, and may do so
// without one.
func (b *Box[E, S]) Ready() <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.waiter == nil {
		b.waiter = make(chan struct{}, 1)
		b.waiter <- struct{}{}
	}
	return b.waiter
}
