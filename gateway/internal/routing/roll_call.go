package routing

import (
	"context"
	"encoding/binary"
	"sync"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/cluster/rollcall"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

// After an outage, a room waits for its members and their inputs. This file tells it for whom, and for which.

// maxEndedSessions limits endedSessions. A room waits in vain for a member that has been evicted.
const maxEndedSessions = 4096

// endedSessions remembers the latest sessions whose clients are not expected back.
type endedSessions struct {
	mu     sync.Mutex
	ring   []endedSession // guarded by mu, as is oldest
	oldest int
}

type endedSession struct {
	room       wire.RoomID
	member     wire.MemberID
	generation wire.Generation
	quit       bool // see rollcall.Member
}

// add records a session that ends. Its route is locked.
func (e *endedSessions) add(s *session, quit bool) {
	if s.spectates() || s.displaced() {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	last := endedSession{s.route.room, s.member, s.generation, quit}
	if len(e.ring) < maxEndedSessions {
		e.ring = append(e.ring, last)
		return
	}
	e.ring[e.oldest], e.oldest = last, (e.oldest+1)%maxEndedSessions
}

// report appends the sessions of the given rooms.
func (e *endedSessions) report(to []rollcall.Member, index map[wire.RoomID]int) []rollcall.Member {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, s := range e.ring {
		if i, asked := index[s.room]; asked {
			to = append(to, rollcall.Member{Room: i, ID: s.member, Generation: s.generation, Left: true, Quit: s.quit})
		}
	}
	return to
}

// displaced reports whether this gateway has told the session's client to connect elsewhere. Its room then
// holds its timers, so a client must be unable to cause this. It can cause wire.CloseCutOff; see dismissLocked.
func (s *session) displaced() bool {
	return s.conn.Displaced() || s.route.router.cfg.Draining()
}

// noteSent records the input number in a message to the room, whether or not that arrives. The caller is the connection's
// reader, and holds route.mu for reading.
func (s *session) noteSent(kind peer.Kind, head []byte) {
	const numberAt, endOfSkipAt = 16, 24
	var n wire.Input
	switch kind {
	case peer.KindInput, peer.KindTimedInput, peer.KindRequest, peer.KindTimedRequest, peer.KindLeave:
		n = wire.Input(binary.BigEndian.Uint64(head[numberAt:]))
	case peer.KindSkip:
		n = wire.Input(binary.BigEndian.Uint64(head[endOfSkipAt:]))
	default:
		return
	}
	if !s.sent.After(n) {
		s.sent = peer.MarkInput(n)
	}
}

// lastMessage says when a route got its room's last message. Shared states do not count, because they carry their own time.
type lastMessage struct {
	epoch wire.Epoch
	at    time.Duration // since Config.Start
}

// silenceLocked returns the Silence of the session's peer.Attach.
func (s *session) silenceLocked(why peer.Why) time.Duration {
	last := s.route.lastMessage
	if why != peer.WhyReattach || last.epoch != s.at.Epoch {
		return 0
	}
	return time.Since(s.route.router.start) - last.at
}

// answerRollCall handles a call of rollcall.Kind.
func (t *routeTable) answerRollCall(_ context.Context, from *link.Link, body []byte) ([]byte, error) {
	q, err := rollcall.DecodeRequest(body)
	if err != nil {
		return nil, wire.Refuse(wire.CodeBadRequest, err.Error())
	}
	var members []rollcall.Member
	index := make(map[wire.RoomID]int, len(q.Rooms))
	for i, room := range q.Rooms {
		index[room.ID] = i
		r := t.byRoom(room.ID)
		if r == nil {
			continue
		}
		members = r.reportUnattached(members, i, room.Epoch)
		if room.Restored {
			r.follow(directory.Location{
				Room: room.ID, Node: directory.NodeID(from.Peer()), Addr: q.Addr, Epoch: room.Epoch, Incarnation: room.Incarnation,
			})
		}
	}
	return rollcall.AppendResponse(nil, t.ended.report(members, index)), nil
}

// reportUnattached appends the members that are not attached to the room's instance of the given epoch.
func (r *route) reportUnattached(to []rollcall.Member, index int, epoch wire.Epoch) []rollcall.Member {
	r.mu.RLock()
	defer r.mu.RUnlock()
	for _, s := range r.members {
		unattached := s.state.withoutRoom() || r.at.Epoch < epoch
		if unattached && !s.spectates() {
			to = append(to, rollcall.Member{Room: index, ID: s.member, Generation: s.generation})
		}
	}
	return to
}

// follow binds the route to a later instance of its room. The route's own recovery may be between two attempts, or not have
// begun, and the room would wait for it.
func (r *route) follow(at directory.Location) {
	r.mu.RLock()
	outdated := r.at.Epoch < at.Epoch
	r.mu.RUnlock()
	if outdated {
		r.router.cfg.Directory.Learn(at)                         // or the next join would go to the previous host
		(&recovery{router: r.router, route: r}).bindIfLinked(at) // otherwise that recovery finds the room
	}
}
