package routing

import (
	"errors"
	"fmt"
	"sync"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/gateway/internal/resumetoken"
	"github.com/limpet-games/limpet/gateway/internal/socket"
	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

// Client is a connection with its memberships.
type Client struct {
	socket.Conn

	mu       sync.Mutex
	sessions *session // a list by next; guarded by mu
	requests *Request // joins and resumes in flight, a list by next; guarded by mu

	Number   peer.ConnID   // static
	Instance wire.Instance // static after the hello
}

// Player is what routing needs to know of a Client's user. Its methods are called with locks held, and must not block.
type Player interface {
	socket.Handler
	// Identity returns the user's name and the claims of her token.
	Identity() (user string, claims []byte)
	// MayBeIn reports whether her own token allows a room.
	MayBeIn(room wire.RoomID) bool
	// IssueToken completes and signs the resume token of a membership with the given join data.
	IssueToken(t resumetoken.Token, data string) []byte
	// Note records an event in her history.
	Note(what history.What, room wire.RoomID, m wire.MemberID, text string)
}

// Init prepares a zero Client, and makes p the handler of its connection.
func (c *Client) Init(p Player) {
	c.SetHandler(p)
	c.Number = peer.NewConnID()
}

func (c *Client) player() Player { return c.Handler().(Player) }

func (c *Client) user() string {
	user, _ := c.player().Identity()
	return user
}

// MaxHead is an upper limit for the header of a member's message to a host.
const MaxHead = 48

// ErrNotMember is the error for a handle that is not of one of the client's rooms.
var ErrNotMember = errors.New("unknown room handle")

// Forward sends a member's message to its room. It fills in the start of head, which identifies the member. The error is
// ErrNotMember, ErrSpectator or link.ErrFull; any other means that the room has no host. Only the reader may call it.
func (c *Client) Forward(h wire.Handle, kind peer.Kind, head, tail []byte) error {
	c.mu.Lock()
	s := c.sessionLocked(h)
	c.mu.Unlock()
	if s == nil {
		return ErrNotMember
	}
	return s.send(kind, head, tail)
}

// send sends a message from the connection's reader to a host. A loop only queues it, and flushes after each batch. It cannot
// rely on whichever reader queued the first message, because that may be an input that waits.
func (c *Client) send(to *link.Link, kind peer.Kind, head, tail []byte) error {
	if !c.OnLoop() {
		return to.Send(kind, head, tail)
	}
	_, err := to.Queue(kind, head, tail)
	c.FlushAfterBatch(to)
	return err
}

// addRequest records a join or resume, so that closing the connection cancels it.
func (c *Client) addRequest(q *Request, limit int) *wire.Error {
	c.mu.Lock()
	defer c.mu.Unlock()
	rooms := 0
	for other := c.requests; other != nil; other = other.next {
		rooms++
	}
	for s := c.sessions; s != nil; s = s.next {
		if s.counted {
			rooms++
		}
	}
	if rooms >= limit {
		return wire.Refuse(wire.CodeTooManyRooms, fmt.Sprintf("a connection may be in at most %d rooms", limit))
	}
	if c.Closing() {
		return errConnGone
	}
	q.next, c.requests = c.requests, q
	return nil
}

func (c *Client) removeRequest(q *Request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.removeRequestLocked(q)
}

// countSession counts a session towards the connection's room limit, in place of its request.
func (c *Client) countSession(s *session, q *Request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s.counted = true
	c.removeRequestLocked(q)
}

func (c *Client) removeRequestLocked(q *Request) {
	for at := &c.requests; *at != nil; at = &(*at).next {
		if *at == q {
			*at = q.next
			return
		}
	}
}

var errConnGone = wire.Refuse(wire.CodeTimeout, "connection closed")

// sessionLocked finds the session with a handle, or nil. There are few.
func (c *Client) sessionLocked(h wire.Handle) *session {
	for s := c.sessions; s != nil; s = s.next {
		if s.route.handle == h {
			return s
		}
	}
	return nil
}

// listSessions returns a copy of the connection's sessions, so that the caller can lock their routes.
func (c *Client) listSessions() (all []*session) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for s := c.sessions; s != nil; s = s.next {
		all = append(all, s)
	}
	return all
}

// Rooms returns the rooms that the client is in or is attaching to. joining reports that it has a Request in flight.
func (c *Client) Rooms() (all []wire.RoomID, joining bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for s := c.sessions; s != nil; s = s.next {
		all = append(all, s.route.room)
	}
	return all, c.requests != nil
}

// RoomCount returns the length of the result of Rooms.
func (c *Client) RoomCount() (n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for s := c.sessions; s != nil; s = s.next {
		n++
	}
	return n
}

// Membership describes a client's membership in a room. Its fields are those of gateway.ClientRoom.
type Membership struct {
	Room     wire.RoomID
	Member   wire.MemberID
	Host     string
	Attached bool
}

// Memberships describes the client's memberships.
func (c *Client) Memberships() (all []Membership) {
	for _, s := range c.listSessions() { // a copy, because route.mu is locked before Client.mu
		r := s.route
		r.mu.RLock()
		if s.state != joining && s.state != ended {
			d := Membership{Room: r.room, Member: s.member, Attached: s.state == live}
			if r.host != nil {
				d.Host = r.host.node.Name()
			}
			all = append(all, d)
		}
		r.mu.RUnlock()
	}
	return all
}

// RoomsOf lists the connection's rooms of a kind, including those that it is resuming.
func (c *Client) RoomsOf(kind string) (all []wire.RoomID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for s := c.sessions; s != nil; s = s.next {
		if s.route.room.Kind() == kind && len(all) < directory.MaxNotRooms/2 {
			all = append(all, s.route.room)
		}
	}
	for q := c.requests; q != nil; q = q.next {
		if q.resumes.Kind() == kind && len(all) < directory.MaxNotRooms/2 {
			all = append(all, q.resumes)
		}
	}
	return all
}

// addSession records a session that has its route.
func (c *Client) addSession(s *session) *wire.Error {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.Closing():
		return errConnGone
	case c.sessionLocked(s.route.handle) != nil:
		return wire.Refuse(wire.CodeAlreadyMember, "this connection is already in that room")
	}
	s.next, c.sessions = c.sessions, s
	return nil
}

func (c *Client) removeSession(s *session) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for at := &c.sessions; *at != nil; at = &(*at).next {
		if *at == s {
			*at, s.next = s.next, nil
			return
		}
	}
}

// Detach ends the requests and sessions of a client whose connection is closing. The rooms see its members as disconnected.
// No more can be added, because addRequest and addSession check the connection while they hold mu.
func (c *Client) Detach() {
	c.mu.Lock()
	s, q := c.sessions, c.requests
	c.sessions, c.requests = nil, nil
	c.mu.Unlock()
	for ; q != nil; q = q.next {
		q.cancel()
	}
	for ; s != nil; s = s.next {
		s.route.leave(s)
	}
}
