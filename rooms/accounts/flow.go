package accounts

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"

	"golang.org/x/oauth2"

	"github.com/limpet-games/limpet/internal/program/site/guestcookie"
	"github.com/limpet-games/limpet/wire"
)

const maxURL = 1000

// flow is a sign-in at a provider. It travels sealed, as OAuth's state, so no host stores anything for it.
//
//  1. start: the page asks for the provider's URL, and goes there.
//  2. callback: the provider sends the browser back. The host learns the login, and returns to the page with a proof.
//  3. finish: the page presents the proof with the guest token of step 1. Only this step changes anything.
type flow struct {
	Provider        string
	Base, Page      string // the URLs of the server and the page, as the browser knows them
	Hash            string // the page's fragment
	Key             string // of the guest token
	Verifier, Nonce string
	Unplayed        bool // the client says that its guest is new, and has not played
}

// proof says that the holder of a guest token has a login. One with an ID opens only one session.
type proof struct {
	ID, Key string
	Login   Login
	Settles bool // the new session gets guest.Token.Settled
}

// redirectURL differs for each provider, so that none can pass for another.
func (f *flow) redirectURL() string { return f.Base + "auth/callback/" + f.Provider }

// cookie marks the browser that has started the flow. Each tab's flow has its own.
func (f *flow) cookie() *http.Cookie {
	c := guestcookie.New(parseURL(f.Base), f.Verifier, sealLife)
	c.Value = "1"
	return c
}

// parseURL returns nil unless s is an absolute HTTP URL without a user or a fragment.
func parseURL(s string) *url.URL {
	u, err := url.Parse(s)
	if err != nil || len(s) > maxURL || strings.ContainsAny(s, `#\`) {
		return nil
	}
	isHTTP := u.Scheme == "https" || u.Scheme == "http"
	if !isHTTP || u.Host == "" || u.User != nil {
		return nil
	}
	u.Path = cmp.Or(u.Path, "/")
	return u
}

func sameOrigin(a, b *url.URL) bool { return a.Scheme == b.Scheme && strings.EqualFold(a.Host, b.Host) }

// checkURLs returns an error unless a flow stays on this server and its pages. It reports whether the page has the
// server's origin, and so can have its cookies.
func (h *handler) checkURLs(r *http.Request, f *flow) (own bool, err error) {
	base, page := parseURL(f.Base), parseURL(f.Page)
	if base == nil || page == nil || base.RawQuery != "" {
		return false, &failure{http.StatusBadRequest, "The page's address is invalid or too long."}
	}
	listsBase := slices.ContainsFunc(h.pages, func(p *url.URL) bool { return sameOrigin(p, base) })
	if !strings.EqualFold(base.Host, r.Host) && !listsBase && !isDevelopment(base) {
		return false, &failure{http.StatusBadRequest, fmt.Sprintf("The proxy must pass the Host header on, or accounts.Config.Pages must list %s.", base)}
	}
	listsPage := slices.ContainsFunc(h.pages, func(p *url.URL) bool { return sameOrigin(p, page) && p.EscapedPath() == page.EscapedPath() })
	if own = sameOrigin(base, page); !own && !listsPage && !isDevelopment(page) {
		return false, &failure{http.StatusBadRequest, "Signing in is not possible on this page, because accounts.Config.Pages does not list it."}
	}
	return own, nil
}

func (h *handler) start(q *request) (any, error) {
	var in struct {
		Provider, Base, Page string
		Unplayed             bool
	}
	if err := q.decode(&in); err != nil {
		return nil, err
	}
	if q.caller.User == "" {
		return nil, errSignedOut
	}
	p := h.providers[in.Provider]
	if p == nil {
		return nil, &failure{http.StatusBadRequest, fmt.Sprintf("This server has no provider %.40q, or lacks its client ID.", in.Provider)}
	}
	f := &flow{Provider: in.Provider, Base: in.Base, Key: q.caller.Key(), Verifier: oauth2.GenerateVerifier(), Nonce: rand.Text(), Unplayed: in.Unplayed}
	if f.Page, f.Hash, _ = strings.Cut(in.Page, "#"); len(f.Hash) > maxURL {
		f.Hash = ""
	}
	own, err := h.checkURLs(q.Request, f)
	if err != nil {
		return nil, err
	}
	state, err := q.seal("state", f)
	if err != nil {
		return nil, err
	}
	to, err := p.authorize(q.Context(), f, state)
	if own && err == nil {
		http.SetCookie(q.w, f.cookie())
	}
	return map[string]string{"url": to}, err
}

func (h *handler) callback(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Referrer-Policy", "no-referrer")
	back := "../../"
	failed := serve(w, r, func(q *request) error {
		var f flow
		stale := q.unseal("state", r.URL.Query().Get("state"), &f)
		own, err := h.checkURLs(r, &f) // again, because whoever has started the flow chose that request's Host
		if err != nil {
			return errExpired
		}
		back = strings.TrimSuffix(f.Page+"#"+f.Hash, "#")
		if _, missing := r.Cookie(f.cookie().Name); stale != nil || (own && missing != nil) {
			return errExpired
		}
		return h.returnWithProof(q, &f)
	})
	if failed != nil {
		writePage(w, failed.status, page{Title: "The sign-in was not completed", Text: failed.text + " Nothing has changed.", Back: back})
	}
}

// deleteCookie ends a flow in its browser. After a failure the cookie stays until it expires, so that a reload tries again.
func (q *request) deleteCookie(f *flow) {
	c := f.cookie()
	c.MaxAge = -1
	http.SetCookie(q.w, c)
}

func (h *handler) returnWithProof(q *request, f *flow) error {
	p, response := h.providers[f.Provider], q.URL.Query()
	switch refusal := response.Get("error"); {
	case p == nil || f.Provider != path.Base(q.URL.Path):
		return errExpired
	case refusal == "access_denied":
		q.deleteCookie(f)
		return &failure{http.StatusOK, "It was canceled."}
	case refusal != "":
		q.report(fmt.Errorf("provider %s: refused with %.40q", f.Provider, refusal))
		return &failure{http.StatusBadRequest, "The provider has refused it."}
	}
	login, err := p.identify(q.Context(), f, response)
	if errors.Is(err, errInvalidGrant) { // any player can cause this, so it gets no status that would halt a deploy
		q.report(fmt.Errorf("provider %s: %w", f.Provider, err))
		return errExpired
	}
	if err != nil {
		return fmt.Errorf("provider %s: %w", f.Provider, err)
	}
	login.Name = wire.Clip(login.Name, maxName)
	text, err := q.seal("proof", proof{f.Nonce, f.Key, login, f.Unplayed})
	if err == nil { // in the fragment, which reaches no server's log
		q.deleteCookie(f)
		http.Redirect(q.w, q.Request, f.Page+"#limpet-sign-in="+text+"&"+f.Hash, http.StatusSeeOther)
	}
	return err
}

func finish(q *request) (any, error) {
	var in struct{ Proof string }
	if err := q.decode(&in); err != nil {
		return nil, err
	}
	var p proof
	if err := q.unseal("proof", in.Proof, &p); err != nil {
		return nil, err
	}
	if p.Key != q.caller.Key() {
		return nil, errExpired
	}
	return q.signIn(p.Login, p)
}
