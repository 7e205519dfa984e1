package engine

import (
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/recent"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms/internal/kind/compat"
	"github.com/limpet-games/limpet/rooms/internal/mail"
	"github.com/limpet-games/limpet/rooms/internal/manage/copies"
)

// maxAuthors limits messageState.authors. Forgetting one costs only an encoding.
const maxAuthors = 8

// copyForAuthors tells the keeper of copies which other builds are about to change the room through a packet.
func (r *room) copyForAuthors(p *mail.Packet) {
	for i := range p.Messages {
		r.copyFor(p.Messages[i].Author)
	}
	for i := range p.Outcomes {
		r.copyFor(p.Outcomes[i].Author)
	}
}

func (r *room) copyFor(author compat.ID) {
	if author == r.host.builds.ID() || author == compat.Unknown || !r.durable() {
		return
	}
	if _, _, ended := r.actor.Ended(); ended || r.failed() != nil {
		return
	}
	if r.messages == nil {
		r.messages = new(messageState)
	}
	reach := copies.Reach{Room: r.id, Author: author, PerUser: r.kind.PerUser}
	if slices.Contains(r.messages.authors, author) {
		r.host.Copies.BeforeMessage(reach)
		return
	}
	r.messages.authors = recent.Append(r.messages.authors, author, maxAuthors)
	r.host.Copies.BeforeFirstMessage(reach, r.copy)
}

// copy returns the room as it is now. Only its loop may call copy.
func (r *room) copy() (api.StoredCopy, error) {
	if err := r.failed(); err != nil {
		return api.StoredCopy{}, err
	}
	body, version, err := r.actor.EncodeCopy()
	if err != nil {
		return api.StoredCopy{}, err
	}
	return copies.Encode(r.claim, version, r.host.clock.At(time.Now()), body)
}
