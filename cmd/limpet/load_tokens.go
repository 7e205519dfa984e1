package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/limpet-games/limpet/gateway/auth"
	"github.com/limpet-games/limpet/internal/base/botproto"
	"github.com/limpet-games/limpet/internal/base/sys/textfile"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/program/cli"
)

// tokenFlags select the tokens with which bots authenticate.
type tokenFlags struct{ file, key, claims string }

func (t *tokenFlags) register(f *flags.Set) {
	f.String(&t.file, "tokens", "", "FILE", "player tokens, one per line, assigned round-robin")
	f.String(&t.key, "sign", "", "ALGORITHM:FILE", "sign a token per bot: HS256 (secret), or RS256, ES256 or EdDSA (PEM private key)")
	f.String(&t.claims, "claims", "", "JSON", "additional token claims, such as {\"iss\":\"mygame\"}", cli.CheckJSON)
}

// make returns tokens for n bots that play for the given time, or nil if no flag requests tokens.
func (t *tokenFlags) make(n int, length time.Duration) ([]string, error) {
	switch {
	case t.file != "" && t.key != "":
		return nil, errors.New("--tokens and --sign are mutually exclusive")
	case t.claims != "" && t.key == "":
		return nil, errors.New("--claims requires --sign")
	case t.file != "":
		return readTokens(t.file)
	case t.key == "":
		return nil, nil
	}
	claims, err := t.claimsFor(length)
	if err != nil {
		return nil, err
	}
	file, err := auth.ParseKeyFile(t.key)
	if err != nil {
		return nil, err
	}
	key, err := signingKey(file)
	if err != nil {
		return nil, fmt.Errorf("key in %s: %w", file.Path, err)
	}
	tokens := make([]string, n)
	for i := range tokens {
		own := jwt.MapClaims{"sub": fmt.Sprintf("bot-%d", i+1)}
		maps.Copy(own, claims)
		if tokens[i], err = jwt.NewWithClaims(jwt.GetSigningMethod(file.Algorithm), own).SignedString(key); err != nil {
			return nil, fmt.Errorf("sign a token: %w", err)
		}
	}
	return tokens, nil
}

// playTime returns how long the bots play, or 0 for no limit.
func playTime(o *botproto.Order) time.Duration {
	if o.For == 0 {
		return 0
	}
	return o.Ramp + o.For
}

// claimsFor returns the claims common to all tokens, for bots that play for the given time.
func (t *tokenFlags) claimsFor(length time.Duration) (jwt.MapClaims, error) {
	claims := jwt.MapClaims{"exp": time.Now().Add(cmp.Or(length, 30*24*time.Hour) + time.Hour).Unix()}
	if t.claims != "" && (json.Unmarshal([]byte(t.claims), &claims) != nil || claims == nil) {
		return nil, errors.New("--claims: want a JSON object")
	}
	return claims, nil
}

// fromDev fetches tokens from limpet dev. It returns nil if flags specify other tokens or the gateway is not limpet
// dev's.
func (t *tokenFlags) fromDev(ctx context.Context, o *botproto.Order) ([]string, error) {
	if t.file != "" || t.key != "" {
		return nil, nil
	}
	claims, err := t.claimsFor(playTime(o))
	if err != nil {
		return nil, err
	}
	text, err := json.Marshal(claims)
	if err != nil {
		return nil, err
	}
	var tokens []string
	for i := range o.Bots {
		token, err := botproto.DevToken(ctx, o.Gateways[0], fmt.Sprintf("bot-%d", i+1), string(text))
		if err != nil && i == 0 {
			return nil, nil // the bots report a gateway that is down
		} else if err != nil {
			return nil, err
		}
		tokens = append(tokens, token)
	}
	return tokens, nil
}

func readTokens(file string) ([]string, error) {
	text, err := textfile.Read(file, 1<<30)
	if err != nil {
		return nil, err
	}
	tokens := strings.Fields(string(text))
	if len(tokens) == 0 {
		return nil, fmt.Errorf("%s: no tokens in file", file)
	}
	return tokens, nil
}

func signingKey(file auth.KeyFile) (any, error) {
	if file.Algorithm == auth.HS256 {
		return flags.ReadSecret(file.Path)
	}
	pem, err := textfile.Read(file.Path, 1<<20)
	if err != nil {
		return nil, err
	}
	switch file.Algorithm {
	case auth.RS256:
		return jwt.ParseRSAPrivateKeyFromPEM(pem)
	case auth.ES256:
		return jwt.ParseECPrivateKeyFromPEM(pem)
	default:
		return jwt.ParseEdPrivateKeyFromPEM(pem)
	}
}
