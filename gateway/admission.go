package gateway

import (
	"cmp"
	"math/rand/v2"
	"time"

	"github.com/limpet-games/limpet/gateway/internal/ratelimit"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/internal/base/sys/pressure"
	"github.com/limpet-games/limpet/wire"
)

// admission holds the gateway's limits on joins and resumes.
type admission struct {
	*ratelimit.Admission
	searches seatSearches
	guesses  ratelimit.Guesses
}

// start starts a request, or rejects it if a limit is reached.
func (c *conn) start(q *request) {
	q.Began = time.Now()
	e := c.limitJoinRate(q.Began)
	if !q.hasPlace() {
		return // the client repeats the request on its next connection
	}
	if e == nil {
		e = q.bar(q.limitUnderPressure())
	}
	if e == nil {
		e = q.limitCrowd()
	}
	if e == nil && q.Barred == nil {
		e = q.bar(q.limitNewcomers())
	}
	if e == nil && q.Barred == nil && !q.Waits { // most attempts of those who wait in line start no room
		e = q.bar(q.limitCrowdsRooms())
	}
	if e == nil {
		e = c.g.router.Add(&q.Request)
	}
	if e == nil {
		if after, ok := c.g.admission.Allow(q.Began, q.Why == peer.WhyResume); !ok {
			e = &wire.Error{Code: wire.CodeBusy, RetryMS: uint32(after.Milliseconds()), Text: reason.TextJoinRate + ": retry later"}
			q.Withdraw()
			c.g.metrics.AdmissionRejected.WithLabelValues(q.what).Inc()
		}
	}
	if e == nil && !q.begin() {
		q.Withdraw()
		e = &wire.Error{Code: wire.CodeBusy, RetryMS: 500 + rand.Uint32N(1000), Text: reason.TextJoinsInFlight}
	}
	if e != nil {
		q.refuse(cmp.Or(q.Barred, e))
	}
}

// limitJoinRate rejects joins above the connection's rate, so that a client cannot enumerate room names.
func (c *conn) limitJoinRate(now time.Time) *wire.Error {
	if c.joins.Allow(c.Since(now), c.g.limits.JoinRate) {
		return nil
	}
	return &wire.Error{Code: wire.CodeRateLimited, RetryMS: 500 + rand.Uint32N(500), Text: "join rate limit exceeded"}
}

// limitCrowd keeps one address from using up the gateway's rate of joins.
func (q *request) limitCrowd() *wire.Error {
	g, from := q.c.g, q.c.Addr()
	if !g.addresses.AllowJoin(from, q.Began, q.Why != peer.WhyJoin) {
		return &wire.Error{Code: wire.CodeBusy, RetryMS: 500 + rand.Uint32N(2000), Text: reason.TextJoinRate + " from this address"}
	}
	return nil
}

// limitCrowdsRooms keeps one address from using up the gateway's routes, or the hosts' rooms.
func (q *request) limitCrowdsRooms() *wire.Error {
	g, from := q.c.g, q.c.Addr()
	switch {
	case q.Why != peer.WhyJoin || g.router.Has(q.Lookup.Room):
		return nil
	case g.router.Scarce() && g.addresses.Standing(from, g.load()).Crowd:
		g.addresses.Reject(from, "rooms")
	case g.addresses.AllowRoom(from, q.Began):
		return nil
	}
	return &wire.Error{Code: wire.CodeBusy, RetryMS: 5000, Text: "players at this address are in too many rooms"}
}

// begin returns false if too many requests are in flight or the gateway is closed. Otherwise Finish will be called.
func (q *request) begin() bool {
	g := q.c.g
	if !g.admission.Acquire() {
		return false
	}
	started := q.Start()
	if !started {
		g.admission.Release()
	}
	return started
}

// limitUnderPressure rejects joins to rooms without a route while memory or file descriptors are short.
func (q *request) limitUnderPressure() *wire.Error {
	g := q.c.g
	if q.what != "join" || !g.underPressure(pressure.NoRooms) || g.router.Has(q.Lookup.Room) {
		return nil
	}
	g.metrics.PressureRejected.WithLabelValues("room").Inc()
	return &wire.Error{Code: wire.CodeBusy, RetryMS: 2000 + rand.Uint32N(2000), Text: "gateway is " + reason.TextShortOfResources}
}
