package statesync

// Eye is a member's area of interest: a center and a radius. With a reach of 0,
// the member sees nothing.
type Eye struct{ X, Y, Reach float64 }

// Member tracks the private state that one member's client has. The zero value
// has none.
type Member struct {
	ID     uint64
	number uint64 // the comparison whose state it has
	has    []part
	view   budget
}

// part tracks what a member has of one Own or Near.
type part struct {
	entry int32   // Own: the slot of its entry, plus 1
	slots []int32 // Near: the slot for each of the member's row numbers, plus 1
}

// Forget records that the client has lost its state, so that it gets a full one
// next.
func (m *Member) Forget() { m.number = 0 }

// Crowded returns the fault of a Near whose rows have not all fit into the member's last private part, if there is one.
func (m *Member) Crowded() (Fault, bool) { return m.view.exceeded, m.view.exceeded != Fault{} }

// AppendAlone appends a member's private part as of the last comparison: a
// delta, or the full part if the member does not have the previous state. It
// returns b unchanged if there is nothing to send. The private part precedes
// the common part in an update.
//
// The rows of a Near are numbered per member, so the numbers reveal nothing
// about rows that it cannot see.
func (s *Shadow) AppendAlone(b []byte, m *Member, e Eye) []byte {
	if len(s.sights) == 0 || s.number == 1 || m.number == s.number {
		return b
	}
	whole := s.renewed || m.number == 0 || m.number+1 != s.number
	m.number, m.view = s.number, budget{left: MaxView}
	if m.has == nil {
		m.has = make([]part, len(s.sights))
	}
	begin := len(b)
	if whole {
		b = s.plan.alone.describe(append(b, partWhole|partAlone))
		for i, v := range s.sights {
			m.has[i].forget()
			b, _ = v.tell(b, s, m, &m.has[i], e, true)
		}
		return b
	}
	b = append(b, partAlone)
	set := len(b)
	for range s.plan.alone.mask() {
		b = append(b, 0)
	}
	news := false
	for i, v := range s.sights {
		var told bool
		if b, told = v.tell(b, s, m, &m.has[i], e, false); told {
			b[set+i/8] |= 1 << (i % 8)
			news = true
		}
	}
	if !news {
		return b[:begin]
	}
	return b
}

func (p *part) forget() {
	p.entry, p.slots = 0, p.slots[:0]
}

// tell encodes a member's view of one field, and reports whether it has
// changed.
func (v *sightRows) tell(b []byte, s *Shadow, m *Member, p *part, e Eye, whole bool) ([]byte, bool) {
	if v.near {
		if !v.indexed || v.grid.worn() {
			v.grid.build(v.points, v.halves, v.t.sides[s.side].live)
			v.indexed = true
		}
		return v.tellNear(b, s.side, p, e, &m.view, whole)
	}
	had := p.entry
	p.entry = v.slotOf(s.side, m.ID) + 1
	switch slot := int(p.entry) - 1; {
	case slot < 0:
		if had == 0 && !whole {
			return b, false
		}
		return append(b, optionalGone), true
	case p.entry != had:
		return append(append(b, optionalNew), v.whole(s.side, slot)...), true
	case v.done[slot].from == v.done[slot].to:
		return b, false
	case v.rows.of.kind == kindOptional: // clients cannot distinguish an omitted entry from a missing one
		return append(append(b, optionalNew), v.whole(s.side, slot)...), true
	default:
		o := &v.done[slot]
		return append(append(b, optionalChanged), v.buf[o.from:o.to]...), true
	}
}

// tellNear assembles the delta of a member's area of interest from rows that
// are already encoded.
func (v *sightRows) tellNear(b []byte, side int, p *part, e Eye, view *budget, whole bool) ([]byte, bool) {
	for len(v.numbers) < len(v.t.taken) {
		v.numbers = append(v.numbers, 0)
	}
	for len(v.kept) < len(p.slots) {
		v.kept = append(v.kept, false)
	}
	for i, slot := range p.slots {
		if slot != 0 {
			v.numbers[slot-1] = int32(i) + 1
		}
	}
	in := v.around(e, v.numbers, view)
	come := in[:0]
	for _, x := range in {
		if n := v.numbers[x.slot]; n != 0 {
			v.kept[n-1] = true
		} else {
			come = append(come, x)
		}
	}
	h := heads{last: -1, at: -1}
	begin, set := len(b), []byte(nil)
	mask := v.rows.of.mask()
	for i, slot := range p.slots {
		if slot != 0 {
			v.numbers[slot-1] = 0
		}
		if v.kept[i] {
			v.kept[i] = false
			o := &v.done[slot-1]
			if o.from == o.to {
				continue
			}
			changes := v.buf[o.from:o.to]
			if mask > 0 && sameSet(set, changes[:mask]) {
				b = append(h.append(b, i, rowAgain), changes[mask:]...)
				continue
			}
			set = changes[:mask]
			b = append(h.append(b, i, rowChanged), changes...)
			continue
		}
		p.slots[i] = 0
		if len(come) > 0 {
			b = v.come(h.append(b, i, rowNew), side, p, i, come[0].slot)
			come = come[1:]
		} else if slot != 0 {
			b = h.append(b, i, rowGone)
		}
	}
	for _, x := range come {
		p.slots = append(p.slots, 0)
		b = v.come(h.append(b, len(p.slots)-1, rowNew), side, p, len(p.slots)-1, x.slot)
	}
	for len(p.slots) > 0 && p.slots[len(p.slots)-1] == 0 {
		p.slots = p.slots[:len(p.slots)-1]
	}
	if len(b) == begin && !whole {
		return b, false
	}
	return append(b, 0), true
}

// come encodes a row that has entered the area of interest, and assigns it the
// given number.
func (v *sightRows) come(b []byte, side int, p *part, number int, slot int32) []byte {
	p.slots[number] = slot + 1
	return append(b, v.whole(side, int(slot))...)
}
