package routing

import (
	"slices"
	"time"

	"github.com/limpet-games/limpet/gateway/internal/socket"
	"github.com/limpet-games/limpet/internal/base/cluster/history"
)

// Round trips to clients are measured with WebSocket pings, which all clients answer. A ping shares the
// write of a room's output, and waits behind it. So a connection without output costs nothing.
const (
	probeRounds     = 2   // seconds between two pings of a connection
	probeFrames     = 10  // of output between them, because a pong costs the gateway more than a frame
	maxProbeRate    = 200 // pings per second; beyond that they are further apart
	maxProbeRounds  = 60
	unansweredAfter = 2 * time.Second // until a missing pong is lag; by then it is known whether the gateway is cut off
	repeatPingAfter = 5 * time.Second // if the client is heard
	forgetTrips     = 5 * time.Minute // after the last pong

	// A round trip is recorded when it is first measured, when it has changed, and otherwise now and then.
	reportChangeAfter = 30 * time.Second
	minChange         = 20 * time.Millisecond

	freshFor     = 10 * time.Second // for operators, an older measurement is repeated
	measureWait  = 500 * time.Millisecond
	measureCheck = 5 * time.Millisecond
)

// micros is a round trip in µs.
type micros uint32

func (m micros) duration() time.Duration { return time.Duration(m) * time.Microsecond }

// ms returns milliseconds with one decimal, and never 0, which stands for unknown.
func (m micros) ms() float64 { return float64(max(1, (m+50)/100)) / 10 }

// roundTrips holds a connection's measurements. Times count from Config.Start.
type roundTrips struct {
	sent            time.Duration // of the ping in flight, or 0
	pinged          time.Duration // of its last repetition
	answered        time.Duration // of the last pong, or 0
	reportedAt      time.Duration
	latest          [5]micros // newest first; 0 if unused
	worst, reported micros    // since, and at, reportedAt
}

func (t *roundTrips) median() micros {
	sorted := t.latest
	slices.Sort(sorted[:])
	used := sorted[:]
	for len(used) > 1 && used[0] == 0 {
		used = used[1:]
	}
	return used[len(used)/2]
}

// add adds a sample, and reports whether the history should get the result.
func (t *roundTrips) add(rtt, now time.Duration) (report bool) {
	copy(t.latest[1:], t.latest[:])
	t.latest[0] = micros(min(max(rtt, time.Microsecond), time.Hour).Microseconds())
	t.worst = max(t.worst, t.latest[0])
	low, high := min(t.median(), t.reported), max(t.median(), t.reported)
	changed := (high-low).duration() >= minChange && high-low >= low/2
	since := now - t.reportedAt
	return t.reported == 0 || since >= history.RoundTripInterval || changed && since >= reportChangeAfter
}

// probeDue counts a frame of the session's output, and reports whether a ping should follow it. Round numbers wrap around, which
// can delay the first ping after minutes of silence by up to maxProbeRounds.
func (s *session) probeDue(round uint8) bool {
	if s.probeAfter > 0 {
		s.probeAfter--
		return false
	}
	return s.probeRound-round-1 >= maxProbeRounds
}

// probeLocked queues a ping behind a session's output. The caller is the link's reader.
func (r *route) probeLocked(s *session, round uint8) {
	w := &r.router.lag
	if w.log == nil {
		s.probeRound = round + maxProbeRounds
		return
	}
	now := time.Now()
	s.probeAfter = probeFrames - 1
	w.mu.Lock()
	s.probeRound = round + uint8(min(max(probeRounds, len(w.trips)/maxProbeRate), maxProbeRounds))
	w.linkLocked(r.host).used = now
	w.mu.Unlock()
	w.ping(s.conn, now, &r.host.batch)
}

// ping queues a ping, unless one is in flight. The caller must flush b.
func (w *lagWatch) ping(c *Client, now time.Time, b *socket.Batch) {
	if w.markSent(c, max(1, c.Since(now))) && !b.Probe(&c.Conn) {
		w.markSent(c, 0)
	}
}

// markSent sets the time of the ping in flight, or clears it with 0. While one is in flight, it returns false unless that
// is to be repeated: libraries drop a pong that they cannot write in time.
func (w *lagWatch) markSent(c *Client, at time.Duration) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	t := w.trips[c]
	if t == nil {
		if w.trips == nil {
			w.trips = map[*Client]*roundTrips{}
		}
		t = new(roundTrips)
		w.trips[c] = t
	}
	switch {
	case at == 0 || t.sent == 0:
		t.sent = at
	case at-t.pinged < repeatPingAfter || c.Idle() > repeatPingAfter:
		return false
	}
	t.pinged = at
	return true
}

// Ponged handles a pong, and reports whether it answers a ping of the router. The caller is the connection's reader.
func (rt *Router) Ponged(c *Client) bool {
	w := &rt.lag
	if w.log == nil {
		return false
	}
	now := time.Now()
	pause, _ := w.stalls.Ends(now)
	w.mu.Lock()
	t := w.trips[c]
	if t == nil || t.sent == 0 {
		w.mu.Unlock()
		return false
	}
	sent := w.router.start.Add(t.sent)
	pause = history.Later(pause, w.deafUntil)
	t.sent, t.answered = 0, max(1, c.Since(now))
	var report history.Event
	if !pause.After(sent) && t.add(now.Sub(sent), t.answered) {
		report = history.Event{What: history.RoundTrip, RTTMS: t.median().ms(), WorstMS: t.worst.ms()}
		t.reportedAt, t.reported, t.worst = t.answered, t.median(), 0
	}
	w.mu.Unlock()
	w.deaf.Store(false)
	if report.What != "" {
		report.User, report.Conn = c.user(), c.Number.String()
		w.log.Add(report)
	}
	why := "round trips were slow"
	if c.Throttled() {
		why = "the client exceeded its rate limit"
	}
	w.delayed(c, history.Later(sent, pause), now, why)
	return true
}

func (w *lagWatch) delayed(c *Client, from, to time.Time, why string) {
	if to.Sub(from) >= history.LagThreshold {
		w.log.Delay(history.Lagger{Cause: history.CauseConnection, User: c.user(), Conn: c.Number.String()}, from, to, why)
	}
}

const noPong = "the client did not respond"

// checkClients records the pongs that are overdue, and forgets idle connections. A client that has never answered a ping
// may simply not support them.
func (w *lagWatch) checkClients(now time.Time) {
	pause, _ := w.stalls.Ends(now)
	at := now.Sub(w.router.start)
	overdue := map[*Client]time.Time{}
	w.mu.Lock()
	pause = history.Later(pause, w.deafUntil)
	for c, t := range w.trips {
		if from := history.Later(w.router.start.Add(t.sent), pause); t.sent != 0 && t.answered != 0 && now.Sub(from) >= unansweredAfter {
			overdue[c] = from
		}
		if at-max(t.sent, t.answered) >= forgetTrips {
			delete(w.trips, c)
		}
	}
	if len(w.trips) == 0 {
		w.trips = nil // a map does not shrink
	}
	w.mu.Unlock()
	for c, from := range overdue {
		w.delayed(c, from, now, noPong)
	}
}

// Forget removes the measurements of a connection that has closed.
func (rt *Router) Forget(c *Client) {
	w := &rt.lag
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.trips, c)
}

// RoundTrips returns the median of each client's latest round trips, or 0. It waits up to half a second for those that it
// must measure.
func (rt *Router) RoundTrips(clients []*Client) []time.Duration {
	rt.lag.measure(clients)
	all := make([]time.Duration, len(clients))
	for i, c := range clients {
		all[i], _, _ = rt.lag.roundTrip(c)
	}
	return all
}

// roundTrip returns a connection's round-trip time, or 0. waiting reports that a ping is in flight.
func (w *lagWatch) roundTrip(c *Client) (rtt, age time.Duration, waiting bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if t := w.trips[c]; t != nil {
		return t.median().duration(), c.Since(time.Now()) - t.answered, t.sent != 0
	}
	return 0, 0, false
}

// measure pings the connections that have no recent round trip, and waits briefly for their pongs.
func (w *lagWatch) measure(conns []*Client) {
	if w.log == nil {
		return
	}
	began := time.Now()
	var asked []*Client
	var pings socket.Batch
	for _, c := range conns {
		if rtt, age, waiting := w.roundTrip(c); !waiting && (rtt == 0 || age > freshFor) && !c.Closing() {
			asked = append(asked, c)
			w.ping(c, began, &pings)
		}
	}
	pings.Flush()
	for ; len(asked) > 0 && time.Since(began) < measureWait; time.Sleep(measureCheck) {
		asked = slices.DeleteFunc(asked, func(c *Client) bool {
			_, _, waiting := w.roundTrip(c)
			return !waiting
		})
	}
}
