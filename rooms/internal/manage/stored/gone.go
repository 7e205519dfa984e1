package stored

import (
	"context"
	"errors"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/journal"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/rooms/internal/mail/courier"
	"github.com/limpet-games/limpet/rooms/internal/manage/copies"
	"github.com/limpet-games/limpet/rooms/internal/save/batch"
	"github.com/limpet-games/limpet/rooms/internal/save/envelope"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// An archived room may return with its unfinished work. This file keeps other rooms from forgetting their part of it
// meanwhile.

// maxGoneChecks limits the returned packets that wait for a GoneCheck, and those being checked. Further ones are
// dropped, and their rooms retry.
const maxGoneChecks = 4096

// GoneCheck delivers the packets that return because their peer is gone, once the store has shown that no archive of
// that peer has a part in the exchange.
type GoneCheck struct {
	claims   Claims
	copies   *copies.Keeper
	archived archiveLists
	deliver  func(*mail.Packet)
	packets  chan *mail.Packet
}

// NewGoneCheck returns a GoneCheck, which calls deliver concurrently while Run runs.
func (s *Rooms) NewGoneCheck(deliver func(*mail.Packet)) *GoneCheck {
	return &GoneCheck{
		claims: s.cfg.Claims, copies: s.cfg.Copies, archived: s.archived, deliver: deliver,
		packets: make(chan *mail.Packet, maxGoneChecks),
	}
}

// Submit queues a packet, and does not block.
func (g *GoneCheck) Submit(p *mail.Packet) courier.Delivery {
	select {
	case g.packets <- p:
		return courier.Delivered
	default:
		return courier.Full
	}
}

// Run checks packets until ctx is done.
func (g *GoneCheck) Run(ctx context.Context) error {
	var checks errgroup.Group
	checks.SetLimit(maxGoneChecks)
	for {
		select {
		case <-ctx.Done():
			return checks.Wait()
		case p := <-g.packets:
			checks.Go(func() error {
				ctx, cancel := context.WithTimeout(ctx, batch.Timeout)
				defer cancel()
				g.deliver(g.check(ctx, p))
				return nil
			})
		}
	}
}

// check returns p, or the packet that takes its place.
func (g *GoneCheck) check(ctx context.Context, p *mail.Packet) *mail.Packet {
	peer, retry := p.To, p.Return(mail.Unreachable, "the room is being archived or unarchived, or the store is unreachable")
	if snapshot.IsAside(peer.Room) || !p.Is(mail.Ack) && p.Attempt.Last == 0 {
		return p
	}
	if err := g.copies.KeepOutcomes(ctx, p); err != nil { // before the room is read, which may be returning
		return retry
	}
	// A batch is for a name. Other incarnations may have had it since the archive's, if only during an unarchiving.
	incarnations := []wire.Incarnation{peer.Incarnation}
	if !p.Is(mail.Ack) {
		l, ok := g.load(ctx, peer.Room)
		archived, err := g.archived.incarnationsOf(ctx, peer.Room)
		if !ok || err != nil {
			return retry
		}
		incarnations = slices.DeleteFunc(append(archived, l.Claim.Incarnation), func(i wire.Incarnation) bool { return i == 0 })
	}
	for _, i := range incarnations {
		archive, ok := g.load(ctx, snapshot.AsideName(peer.Room, i))
		if !ok {
			return retry
		}
		if o, is := snapshot.ReadOrigin(archive.Note); is && !archive.Closed && o.Room == peer.Room && (p.Is(mail.Ack) || hasAccepted(archive, p)) {
			return p.Return(mail.Archived, "it is archived with unfinished messages: unarchive or close "+string(archive.Claim.Room))
		}
	}
	if len(incarnations) == 0 {
		return p
	}
	// An archive is removed after its room has returned, so the room must be read last.
	if l, ok := g.load(ctx, peer.Room); !ok || !l.Closed && slices.Contains(incarnations, l.Claim.Incarnation) {
		return retry
	}
	return p
}

// load returns a room's record, which is zero if there is none. Its data may be unreadable.
func (g *GoneCheck) load(ctx context.Context, id wire.RoomID) (l snapshot.LoadResult, ok bool) {
	l, err := g.claims.Load(ctx, id)
	return l, err == nil && (l.Claim.Epoch > 0 || errors.Is(l.Err, snapshot.ErrNoRoom))
}

// hasAccepted reports whether an archived room has accepted a message that the sender of a returned batch still waits
// for. An archive that this build cannot read holds up nobody.
func hasAccepted(archive snapshot.LoadResult, p *mail.Packet) bool {
	c, err := envelope.Open(p.To.Room.Kind(), archive.Data, archive.Journal)
	if err == nil && c.Body != nil && checkpoint.LastAccepted(c.Body, p.From) >= max(p.Last, 1) {
		return true
	}
	return slices.ContainsFunc(archive.Journal.Entries, func(entry []byte) bool {
		e, err := journal.Decode(0, entry)
		return err == nil && e.Message != nil && e.Message.Kind == mail.Received && e.Message.Peer == p.From && e.Message.N >= p.Last
	})
}
