package signin

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/sys/metric"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/ops/access"
	"github.com/limpet-games/limpet/internal/ops/guest"
	"github.com/limpet-games/limpet/wire"
)

const (
	askTimeout = 3 * time.Second
	// maxEarly limits the users that are remembered for having connected before the rules were loaded.
	maxEarly = 1 << 16
	// handoverTime exceeds the time in which a restart in place leaves connections without a Checker.
	handoverTime = 10 * time.Second
)

// ErrEnded means that a token will never be valid again.
var ErrEnded = errors.New("the guest has signed in, or the session has ended")

// Rules is the part of *access.Keeper that a Checker uses.
type Rules interface {
	Unknown() *wire.Error
	Now() time.Time
	Marks(user string) access.Marks
	MarkedSince(revision uint64) (users []string, current uint64, changed <-chan struct{})
}

// Checker decides at a gateway whether guest tokens are still valid. It is safe for concurrent use.
type Checker struct {
	// Set both before any other use.
	Cluster Cluster
	Drop    func(user string) // makes a user's clients, or for "" all guests, connect again

	rules   Rules
	history *history
	view    func() *directory.View
	lookups *prometheus.CounterVec

	mu    sync.Mutex
	early map[string]uint64 // the lowest Token.Checked of each user who has connected before the rules; guarded by mu
}

// NewChecker returns a Checker. Call Run.
func NewChecker(rules Rules, view func() *directory.View, metrics prometheus.Registerer) *Checker {
	c := &Checker{rules: rules, history: newHistory(), view: view, early: map[string]uint64{},
		lookups: metric.Counters(prometheus.CounterOpts{Name: "limpet_gateway_account_lookups_total",
			Help: "Guest tokens that were checked against their account's room, by result."},
			metric.By("result", "valid", "ended", "failed"))}
	metrics.MustRegister(c.lookups)
	return c
}

// Trust reports, without blocking, whether a token is valid for certain, and returns it renewed. Otherwise call Ask.
func (c *Checker) Trust(t guest.Token) (guest.Token, bool) {
	if t.IsSession() && (!t.Signed || t.Checked == 0) { // only a claim, or perhaps in use for the first time
		return t, false
	}
	if c.rules.Unknown() != nil {
		if c.hasAccounts() {
			return t, false
		}
		if c.admitEarly(t) {
			return t, true
		}
	}
	switch m := c.rules.Marks(t.User); {
	case t.Checked < m.Own:
		return t, false
	case t.Checked < m.Floor && !c.history.clears(t, m):
		// A game that has dropped its accounts must still admit new guests.
		return t, len(c.view().Hosts) > 0 && !c.hasAccounts()
	default:
		t.Checked = max(t.Checked, m.Current)
		return t, true
	}
}

// Overtaken reports whether a token's user has been marked since Trust or Ask returned it.
func (c *Checker) Overtaken(t guest.Token) bool { return t.Checked < c.rules.Marks(t.User).Own }

// exits are the routes of package accounts with which a device becomes another player.
var exits = []string{"/auth/account", "/auth/start", "/auth/finish", "/auth/sign-out"}

// IsExit reports whether a banned user may make a request, so that her ban does not lock others out of her device.
func (c *Checker) IsExit(r *http.Request) bool {
	return r.Method == http.MethodPost && slices.Contains(exits, r.URL.EscapedPath()) && c.hasAccounts()
}

func (c *Checker) hasAccounts() bool {
	return slices.ContainsFunc(c.view().Hosts, func(n *directory.Node) bool { return n.Serves(AccountKind) })
}

// admitEarly leaves the check of a token to Run, unless the rules have just arrived. A gateway that knows neither them
// nor a host cannot tell whether the game has accounts.
func (c *Checker) admitEarly(t guest.Token) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.early == nil {
		return false
	}
	if len(c.early) >= maxEarly {
		t = guest.Token{} // stands for everybody
	}
	if checked, ok := c.early[t.User]; !ok || t.Checked < checked {
		c.early[t.User] = t.Checked
	}
	return true
}

// Ask checks a token against its account, and returns it renewed. The first use of a session ends the token that it
// replaces. Errors other than ErrEnded are temporary.
func (c *Checker) Ask(ctx context.Context, t guest.Token) (guest.Token, error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	before := c.rules.Marks(t.User).Current // a session ends before its mark is written, so any later end has a later mark
	a, err := c.Cluster.Account(ctx, t.User)
	if s := a.Session(t.Key()); err == nil && s != nil && s.Pending != nil {
		if err = c.Cluster.Confirm(ctx, t.User, *s); err == nil {
			// That may have marked the user, which would overtake this check.
			before = c.rules.Marks(t.User).Current
			a, err = c.Cluster.Account(ctx, t.User)
		}
	}
	switch {
	case err != nil:
		c.lookups.WithLabelValues("failed").Inc()
		return t, fmt.Errorf("read the account: %w", err)
	case !isValid(t, &a):
		c.lookups.WithLabelValues("ended").Inc()
		return t, ErrEnded
	}
	c.lookups.WithLabelValues("valid").Inc()
	t.Checked = max(t.Checked, before)
	if t.IsSession() {
		t.Checked = max(t.Checked, 1) // also while nobody has ever been marked
		t.NoLogin = len(a.Logins) > 0 && !a.HasLogin()
	}
	return t, nil
}

func isValid(t guest.Token, a *Account) bool {
	switch {
	case len(a.Logins) > 0:
		return a.Admits(t.Key())
	case t.IsSession(): // a restored backup is older than the account, and she has no other way to her rooms
		return t.Signed && !a.Deleted
	}
	return true
}

// Run drops the connections of users as they are marked, until ctx is done.
func (c *Checker) Run(ctx context.Context) error {
	began := time.Now()
	for c.rules.Unknown() != nil {
		if !retry.Sleep(ctx, 50*time.Millisecond) {
			return nil
		}
	}
	c.checkEarly()
	seen := uint64(c.rules.Now().Add(-time.Since(began) - handoverTime).UnixMilli()) // revisions are times
	for {
		users, current, changed := c.rules.MarkedSince(seen)
		c.history.update(c.rules)
		for _, user := range users {
			c.Drop(user)
		}
		seen = current
		select {
		case <-changed:
		case <-ctx.Done():
			return nil
		}
	}
}

func (c *Checker) checkEarly() {
	c.mu.Lock()
	early := c.early
	c.early = nil
	c.mu.Unlock()
	for user, checked := range early {
		m := c.rules.Marks(user)
		mayHideMarked := user == "" && m.Current > 0
		if mayHideMarked || checked < max(m.Own, m.Floor) {
			c.Drop(user)
		}
	}
}
