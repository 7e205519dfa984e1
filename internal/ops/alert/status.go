package alert

import (
	"context"
	"net/http"
	"time"

	"github.com/limpet-games/limpet/internal/node/opshttp"
)

const (
	// statusFor is how long a result is reused. It bounds the work that the public can cause.
	statusFor = 5 * time.Second
	// confirmFor is how long an outage must last before it is first reported, so that the restart of an only host is not.
	confirmFor = 3 * time.Second
)

// status is the handler of the public status URL.
type status struct {
	playable func(context.Context) bool
	turn     chan struct{} // capacity 1; guards the other fields
	checked  time.Time
	up       bool
}

// Status returns a handler for uptime monitors, which responds with 200 while players can play, and otherwise with 503. It is
// public, so it gives no reasons. playable must return within a few seconds.
func Status(playable func(context.Context) bool) http.Handler {
	return &status{playable: playable, turn: make(chan struct{}, 1), up: true}
}

// ServeHTTP implements http.Handler.
func (s *status) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	up, code := s.check(r.Context()), http.StatusOK
	if !up {
		code = http.StatusServiceUnavailable
	}
	w.Header().Set("Access-Control-Allow-Origin", "*") // for a status page elsewhere
	opshttp.WriteJSON(w, code, map[string]bool{"up": up})
}

func (s *status) check(ctx context.Context) (up bool) {
	select {
	case s.turn <- struct{}{}:
		defer func() { <-s.turn }()
	case <-ctx.Done():
		return false
	}
	if time.Since(s.checked) < statusFor {
		return s.up
	}
	ctx = context.WithoutCancel(ctx) // a client that hangs up must not spoil the result for others
	began := time.Now()
	up = s.playable(ctx)
	for !up && s.up && time.Since(began) < confirmFor {
		time.Sleep(time.Second)
		up = s.playable(ctx)
	}
	s.up, s.checked = up, time.Now()
	return up
}
