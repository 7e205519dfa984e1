package lease

import "time"

// lapses tracks when a lease was invalid. Times are those of Lease.now.
type lapses struct {
	expires  time.Duration // when the lease stops or stopped being valid; 0 until it has been valid
	from, to time.Duration // the last lapse that is over
}

func (l *lapses) setExpiry(now, until time.Duration) {
	if until <= now {
		l.expires = min(l.expires, now)
		return
	}
	if l.expires != 0 && l.expires <= now {
		l.from, l.to = l.expires, now
	}
	l.expires = until
}

// LastLapse returns the last time in which rooms had to wait for the lease. It ends now if they still do, and is empty if
// they never had to.
func (l *Lease) LastLapse() (from, to time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now := l.now(); l.lapse.expires != 0 && l.lapse.expires <= now {
		return l.base.Add(l.lapse.expires), l.base.Add(now)
	}
	return l.base.Add(l.lapse.from), l.base.Add(l.lapse.to)
}
