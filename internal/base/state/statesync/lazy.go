package statesync

import (
	"context"
	"encoding/binary"
)

// maxPostponed limits the bytes that a Lazy keeps.
const maxPostponed = 4 << 10

// Lazy is a Client that can postpone decoding. Many states in a row cost a fraction of what they cost one at a time, between
// those of other clients, because the replica stays in the CPU's cache.
type Lazy struct {
	Client
	postponed []byte // states, each after its length
	err       error  // of one that was postponed
}

// Postpone is like Take, but may leave the state to the next call of CatchUp, which then reports its errors.
func (l *Lazy) Postpone(state []byte) error {
	if len(l.postponed)+len(state) > maxPostponed || l.err != nil {
		return l.Take(state)
	}
	l.postponed = append(binary.AppendUvarint(l.postponed, uint64(len(state))), state...)
	return nil
}

// Take is like [Client.Take], after the postponed states.
func (l *Lazy) Take(state []byte) error {
	if err := l.CatchUp(); err != nil {
		return err
	}
	return l.Client.Take(state)
}

// CatchUp applies the postponed states. It must precede any read of the state. After an error, all methods return that.
func (l *Lazy) CatchUp() error {
	for d := (decoder{rest: l.postponed}); len(d.rest) > 0 && l.err == nil; {
		l.err = l.Client.Take(d.bytes(d.uint()))
	}
	l.postponed = l.postponed[:0]
	return l.err
}

type lazyKey struct{}

// WithLazyDecoding returns a context with which client.Dial returns a client that postpones decoding. Load tests use it.
func WithLazyDecoding(ctx context.Context) context.Context {
	return context.WithValue(ctx, lazyKey{}, true)
}

// DecodesLazily reports whether ctx comes from WithLazyDecoding.
func DecodesLazily(ctx context.Context) bool { return ctx.Value(lazyKey{}) != nil }
