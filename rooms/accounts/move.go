package accounts

import (
	"errors"
	"fmt"
	"slices"

	"github.com/limpet-games/limpet/internal/ops/guest"
	"github.com/limpet-games/limpet/internal/ops/signin"
	"github.com/limpet-games/limpet/rooms"
)

var (
	errNobodyAside = rooms.Refuse("This device has no other player.")
	errNoSuchLogin = rooms.Refuse("This player has no login at that provider.")
)

// moveLogin gives the caller's login at a provider to the player that her device has set aside last, and responds with a
// session of that player. The login's room changes its user in one step. The caller's token stays valid, so she can repeat
// the request.
func moveLogin(q *request) (any, error) {
	provider, from := q.URL.Query().Get("provider"), q.caller
	switch {
	case !validName.MatchString(provider):
		return nil, errBadProvider
	case from.User == "":
		return nil, errSignedOut
	case from.Aside.Len() == 0:
		return nil, errNobodyAside
	case !from.IsSession(): // others may hold a guest's secret
		return nil, errNoSuchLogin
	}
	heir := *q
	heir.caller = from.Aside.First()
	login, err := q.loginToMove(&heir, provider)
	if err != nil {
		return nil, err
	}
	if err := heir.takeLogin(login, from.User); err != nil {
		if ban, ok := errors.AsType[*failure](err); ok {
			return nil, &failure{ban.status, "Your other player cannot take the login: " + ban.text}
		}
		return nil, err
	}
	left, err := q.accountWithout(login)
	if err != nil {
		return nil, err
	}
	if !left.HasLogin() {
		heir.caller.Aside, _ = heir.caller.Aside.With(from) // the heir has left a place
		// Her other devices lose the claims of a player who is signed in.
		if err := q.host.Mark(q.Context(), from.User); err != nil {
			return nil, err
		}
	}
	// She has chosen between these two players.
	return heir.open(heir.caller.User, login, proof{Settles: from.Aside.Len() == 1})
}

// loginToMove returns the caller's login at a provider, or the heir's if an earlier request has moved it. It fails unless
// the heir's token, which the client may have invented, is valid.
func (q *request) loginToMove(heir *request, provider string) (signin.Login, error) {
	theirs, err := heir.linkedAccount()
	if err != nil {
		return signin.Login{}, err
	}
	if heir.caller.User == q.caller.User || !proves(heir.caller, &theirs) {
		return signin.Login{}, errNobodyAside
	}
	own, err := q.linkedAccount()
	if err != nil {
		return signin.Login{}, err
	}
	logins := slices.Concat(own.Linked(), theirs.Linked())
	i := slices.IndexFunc(logins, func(l signin.Login) bool { return l.Provider == provider })
	if i < 0 {
		return signin.Login{}, errNoSuchLogin
	}
	return logins[i], nil
}

// proves reports whether an unsigned token is one of an account's user.
func proves(t guest.Token, a *signin.Account) bool {
	if t.IsSession() {
		return a.Session(t.Key()) != nil
	}
	return a.Admits(t.Key())
}

// takeLogin makes a login the caller's, if it is that of the user from. A banned caller gets none.
func (q *request) takeLogin(login signin.Login, from string) error {
	for range claimBackoff.Attempts(q.Context()) {
		switch user, err := q.userIn(roomOf(login)); {
		case err != nil:
			return err
		case user == q.caller.User:
			return nil
		case user != from:
			return errNoSuchLogin
		}
		if err := q.claim(login, from); err != nil {
			return err
		}
	}
	return fmt.Errorf("move a login: %w", q.Context().Err())
}

// accountWithout returns the caller's account once it has learned that a login has moved.
func (q *request) accountWithout(login signin.Login) (a signin.Account, err error) {
	isMoved := func(l signin.Login) bool { return roomOf(l) == roomOf(login) }
	for range claimBackoff.Attempts(q.Context()) {
		if a, err = q.host.Account(q.Context(), q.caller.User); err == nil && !slices.ContainsFunc(a.Linked(), isMoved) {
			return a, nil
		}
	}
	return a, fmt.Errorf("wait for a login to leave its account: %w", errors.Join(err, q.Context().Err()))
}

// dismiss responds with a token whose set-aside players are no longer offered.
func dismiss(q *request) (any, error) {
	if q.caller.User == "" {
		return nil, errSignedOut
	}
	t := q.caller
	t.Settled = true
	return outcome{Guest: q.keys().Format(t)}, nil
}
