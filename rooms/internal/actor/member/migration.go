package member

import (
	"fmt"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/env"
	"github.com/limpet-games/limpet/wire"
)

// Pack adds what a live migration transfers of the members and their output, with the newest logBytes of the resume log.
// If unsaved is set, the accompanying checkpoint is not written to the store.
func (r *Roster) Pack(b *checkpoint.Migration, now time.Time, logBytes int, unsaved bool) {
	o := &r.Out
	if o.Feed != nil {
		b.Spectators = o.Feed.Pack(r.env.Clock.RoomTime(now), logBytes-o.log.Bytes()) // Clock.At can be ahead after a replay
	}
	for m := range r.Each {
		if unsaved && m.Durable < m.Applied {
			b.Behind = append(b.Behind, checkpoint.Behind{ID: m.WireID, Durable: m.Durable})
		}
	}
	if r.env.Kind.Durability.Journaled() { // its checkpoint has the rest
		return
	}
	b.Floor, b.Syncs = o.log.Floor()+wire.Seq(o.log.Beyond(logBytes)), o.syncs
	for seq := b.Floor + 1; seq <= o.log.Last(); seq++ {
		b.Log = append(b.Log, o.log.Get(seq))
	}
	for m, since := range r.Away {
		b.Away = append(b.Away, checkpoint.AwayFor{ID: m.WireID, For: int64(r.env.Clock.At(now).Sub(since))})
	}
	for m := range r.Each {
		if len(m.Identity.Claims) > 0 {
			b.Claims = append(b.Claims, checkpoint.Claims{ID: m.WireID, Claims: m.Identity.Claims})
		}
	}
}

// Unpack loads what Pack has added, after the checkpoint from the same moment has been restored.
func (r *Roster) Unpack(b *checkpoint.Migration) error {
	for _, u := range b.Behind {
		if m := r.byID[u.ID]; m != nil {
			m.Durable = min(m.Durable, u.Durable)
		}
	}
	if r.Out.Feed != nil {
		r.Out.Feed.Unpack(b.Spectators)
	}
	if r.env.Origin == env.MovedWithJournal { // the checkpoint had the rest
		return nil
	}
	if seq := r.env.Seq; b.Floor > seq || seq-b.Floor != wire.Seq(len(b.Log)) {
		return fmt.Errorf("resume log of %d messages from %d: want it to end at %d", len(b.Log), b.Floor, seq)
	}
	if err := r.unpackLog(b); err != nil {
		return err
	}
	r.unpackMembers(b)
	return nil
}

func (r *Roster) unpackLog(b *checkpoint.Migration) error {
	r.Out.log.Reset(b.Floor)
	r.Out.syncs = b.Syncs
	for _, e := range b.Log {
		if e.Audience > peer.ToAllBut || e.Named < 0 || e.Named > len(e.Record)/8 {
			return fmt.Errorf("resume log: %d members listed in %d bytes, audience %d", e.Named, len(e.Record), e.Audience)
		}
		r.Out.log.Add(e.Audience, e.Listed(), e.Payload())
	}
	return nil
}

// unpackMembers reconnects the members whose gateways are about to follow the
// migration. The restore marked all members as disconnected; only those that
// were disconnected before the migration stay that way.
func (r *Roster) unpackMembers(b *checkpoint.Migration) {
	dropped := make(map[*Member]bool, len(b.Away))
	for _, a := range b.Away {
		m := r.byID[a.ID]
		if m == nil || !r.away.has(m) {
			continue
		}
		awayFor := time.Duration(max(a.For, 0))
		if !r.OwnsSeat(m) {
			awayFor = min(awayFor, r.env.Kind.Grace)
		}
		r.setAwaySince(m, r.env.Clock.Now.Add(-awayFor))
		dropped[m] = true
	}
	for _, m := range r.order {
		if r.away.has(m) && !dropped[m] {
			r.endAbsence(m)
			m.Bind(Discard{})
		}
	}
	r.restoreClaims(b.Claims)
}
