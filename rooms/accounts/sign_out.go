package accounts

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/limpet-games/limpet/internal/ops/signin"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/host"
)

// guestLookupTimeout limits the wait of a guest who signs out, which must also work without the store.
const guestLookupTimeout = 2 * time.Second

// signOut returns the caller to the player that her device has set aside, or makes her a new guest. A player without a
// login is never left behind: she is set aside in turn, or stays if there is no other.
func signOut(q *request) (any, error) {
	everywhere := q.URL.Query().Has("everywhere")
	switch {
	case hasBearer(q.Request):
		return nil, errSignedOut
	case q.caller.User == "":
		return q.signOutAgain(everywhere)
	case !q.caller.IsSession() && !q.guestHasLogin():
		return outcome{Guest: q.caller.Rotate()}, nil
	}
	var end signin.EndSessions
	if !everywhere {
		end.Key = q.caller.Key()
	}
	var a signin.Account
	if err := host.Call(q.Request, signin.Room(q.caller.User), end, &a); err != nil && !errors.Is(err, rooms.ErrNoRoom) {
		return nil, err
	}
	if !a.HasLogin() {
		return outcome{Guest: q.caller.Rotate()}, nil
	}
	// If the mark fails, gateways still accept her token, so she can repeat the request.
	return outcome{Guest: q.caller.Next()}, q.host.Mark(q.Context(), q.caller.User)
}

// guestHasLogin reports whether the caller is known to have signed in, although she has never received her session.
func (q *request) guestHasLogin() bool {
	ctx, cancel := context.WithTimeout(q.Context(), guestLookupTimeout)
	defer cancel()
	a, err := q.host.Account(ctx, q.caller.User)
	return err == nil && a.HasLogin()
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
		return nil, &failure{http.StatusBadRequest, "The provider's name is invalid."}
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
