package rooms_test

import (
	"fmt"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/roomtest"
)

// Auction is the state of a sealed-bid auction.
type Auction struct {
	Bidders int            // visible to all members
	Bids    rooms.Own[int] // each member sees only its own bid
}

type auction struct {
	rooms.Base
	state Auction
}

func (a *auction) State() any         { return &a.state }
func (a *auction) Shared() rooms.View { return &a.state }

type Bid struct{ Gold int }

func (a *auction) bid(_ rooms.Room, m rooms.Member, in Bid) error {
	a.state.Bids[m.ID()] = in.Gold
	a.state.Bidders = len(a.state.Bids)
	return nil
}

// The handler only changes its state. The room sends each member the part that
// it may see, and restores the state after a crash.
func ExampleSharer() {
	rt := roomtest.New(t, rooms.Kind{
		Name:   "auction",
		New:    func() rooms.Handler { return &auction{state: Auction{Bids: rooms.Own[int]{}}} },
		Routes: []rooms.Route{rooms.OnInput((*auction).bid)},
	})
	ann, bob := rt.Join("ann", nil), rt.Join("bob", nil)
	ann.Input(Bid{30})
	bob.Input(Bid{45})
	rt.Checkpoint()
	rt.Crash()

	var view Auction
	ann.Sees(&view)
	fmt.Println("bidders:", view.Bidders)
	fmt.Printf("ann sees her own bid as %d and bob's as %d\n", view.Bids[ann.ID()], view.Bids[bob.ID()])
	// Output:
	// bidders: 2
	// ann sees her own bid as 30 and bob's as 0
}
