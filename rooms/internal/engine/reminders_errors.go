package engine

import (
	"cmp"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/quiet"
)

// rejectedAfter is how long a call must have kept failing before it is reported. Outages are reported sooner, by others.
const rejectedAfter = 3 * time.Second

// rejections tracks a store call that is repeated until it succeeds. It is safe for concurrent use.
type rejections struct {
	log  zerolog.Logger
	text string

	mu    sync.Mutex
	since time.Time // of the first failure in a row; guarded by mu
	err   error     // nil unless it is reported; guarded by mu
}

func newRejections(log zerolog.Logger, text string) *rejections {
	return &rejections{log: quiet.Log(log, 1, time.Minute), text: text}
}

// note records the result of a call.
func (r *rejections) note(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case !rejected(err):
		r.since, r.err = time.Time{}, nil
	case r.since.IsZero():
		r.since = time.Now()
	case time.Since(r.since) >= rejectedAfter:
		r.err = err
		r.log.Error().Err(err).Msg(r.text)
	}
}

func (r *rejections) check() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.err
}

// CheckReminders returns the store's error while it keeps rejecting the writes or polls of reminders, and otherwise nil.
func (h *Host) CheckReminders() error {
	return cmp.Or(h.reminders.writes.check(), h.reminders.polls.check())
}
