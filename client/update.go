package client

// updates reports a newer version once, although every connection announces it.
type updates struct {
	announced string // by the last Update frame
	delivered string
}

func (u *updates) deliver(to func(version string)) {
	if u.announced == u.delivered {
		return
	}
	u.delivered = u.announced
	if u.announced != "" && to != nil {
		to(u.announced)
	}
}
