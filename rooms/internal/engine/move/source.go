package move

import (
	"context"
	"errors"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/engine/hostcall"
	"github.com/limpet-games/limpet/rooms/internal/save/batch"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// Timeouts of a source.
const (
	SendTimeout    = 3 * time.Second        // for sending and preparing a room; then it continues at the source
	BeginTimeout   = 2 * time.Second        // for the target to confirm the start
	handOffTimeout = 500 * time.Millisecond // for an unanswered hand-off; then the room continues at the source
	forgetTimeout  = 500 * time.Millisecond // for CallForget
)

// Link is the part of *link.Link that a source uses.
type Link interface {
	Call(ctx context.Context, kind uint8, body []byte) ([]byte, error)
}

// Source is one attempt to pass a room to a target. The contexts of its methods are the instance's.
//
// It never guesses the outcome of the hand-off: it has the store's response, or the target's word that its instance will
// never run, or the source's own instance has ended.
type Source struct {
	Link  Link
	Nonce snapshot.Nonce // of the future claim
}

// Send sends a room in parts, and returns the lease of a target that has prepared an instance. It sets the nonce, the size
// and the parts in c.
func (s Source) Send(ctx context.Context, c ArriveCall, data []byte) (snapshot.Holder, error) {
	ctx, cancel := context.WithTimeout(ctx, SendTimeout)
	defer cancel()
	c.Nonce, c.Size = uint64(s.Nonce), len(data)
	for {
		c.Data = data[c.Off:min(c.Off+hostcall.MaxData, len(data))]
		raw, err := s.Link.Call(ctx, CallArrive, hostcall.Encode(c))
		if err != nil {
			return "", err
		}
		c.Off += len(c.Data)
		if c.Off < len(data) {
			continue
		}
		var reply ArriveReply
		if err := hostcall.Decode(raw, &reply); err != nil {
			return "", err
		}
		return reply.Holder, reply.Holder.Check()
	}
}

// ErrUnanswered means that the store may have handed the claim to a host that will not use it.
var ErrUnanswered = errors.New("store is unreachable")

// Store hands claims off. An error means that the outcome is unknown.
type Store interface {
	HandOff(context.Context, snapshot.HandOffRequest) (snapshot.HandOffResult, error)
}

// HandOff retries until the store responds. If that takes too long and the target discards its instance, it returns
// ErrUnanswered. The room then continues at the source, which must undo the hand-off once the store responds.
func (s Source) HandOff(ctx context.Context, store Store, req snapshot.HandOffRequest) (snapshot.Claim, error) {
	began := time.Now()
	for range batch.Backoff.Attempts(ctx) {
		call, cancel := context.WithTimeout(ctx, handOffTimeout)
		res, err := store.HandOff(call, req)
		cancel()
		if err == nil && !errors.Is(res.Err, snapshot.ErrUnknown) {
			return res.Claim, res.Err
		}
		if ctx.Err() != nil {
			break
		}
		if time.Since(began) >= handOffTimeout && s.Cancel(ctx) {
			return snapshot.Claim{}, ErrUnanswered
		}
	}
	return snapshot.Claim{}, context.Cause(ctx)
}

// Cancel asks the target to discard its instance, even if ctx is done, and reports whether it did.
func (s Source) Cancel(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), forgetTimeout)
	defer cancel()
	_, err := s.Link.Call(ctx, CallForget, hostcall.Encode(ForgetCall{uint64(s.Nonce)}))
	return err == nil
}

// Begin asks the target to start its instance after the hand-off, even if ctx is done. See [NotStarted] for its errors.
func (s Source) Begin(ctx context.Context, epoch wire.Epoch) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), BeginTimeout)
	defer cancel()
	_, err := s.Link.Call(ctx, CallBegin, hostcall.Encode(BeginCall{uint64(s.Nonce), epoch}))
	return err
}
