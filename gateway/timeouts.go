package gateway

import "time"

// timeouts holds the deadlines that are not among the Limits. Only tests change them: on real sockets they must not
// expire because the machine is slow.
type timeouts struct {
	header, httpIdle time.Duration
	redial           time.Duration

	// Of a handover.
	part            time.Duration
	joins, joinsCut time.Duration // before and after those in flight are canceled
	lists, listsCut time.Duration // likewise
	reads           time.Duration
	hold, hosts     time.Duration
	goOn            time.Duration
}

var defaultTimeouts = timeouts{
	header: headerWithin, httpIdle: httpIdle, redial: redialWithin,
	part: partWithin, joins: joinsWithin, joinsCut: joinsWithin, lists: listsWithin, listsCut: listsWithin,
	reads: readsWithin, hold: holdWithin, hosts: hostsWithin, goOn: goOnWithin,
}
