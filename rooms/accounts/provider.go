package accounts

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"regexp"

	"golang.org/x/oauth2"

	"github.com/limpet-games/limpet/internal/node/opshttp"
)

// Provider is a service at which players sign in. Unless it comes from [Discord], it speaks OpenID Connect. Register
// the redirect URL https://YOUR-SERVER/auth/callback/NAME with it.
type Provider struct {
	// Name has 1 to 32 characters from a-z, 0-9 and '-'. Logins are stored under it, so never change it, and never give
	// it to another service.
	Name string
	// URL is the issuer, exactly as its tokens name it, or one that stands for many tenants, such as Microsoft's "common".
	// It must use HTTPS, except on loopback.
	URL                    string
	ClientID, ClientSecret string

	discord bool
}

// Discord returns the provider "discord".
func Discord(clientID, clientSecret string) Provider {
	return Provider{Name: "discord", URL: "https://discord.com", ClientID: clientID, ClientSecret: clientSecret, discord: true}
}

// Google returns the provider "google".
func Google(clientID, clientSecret string) Provider {
	return Provider{Name: "google", URL: googleIssuer, ClientID: clientID, ClientSecret: clientSecret}
}

const (
	googleIssuer = "https://accounts.google.com"
	pretendName  = "pretend"
)

var validName = regexp.MustCompile(`^[a-z0-9-]{1,32}$`)

func (p Provider) check() error {
	switch u := parseURL(p.URL); {
	case !validName.MatchString(p.Name) || p.Name == pretendName:
		return fmt.Errorf("want a name of 1 to 32 characters from a-z, 0-9 and '-', other than %q", pretendName)
	case p.ClientID == "" || p.ClientSecret == "":
		return errors.New("want both a client ID and a secret")
	case u == nil || (u.Scheme != "https" && !opshttp.HostIsLoopback(u.Host)):
		return errors.New("want a URL that starts with https://")
	}
	return nil
}

// provider is a protocol for signing in. Its errors are logged, so they contain no code or token.
type provider interface {
	// authorize returns the URL at which the player signs in.
	authorize(ctx context.Context, f *flow, state string) (string, error)
	// identify returns the login for the query of a callback.
	identify(ctx context.Context, f *flow, response url.Values) (Login, error)
}

func (p Provider) open() provider {
	if p.discord {
		return discord{p}
	}
	return &openID{Provider: p}
}

func (p Provider) client(f *flow, at oauth2.Endpoint, scopes ...string) *oauth2.Config {
	return &oauth2.Config{ClientID: p.ClientID, ClientSecret: p.ClientSecret, Endpoint: at, RedirectURL: f.redirectURL(), Scopes: scopes}
}

// errInvalidGrant means that a code is spent or too old. If that happens to every code, the registration is wrong.
var errInvalidGrant = errors.New("redeem the code: invalid_grant")

// exchange redeems a callback's code. Of a refusal it keeps only the codes, because the text may repeat the request.
func exchange(ctx context.Context, c *oauth2.Config, f *flow, response url.Values) (*oauth2.Token, error) {
	if response.Get("code") == "" {
		return nil, errExpired
	}
	token, err := c.Exchange(ctx, response.Get("code"), oauth2.VerifierOption(f.Verifier))
	if e, ok := errors.AsType[*oauth2.RetrieveError](err); ok && e.ErrorCode == "invalid_grant" {
		return nil, errInvalidGrant
	} else if ok {
		return nil, fmt.Errorf("redeem the code: status %d, %.40q", e.Response.StatusCode, e.ErrorCode)
	}
	return token, err
}
