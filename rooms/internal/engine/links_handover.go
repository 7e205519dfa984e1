package engine

import (
	"errors"
	"sync"
	"time"

	"github.com/limpet-games/limpet/wire/peer"
)

// Before a handover, a gateway asks its hosts to hold output. The host buffers it, and sends it over the link that the
// gateway's next process opens. Rooms notice nothing, however many members they have.

const (
	holdTimeout  = 3 * time.Second // for the gateway's next process to open its link
	maxHeldBytes = 8 << 20         // buffered per gateway; the next link must accept it in one burst
)

var errHeldFull = errors.New("output buffer overflowed during gateway restart")

// line is a gateway's link as rooms see it. It outlives the gateway's handovers.
type line struct {
	clock gatewayClock

	mu   sync.RWMutex // rooms that send share it, so that they wait for each other only while the link copies a message
	conn conn         // guarded by mu, like held
	held bool

	backlogMu sync.Mutex    // taken after mu
	kept      []keptMessage // guarded by mu, and while that is shared also by backlogMu, like size
	size      int           // bytes in kept; above maxHeldBytes once output was lost
	reserves  []linkReserve // guarded by backlogMu
}

type keptMessage struct {
	kind peer.Kind
	body []byte
}

var _ conn = (*line)(nil)

// Peer returns the gateway's process.
func (l *line) Peer() string { return l.now().Peer() }

// Close closes the link.
func (l *line) Close(cause error) { l.now().Close(cause) }

func (l *line) now() conn {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.conn
}

// Send sends a message, or buffers it for the gateway's next process.
func (l *line) Send(kind peer.Kind, head, tail []byte) error {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if !l.held {
		return l.conn.Send(kind, head, tail)
	}
	return l.keepLocked(kind, head, tail)
}

// Queue is like Send, but the caller must call Flush.
func (l *line) Queue(kind peer.Kind, head, tail []byte) (first bool, err error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if !l.held {
		return l.conn.Queue(kind, head, tail)
	}
	return false, l.keepLocked(kind, head, tail)
}

// Flush writes the queued messages.
func (l *line) Flush() { l.now().Flush() }

func (l *line) keepLocked(kind peer.Kind, head, tail []byte) error {
	l.backlogMu.Lock()
	defer l.backlogMu.Unlock()
	if l.size += len(head) + len(tail); l.size > maxHeldBytes {
		l.kept = nil
		return errHeldFull
	}
	l.kept = append(l.kept, keptMessage{kind, append(append(make([]byte, 0, len(head)+len(tail)), head...), tail...)})
	return nil
}

// lose discards the buffer and all further output.
func (l *line) lose() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.kept, l.size = nil, maxHeldBytes+1
}

func (l *line) isHeld() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.held
}

// hold acknowledges the gateway's request, and buffers all later output.
func (l *line) hold() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.held && l.conn.Send(peer.KindHeld, nil, nil) == nil {
		l.held = true
	}
}

// resume sends the buffered output over a link, and switches to that link. It returns false if output was lost.
func (l *line) resume(to conn) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.size > maxHeldBytes {
		return false
	}
	err := to.Send(peer.KindWentOn, []byte{1, 1}, nil)
	for _, m := range l.kept {
		if err == nil {
			err = to.Send(m.kind, m.body, nil)
		}
	}
	l.conn, l.held, l.kept, l.size = to, false, nil, 0
	l.clock.forget()
	if err != nil {
		to.Close(err)
	}
	return true
}

// hold starts buffering the output for a link.
func (gs *gatewayLinks) hold(from conn) {
	if g := gs.gateway(from, false); g != nil {
		g.link.hold()
	} else {
		_ = from.Send(peer.KindHeld, nil, nil) // a failed send closes the link
	}
}

// heldLink is the state of a link that waits for the gateway's next process.
type heldLink struct{ *gatewayLink }

// awaitGateway keeps a link's state for the gateway's next process, until holdTimeout. If the gateway had two links,
// the next process must attach the members of both again.
func (gs *gatewayLinks) awaitGateway(process string, g *gatewayLink) {
	waits := &heldLink{g} // a new value, because g may be held again before the timer fires
	gs.mu.Lock()
	before := gs.held[process]
	gs.held[process] = waits
	gs.mu.Unlock()
	if before != nil {
		g.link.lose()
		before.releaseAll(evPortAway)
	}
	time.AfterFunc(holdTimeout, func() { gs.expireHeld(process, waits) })
}

// expireHeld disconnects the members of a gateway that has not reconnected.
func (gs *gatewayLinks) expireHeld(process string, waits *heldLink) {
	gs.mu.Lock()
	late := gs.held[process] == waits
	if late {
		delete(gs.held, process)
	}
	gs.mu.Unlock()
	if late {
		waits.releaseAll(evPortDown)
	}
}

// resume sends the held output to a gateway's next process. If output was lost, or that process has already attached
// members, it must attach them all again.
func (gs *gatewayLinks) resume(from conn) {
	gs.mu.Lock()
	g, other := gs.links[from], (*gatewayLink)(nil) // the gateway may not have restarted after all
	if waits := gs.held[from.Peer()]; waits != nil {
		g, other = waits.gatewayLink, g
		delete(gs.held, from.Peer())
	}
	if g != nil && other == nil {
		gs.links[from] = g
	}
	gs.mu.Unlock()
	if g != nil && other == nil {
		if g.link.resume(from) {
			return
		}
		gs.mu.Lock()
		delete(gs.links, from) // start from scratch
		gs.mu.Unlock()
	}
	if g != nil {
		g.releaseAll(evPortAway)
	}
	_ = from.Send(peer.KindWentOn, []byte{0}, nil) // a failed send closes the link
}
