package member

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/rooms/internal/actor/checkpoint"
	"github.com/limpet-games/limpet/rooms/internal/actor/stream"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
	"github.com/limpet-games/limpet/wire"
)

// Save adds to a checkpoint what the room knows of members, except for the members themselves; see AppendMembers.
func (r *Roster) Save(b *checkpoint.Body) {
	past, joins := r.past.get(), b.Spare.Joins[:0]
	b.Kicked, b.Departed = past.kicked, past.departed
	for _, m := range r.order {
		if !m.gone && m.Identity.Seat != "" {
			b.Seats = append(b.Seats, checkpoint.Seat{ID: m.WireID, Seat: m.Identity.Seat})
		}
		if !m.gone && m.Identity.JoinData != 0 {
			joins = binary.BigEndian.AppendUint64(joins, uint64(m.WireID))
			joins = binary.BigEndian.AppendUint32(joins, uint32(m.Identity.JoinData))
		}
	}
	b.Spare.Joins, b.Joins = joins, joins
	if r.env.Kind.Durability.Journaled() {
		b.Syncs = r.Out.syncs
	}
	if b.Live != nil {
		r.saveLive(b)
	}
}

// saveLive adds what the next instance of a journaled room needs to resume its members.
func (r *Roster) saveLive(b *checkpoint.Body) {
	l := b.Live
	for _, m := range r.order {
		if !m.gone && m.port != nil {
			l.Connected = append(l.Connected, m.WireID)
			l.Claims = append(l.Claims, m.Identity.Claims)
		}
	}
	if len(l.Connected) == 0 { // empty lists are encoded differently
		l.Connected, l.Claims = nil, nil
	}
	for a := r.away.first; a != nil; a = a.next {
		l.Away = append(l.Away, checkpoint.Away{ID: a.member.WireID, Since: a.since.UnixNano()})
		if claims := a.member.Identity.Claims; len(claims) > 0 { // a replay must see them, and transfer them
			b.Claims = append(b.Claims, checkpoint.Claims{ID: a.member.WireID, Claims: claims})
		}
	}
}

// LogLen returns the number of messages in the resume log.
func (o *Output) LogLen() int { return o.log.Len() }

// SavedLog returns the last n messages of the resume log.
func (o *Output) SavedLog(n int) []checkpoint.Logged {
	log := make([]checkpoint.Logged, n)
	for i := range log {
		e := o.log.Get(o.log.Last() - wire.Seq(n-1-i))
		log[i] = checkpoint.Logged{Aud: e.Audience, Listed: e.Listed(), Payload: e.Payload()}
	}
	return log
}

// AppendMembers appends the members as an array of checkpoint.Member. It avoids
// reflection, because there may be many and the room is blocked meanwhile.
func (r *Roster) AppendMembers(b []byte) []byte {
	b = codec.AppendArray(b, len(r.byID))
	for _, m := range r.order {
		if m.gone {
			continue
		}
		b = codec.AppendArray(b, 8)
		b = codec.AppendUint(b, uint64(m.WireID))
		b = codec.AppendText(b, m.Identity.User)
		b = codec.AppendUint(b, uint64(m.Gen))
		b = codec.AppendUint(b, uint64(m.Proved))
		b = codec.AppendBytes(b, m.Instance[:])
		b = codec.AppendUint(b, uint64(m.Applied))
		b = codec.AppendUint(b, m.Count())
		b = codec.AppendUint(b, uint64(m.Joined))
	}
	return b
}

// Restore loads the members of a checkpoint. They start out disconnected, unless the room was journaling.
func (r *Roster) Restore(b *checkpoint.Body) error {
	r.Out.log.Reset(b.Seq)
	r.Out.AssumeCounted()
	if err := r.restoreMembers(b.Members); err != nil {
		return err
	}
	r.restoreSeats(b.Seats)
	r.restoreJoins(b.Joins)
	if len(b.Kicked)+len(b.Departed) > 0 {
		r.past = &past{kicked: checkpoint.Newest(b.Kicked, maxKicked), departed: checkpoint.Newest(b.Departed, maxDeparted)}
		for i, k := range r.past.kicked {
			r.past.kicked[i].Text = stream.Reason(k.Text)
		}
	}
	if b.Now == 0 { // not journaled: positions in earlier epochs are not kept
		return nil
	}
	r.Out.syncs = b.Syncs
	if n := wire.Seq(len(b.Log)); n > 0 && n <= b.Seq {
		r.Out.log.Reset(b.Seq - n)
		for _, e := range b.Log {
			r.Out.log.Add(e.Aud, e.Listed, e.Payload)
		}
	}
	if b.Live == nil {
		return nil
	}
	return r.restoreLive(b)
}

func (r *Roster) restoreLive(b *checkpoint.Body) error {
	l := b.Live
	for i, id := range l.Connected {
		m := r.byID[id]
		if m == nil || m.port != nil {
			return fmt.Errorf("connected member %d: unknown, or listed twice", id)
		}
		r.endAbsence(m)
		if i < len(l.Claims) && len(l.Claims[i]) > 0 {
			m.Identity = m.Identity.withClaims(l.Claims[i])
		}
		m.Bind(Discard{})
	}
	for _, a := range l.Away {
		m := r.byID[a.ID]
		if m == nil || m.port != nil {
			return fmt.Errorf("dropped member %d: unknown, or connected", a.ID)
		}
		r.setAwaySince(m, time.Unix(0, a.Since))
	}
	r.restoreClaims(b.Claims)
	return nil
}

func (r *Roster) restoreMembers(list []checkpoint.Member) error {
	for _, s := range list {
		switch {
		case s.ID == 0 || s.ID > wire.MaxMemberID || r.byID[s.ID] != nil:
			return fmt.Errorf("member %d: invalid id, or listed twice", s.ID)
		case len(s.User) > wire.MaxUserLen:
			return fmt.Errorf("member %d: name of %d bytes", s.ID, len(s.User))
		case s.Applied > MaxInput || s.Joined > r.env.Seq || s.Gen > 3<<30:
			return fmt.Errorf("member %d: counters out of range", s.ID)
		}
		m := r.New(s.ID, NewIdentity(s.User, nil, ""))
		if err := checkpoint.ReadInstance(&m.Instance, s.Instance); err != nil {
			return fmt.Errorf("member %d: %w", s.ID, err)
		}
		m.Gen, m.Proved = s.Gen, s.Proved
		m.Applied, m.Durable = s.Applied, s.Applied
		m.delta, m.Joined = int64(s.Count), s.Joined
		r.Add(m)
		r.SetAway(m)
	}
	return nil
}

func (r *Roster) restoreSeats(all []checkpoint.Seat) {
	for _, s := range all {
		if m := r.byID[s.ID]; m != nil && len(s.Seat) <= peer.MaxClaims {
			m.Identity = NewIdentity(m.Identity.User, m.Identity.Claims, s.Seat)
		}
	}
}

// savedJoinBytes is the size of a member's ID and its digest.
const savedJoinBytes = 12

func (r *Roster) restoreJoins(b []byte) {
	for join := range slices.Chunk(b, savedJoinBytes) {
		in := wire.NewReader(join)
		id, d := wire.MemberID(in.U64("member")), peer.Digest(in.U32("digest"))
		if m := r.byID[id]; m != nil {
			m.Identity.WithJoinData(d)
		}
	}
}

func (r *Roster) restoreClaims(list []checkpoint.Claims) {
	for _, c := range list {
		if m := r.byID[c.ID]; m != nil {
			m.Identity = m.Identity.withClaims(c.Claims)
		}
	}
}
