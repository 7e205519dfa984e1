package actor

import "github.com/limpet-games/limpet/internal/base/sys/prefetch"

// maxPrefetched limits the members that Prefetch loads.
const maxPrefetched = 32

// Prefetch loads what every batch of events uses into the CPU's cache, one level of pointers at a time.
func (r *Room) Prefetch() {
	prefetch.Value(r)
	prefetch.Value(r.share)
	prefetch.Value(r.mail)
	prefetch.Value(r.transfers)
	prefetch.Value(r.admissions)
	prefetch.Value(r.alarms)
	prefetch.Value(r.journaled)
	prefetch.Value(r.source)
	prefetch.Slice(r.timers)
	members := r.order[:min(len(r.order), maxPrefetched)]
	prefetch.Slice(members)
	if r.mail != nil {
		prefetch.Value(r.mail.box)
	}
	if r.admissions != nil {
		prefetch.Value(r.admissions.Queue)
	}
	if r.share != nil {
		r.share.Prefetch()
	}
	for _, m := range members {
		prefetch.Value(m)
	}
}
