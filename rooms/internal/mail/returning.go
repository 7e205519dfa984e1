package mail

import (
	"slices"

	"github.com/limpet-games/limpet/wire"
)

// This file is for rooms that an operator brings back after they have ended.

// Undelivered returns the final outcomes that the box would drop if a sender were gone. stored is false while a crash could
// still undo one.
func (b *Box) Undelivered(to Address) (outcomes []Outcome, stored bool) {
	s := b.in.senders[to]
	if s == nil {
		return nil, true
	}
	final := slices.DeleteFunc(slices.Clone(s.outcomes), func(o Outcome) bool { return o.Code == Deferred })
	return final, s.stored.seq == s.view.seq
}

// Resolve removes the game's messages that have one of the outcomes, and calls found for each.
func (s *Saved) Resolve(outcomes []Outcome, found func(to wire.RoomID, sent Message, o Outcome)) {
	s.restoreAuthors()
	byMessage := map[uint64]Outcome{}
	for _, o := range outcomes {
		byMessage[o.N] = o
	}
	for i := range s.Lanes {
		l := &s.Lanes[i]
		resolve := func(m Message) bool {
			o, has := byMessage[m.N]
			if !has || !m.OfGame() {
				return false
			}
			found(l.Room, m, o)
			return true
		}
		l.Open, l.Pending = slices.DeleteFunc(l.Open, resolve), slices.DeleteFunc(l.Pending, resolve)
	}
}

// Fail gives a deferred message the outcome that it gets when its target closes.
func (s *Saved) Fail(from Address, n uint64) {
	i := slices.IndexFunc(s.Senders, func(e savedSender) bool { return from == Address{e.Room, e.Incarnation} })
	if i < 0 {
		i, s.Senders = len(s.Senders), append(s.Senders, savedSender{Room: from.Room, Incarnation: from.Incarnation})
	}
	s.Last++
	s.Senders[i].Outcomes = append(s.Senders[i].Outcomes, Outcome{Seq: s.Last, N: n, Code: NoRoom})
}
