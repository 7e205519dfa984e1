package gateway

import (
	"bufio"
	"errors"
	"fmt"
	"time"

	"github.com/fxamacker/cbor/v2"
	"golang.org/x/sys/unix"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/gateway/internal/ws"
	"github.com/limpet-games/limpet/wire"
	"github.com/limpet-games/limpet/wire/peer"
)

// Legacy is what a gateway leaves to the next process: a file in memory, with a leftGateway, its leftRooms and its
// leftConns. Fields may be added to them; builds before and after ignore what they don't know.
type Legacy struct {
	File int `json:"file"` // its descriptor, which stays open like those of the players' sockets
}

type leftGateway struct {
	Since      int64       `cbor:"1,keyasint"`           // Gateway.start, in Unix ns
	At         int64       `cbor:"2,keyasint"`           // when it stood still, in Unix ns
	Restarts   int         `cbor:"3,keyasint"`           // in place, with this one
	Parted     int         `cbor:"4,keyasint"`           // connections that could not pass on
	Key        []byte      `cbor:"5,keyasint,omitempty"` // of resume tokens, if the gateway has drawn its own
	LastHandle wire.Handle `cbor:"6,keyasint"`
	Rooms      int         `cbor:"7,keyasint"`
	Sockets    []int       `cbor:"8,keyasint"`           // of the leftConns, to be closed if those can't be read
	Gone       []leftWho   `cbor:"9,keyasint,omitempty"` // members whose connections did not pass on
}

// leftRoom is a route.
type leftRoom struct {
	Handle wire.Handle        `cbor:"1,keyasint"`
	At     directory.Location `cbor:"2,keyasint"`
	Passed wire.Epoch         `cbor:"3,keyasint"`
	Kept   bool               `cbor:"4,keyasint"` // its host keeps what it says
}

// leftConn is a connection. Its times count from leftGateway.Since.
type leftConn struct {
	socket   int
	From     address       `cbor:"2,keyasint"`
	New      bool          `cbor:"3,keyasint,omitempty"` // nothing has been read of it: the rest is unset
	Number   peer.ConnID   `cbor:"4,keyasint"`
	Token    []byte        `cbor:"5,keyasint,omitempty"` // of the handshake, until the hello
	Greeted  uint32        `cbor:"6,keyasint,omitempty"`
	Heard    uint32        `cbor:"7,keyasint"`
	Instance wire.Instance `cbor:"8,keyasint"`
	Minor    uint8         `cbor:"9,keyasint"`
	Agent    string        `cbor:"10,keyasint,omitempty"`
	Identity *Identity     `cbor:"11,keyasint,omitempty"`
	Spent    [4]leftBucket `cbor:"12,keyasint"` // reads, bytes, frames, joins
	Unread   []byte        `cbor:"13,keyasint,omitempty"`
	Unsent   []byte        `cbor:"14,keyasint,omitempty"`
	Sessions []leftSession `cbor:"15,keyasint,omitempty"`
	Watches  []leftWatch   `cbor:"16,keyasint,omitempty"`
}

type leftSession struct {
	Handle      wire.Handle      `cbor:"1,keyasint"`
	Member      wire.MemberID    `cbor:"2,keyasint"`
	Generation  wire.Generation  `cbor:"3,keyasint"`
	Incarnation wire.Incarnation `cbor:"4,keyasint"`
	At          wire.Position    `cbor:"5,keyasint"`
	Shown       *leftShown       `cbor:"6,keyasint,omitempty"`
	Invited     bool             `cbor:"7,keyasint,omitempty"`
	State       sessionState     `cbor:"8,keyasint"`
	Data        string           `cbor:"9,keyasint,omitempty"`
}

// leftShown is a shownState.
type leftShown struct {
	Last  wire.StatePosition `cbor:"1,keyasint"`
	Sure  wire.StatePosition `cbor:"2,keyasint"`
	Owed  bool               `cbor:"3,keyasint,omitempty"`
	Asks  bool               `cbor:"4,keyasint,omitempty"`
	Open  bool               `cbor:"5,keyasint,omitempty"`
	Skips bool               `cbor:"6,keyasint,omitempty"`
}

// leftWho names a member whose connection did not pass on.
type leftWho struct {
	Handle     wire.Handle     `cbor:"1,keyasint"`
	Member     wire.MemberID   `cbor:"2,keyasint"`
	Generation wire.Generation `cbor:"3,keyasint"`
}

type leftWatch struct {
	Ref   uint32          `cbor:"1,keyasint"`
	Query directory.Query `cbor:"2,keyasint"`
}

// leftBucket is how far a bucket is from being full.
type leftBucket time.Duration

func (b bucket) leave(now time.Time) leftBucket {
	return leftBucket(max(0, time.Duration(b)-now.Sub(opened)+bucketHolds))
}

func (l leftBucket) take(now time.Time) bucket {
	return bucket(now.Sub(opened) - bucketHolds + time.Duration(l))
}

// leave writes the legacy of a gateway that stands still.
func (g *Gateway) leave(parted int) (*Legacy, error) {
	f, err := legacyFile()
	if err != nil {
		return nil, fmt.Errorf("file for the next process: %w", err)
	}
	buffered := bufio.NewWriterSize(f, 256<<10)
	if err := errors.Join(g.writeLegacy(cbor.NewEncoder(buffered), parted), buffered.Flush()); err != nil {
		f.Close()
		return nil, fmt.Errorf("write for the next process: %w", err)
	}
	g.handing.file = f // open until TakeBack
	return &Legacy{File: int(f.Fd())}, nil
}

func (g *Gateway) writeLegacy(to *cbor.Encoder, parted int) error {
	now := time.Now()
	conns, gone := g.leaveConns(now)
	sockets := make([]int, len(conns))
	for i := range conns {
		sockets[i] = conns[i].socket
		if !conns[i].New {
			parted--
		}
	}
	var rooms []leftRoom
	for _, r := range g.routes() {
		r.mu.RLock()
		l := leftRoom{r.handle, r.at, r.passed, r.host != nil}
		r.mu.RUnlock()
		l.At.Room = r.room
		rooms = append(rooms, l)
	}
	g.mu.RLock()
	all := leftGateway{
		Since: g.start.UnixNano(), At: now.UnixNano(), Restarts: g.handed.Restarts + 1, Parted: parted + len(g.conns),
		Key: g.tokens.drawn, LastHandle: g.lastHandle, Rooms: len(rooms), Sockets: sockets, Gone: gone,
	}
	g.mu.RUnlock()
	if err := to.Encode(all); err != nil {
		return err
	}
	for i := range rooms {
		if err := to.Encode(&rooms[i]); err != nil {
			return err
		}
	}
	for i := range conns {
		if err := to.Encode(&conns[i]); err != nil {
			return err
		}
	}
	return nil
}

// leaveConns lists the connections that pass on, and keeps their sockets open through an exec. gone are the members of
// the others.
func (g *Gateway) leaveConns(now time.Time) (all []leftConn, gone []leftWho) {
	standing := g.standing()
	all = make([]leftConn, 0, len(standing))
	for c := range standing {
		l := leftConn{socket: int(c.out.fd), From: c.from}
		if k := c.pending; k != nil && !k.upgraded {
			l.New = true
			if k.tls != nil || k.headerRead { // the next process would wait for what has been read
				continue
			}
		} else if c.out.cipher() != nil || !c.leave(now, &l) {
			delete(standing, c)
			continue
		}
		if _, err := unix.FcntlInt(uintptr(l.socket), unix.F_SETFD, 0); err == nil {
			all = append(all, l)
		}
	}
	for _, c := range g.connections() {
		if !standing[c] {
			for _, s := range c.leaveSessions() {
				gone = append(gone, leftWho{s.Handle, s.Member, s.Generation})
			}
		}
	}
	return all, gone
}

// leave describes a WebSocket that nobody reads. Returns false if it is closing.
func (c *conn) leave(now time.Time, l *leftConn) (ok bool) {
	if l.Unsent, ok = c.out.unsent(); !ok {
		return false
	}
	l.Number, l.Heard, l.Unread = c.number, c.heard.Load(), c.unread()
	l.Spent = [4]leftBucket{c.reads.leave(now), c.bytes.leave(now), c.frames.leave(now), c.joins.leave(now)}
	if c.pending != nil {
		l.Token = c.pending.token
		return true
	}
	l.Greeted, l.Instance, l.Minor, l.Agent = c.greeted.Load(), c.instance, c.minor, c.agent.Value()
	if c.id != &anonymous {
		l.Identity = c.id
	}
	l.Sessions = c.leaveSessions()
	c.mu.Lock()
	defer c.mu.Unlock()
	for ref, w := range c.watches {
		l.Watches = append(l.Watches, leftWatch{ref, w.page.query})
	}
	return true
}

func (c *conn) leaveSessions() (all []leftSession) {
	for _, s := range c.listSessions() { // whose route is locked before their connection
		s.route.mu.RLock()
		if s.state != joining && s.state != ended {
			all = append(all, s.leaveLocked())
		}
		s.route.mu.RUnlock()
	}
	return all
}

func (s *session) leaveLocked() leftSession {
	l := leftSession{
		Handle: s.route.handle, Member: s.member, Generation: s.generation, Incarnation: s.incarnation, At: s.at,
		Invited: s.invited, State: s.state, Data: s.data,
	}
	if x := s.shown; x != nil {
		l.Shown = &leftShown{x.last, x.sure, x.owed, x.asks, x.open, x.skips}
	}
	return l
}

// unread returns what has been read of a parked connection, but not handled.
func (c *conn) unread() (b []byte) {
	if c.in == nil {
		return nil
	}
	if c.pending != nil && c.pending.hello != nil {
		b = ws.AppendMasked(nil, c.pending.hello)
	}
	return append(b, c.in.Unread()...)
}

// freeze has the outbox write no more.
func (o *outbox) freeze() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.frozen = true
}

// unsent returns what a frozen outbox has not written. Returns false if the connection is closing.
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
	if o.asks && !o.writing && !o.dead { // freeze has ended the goroutine that was to ask
		o.writing = true
		o.c.startWriterLocked()
	}
	o.mu.Unlock()
	o.flush()
}
