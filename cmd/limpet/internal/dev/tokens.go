package dev

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/limpet-games/limpet/cmd/limpet/internal/typescript"
	"github.com/limpet-games/limpet/gateway/auth"
	"github.com/limpet-games/limpet/internal/base/userroom"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/node/opshttp"
)

// Auth configures player authentication, like the gatewayd flags of the same names. Without Keys and JWKS, tokens are
// optional. Development tokens are always accepted.
type Auth struct {
	Keys                   []string
	JWKS, Issuer, Audience string
}

// flags returns the gateway's flags, which also accept tokens signed with the secret file.
func (a *Auth) flags(secret string) []string {
	flags := []string{"--auth-keys", auth.HS256 + ":" + secret}
	for _, k := range a.Keys {
		flags = append(flags, "--auth-keys", k)
	}
	if a.JWKS != "" {
		flags = append(flags, "--auth-jwks", a.JWKS)
	}
	if a.Issuer != "" {
		flags = append(flags, "--auth-issuer", a.Issuer)
	}
	if a.Audience != "" {
		flags = append(flags, "--auth-audience", a.Audience)
	}
	return flags
}

// guestFlags returns the gateway's flags for players without a token. As under serve, they are guests, unless the game
// has a login and no accounts. Those of the samples are anonymous unless they ask to be guests.
func (c *Cluster) guestFlags(ctx context.Context, program []string) []string {
	hasLogin, isSamples := len(c.cfg.Auth.Keys) > 0 || c.cfg.Auth.JWKS != "", c.cfg.Roomd == ""
	switch {
	case hasLogin && (isSamples || !c.hasAccounts(ctx, program)):
		return nil
	case isSamples:
		return []string{"--guests", "--insecure-anonymous"}
	}
	return []string{"--guests"}
}

func (c *Cluster) hasAccounts(ctx context.Context, program []string) bool {
	has, err := typescript.Serves(ctx, userroom.AccountKind, program...)
	if err != nil {
		c.out.Event("dev", "admitting no guests, since it is unknown whether the game has accounts: %v", err)
	}
	return has
}

// tokenFor is the lifetime of a development token.
const tokenFor = 24 * time.Hour

// serveToken issues a development token for a user, with optional claims.
func (c *Cluster) serveToken(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	claims := jwt.MapClaims{}
	if text := q.Get("claims"); text != "" && (json.Unmarshal([]byte(text), &claims) != nil || claims == nil) {
		opshttp.WriteError(w, http.StatusBadRequest, "claims: want a JSON object")
		return
	}
	if claims["sub"] = q.Get("user"); claims["sub"] == "" {
		opshttp.WriteError(w, http.StatusBadRequest, "want /dev/token?user=NAME")
		return
	}
	if claims["exp"] == nil {
		claims["exp"] = time.Now().Add(tokenFor).Unix()
	}
	if iss := c.cfg.Auth.Issuer; iss != "" {
		claims["iss"] = iss
	}
	if aud := c.cfg.Auth.Audience; aud != "" {
		claims["aud"] = aud
	}
	secret, err := flags.ReadSecret(c.path(tokenKey))
	token := ""
	if err == nil {
		token, err = jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(secret)
	}
	if err != nil {
		opshttp.WriteError(w, http.StatusInternalServerError, err.Error())
		return
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	io.WriteString(w, token)
}
