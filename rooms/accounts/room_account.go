package accounts

import (
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/recent"
	"github.com/limpet-games/limpet/internal/ops/signin"
	"github.com/limpet-games/limpet/rooms"
)

const (
	maxLogins = 16
	// maxSessions applies to each login, so that a portal that signs in at every visit ends no session of another.
	maxSessions = 16
	maxProofs   = 32 // used proofs that an account remembers; the oldest is evicted
)

// accountRoom has a user's logins and sessions. Every login room that names the user is among its Logins, is Linking,
// or has been sent a release, so a deletion finds them all.
type accountRoom struct {
	rooms.Base
	state struct {
		Account signin.Account
		Proofs  []string // the latest that have opened a session
		Marked  bool     // see noteMark
		Removed []string // the rooms of the latest logins that were removed, and not added again
	}
}

// Its commands, besides those of package signin.
type (
	// linkLogin claims a login for the holder of the token with a key, unless another claim is in progress.
	linkLogin struct {
		Created time.Time // of the account
		Key     string
		Login   signin.Login
		From    string `json:",omitempty"` // see claimLogin
	}
	// openSession adds a session for a player who has proved a login that is this user's.
	openSession struct {
		Key, Proof string
		Login      signin.Login
		Pending    *signin.Pending // for nil, see endGuestSession
	}
	// openedSession is its response.
	openedSession struct {
		OthersEnded bool   // the sender must mark the user
		Salt        string `json:",omitempty"` // the command's, or that of the earlier one which it repeats
	}
	// unlinkLogin removes the login at a provider, if there is one, for the holder of the token with a key.
	unlinkLogin struct{ Key, Provider string }
	// unlinkedLogin is its response.
	unlinkedLogin struct {
		Room     string // of the login that was removed last, if any
		HasLogin bool
	}
)

func accountKind() rooms.Kind {
	return rooms.Kind{
		Name: signin.AccountKind, PerUser: true, CreatedBy: rooms.Backend, New: func() rooms.Handler { return &accountRoom{} },
		Routes: []rooms.Route{
			noPlayers,
			rooms.OnCommand((*accountRoom).read), rooms.OnCommand((*accountRoom).link), rooms.OnReply((*accountRoom).claimed),
			rooms.OnCommand((*accountRoom).open), rooms.OnCommand((*accountRoom).end), rooms.OnCommand((*accountRoom).deleted),
			rooms.OnCommand((*accountRoom).marked), rooms.OnCommand((*accountRoom).confirm), rooms.OnCommand((*accountRoom).unlink),
			rooms.OnMessage((*accountRoom).moved), unheeded[releaseLogin](),
		},
	}
}

func (a *accountRoom) State() any { return &a.state }

func (a *accountRoom) Start(r rooms.Room, start rooms.Start) {
	if start.Why == rooms.Created {
		a.state.Account.Created = r.Now().UTC()
	}
}

func (a *accountRoom) read(rooms.Room, signin.ReadAccount) (signin.Account, error) {
	return a.state.Account, nil
}

// loginAt returns the account's login at a provider, or nil.
func (a *accountRoom) loginAt(provider string) *signin.Login {
	for i, l := range a.state.Account.Logins {
		if l.Provider == provider {
			return &a.state.Account.Logins[i]
		}
	}
	return nil
}

func (a *accountRoom) link(r rooms.Room, in linkLogin) (any, error) {
	account, had := &a.state.Account, a.loginAt(in.Login.Provider)
	switch {
	case account.Linking != nil, !account.Created.Equal(in.Created): // the request tries again
		return nil, nil
	case had != nil && had.Subject == in.Login.Subject: // another request was faster, or the login's room was closed
	case !account.Admits(in.Key):
		return nil, rooms.Refuse(signedOutText)
	case had != nil:
		return nil, rooms.Refuse("You are signed in with another login of this provider. Sign out first.")
	case len(account.Logins) >= maxLogins:
		return nil, rooms.Refuse("This account has too many logins.")
	}
	if err := rooms.Send(r, signin.LoginRoom(in.Login.Provider, in.Login.Subject), claimLogin{in.From}); err != nil {
		return nil, err
	}
	account.Linking = &in.Login
	if len(account.Logins) == 0 { // her token must outlast the claim, because she has no other yet
		account.Sessions = []signin.Session{{Key: in.Key, Since: r.Now().UTC()}}
	}
	return nil, nil
}

// claimed ends a claim. If that has failed, the request that waits for it makes another.
func (a *accountRoom) claimed(r rooms.Room, _ string, _ claimLogin, owner string, err error) {
	login := a.state.Account.Linking
	a.state.Account.Linking = nil
	isAnothers := err == nil && owner != r.Name()
	if login == nil || isAnothers {
		return
	}
	// Even after an error, the login's room may name this user.
	a.state.Removed = slices.DeleteFunc(a.state.Removed, func(room string) bool { return room == roomOf(*login) })
	if err == nil {
		a.keep(r, *login)
	}
}

func roomOf(l signin.Login) string { return signin.LoginRoom(l.Provider, l.Subject) }

// unlink ends no session, so the user stays on the device that has asked, even without a login.
func (a *accountRoom) unlink(r rooms.Room, in unlinkLogin) (out unlinkedLogin, err error) {
	account := &a.state.Account
	switch login := a.loginAt(in.Provider); {
	case !account.Admits(in.Key):
		return out, rooms.Refuse(signedOutText)
	case account.Linking != nil: // the claim's reply could bring the login back
		return out, rooms.Refuse("A login is being added to this account. Try again in a moment.")
	case login != nil:
		if err := rooms.Send(r, roomOf(*login), releaseLogin{}); err != nil {
			return out, err
		}
		a.drop(login)
	}
	if n := len(a.state.Removed); n > 0 {
		out.Room = a.state.Removed[n-1]
	}
	out.HasLogin = account.HasLogin()
	return out, nil
}

// moved drops a login that its room has given to another user. Like unlink, it ends no session.
func (a *accountRoom) moved(_ rooms.Room, from string, _ loginMoved) (any, error) {
	logins := a.state.Account.Logins
	if i := slices.IndexFunc(logins, func(l signin.Login) bool { return roomOf(l) == from }); i >= 0 {
		a.drop(&logins[i])
	}
	return nil, nil
}

// drop removes one of the account's logins.
func (a *accountRoom) drop(login *signin.Login) {
	account := &a.state.Account
	a.state.Removed = recent.Append(a.state.Removed, roomOf(*login), maxLogins)
	*login = signin.Login{}
	if account.HasLogin() { // otherwise the blank entry stays
		account.Logins = account.Linked()
	}
}

// keep records a login whose room names this user.
func (a *accountRoom) keep(r rooms.Room, login signin.Login) {
	if had := a.loginAt(login.Provider); had != nil {
		had.Name = login.Name
		return
	}
	login.Since = r.Now().UTC()
	a.state.Account.Logins = append(a.state.Account.Linked(), login)
}

func (a *accountRoom) open(r rooms.Room, in openSession) (out openedSession, err error) {
	account := &a.state.Account
	switch earlier := a.repeatedBy(in); {
	case account.Deleted:
		return out, rooms.Refuse("This account is being deleted. Try again later.")
	case slices.Contains(a.state.Removed, roomOf(in.Login)): // since the request has looked up its user
		return out, rooms.Refuse("This login has just been removed from its player. Sign in again.")
	case earlier != nil:
		return openedSession{Salt: earlier.Salt}, nil
	case slices.Contains(a.state.Proofs, in.Proof):
		return out, rooms.Refuse(expiredText)
	case in.Proof != "":
		a.state.Proofs = recent.Append(a.state.Proofs, in.Proof, maxProofs)
	}
	a.keep(r, in.Login) // the claim's reply may still be on its way
	if in.Pending != nil {
		out.Salt = in.Pending.Salt
	} else {
		out.OthersEnded = a.endGuestSession(r)
	}
	var same []int
	for i, s := range account.Sessions {
		if s.Provider == in.Login.Provider {
			same = append(same, i)
		}
	}
	if len(same) >= maxSessions {
		account.Sessions, out.OthersEnded = slices.Delete(account.Sessions, same[0], same[0]+1), true
	}
	account.Sessions = append(account.Sessions, signin.Session{Key: in.Key, Provider: in.Login.Provider, Since: r.Now().UTC(), Pending: in.Pending})
	return out, nil
}

// repeatedBy returns the request that a command repeats, if its session is still unused. Otherwise it returns nil.
func (a *accountRoom) repeatedBy(in openSession) *signin.Pending {
	if in.Pending == nil {
		return nil
	}
	same := *in.Pending
	for _, s := range a.state.Account.Sessions {
		if s.Pending == nil || s.Provider != in.Login.Provider {
			continue
		}
		same.Salt = s.Pending.Salt // each attempt draws its own
		if same == *s.Pending {
			return s.Pending
		}
	}
	return nil
}

func (a *accountRoom) confirm(_ rooms.Room, in signin.ConfirmSession) (signin.Account, error) {
	if s := a.state.Account.Session(in.Key); s != nil {
		s.Pending = nil
	}
	return a.state.Account, nil
}

func (a *accountRoom) end(_ rooms.Room, in signin.EndSessions) (signin.Account, error) {
	account := &a.state.Account
	ends := func(s signin.Session) bool { return in.Key == "" || s.Key == in.Key }
	switch {
	case account.HasLogin():
	case !in.WithoutLogin, in.Spare != "" && account.Session(in.Spare) == nil:
		return *account, nil
	default:
		ends = func(s signin.Session) bool { return s.Key != in.Spare }
	}
	account.Sessions = slices.DeleteFunc(account.Sessions, ends)
	return *account, nil
}

// deleted frees the logins. A release follows any claim that is on its way, because messages keep their order.
func (a *accountRoom) deleted(r rooms.Room, _ rooms.UserDeleted) (any, error) {
	logins := a.state.Account.Linked()
	if l := a.state.Account.Linking; l != nil {
		logins = append(logins, *l)
	}
	for _, l := range logins {
		if err := rooms.Send(r, signin.LoginRoom(l.Provider, l.Subject), releaseLogin{}); err != nil {
			return nil, err
		}
	}
	a.state.Account, a.state.Removed = signin.Account{Deleted: true}, nil
	return nil, nil
}
