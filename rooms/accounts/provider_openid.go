package accounts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"github.com/limpet-games/limpet/internal/ops/signin"
)

// openID speaks OpenID Connect.
type openID struct {
	Provider
	discovered atomic.Pointer[oidc.Provider]
}

// discover reads the provider's configuration at the first sign-in for which it responds.
func (o *openID) discover(ctx context.Context, f *flow) (*oidc.Provider, *oauth2.Config, error) {
	p := o.discovered.Load()
	if p == nil {
		var err error
		ctx = oidc.InsecureIssuerURLContext(ctx, o.URL) // the library's check knows no tenants, so matchIssuer replaces it
		// The library keeps this client to fetch keys, without a deadline of its own.
		if p, err = oidc.NewProvider(oidc.ClientContext(ctx, &http.Client{Timeout: requestTimeout}), o.URL); err != nil {
			return nil, nil, fmt.Errorf("discover %s: %.300s", o.URL, err.Error())
		}
		if _, ok := matchIssuer(issuerOf(p), o.URL); !ok {
			return nil, nil, fmt.Errorf("discover %s: the provider's issuer is %.200q, so use that as its URL", o.URL, issuerOf(p))
		}
		o.discovered.Store(p)
	}
	return p, o.client(f, p.Endpoint(), scopesAt(p)...), nil
}

// scopesAt asks for the player's name only where that is offered. Some providers reject scopes that they do not know.
func scopesAt(p *oidc.Provider) []string {
	var offered struct {
		Scopes []string `json:"scopes_supported"`
	}
	if p.Claims(&offered) == nil && slices.Contains(offered.Scopes, "profile") {
		return []string{oidc.ScopeOpenID, "profile"}
	}
	return []string{oidc.ScopeOpenID}
}

// offersChoice reports whether the provider can ask the player which of her logins to use. Unless it does, she gets the
// same one again after a sign-out. Some providers reject prompts that they do not know.
func (o *openID) offersChoice(p *oidc.Provider) bool {
	var offered struct {
		Prompts []string `json:"prompt_values_supported"`
	}
	return o.URL == googleIssuer || (p.Claims(&offered) == nil && slices.Contains(offered.Prompts, "select_account"))
}

func (o *openID) authorize(ctx context.Context, f *flow, state string) (string, error) {
	p, c, err := o.discover(ctx, f)
	if err != nil {
		return "", err
	}
	options := []oauth2.AuthCodeOption{oauth2.S256ChallengeOption(f.Verifier), oidc.Nonce(f.Nonce)}
	if o.offersChoice(p) {
		options = append(options, oauth2.SetAuthURLParam("prompt", "select_account"))
	}
	return c.AuthCodeURL(state, options...), nil
}

func (o *openID) identify(ctx context.Context, f *flow, response url.Values) (Login, error) {
	p, c, err := o.discover(ctx, f)
	if err != nil {
		return Login{}, err
	}
	issuer := issuerOf(p)
	if _, ok := matchIssuer(issuer, response.Get("iss")); response.Has("iss") && !ok { // RFC 9207
		return Login{}, errExpired
	}
	token, err := exchange(ctx, c, f, response)
	if err != nil {
		return Login{}, err
	}
	text, _ := token.Extra("id_token").(string) // Verify rejects an empty one
	hasTenants := strings.Contains(issuer, tenantPlaceholder)
	id, err := p.Verifier(&oidc.Config{ClientID: o.ClientID, SkipIssuerCheck: hasTenants}).Verify(ctx, text)
	if err != nil {
		return Login{}, err
	}
	subject := id.Subject
	if hasTenants {
		if subject, err = tenantSubject(issuer, id); err != nil {
			return Login{}, err
		}
	}
	if id.Nonce != f.Nonce {
		return Login{}, errors.New("the ID token has the nonce of another sign-in")
	}
	name, err := nameIn(id.Claims)
	if err != nil {
		return Login{}, err
	}
	if name == "" && p.UserInfoEndpoint() != "" {
		if name, err = fetchName(ctx, p, token, id.Subject); err != nil { // she can sign in without a name
			signin.HostOf(ctx).Log.Warn().Err(err).Str("provider", o.Name).Msg("cannot read the name of a login")
		}
	}
	return Login{o.Name, subject, name}, nil
}

// fetchName asks the UserInfo endpoint, because a provider need not put the name into the ID token.
func fetchName(ctx context.Context, p *oidc.Provider, token *oauth2.Token, subject string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout/4)
	defer cancel()
	info, err := p.UserInfo(ctx, oauth2.StaticTokenSource(token))
	if err != nil {
		return "", errors.New("the UserInfo request has failed") // err has the response, which may repeat the token
	}
	if info.Subject != subject {
		return "", errors.New("the UserInfo response has another subject")
	}
	return nameIn(info.Claims)
}

func nameIn(claims func(any) error) (string, error) {
	var names struct {
		Name     string `json:"name"`
		Username string `json:"preferred_username"`
	}
	err := claims(&names)
	return cmp.Or(names.Username, names.Name), err
}
