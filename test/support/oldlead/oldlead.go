// Package oldlead lets tests make the leads that releases up to 0.13.0 have stored, and that hosts still finish.
package oldlead

import (
	"errors"

	"github.com/limpet-games/limpet/rooms"
)

// Start starts a transfer as rooms.Lead of 0.13.0 did, and returns the target's name.
func Start(r rooms.Room, to rooms.To, members ...rooms.Member) (string, error) {
	l, ok := r.(interface {
		StartLead(rooms.To, []rooms.Member) (string, error)
	})
	if !ok {
		return "", errors.New("this Room cannot lead")
	}
	return l.StartLead(to, members)
}
