package transfer

import (
	"github.com/limpet-games/limpet/rooms/internal/kind/compat"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/rooms/internal/mail"
)

// Payloads returns the game's data in a message of a batch: the message itself, or the data of each member in an offer.
func Payloads(batch *mail.Packet, m *mail.Message) (all []compat.Payload) {
	p := compat.Payload{Room: batch.To.Room, Peer: batch.From.Room, Author: m.Author, Fresh: m.Author == batch.Build}
	if m.OfGame() {
		p.Role, p.Type, p.Data = compat.Message, route.Name(m.Data), m.Data
		return append(all, p)
	}
	o, _ := DecodeOffer(m.Data) // its target rejects an invalid one
	for _, x := range o.Members {
		p.Role, p.Data = compat.Join, x.Data
		all = append(all, p)
	}
	return all
}

// AuthorOf returns the build that has written the data of an offer, which need not be the one that sends it.
func (d *Outgoing) AuthorOf(offer []byte) compat.ID {
	if len(d.groups) == 1 {
		return d.groups[0].Author
	}
	o, _ := DecodeOffer(offer) // an invalid one has no group
	if g := d.group(o.Group); g != nil {
		return g.Author
	}
	return compat.Unknown
}
