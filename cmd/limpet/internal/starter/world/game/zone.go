package game

import (
	"time"

	"github.com/limpet-games/limpet/rooms"
)

const findsPerZone = 4

// zoneKind returns a zone in which players find the given items. When its rooms are full, matchmaking creates another.
func zoneKind(name, neighbor string, find Items) rooms.Kind {
	return rooms.Kind{
		Name:       name,
		New:        func() rooms.Handler { return &zone{field: newField(), neighbor: neighbor, find: find} },
		MaxMembers: 20,
		KeepFor:    time.Hour, // what matters is in the profiles
		Routes: []rooms.Route{
			rooms.OnAdmit(lookUp, (*zone).join),
			rooms.OnInput((*zone).walk), rooms.OnInput((*zone).travel), rooms.OnInput((*zone).play),
			rooms.OnMessage((*zone).evict), rooms.OnMessage((*zone).rename),
			rooms.OnFailure((*zone).takeBack),
		},
		Tells:     []any{Stranded{}},
		Constants: map[string]any{"size": size, "radius": radius},
	}
}

type (
	// Travel is an input: the player goes to the other zone.
	Travel struct{}
	// Play is an input: the player joins the ranked queue.
	Play struct{}
	// Stranded tells a player why it could not leave the zone.
	Stranded struct {
		Reason string `json:"reason"`
	}
)

type zone struct {
	field
	neighbor string `cbor:"-"`
	find     Items  `cbor:"-"`
}

func (z *zone) Start(r rooms.Room, _ rooms.Start) {
	for len(z.state.Finds) < findsPerZone {
		z.state.Finds = append(z.state.Finds, randomPoint(r))
	}
}

// join receives the card that lookUp has found. A zone has no join data.
func (z *zone) join(r rooms.Room, m rooms.Member, _ struct{}, card Card) error {
	w := z.takeOver(r, m)
	if w == nil {
		at := randomPoint(r)
		w = &Walker{X: at.X, Y: at.Y}
	}
	z.enter(r, m, w, card)
	return nil
}

func (z *zone) Leave(r rooms.Room, m rooms.Member, _ rooms.Reason) {
	delete(z.state.Walkers, m.ID())
	send(r, profileOf(m.User()), Exited{m.ID()})
}

func (z *zone) Tick(r rooms.Room, _ time.Duration) {
	for m := range r.Members {
		w := z.state.Walkers[m.ID()]
		// The message is saved together with the state, so the find is either still here or in flight.
		if find := z.step(w, speed); find != nil && rooms.Send(r, profileOf(m.User()), Give{z.find}) == nil {
			*find = randomPoint(r)
			w.Score++
		}
	}
}

// takeBack takes back a find that has not reached its profile. Every message that carries goods needs such a route, because
// it can fail, as when a rollback leaves no build that reads it.
func (z *zone) takeBack(r rooms.Room, profile string, g Give, err error) {
	r.Log().Warn("a find was not delivered", "to", profile, "items", g.Items, "err", err)
	for m := range r.Members {
		if w := z.state.Walkers[m.ID()]; profileOf(m.User()) == profile && w.Score > 0 {
			w.Score--
		}
	}
}

func (z *zone) travel(r rooms.Room, m rooms.Member, _ Travel) error {
	return rooms.Transfer(r, rooms.To{Kind: z.neighbor, Find: true}, m)
}

func (z *zone) play(r rooms.Room, m rooms.Member, _ Play) error {
	return rooms.Transfer(r, rooms.To{Kind: "ranked", Name: "main"}, m)
}

// TransferDone explains a failed transfer to the player, who is still here.
func (z *zone) TransferDone(r rooms.Room, t rooms.TransferResult) {
	if m := r.Member(t.Members[0]); t.Err != nil && m != nil {
		rooms.Tell(r, m, Stranded{explain(t.Err)})
	}
}
