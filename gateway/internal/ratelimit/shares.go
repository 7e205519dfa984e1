package ratelimit

import (
	"net/netip"
	"time"
)

// Without a fixed limit, an address may use whatever places the gateway has to spare, because a school or a mobile network
// puts many players behind one. Three rules protect the others:
//
//   - In the last tenth, few connections of an address may be without a place, unless its others have proved to be clients.
//   - A crowd, which is an address with many places, does not get the last tenth for its newcomers.
//   - A full gateway takes places back from crowds: those that are in no room, and any beyond half of all places.
const (
	// FewConnections is what any address may have, of each kind of connection.
	FewConnections = 64
	// maxRoomless limits the connections of an address that have a place, but are in no room, and also those without a place.
	maxRoomless = 1500
	// arrivalsPerPlace is how many more connections of an address may be without a place, for each that recently had one.
	arrivalsPerPlace = 4

	reserveShare = 10 // 1/reserveShare of the places is not for the newcomers of crowds
	// ReliefShare is such that a full gateway counts as full until 1/ReliefShare of its places are free.
	ReliefShare = 20
)

// Stage is how far a WebSocket has come.
type Stage uint8

// The stages. A WebSocket begins as Arriving, and is Placed for most of its life.
const (
	Placed   Stage = iota // it has a place
	Arriving              // it has sent no hello, or may only resume
	Leaving               // it is being closed to free its slot
)

// Load describes the gateway's WebSockets, including those of addresses without limits.
type Load struct {
	Open, Limit int
	Short       bool // of memory or file descriptors
}

// crowdSize returns the number of places from which an address is a crowd. A smaller one cannot use up the reserve.
func (l Load) crowdSize() int { return min(FewConnections, max(1, l.Limit/reserveShare/2)) }

// relieved returns the number of WebSockets at which a full gateway is ready again.
func (l Load) relieved() int { return l.Limit - l.Limit/ReliefShare }

func (n *addressUse) isCrowd(l Load) bool { return n.placed+len(n.held) >= l.crowdSize() }

// dominates reports whether the address has more than half of the gateway's places.
func (n *addressUse) dominates(l Load) bool { return n.placed > (l.Limit+1)/2 }

// sharing reports whether the rules of this file apply.
func (t *Addresses) sharing() bool { return t.cfg.Connections == 0 }

// entitledLocked reports whether a full gateway would take places from another address for n.
func (t *Addresses) entitledLocked(n *addressUse, l Load) bool {
	return t.largest != n && t.largest.dominates(l)
}

// Verdict is the response to a request for a WebSocket.
type Verdict uint8

// The verdicts.
const (
	Admitted Verdict = iota // counted as Arriving
	Wait                    // it may be admitted shortly
	Refused                 // because of its address
	Full                    // the gateway has no slot
)

// arrivalLocked decides about a handshake of an address without a fixed limit. The caller checks the gateway's own limit.
func (t *Addresses) arrivalLocked(n *addressUse, l Load) Verdict {
	unplaced, free := n.webSockets-n.placed, l.Limit-l.Open
	if free <= 0 {
		if t.entitledLocked(n, l) || (n.isCrowd(l) && unplaced > 0) {
			return Wait
		}
		return Admitted
	}
	allowed := maxRoomless
	if isScarce := l.Short || free <= l.Limit/reserveShare; isScarce {
		allowed = min(allowed, FewConnections+arrivalsPerPlace*n.recent.most())
	}
	if n.webSockets >= l.crowdSize() {
		allowed = min(allowed, free) // so it takes at most half of the free slots
	}
	if unplaced < allowed {
		return Admitted
	}
	return Wait
}

// Claim is the reason why a WebSocket should get a place.
type Claim uint8

// The claims, from the weakest.
const (
	Newcomer Claim = iota
	Resuming       // it has a valid resume token
	Holder         // it had a place in the previous process, or replaces a connection that had one
)

// Place moves a WebSocket from Arriving to Placed. It returns false, and changes nothing, if its address has its share.
func (t *Addresses) Place(a netip.Addr, claim Claim, l Load) bool {
	placed := true
	t.update(a, func(n *addressUse) {
		if placed = t.mayPlaceLocked(n, claim, l); !placed {
			return
		}
		if claim == Resuming && len(n.held) > 0 {
			n.held = n.held[1:]
		}
		n.placed++
		t.unplaced--
		n.recent.note(n.placed)
		if n.placed > t.largest.placed {
			t.largest = n
		}
	})
	return placed
}

func (t *Addresses) mayPlaceLocked(n *addressUse, claim Claim, l Load) bool {
	if !t.sharing() || claim == Holder || !n.isCrowd(l) || t.entitledLocked(n, l) {
		return true
	}
	taken := l.Open - t.unplaced
	if claim == Resuming { // the only ones that wait are those whose places were taken back
		return !n.dominates(l) || n.placed < n.recent.most() || taken < l.relieved()
	}
	return !l.Short && taken+len(n.held) < l.Limit-l.Limit/reserveShare
}

// holdFor is the time that rooms keep a seat by default.
const holdFor = 30 * time.Second

// RemoveAndHold is like RemoveWebSocket for a Placed WebSocket that has broken, but keeps its place from the newcomers of its
// address until the player resumes. It does both under one lock, so that no place is counted as both taken and held.
func (t *Addresses) RemoveAndHold(a netip.Addr, now time.Time) {
	t.update(a, func(n *addressUse) {
		t.removeLocked(n, Placed)
		if n.placed+len(n.held) < n.recent.most() {
			n.held = append(n.held, now.Sub(t.start)+holdFor)
		}
	})
}

// Displace moves a WebSocket from Placed to Leaving. If forfeit is set, its address has no claim to get the place back.
func (t *Addresses) Displace(a netip.Addr, forfeit bool) {
	t.update(a, func(n *addressUse) {
		n.placed--
		t.unplaced++
		if forfeit {
			n.recent = peak{current: n.placed}
		}
	})
}

// Standing describes the places of an address.
type Standing struct {
	Crowd    bool
	Majority bool // it is a crowd with more than half of the places that are taken
	Minority bool // another address is
}

// Standing returns how an address compares with the others. It is zero if addresses have a fixed limit.
func (t *Addresses) Standing(a netip.Addr, l Load) (s Standing) {
	if !t.sharing() {
		return s
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	n := t.uses[Block(a)]
	rest := l.Open - t.unplaced - t.largest.placed
	s.Crowd = n != nil && n.isCrowd(l)
	if t.largest.isCrowd(l) && t.largest.placed > rest {
		s.Majority, s.Minority = n == t.largest, n != t.largest
	}
	return s
}

// Surplus is what a crowd may have to give up.
type Surplus struct {
	Roomless int // connections that are in no room
	Any      int // connections, including those
}

// Excess returns how many of a crowd's connections that are in no room must end, however many places are free.
func Excess(roomless int) int { return max(0, roomless-maxRoomless) }

// Shortage returns how many places the gateway should take back, and the crowds by Block. If it needs no places, it returns
// only the crowds that may have an Excess, or too many rooms.
func (t *Addresses) Shortage(l Load) (places int, crowds map[netip.Addr]Surplus) {
	t.mu.Lock()
	defer t.mu.Unlock()
	full := l.Open >= l.Limit
	if !t.sharing() || !t.largest.isCrowd(l) || (!full && t.largest.placed <= countRoomsFrom) {
		return 0, nil
	}
	wanted, crowds := l.Open-t.unplaced, map[netip.Addr]Surplus{}
	for a, n := range t.uses {
		if t.entitledLocked(n, l) {
			wanted += n.waiting
		}
		if n.placed > countRoomsFrom || (full && n.isCrowd(l)) {
			crowds[a] = Surplus{Roomless: n.placed - l.crowdSize(), Any: max(0, n.placed-(l.Limit+1)/2)}
		}
	}
	if !full {
		return 0, crowds
	}
	return max(0, wanted-l.relieved()), crowds
}

// peakPeriod is about as long as players keep trying to come back.
const peakPeriod = time.Minute

// peak is the highest value of a count in the last one or two periods.
type peak struct{ current, previous int }

func (p *peak) note(n int) { p.current = max(p.current, n) }

func (p *peak) most() int { return max(p.current, p.previous) }
