package game

import (
	"slices"
	"time"

	"github.com/limpet-games/limpet/rooms"
)

// A profile's ledger has its last transactions, oldest first. The console shows it on the player's page, so an operator
// can answer "where did my shells go?". Each balance is the previous one plus the amount, and the last is the inventory.

const maxTransactions = 20 // in a ledger

// Transaction is a change of the inventory.
type Transaction struct {
	Time    time.Time
	Cause   Cause
	With    string // the ID of the other party's room, or ""
	Amount  Amount
	Balance Items // afterwards
}

// Amount is what a player has gained. A loss is negative.
type Amount struct {
	Shells int64 `json:"shells"`
	Pearls int64 `json:"pearls"`
}

// Cause tells an operator why an inventory has changed.
type Cause string

const (
	causeWelcome  Cause = "welcome gift"
	causeFound    Cause = "found"
	causeOffered  Cause = "made an offer"
	causeReturned Cause = "offer came back"
	causeSold     Cause = "offer was accepted"
	causeBought   Cause = "accepted an offer"
	causeOutside  Cause = "set outside the game" // by an operator, or by a build without a ledger
)

// transact is the only function that changes the inventory. The caller has checked that the player has what she loses.
func (p *profile) transact(r rooms.Room, cause Cause, with string, gain, loss Items) {
	p.state.Items.add(gain)
	p.state.Items.remove(loss)
	p.record(r, cause, with)
}

// record adds the difference between the inventory and the last balance to the ledger, if there is one.
func (p *profile) record(r rooms.Room, cause Cause, with string) {
	s := &p.state
	var last Transaction
	if len(s.Ledger) > 0 {
		last = s.Ledger[len(s.Ledger)-1]
	}
	if s.Items == last.Balance {
		return
	}
	t := Transaction{r.Now(), cause, with, Amount{
		Shells: int64(s.Items.Shells) - int64(last.Balance.Shells),
		Pearls: int64(s.Items.Pearls) - int64(last.Balance.Pearls),
	}, s.Items}
	// A run of finds is one transaction, or a minute of gathering would push out every trade.
	if cause == causeFound && last.Cause == causeFound && last.With == with {
		t.Amount.Shells += last.Amount.Shells
		t.Amount.Pearls += last.Amount.Pearls
		s.Ledger[len(s.Ledger)-1] = t
		return
	}
	s.Ledger = append(slices.Delete(s.Ledger, 0, max(0, len(s.Ledger)+1-maxTransactions)), t)
}
