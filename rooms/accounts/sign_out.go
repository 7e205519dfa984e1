package accounts

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/internal/ops/signin"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/host"
)

// guestLookupTimeout limits the wait of a guest who signs out, which must also work without the store.
const guestLookupTimeout = 2 * time.Second

// signOut returns the caller to the player that her device has set aside, or makes her a new guest. A player without a
// login is never left behind: she is set aside in turn, or stays if there is no other. Her other devices still lose her if
// she signs out everywhere.
func signOut(q *request) (any, error) {
	everywhere := q.URL.Query().Has("everywhere")
	switch {
	case hasBearer(q.Request):
		return nil, errSignedOut
	case q.caller.User == "":
		return q.signOutAgain(everywhere)
	case !q.caller.IsSession() && !q.guestHasSignedIn():
		return outcome{Guest: q.caller.Rotate()}, nil
	}
	end := signin.EndSessions{Key: q.caller.Key()}
	if everywhere {
		end = signin.EndSessions{WithoutLogin: true, Spare: q.caller.Key()}
	}
	var a signin.Account
	if err := host.Call(q.Request, signin.Room(q.caller.User), end, &a); err != nil && !errors.Is(err, rooms.ErrNoRoom) {
		return nil, err
	}
	next := q.caller.Next()
	switch {
	case a.HasLogin():
	case !everywhere:
		return outcome{Guest: q.caller.Rotate()}, nil
	case !a.Admits(q.caller.Key()): // another device was faster
		return nil, errSignedOut
	case len(a.Sessions) > 1:
		return nil, errors.New("the account's host has not ended the other sessions")
	default:
		next = q.caller.Rotate()
	}
	// If the mark fails, gateways still accept her token, so she can repeat the request.
	return outcome{Guest: next}, q.host.Mark(q.Context(), q.caller.User)
}

// guestHasSignedIn reports whether the caller is known to have signed in, although she has never received her session.
func (q *request) guestHasSignedIn() bool {
	ctx, cancel := context.WithTimeout(q.Context(), guestLookupTimeout)
	defer cancel()
	a, err := q.host.Account(ctx, q.caller.User)
	return err == nil && len(a.Logins) > 0
}

// signOutAgain responds to a token that has ended, perhaps by a request whose response was lost. It can end no other
// session, so signing out everywhere succeeds only if none is left.
func (q *request) signOutAgain(everywhere bool) (any, error) {
	ended := q.keys().Parse(q.Header.Get(guestHeader))
	next := outcome{Guest: ended.Next()}
	if !everywhere {
		return next, nil
	}
	if !ended.Signed {
		return nil, errSignedOut
	}
	a, err := q.host.Account(q.Context(), ended.User)
	if err != nil {
		return nil, err
	}
	if len(a.Sessions) > 0 {
		return nil, errSignedOut
	}
	return next, q.host.Mark(q.Context(), ended.User) // the first request may have failed before its mark
}

// removeLogin removes the caller's login at a provider, and responds when another player can take it.
func removeLogin(q *request) (any, error) {
	provider := q.URL.Query().Get("provider")
	switch {
	case !validName.MatchString(provider):
		return nil, errBadProvider
	case q.caller.User == "":
		return nil, errSignedOut
	case !q.caller.IsSession(): // others may hold a guest's secret
		return outcome{}, nil
	}
	var unlinked unlinkedLogin
	err := host.Call(q.Request, signin.Room(q.caller.User), unlinkLogin{q.caller.Key(), provider}, &unlinked)
	if err != nil && !errors.Is(err, rooms.ErrNoRoom) {
		return nil, err
	}
	if unlinked.Room == "" {
		return outcome{}, nil
	}
	err = q.awaitRelease(unlinked.Room)
	if err == nil && !unlinked.HasLogin { // her devices lose the claims of a player who is signed in
		err = q.host.Mark(q.Context(), q.caller.User)
	}
	return outcome{}, err
}

// awaitRelease waits until a login's room no longer names the caller.
func (q *request) awaitRelease(room string) (err error) {
	for range claimBackoff.Attempts(q.Context()) {
		var user string
		if user, err = q.userIn(room); err == nil && user != q.caller.User {
			return nil
		}
	}
	return fmt.Errorf("release a login: %w", errors.Join(err, q.Context().Err()))
}
