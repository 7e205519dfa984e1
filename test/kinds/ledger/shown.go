package ledger

import "github.com/limpet-games/limpet/rooms"

// View is what members of a ledger see of it, in each way in which a room can show state. All parts of one state say the
// same: how many inputs were applied. So a client notices if it shows parts of two.
type View struct {
	Total uint64
	Mine  rooms.Own[uint64]
	Team  rooms.Own[*Team]
	Near  rooms.Near[string, Post]
}

// Team is the same for half of the members.
type Team struct{ Total uint64 }

// Post stands somewhere. Members see those around the origin.
type Post struct{ X, Total uint64 }

// At returns where it stands.
func (p Post) At() (x, y float64) { return float64(p.X), 0 }

// Parts returns what each part says of a view that a member sees. One that is missing says 0.
func (v *View) Parts() (parts []uint64) {
	for _, total := range v.Mine {
		parts = append(parts, total)
	}
	for _, t := range v.Team {
		parts = append(parts, t.Total)
	}
	for _, p := range v.Near { // one of the two
		parts = append(parts, p.Total)
	}
	if len(parts) != 3 {
		parts = append(parts, 0)
	}
	return parts
}

// Shown has a kind's ledgers show their members a View.
func Shown(k rooms.Kind) rooms.Kind {
	bare := k.New
	k.New = func() rooms.Handler { return &shown{ledger: bare().(*ledger), members: map[rooms.MemberID]bool{}} }
	return k
}

type shown struct {
	*ledger
	members map[rooms.MemberID]bool `cbor:"-"`
	view    View                    `cbor:"-"`
}

func (s *shown) Start(r rooms.Room, _ rooms.Start) {
	for m := range r.Members {
		s.members[m.ID()] = true
	}
}

func (s *shown) Join(r rooms.Room, m rooms.Member, data []byte) error {
	s.members[m.ID()] = true
	return s.ledger.Join(r, m, data)
}

func (s *shown) Leave(_ rooms.Room, m rooms.Member, _ rooms.Reason) { delete(s.members, m.ID()) }

func (s *shown) Eye(rooms.Member) (x, y, reach float64) { return 0, 0, 10 }

func (s *shown) Shared() rooms.View {
	v, total := &s.view, s.book.Total
	v.Total = total
	v.Near = rooms.Near[string, Post]{"here": {1, total}, "far": {1000, total}}
	v.Mine, v.Team = rooms.Own[uint64]{}, rooms.Own[*Team]{}
	teams := [2]*Team{{total}, {total}}
	for id := range s.members {
		v.Mine[id], v.Team[id] = total, teams[id%2]
	}
	return v
}
