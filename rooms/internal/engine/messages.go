package engine

import (
	"context"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/rooms/internal/actor"
	"github.com/limpet-games/limpet/rooms/internal/engine/claimer"
	"github.com/limpet-games/limpet/rooms/internal/engine/exchange"
	"github.com/limpet-games/limpet/rooms/internal/engine/mailbox"
	"github.com/limpet-games/limpet/rooms/internal/engine/storehealth"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/rooms/internal/mail/courier"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// This file connects rooms to the courier, for their messages to each other. Package mail has the protocol.

// courierHost implements courier.Host.
type courierHost struct {
	cfg    *Config
	table  *roomTable
	claims *claimer.Claimer
	health *storehealth.Monitor
}

func (h courierHost) Deliver(p *mail.Packet) courier.Delivery {
	if p.Returned == mail.Gone && h.table.find(p.Destination()) != nil {
		return h.cfg.hooks.PeerGone(p)
	}
	return deliverPacket(h.table, p)
}

// Deliver passes a packet to its destination, if that is live here.
func (h *Host) Deliver(p *mail.Packet) courier.Delivery { return deliverPacket(h.table, p) }

func deliverPacket(table *roomTable, p *mail.Packet) courier.Delivery {
	r := table.find(p.Destination())
	if r == nil {
		return courier.NotHere
	}
	result, wake := r.box.PutPacket(event{kind: evPacket, eventData: &eventData{packet: p}}, p.Size())
	if wake {
		r.box.Wake()
	}
	switch result {
	case mailbox.Queued:
		return courier.Delivered
	case mailbox.Gone:
		return courier.NotHere
	}
	return courier.Full
}

func (h courierHost) Locate(ctx context.Context, q directory.Request) (directory.Location, error) {
	if h.cfg.Locate == nil {
		return directory.Location{}, ErrNoDirectory
	}
	return h.cfg.locateTarget(ctx, q)
}

func (h courierHost) Creates(p *mail.Packet) bool { return h.cfg.createsTarget(p) }

// Absent does not trust a store that may have just rolled back.
func (h courierHost) Absent(ctx context.Context, id wire.RoomID) bool {
	if snapshot.IsAside(id) {
		return true
	}
	l, err := h.claims.LoadLatest(ctx, id)
	return err == nil && (l.Closed || l.Claim.Incarnation == 0) && h.health.Trusts(id)
}

// handlePacket passes a packet to the room, unless its tombstone is in flight. The next room of its name may then exist
// already, and a response from this one would tell that room's peers that it has ended.
func (r *room) handlePacket(now time.Time, p *mail.Packet) error {
	if r.Closes() {
		returnPacket(r.host.courier, p)
	} else if withhold, again := exchange.Withhold(r.view(), p); again != nil {
		r.host.cfg.hooks.PeerGone(again) // if its queue is full, the room's next acknowledgment returns too
	} else if !withhold {
		for i := range p.Messages {
			r.beforeMessage(p.Messages[i].Author)
		}
		for i := range p.Outcomes {
			r.beforeMessage(p.Outcomes[i].Author)
		}
		r.actor.Finish(now, actor.Received{Packet: p})
	}
	if err := r.actor.Failure(); err != nil && r.actor.Calls().InAction() {
		return &failedError{err: err, packet: p}
	}
	return nil
}

// returnPacket tells the origin of a packet that the instance which has got it will not handle it.
func returnPacket(by *courier.Courier, p *mail.Packet) {
	if p.Returned == 0 {
		by.Send(p.Return(mail.Moved, ""))
	}
}

// lingers reports whether a closed room may stay for long, because it waits for other rooms or its spectators.
func (r *room) lingers() bool {
	return r.actor.Needs().Lingers || r.messages.Overdue(r.view())
}
