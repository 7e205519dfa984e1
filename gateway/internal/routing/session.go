package routing

import (
	"encoding/binary"
	"strings"
	"time"

	"github.com/limpet-games/limpet/gateway/internal/resumetoken"
	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/reason"
	"github.com/limpet-games/limpet/wire"
)

// sessionState is the state of a session's attachment to its room:
//
//	joining -> live -> hostLost -> reattaching -> live
//	           live -> behind   -> catchingUp  -> live
//	   any of them  -> ended
//
// Only a live session gets the room's output.
type sessionState uint8

const (
	joining     sessionState = iota // waiting for the response to a join or resume
	live                            // attached
	hostLost                        // the room lost its host or migrated; needs a reattach
	reattaching                     // waiting for the response to that reattach
	behind                          // the client reads too slowly; needs a reattach once it has caught up
	catchingUp                      // waiting for the response to that reattach
	ended
)

// withoutRoom reports whether the session waits for its room.
func (s sessionState) withoutRoom() bool { return s == hostLost || s == reattaching }

// lagging reports whether the room waits for the session's client.
func (s sessionState) lagging() bool { return s == behind || s == catchingUp }

// attachPending reports whether a reattach is in flight.
func (s sessionState) attachPending() bool { return s == reattaching || s == catchingUp }

// toReattach returns the state after the room has left the session's host. A lagging client must still catch up first.
func (s sessionState) toReattach() sessionState {
	if s.lagging() {
		return behind
	}
	return hostLost
}

// session is the membership of one connection in one room.
type session struct {
	// The fields that every input and delivery uses come first.
	route      *route          // static
	member     wire.MemberID   // static
	state      sessionState    // guarded by route.mu
	departed   bool            // see departedEpoch; guarded by route.mu
	probeRound uint8           // the lagWatch's round of its next ping; guarded like at, as is probeAfter
	probeAfter uint8           // frames of output that must precede that ping
	generation wire.Generation // guarded by route.mu
	conn       *Client         // static
	at         wire.Position   // of the last reliable message queued for its socket; guarded by route.mu

	next        *session         // in Client.sessions; guarded by Client.mu, as is counted
	counted     bool             // counts towards the connection's room limit; until then its request does
	invited     bool             // see resumetoken.Token; static
	sent        peer.InputMark   // the client's last input; see noteSent
	index       int32            // in route.live or route.watching; guarded by route.mu, as are the next two
	incarnation wire.Incarnation // of the room
	synced      *clientState     // nil if the room shares no state
	data        string           // the join's; static
}

// pendingJoin is a join or resume that waits for the room's response. It is guarded by route.mu.
type pendingJoin struct {
	session    *session
	ref        uint32 // of the client's frame
	why        peer.Why
	tokenEpoch wire.Epoch       // 0 for a join
	tentative  bool             // see peer.ConfirmResume
	creates    bool             // see peer.Attach
	seat       peer.SeatFlags   // likewise
	settings   peer.Digest      // likewise
	abandoned  bool             // the request timed out, or the connection ended
	answer     chan *wire.Error // capacity 1
	direct     *Request         // set if the request began without a goroutine
	transfer   *peer.Led        // set before a rejection, if the room has transferred the member
	reason     reason.Code      // set before a rejection
	offered    wire.MemberID    // set with reason.HeldSeat
}

// retryTimes paces a session's reattaches.
type retryTimes struct {
	behindAt  time.Time // when it last fell behind
	notBefore time.Time // earliest time of the next attach
}

// ensureRetryLocked returns the session's retryTimes, allocating them if necessary.
func (s *session) ensureRetryLocked() *retryTimes {
	t := s.route.retries[s]
	if t == nil {
		t = new(retryTimes)
		if s.route.retries == nil {
			s.route.retries = map[*session]*retryTimes{}
		}
		s.route.retries[s] = t
	}
	return t
}

// retryTimesLocked returns the session's retryTimes, zero if it has none.
func (s *session) retryTimesLocked() retryTimes {
	if t := s.route.retries[s]; t != nil {
		return *t
	}
	return retryTimes{}
}

func (s *session) who() peer.Who {
	return peer.Who{Handle: s.route.handle, Member: s.member, Generation: s.generation}
}

// attachLocked returns the message that asks the room to attach the session.
func (s *session) attachLocked(why peer.Why) peer.Attach {
	user, claims := s.conn.player().Identity()
	a := peer.Attach{
		Handle: s.route.handle, Member: s.member, Generation: s.generation, Instance: s.conn.Instance,
		Why: why, Incarnation: s.incarnation, At: s.at, Room: s.route.room,
		User: user, Data: []byte(s.data), Claims: claims, State: s.syncedLocked(),
		Conn: s.conn.Number, Sent: s.sent, Silence: s.silenceLocked(why),
	}
	if s.departed {
		a.TokenEpoch = departedEpoch
	}
	return a
}

// send implements Client.Forward.
func (s *session) send(kind peer.Kind, head, tail []byte) error {
	r := s.route
	r.mu.RLock()
	defer r.mu.RUnlock()
	s.noteSent(kind, head)
	if s.state != live || r.host == nil {
		return errNoHost
	}
	if s.spectates() && kind != peer.KindLeave {
		return ErrSpectator
	}
	binary.BigEndian.PutUint32(head, uint32(r.handle))
	binary.BigEndian.PutUint64(head[4:], uint64(s.member))
	binary.BigEndian.PutUint32(head[12:], uint32(s.generation))
	if kind == peer.KindInput {
		return r.sendInputLocked(s.conn, head, tail)
	}
	if kind >= peer.KindRequest && kind != peer.KindAges { // timed inputs and echoes too
		s.conn.AlwaysReadPromptly()
	}
	return s.conn.send(r.host.link, kind, head, tail)
}

// tokenLocked issues a resume token for the session.
func (s *session) tokenLocked() []byte {
	gen := s.generation
	if s.departed {
		gen = departedGeneration
	}
	return s.conn.player().IssueToken(resumetoken.Token{
		Room: s.route.room, Incarnation: s.incarnation, Epoch: s.route.at.Epoch, Member: s.member,
		Generation: gen, Invited: s.invited,
	}, s.data)
}

// noteAttached records that a member has joined, resumed, or been reattached after its room lost its host.
func (s *session) noteAttached(was sessionState, facts wire.Attach, resumed bool) {
	what, text := history.Joined, ""
	host, _, _ := strings.Cut(facts.Host, "#")
	switch {
	case was.withoutRoom():
		what, text = history.Moved, "continued on "+host
	case was != joining:
		return
	case resumed:
		what = history.Resumed
	}
	if facts.How == wire.HowRewound {
		text = "continued on " + host + " from its last checkpoint"
	}
	s.conn.player().Note(what, s.route.room, s.member, text)
}

// noteLeft records the end of a membership.
func (s *session) noteLeft(code wire.Code, text string) {
	what := history.Left
	switch code {
	case wire.CodeLeft:
	case wire.CodeKicked:
		what = history.Kicked
	default:
		text = wire.Refuse(code, text).Error()
	}
	s.conn.player().Note(what, s.route.room, s.member, text)
}
