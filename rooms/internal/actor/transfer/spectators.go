package transfer

import "slices"

// leadsSpectators reports whether spectators are to follow t when it opens. A
// redirect that has failed has no members.
func (t *Redirect) leadsSpectators() bool { return t.Spectators && len(t.Members) > 0 }

// AwaitsSequel reports whether TakeSequel may yet return one of the redirects.
func (d *Outgoing) AwaitsSequel() bool {
	return slices.ContainsFunc(d.list, (*Redirect).leadsSpectators)
}

// TakeSequel returns the latest open redirect that spectators are to follow, or nil.
// It returns none twice.
func (d *Outgoing) TakeSequel() (latest *Redirect) {
	for _, t := range d.list {
		if t.open && t.leadsSpectators() {
			t.Spectators, latest = false, t
			d.commit.Unjournaled() // a replay would not open t again
		}
	}
	return latest
}
