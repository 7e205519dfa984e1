// Package accounts lets guests sign in with Discord, Google or any OpenID Connect provider. A guest's ID becomes her
// account's, so her rooms, ranks and bans stay hers.
//
//	host.Handle("/auth/", accounts.New(accounts.Config{Providers: []accounts.Provider{
//		accounts.Discord(os.Getenv("DISCORD_ID"), os.Getenv("DISCORD_SECRET")),
//	}}))
//	host.Main(append(game.Kinds(), accounts.Kinds()...)...)
//
// docs/guides/accounts.md has the page's side, and docs/design/accounts.md the threats.
package accounts

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/ops/signin"
	"github.com/limpet-games/limpet/rooms"
)

func init() { signin.InProgram = true }

// Config configures the handler of [New].
type Config struct {
	// Providers are those that players may choose. One with neither a client ID nor a secret is left out, so that the
	// game also runs where they are not set. "limpet dev" adds a provider named "pretend".
	Providers []Provider
	// Pages lists the pages on other origins than the server's to which a sign-in may return, as exact URLs without a
	// query. The scripts of those origins must be yours.
	Pages []string
}

// handler serves the routes below /auth/.
type handler struct {
	providers map[string]provider
	names     []string // of the providers, in order
	pages     []*url.URL
}

// New returns the handler that the clients expect at "/auth/". It contacts no provider until a player signs in, and
// panics if cfg is invalid.
func New(cfg Config) http.Handler {
	h := &handler{providers: map[string]provider{}, names: []string{}}
	if err := h.configure(cfg); err != nil {
		panic("accounts.New: " + err.Error())
	}
	mux := http.NewServeMux()
	mux.Handle("POST /auth/account", endpoint(h.describe))
	mux.Handle("POST /auth/start", endpoint(h.start))
	mux.HandleFunc("GET /auth/callback/{provider}", h.callback)
	mux.Handle("POST /auth/finish", endpoint(finish))
	mux.Handle("POST /auth/sign-out", endpoint(signOut))
	mux.Handle("POST /auth/remove-login", endpoint(removeLogin))
	mux.Handle("POST /auth/move-login", endpoint(moveLogin))
	mux.Handle("POST /auth/dismiss", endpoint(dismiss))
	for _, name := range h.names { // so that a provider that fails is reported although the others work
		mux.HandleFunc("GET /auth/callback/"+name, h.callback)
	}
	h.addPretend(mux)
	return mux
}

func (h *handler) configure(cfg Config) error {
	for _, p := range cfg.Providers {
		p.ClientID, p.ClientSecret = strings.TrimSpace(p.ClientID), strings.TrimSpace(p.ClientSecret) // a stored secret often ends in a newline
		if p.ClientID == "" && p.ClientSecret == "" {
			continue
		}
		if err := p.check(); err != nil {
			return fmt.Errorf("provider %q: %w", p.Name, err)
		}
		if h.providers[p.Name] != nil {
			return fmt.Errorf("two providers are named %q", p.Name)
		}
		h.add(p.Name, p.open())
	}
	for _, page := range cfg.Pages {
		u := parseURL(page)
		if u == nil || u.RawQuery != "" {
			return fmt.Errorf("page %q: want a URL without a query, such as https://game.example/play/", page)
		}
		h.pages = append(h.pages, u)
	}
	return nil
}

func (h *handler) add(name string, p provider) { h.providers[name], h.names = p, append(h.names, name) }

// Kinds returns the kinds of rooms that store accounts. Keep serving them once players have signed in.
func Kinds() []rooms.Kind {
	kinds := []rooms.Kind{accountKind(), loginKind()}
	for i := range kinds {
		k := &kinds[i]
		k.KeepFor, k.EmptyAfter = rooms.ForEver, 10*time.Second
	}
	return kinds
}

// SignedIn reports whether claims are those of a player who has signed in through this package. Pass m.Claims() in a
// room, or the Claims of a [rooms.Applicant] or of an HTTP request's caller.
func SignedIn(claims []byte) bool { return string(claims) == signin.Claims }

// Login is a player's identity at a provider.
type Login struct {
	Provider string // 1 to 32 characters from a-z, 0-9 and '-'
	Subject  string // the provider's lasting ID of the player, of 1 to 255 bytes; never an email address
	Name     string // optional; shown to the player and to operators
}

// SignIn signs the caller in with a login that the game has verified itself, such as a portal's token, and writes the
// response. Call it from a POST route of host.Handle, which the client requests with its method signInWith.
func SignIn(w http.ResponseWriter, r *http.Request, login Login) {
	endpoint(func(q *request) (any, error) { return q.signIn(login, proof{Settles: r.URL.Query().Has("unplayed")}) }).ServeHTTP(w, r)
}
