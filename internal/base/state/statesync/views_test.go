package statesync

import (
	"bytes"
	"fmt"
	"testing"

	"pgregory.net/rapid"
)

// tavern is a room in which each member sees something else.
type tavern struct {
	Round int
	Pile  []string
	Hand  Own[[]string]
	Fog   Own[*fog] // one for each team
	Spies Own[map[MemberID][]string]
	Cats  Near[uint8, *cat]
	Mice  Near[string, mouse]
	Deck  []string `share:"-"`
	notes []string
}

type fog struct {
	Seen  map[uint8]string
	Score float64 `share:"1/4"`
}

type cat struct {
	X, Y  float64 `share:"1/2,smooth"`
	Lives int
	Names []string
	mood  string
}

func (c *cat) At() (x, y float64) {
	if c.Lives == 13 {
		panic("unlucky")
	}
	return c.X, c.Y
}

type mouse struct{ X, Y float64 }

func (m mouse) At() (x, y float64) { return m.X, m.Y }

// guest is a member, with what it must have in the end.
type guest struct {
	Member
	eye    Eye
	client Client
	cats   map[uint8]bool
	mice   map[string]bool
	away   bool // it is not served
	fresh  bool // it has not been served after the last comparison but one
}

// sees returns the rows around a guest: those within its reach, and those that it has seen within a tenth more.
func sees[K comparable, V interface{ At() (x, y float64) }](g *guest, had map[K]bool, rows map[K]V) map[K]bool {
	now := map[K]bool{}
	for k, v := range rows {
		x, y := v.At()
		d := (x-g.eye.X)*(x-g.eye.X) + (y-g.eye.Y)*(y-g.eye.Y)
		reach := g.eye.Reach
		if had[k] && !g.fresh {
			reach *= 1.1
		}
		if reach > 0 && d <= reach*reach {
			now[k] = true
		}
	}
	return now
}

func (g *guest) want(s *tavern) map[string]any {
	cats, mice, spied := map[string]any{}, map[string]any{}, any(nil)
	for k := range g.cats {
		c := s.Cats[k]
		cats[fmt.Sprint(k)] = map[string]any{"x": c.X, "y": c.Y, "lives": float64(c.Lives), "names": list(c.Names)}
	}
	for k := range g.mice {
		mice[k] = map[string]any{"x": s.Mice[k].X, "y": s.Mice[k].Y}
	}
	if all, ok := s.Spies[MemberID(g.ID)]; ok {
		to := map[string]any{}
		for id, hand := range all {
			to[fmt.Sprint(id)] = list(hand)
		}
		spied = to
	}
	want := map[string]any{"round": float64(s.Round), "pile": list(s.Pile), "cats": cats, "mice": mice, "spies": spied, "hand": nil, "fog": nil}
	if hand, ok := s.Hand[MemberID(g.ID)]; ok {
		want["hand"] = list(hand)
	}
	if f := s.Fog[MemberID(g.ID)]; f != nil {
		seen := map[string]any{}
		for k, v := range f.Seen {
			seen[fmt.Sprint(k)] = v
		}
		want["fog"] = map[string]any{"seen": seen, "score": f.Score}
	}
	return want
}

func list(texts []string) []any {
	all := []any{}
	for _, x := range texts {
		all = append(all, x)
	}
	return all
}

// play changes something. Each text that a guest alone may see says so.
func (s *tavern) play(t *rapid.T) {
	id := MemberID(1 + pick(t, 4))
	secret := func() string { return fmt.Sprintf("secret-%d-%d", id, pick(t, 9)) }
	switch pick(t, 14) {
	case 0:
		s.Round += pick(t, 100)
	case 1:
		s.Pile = append(s.Pile, fmt.Sprint("card ", pick(t, 9)))
	case 2:
		s.Hand[id] = append(s.Hand[id], secret())
	case 3:
		if h := s.Hand[id]; len(h) > 0 {
			i := pick(t, len(h))
			s.Hand[id] = append(h[:i:i], h[i+1:]...)
		} else {
			delete(s.Hand, id)
		}
	case 4: // 1 and 3 may be a team
		s.Fog[id] = &fog{Seen: map[uint8]string{1: "fog"}}
	case 5:
		if id%2 == 1 {
			s.Fog[id] = s.Fog[4-id]
		} else {
			delete(s.Fog, id)
		}
	case 6:
		if f := s.Fog[id]; f != nil {
			f.Score += 0.25
			f.Seen[uint8(pick(t, 4))] = fmt.Sprint("fog ", pick(t, 4))
		}
	case 7:
		if s.Spies[id] == nil {
			s.Spies[id] = map[MemberID][]string{}
		}
		s.Spies[id][MemberID(pick(t, 3))] = []string{secret(), "x"}[:pick(t, 3)]
	case 8:
		delete(s.Spies, id)
	case 9:
		delete(s.Cats, uint8(pick(t, 20)))
		delete(s.Mice, fmt.Sprint(pick(t, 20)))
	case 10:
		s.Mice[fmt.Sprint(pick(t, 20))] = mouse{float64(pick(t, 40)), float64(pick(t, 40))}
	default:
		k := uint8(pick(t, 20))
		if s.Cats[k] == nil {
			s.Cats[k] = &cat{mood: "secret-0-mood"}
		}
		c := s.Cats[k]
		c.X, c.Y, c.Lives = float64(pick(t, 40)), float64(pick(t, 40)), pick(t, 9)
		c.Names = append(c.Names[:0:0], []string{"a", "b"}[:pick(t, 3)]...)
	}
	s.Deck, s.notes = append(s.Deck, "secret-0-deck"), append(s.notes, "secret-0-note")
}

// TestEachSeesItsOwn: after each comparison that succeeds, each member has exactly what it may see, and nothing else was
// in the bytes.
func TestEachSeesItsOwn(t *testing.T) {
	p := planOf[tavern](t)
	rapid.Check(t, func(t *rapid.T) {
		state := &tavern{
			Hand: Own[[]string]{}, Fog: Own[*fog]{}, Spies: Own[map[MemberID][]string]{},
			Cats: Near[uint8, *cat]{}, Mice: Near[string, mouse]{},
		}
		s := NewShadow(p, nil)
		var guests []*guest
		for range 30 {
			for range pick(t, 8) {
				state.play(t)
			}
			if pick(t, 8) == 0 { // a comparison that fails
				state.Round++
				if s.Compare(nil) == nil || s.Changes() != nil {
					t.Fatal("a comparison of nothing succeeded, or has changes")
				}
			}
			if pick(t, 8) == 0 { // its At panics
				state.Cats[99] = &cat{Lives: 13}
			}
			if err := s.Compare(state); err != nil {
				t.Fatal(err)
			}
			delete(state.Cats, 99) // nobody sees it
			if len(guests) < 4 && pick(t, 3) == 0 {
				guests = append(guests, &guest{Member: Member{ID: uint64(len(guests) + 1)}, fresh: true})
			}
			for _, g := range guests {
				switch pick(t, 12) {
				case 0:
					g.away = !g.away
				case 1:
					g.Forget()
					g.fresh = true
				case 2, 3:
					g.eye = Eye{float64(pick(t, 40)), float64(pick(t, 40)), []float64{0, 10.3, 20.3}[pick(t, 3)]}
				}
				if g.away {
					g.fresh = true
					continue
				}
				g.cats, g.mice = sees(g, g.cats, state.Cats), sees(g, g.mice, state.Mice)
				all := s.Changes()
				if g.fresh {
					all = s.Whole()
				}
				alone := s.AppendAlone(nil, &g.Member, g.eye)
				if again := s.AppendAlone(nil, &g.Member, g.eye); len(again) > 0 {
					t.Fatalf("told twice: %x", again)
				}
				sent := append(alone, all...)
				take(t, &g.client, sent)
				if own := fmt.Sprintf("secret-%d", g.ID); bytes.Count(sent, []byte("secret")) != bytes.Count(sent, []byte(own)) {
					t.Fatalf("member %d is sent others' secrets: %q", g.ID, sent)
				}
				g.fresh = false
				if got, want := fmt.Sprintf("%#v", g.client.Tree()), fmt.Sprintf("%#v", g.want(state)); got != want {
					t.Fatalf("member %d has\n%s, want\n%s", g.ID, got, want)
				}
				filled := &tavern{}
				if err := p.Fill(filled, &g.client, g.ID); err != nil {
					t.Fatal(err)
				}
				if len(filled.Cats) != len(g.cats) || len(filled.Mice) != len(g.mice) ||
					fmt.Sprintf("%#v", g.want(filled)) != fmt.Sprintf("%#v", g.want(state)) {
					t.Fatalf("member %d filled %+v, want %+v", g.ID, filled, g.want(state))
				}
			}
		}
	})
}
