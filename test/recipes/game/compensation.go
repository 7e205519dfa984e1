package game

import (
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

func WalletKind() rooms.Kind {
	return rooms.Kind{Name: "wallet", PerUser: true,
		New:    func() rooms.Handler { return &wallet{} },
		Routes: []rooms.Route{rooms.OnJoin((*wallet).join)}}
}

type Wallet struct {
	Gold        int
	Since       time.Time `share:"-"` // zero in wallets that are older than this field
	Compensated []string  // the names of the compensations that it has received
}

type wallet struct {
	rooms.Base
	state Wallet
}

func (w *wallet) State() any         { return &w.state }
func (w *wallet) Shared() rooms.View { return &w.state }

type compensation struct {
	name  string    // never change or reuse it
	fixed time.Time // players who came later get nothing
	gold  int
}

var compensations = []compensation{
	{"missing quest rewards", time.Date(2027, 1, 2, 16, 0, 0, 0, time.UTC), 500},
}

func (w *wallet) Start(r rooms.Room, s rooms.Start) {
	if s.Why == rooms.Created {
		w.state.Since = r.Now()
	}
}

func (w *wallet) join(rooms.Room, rooms.Member, struct{}) error {
	for _, c := range compensations {
		if w.state.Since.Before(c.fixed) && !slices.Contains(w.state.Compensated, c.name) {
			w.state.Gold += c.gold
			w.state.Compensated = append(w.state.Compensated, c.name)
		}
	}
	return nil
}
