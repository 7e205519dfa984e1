package directory

import (
	"context"
	"encoding/binary"
	"hash/crc32"
	"slices"

	"github.com/limpet-games/limpet/wire"
)

// This file keeps matchmaking from giving a second seat to a player who has one. For a player whom it has not seen
// before, that takes no call.

// lockMember waits until no other attempt of a member's join is being served. Unless ctx ends first, it returns true, and
// the caller must call unlockMember.
func (k *openKey) lockMember(ctx context.Context, m wire.MemberID) bool {
	for {
		k.mu.Lock()
		other := k.joining[m]
		if other == nil {
			k.joining[m] = make(chan struct{})
		}
		k.mu.Unlock()
		if other == nil {
			return true
		}
		if !await(ctx, other) {
			return false
		}
	}
}

func (k *openKey) unlockMember(m wire.MemberID) {
	k.mu.Lock()
	defer k.mu.Unlock()
	close(k.joining[m])
	delete(k.joining, m)
}

// findEarlier returns the room to which another attempt of the request was sent, if that has a seat for the member. It
// returns an error if the room cannot be asked yet.
func (x *matchmaker) findEarlier(ctx context.Context, req *Request) (at Location, found bool, err error) {
	to, ok := x.s.sent.ofMember(req.Member)
	if !ok || slices.Contains(req.NotRooms, to.room) {
		return Location{}, false, nil
	}
	at, err = x.s.locate(ctx, Request{Room: to.room, Mode: wire.ModeJoin}, 0)
	if err != nil {
		if code := wire.CodeOf(err).Code; code == wire.CodeUnavailable || code == wire.CodeTimeout {
			return Location{}, false, err
		}
		return Location{}, false, nil // the room has ended, or cannot run
	}
	reply, n, err := x.s.reserve(ctx, at.Node, req.reservation(to.room))
	switch {
	case err != nil, reply.Refused == wire.CodeTimeout, reply.Refused == wire.CodeBusy:
		return Location{}, false, wire.Refuse(wire.CodeUnavailable, "the room that was chosen for the player does not respond")
	case reply.Refused != 0, n.ID == req.Not: // a gateway that cannot reach the host needs another room
		return Location{}, false, nil
	}
	return reply.Room.at(n), true, nil
}

// errMayHaveSeat is the response to a request with Reclaim whose caller should use Resolver.FindSeats.
var errMayHaveSeat = wire.Refuse(wire.CodeAlreadyMember, "the user may have a seat already")

// MayHaveSeat reports whether e says that the user of a request with Reclaim is likely to have a seat in a room that
// qualifies. [Resolver.FindSeats] finds it.
func (r *Request) MayHaveSeat(e *wire.Error) bool { return r.Reclaim && e.Code == errMayHaveSeat.Code }

// mayHaveSeat reports whether the request's user is likely to have a seat. It asks the hosts that list the user as away,
// and the one to which it has sent the user last, which may not have noticed yet that the connection is dead.
func (x *matchmaker) mayHaveSeat(ctx context.Context, k *openKey, req *Request) bool {
	x.keepFresh(ctx, k)
	hosts := k.hostsAwaiting(req.User)
	if last, ok := x.s.sent.ofUser(req.User, k.kind, &req.Filter); ok && !slices.Contains(hosts, last.node) {
		hosts = append(hosts, last.node)
	}
	return slices.ContainsFunc(hosts, func(host NodeID) bool { return x.mayHaveSeatAt(ctx, host, req) })
}

func (x *matchmaker) mayHaveSeatAt(ctx context.Context, host NodeID, req *Request) bool {
	n := x.s.cfg.Members.View().Node(host)
	if n == nil { // its rooms may be anywhere
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()
	q := SeatQuery{Kind: req.Room.Kind(), Filter: req.Filter, User: req.User, Reclaim: true}
	reply, err := askForSeats(ctx, x.s.cfg.Mesh, x.s, n, &q)
	if err != nil || reply.Moved {
		return true
	}
	for _, s := range reply.Rooms {
		if slices.Contains(req.NotRooms, s.Room) {
			continue
		}
		if s.Rank != rankRelabeled { // the seat is about to leave the list of held ones
			x.s.sent.addUser(req.User, &req.Filter, destination{s.Room, host})
		}
		return true
	}
	return false
}

// hostsAwaiting returns the hosts that may have held a seat for a user at the last refresh.
func (k *openKey) hostsAwaiting(user string) (hosts []NodeID) {
	hash := hashUser(user)
	k.mu.Lock()
	defer k.mu.Unlock()
	for host, users := range k.away {
		if _, listed := slices.BinarySearch(users, hash); listed || len(users) >= maxAwayUsers {
			hosts = append(hosts, host)
		}
	}
	return hosts
}

const (
	maxAwayUsers = 16384 // in one openReply; a list of this length stands for all users
	userHashSize = 4
)

// hashUser is part of the protocol between hosts. A collision costs one call.
func hashUser(user string) uint32 { return crc32.ChecksumIEEE([]byte(user)) }

// awayUsersHere returns openReply.Away.
func (s *Service) awayUsersHere(kind, pool string) (encoded []byte) {
	host, ok := s.cfg.Host.(seatHost)
	if !ok {
		return nil
	}
	var hashes []uint32
	host.AwayUsers(kind, pool, func(user string) bool {
		hashes = append(hashes, hashUser(user))
		return len(hashes) < maxAwayUsers
	})
	slices.Sort(hashes)
	for _, hash := range hashes {
		encoded = binary.BigEndian.AppendUint32(encoded, hash)
	}
	return encoded
}

// setAwayLocked records a host's openReply.Away.
func (k *openKey) setAwayLocked(host NodeID, encoded []byte) {
	if len(encoded) == 0 {
		delete(k.away, host)
		return
	}
	hashes := k.away[host][:0]
	for hash := range slices.Chunk(encoded, userHashSize) {
		hashes = append(hashes, binary.BigEndian.Uint32(hash))
	}
	k.away[host] = hashes
}
