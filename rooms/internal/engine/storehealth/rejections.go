package storehealth

import (
	"context"
	"errors"
	"os"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/quiet"
	"github.com/limpet-games/limpet/snapshot"
)

// RejectedAfter is how long a call must have kept failing before it is reported. Outages are reported sooner, by others.
const RejectedAfter = 3 * time.Second

// Rejections tracks a store call that is repeated until it succeeds. It is safe for concurrent use.
type Rejections struct {
	log  zerolog.Logger
	text string

	mu    sync.Mutex
	since time.Time // of the first failure in a row; guarded by mu
	err   error     // nil unless it is reported; guarded by mu
}

// NewRejections returns a tracker that logs the given text.
func NewRejections(log zerolog.Logger, text string) *Rejections {
	return &Rejections{log: quiet.Log(log, 1, time.Minute), text: text}
}

// Note records the result of a call.
func (r *Rejections) Note(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case !IsRejection(err):
		r.since, r.err = time.Time{}, nil
	case r.since.IsZero():
		r.since = time.Now()
	case time.Since(r.since) >= RejectedAfter:
		r.err = err
		r.log.Error().Err(err).Msg(r.text)
	}
}

// Check returns the store's error while it keeps rejecting the call, and otherwise nil.
func (r *Rejections) Check() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.err
}

// IsRejection reports whether err is a failure of the store, rather than a claim's regular result or a sign of overload.
func IsRejection(err error) bool {
	return err != nil && !IsVerdict(err) && !errors.As(err, new(*snapshot.HeldError)) && !errors.Is(err, context.Canceled) &&
		!errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, os.ErrDeadlineExceeded)
}

// IsVerdict reports whether err is a final result of a claim.
func IsVerdict(err error) bool {
	return errors.Is(err, snapshot.ErrNoRoom) || errors.Is(err, snapshot.ErrExists) ||
		errors.Is(err, snapshot.ErrMissing) || errors.Is(err, snapshot.ErrBehind) || errors.Is(err, snapshot.ErrBadRequest) || errors.Is(err, snapshot.ErrFenced)
}
