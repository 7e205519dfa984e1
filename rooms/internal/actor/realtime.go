package actor

import "github.com/limpet-games/limpet/wire"

// realtime holds the features for action games, which most rooms do not use.
type realtime struct {
	lag        *lagMeter
	spectators *spectators
	warned     bool // see requireLag
}

// openRealtime enables the features that the kind uses.
func (r *Room) openRealtime() {
	if r.cfg.Kind.MaxRewind > 0 {
		r.ensureRealtime().lag = &lagMeter{trips: map[wire.MemberID]*roundTrip{}}
	}
	if r.cfg.Kind.MaxSpectators > 0 {
		r.ensureRealtime().spectators = newSpectators(r)
	}
}

func (r *Room) ensureRealtime() *realtime {
	if r.realtime == nil {
		r.realtime = new(realtime)
	}
	return r.realtime
}

// lag returns nil unless the kind has a MaxRewind.
func (r *Room) lag() *lagMeter {
	if r.realtime == nil {
		return nil
	}
	return r.realtime.lag
}

// spectators returns nil unless the kind accepts spectators.
func (r *Room) spectators() *spectators {
	if r.realtime == nil {
		return nil
	}
	return r.realtime.spectators
}

// feed returns nil unless the kind accepts spectators.
func (r *Room) feed() *feed {
	if g := r.spectators(); g != nil {
		return &g.feed
	}
	return nil
}
