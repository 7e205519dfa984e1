package routing

import (
	"context"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/wire"
)

// A link that carries output is measured with a call once per second. The call shares the queues of inputs and output,
// so it is also slow if this gateway cannot keep up with the link.
const (
	probeLinkFor     = time.Minute // after its last output
	linkProbeTimeout = 30 * time.Second
	longOutage       = 5 * time.Second // after which a room's outage is recorded although it goes on
)

// linkProbe is the state of a link's measurement. It is guarded by lagWatch.mu.
type linkProbe struct {
	used    time.Time // when the link last carried output, roughly
	sent    time.Time // of the call in flight, or zero
	outages []pastOutage
}

// pastOutage is a time in which a room ran without its link. The host's next response tells which end was at fault.
type pastOutage struct {
	room     wire.RoomID
	from, to time.Time
}

func (w *lagWatch) linkLocked(h *hostLink) *linkProbe {
	p := w.links[h]
	if p == nil {
		if w.links == nil {
			w.links = map[*hostLink]*linkProbe{}
		}
		p = new(linkProbe)
		w.links[h] = p
	}
	return p
}

// probeLinks starts a call on each link that is in use and has none in flight.
func (w *lagWatch) probeLinks(now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for h, p := range w.links {
		switch {
		case now.Sub(p.used) > probeLinkFor:
			delete(w.links, h)
		case p.sent.IsZero():
			outages := p.outages
			p.sent, p.outages = now, nil
			w.router.group.Spawn(func() { w.probeLink(h, p, now, outages) })
		}
	}
}

func (w *lagWatch) probeLink(h *hostLink, p *linkProbe, sent time.Time, outages []pastOutage) {
	ctx, cancel := context.WithTimeout(w.router.group.Context(), linkProbeTimeout)
	defer cancel()
	reply, _ := h.link.Call(ctx, history.CallStalls, nil) // an error leaves no reply to decode
	now := time.Now()
	hostPause, hostStall, ok := history.DecodeEnds(reply, now)
	for _, o := range outages {
		if hostStall.After(o.from) {
			w.roomDelayed(o.room, history.CauseRoom, o.from, o.to, "its host was stopped or got no CPU")
		} else {
			w.roomDelayed(o.room, history.CauseGateway, o.from, o.to, "it lost its link to "+h.node.Name())
		}
	}
	select {
	case <-h.link.Done():
		return // linkDown needs to know since when the host was silent
	default:
	}
	w.mu.Lock()
	p.sent = time.Time{}
	w.mu.Unlock()
	if !ok {
		return
	}
	w.deaf.Store(false)
	pause, _ := w.stalls.Ends(now)
	if from := history.Later(sent, history.Later(pause, hostPause)); now.Sub(from) >= history.LagThreshold {
		why := "its link to " + h.node.Name() + " was slow"
		for _, r := range h.boundRoutes() {
			w.roomDelayed(r.room, history.CauseGateway, from, now, why)
		}
	}
}

func (w *lagWatch) roomDelayed(room wire.RoomID, cause history.Cause, from, to time.Time, why string) {
	w.log.Delay(history.Lagger{Cause: cause, Room: string(room)}, from, to, why)
}

// hearsNoHost reports whether all links in use are overdue or were lost that way, as if the gateway's network were down.
func (w *lagWatch) hearsNoHost(now time.Time) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, p := range w.links {
		if p.sent.IsZero() || now.Sub(p.sent) < history.LagThreshold {
			return false
		}
	}
	return len(w.links) > 0 || w.deaf.Load()
}

// linkDown forgets a link, and returns since when its host was silent.
func (w *lagWatch) linkDown(h *hostLink) (since time.Time) {
	since = time.Now()
	w.mu.Lock()
	defer w.mu.Unlock()
	if p := w.links[h]; p != nil && !p.sent.IsZero() {
		if since.Sub(p.sent) >= history.LagThreshold {
			w.deaf.Store(true)
		}
		since = p.sent
	}
	delete(w.links, h)
	return since
}

// outage is the time in which a route's members wait for their room. It is guarded by route.mu.
type outage struct {
	since time.Time
	// The room's location when its link broke; zero if the host gave up the room, or announced a restart.
	node   directory.NodeID
	epoch  wire.Epoch
	silent bool // the host had stopped responding before

	cutOff bool          // the host is up, but not for this gateway
	cause  history.Cause // set once it is recorded
	why    string
}

// beginOutageLocked notes that the members wait for the room. brokenLink is nil unless a link has just broken.
func (r *route) beginOutageLocked(since time.Time, brokenLink *hostLink) {
	if r.outage == nil {
		r.outage = &outage{since: since}
		if brokenLink != nil {
			r.outage.node, r.outage.epoch = brokenLink.node, r.at.Epoch
			r.outage.silent = time.Since(since) >= history.LagThreshold
		}
	}
}

// noteCutOffLocked decides whether the gateway is at fault for giving up on a room. Gossip takes a while to notice a
// crash. But a crashed host does not fall silent unless its machine fails too, and then another would have the room.
func (r *route) noteCutOffLocked() {
	if o, d := r.outage, r.router.cfg.Directory; o != nil && o.silent && d.Up(o.node) {
		counter, ok := d.(interface{ Hosts() int })
		o.cutOff = ok && counter.Hosts() > 1
	}
}

// checkOutageLocked records an outage that goes on for long.
func (r *route) checkOutageLocked(now time.Time) {
	if r.hostLost > 0 && now.Sub(r.hostLostSince) >= longOutage {
		r.recordOutageLocked(now, false)
	}
}

// endOutageLocked records an outage after the last member has got its room back, or has gone.
func (r *route) endOutageLocked(attached bool) {
	if r.outage != nil {
		r.recordOutageLocked(time.Now(), attached)
		r.outage = nil
	}
}

func (r *route) recordOutageLocked(now time.Time, attached bool) {
	o, w := r.outage, &r.router.lag
	_, stall := w.stalls.Ends(now)
	from := history.Later(o.since, stall)
	if now.Sub(from) < history.LagThreshold {
		return
	}
	switch stayed := o.node != "" && r.at.Epoch == o.epoch && r.passed < o.epoch; {
	case o.cause != "":
	case r.broken:
		o.cause, o.why = history.CauseRoom, "it could not run"
	case stayed && attached && r.host != nil:
		w.mu.Lock()
		p := w.linkLocked(r.host)
		p.used, p.outages = now, append(p.outages, pastOutage{r.room, from, now})
		w.mu.Unlock()
		return
	case stayed && o.cutOff:
		o.cause, o.why = history.CauseGateway, "it could not reach "+o.node.Name()
	case stayed:
		o.cause, o.why = history.CauseRoom, "its host, "+o.node.Name()+", failed or could not be reached"
	case o.node != "":
		o.cause, o.why = history.CauseRoom, "its host, "+o.node.Name()+", failed"
	default:
		o.cause, o.why = history.CauseRoom, "it restarted or moved"
	}
	w.roomDelayed(r.room, o.cause, from, now, o.why)
}
