package rooms

import (
	"time"

	api "github.com/limpet-games/limpet/rooms"
)

// Matches returns the kind "match", whose two players are away for days, and the driver that reports the host's heap.
func Matches() []api.Kind {
	return append(Alarms(), api.Kind{
		Name: "match", UserSeats: true, MaxMembers: 2,
		New:    func() api.Handler { return &match{Racks: api.Own[string]{}} },
		Routes: []api.Route{api.OnJoin((*match).challenge), api.OnRequest((*match).move)},
	})
}

type match struct {
	api.Base
	Racks api.Own[string]
	Words []string
}

func (g *match) State() any       { return g }
func (g *match) Shared() api.View { return g }

// challenge seats the first player and her opponent.
func (g *match) challenge(r api.Room, m api.Member, _ struct{}) error {
	opponent, err := api.SeatUser(r, "opponent-"+r.Name())
	if err != nil {
		return err
	}
	g.Racks[m.ID()], g.Racks[opponent.ID()] = "limpets", "mussels"
	return api.SetAlarm(r, "turn", r.Now().Add(72*time.Hour))
}

func (g *match) move(r api.Room, m api.Member, _ Move) (int, error) {
	g.Words = append(g.Words, g.Racks[m.ID()])
	return len(g.Words), api.SetAlarm(r, "turn", r.Now().Add(72*time.Hour))
}

func (*match) Timer(r api.Room, _ string) { r.Close("the turn is over") }
