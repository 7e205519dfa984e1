package gateway

import (
	"fmt"
	"net"
	"time"

	"github.com/limpet-games/limpet/gateway/internal/record"
	"github.com/limpet-games/limpet/gateway/internal/ws"
	"github.com/limpet-games/limpet/internal/cluster/history"
)

// keepSockets makes the sockets survive an exec, and reports for which that succeeded. It takes a system call per
// socket, so it runs before the halt.
func (g *Gateway) keepSockets() map[*conn]bool {
	kept := make(map[*conn]bool, g.Connections())
	for _, c := range g.conns.all() {
		kept[c] = c.out.closeOnExec(false)
	}
	return kept
}

// save writes the state of a halted gateway.
func (g *Gateway) save(kept map[*conn]bool, parted int) (*HandoverState, error) {
	f, err := handoverFile()
	if err != nil {
		return nil, fmt.Errorf("create handover file: %w", err)
	}
	now := time.Now()
	all := savedGateway{
		Since: g.start.UnixNano(), At: now.UnixNano(), Restarts: g.HandoverStats().Restarts + 1, Parted: parted,
		Key: g.tokens.OwnKey(),
	}
	conns := g.saveConns(now, kept, &all)
	g.routes.save(&all)
	records := net.Buffers{record.Append(nil, &all, (*savedGateway).fields), conns}
	if _, err := records.WriteTo(f); err != nil {
		f.Close()
		return nil, fmt.Errorf("write handover file: %w", err)
	}
	g.handover.file = f // open until TakeBack
	return &HandoverState{File: int(f.Fd())}, nil
}

// typicalRecordSize is the size in bytes of a connection's record without claims or queued frames.
const typicalRecordSize = 160

// saveConns returns the records of the connections that are handed over; only their sockets survive the exec. It adds
// those sockets to all, as well as the members of the other connections.
func (g *Gateway) saveConns(now time.Time, kept map[*conn]bool, all *savedGateway) []byte {
	standing := g.stoppedConns()
	records := make([]byte, 0, len(standing)*typicalRecordSize)
	var l savedConn
	for c := range standing {
		l = savedConn{From: c.from}
		var passes bool
		if k := c.pending; k != nil && !k.upgraded {
			l.New, passes = true, k.tls == nil && !k.headerRead // otherwise the next process would wait for bytes already consumed
		} else {
			// The next process may be an older build, which would send a spectator the members' output. A client
			// that is sending settings starts again on its next connection.
			passes = c.out.cipher() == nil && !c.spectates() && !c.awaitsJoin() && c.save(now, &l)
		}
		if !passes || !kept[c] && !c.out.closeOnExec(false) {
			delete(standing, c)
			continue
		}
		all.Sockets, records = append(all.Sockets, int(c.out.fd)), record.Append(records, &l, (*savedConn).fields)
	}
	for _, c := range g.conns.all() {
		if !standing[c] {
			c.out.closeOnExec(true)
			all.Parted++
			if c.greeted.Load() != 0 && !c.out.closing() {
				c.note(history.Disconnected, "", 0, "the gateway closed the connection: "+restarting)
			}
			for _, s := range c.saveSessions() {
				all.Gone = append(all.Gone, s.Who)
			}
		}
	}
	return records
}

// closeOnExec sets whether an exec closes the socket, and reports whether that worked.
func (o *outbox) closeOnExec(closes bool) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.owned && setCloseOnExec(int(o.fd), closes)
}

// save records a WebSocket that is not being read. It returns false if the connection is closing.
func (c *conn) save(now time.Time, l *savedConn) (ok bool) {
	if l.Unsent, ok = c.out.unsent(); !ok {
		return false
	}
	l.Number, l.Heard, l.Unread = c.number, c.lastRead.Load(), c.unread()
	at := c.since(now)
	l.Spent = [4]time.Duration{c.reads.RefillTime(at), c.bytes.RefillTime(at), c.frames.RefillTime(at), c.joins.RefillTime(at)}
	if c.pending != nil {
		l.Token = c.pending.token
		return true
	}
	l.Greeted, l.Instance, l.Minor, l.Agent = c.greeted.Load(), c.instance, c.minor, c.agent.Value()
	if c.id != &anonymous {
		l.Identity = c.id
	}
	l.Sessions = c.saveSessions()
	for ref, q := range c.g.lobby.Watched(c) {
		l.Watches = append(l.Watches, savedWatch{ref, q})
	}
	return true
}

func (c *conn) saveSessions() (all []savedSession) {
	for _, s := range c.listSessions() { // a copy, because route.mu is locked before conn.mu
		s.route.mu.RLock()
		if s.state != joining && s.state != ended {
			all = append(all, s.saveLocked())
		}
		s.route.mu.RUnlock()
	}
	return all
}

func (s *session) saveLocked() savedSession {
	l := savedSession{Who: s.who(), Incarnation: s.incarnation, At: s.at, Invited: s.invited, State: s.state, Data: s.data}
	if s.synced != nil {
		l.Shown = new(*s.synced)
	}
	return l
}

// unread returns the bytes of a parked connection that were read but not handled.
func (c *conn) unread() (b []byte) {
	w := c.waiter.Load()
	if w == nil || w.in == nil {
		return nil
	}
	if c.pending != nil && c.pending.hello != nil {
		b = ws.AppendMasked(nil, c.pending.hello)
	}
	return append(b, w.in.Unread()...)
}

// freeze suspends the outbox's writes.
func (o *outbox) freeze() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.frozen = true
}

// unsent returns the unwritten bytes of a frozen outbox. It returns false if the connection is closing.
func (o *outbox) unsent() (unsent []byte, ok bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.sealed || o.dead || !o.frozen {
		return nil, false
	}
	if o.backlog == nil {
		return nil, true
	}
	off := o.off
	for _, f := range o.queue {
		if f != nil {
			unsent = append(unsent, f.b[off:]...)
			off = 0
		}
	}
	return unsent, true
}

// thaw undoes freeze.
func (o *outbox) thaw() {
	o.mu.Lock()
	o.frozen = false
	if o.asks && !o.writing && !o.dead { // freeze stopped the writer before it could request the state
		o.writing = true
		o.c.startWriterLocked()
	}
	o.mu.Unlock()
	o.flush()
}
