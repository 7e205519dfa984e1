package accounts

import (
	"slices"

	"github.com/limpet-games/limpet/internal/ops/guest"
	"github.com/limpet-games/limpet/internal/ops/signin"
	"github.com/limpet-games/limpet/rooms"
)

// This file replays the commands in an account's journal of 0.12.0.

// endGuestSession ends the guest's secret, for an openSession without Pending, which nobody will confirm. It reports whether
// gateways have yet to be told.
func (a *accountRoom) endGuestSession(r rooms.Room) bool {
	account := &a.state.Account
	account.Sessions = slices.DeleteFunc(account.Sessions, func(s signin.Session) bool { return s.Key == guest.KeyOf(r.Name()) })
	return !a.state.Marked
}

// noteMark says that gateways have been told that the guest's secret has ended.
type noteMark struct{}

func (a *accountRoom) marked(rooms.Room, noteMark) (any, error) {
	a.state.Marked = true
	return nil, nil
}
