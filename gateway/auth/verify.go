package auth

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/golang-jwt/jwt/v5"

	"github.com/limpet-games/limpet/gateway"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/sys/textfile"
	"github.com/limpet-games/limpet/wire"
)

// claims are the claims that this package reads.
type claims struct {
	jwt.RegisteredClaims
	Limpet *grant `json:"limpet"`
}

// grant restricts what the player may join, and on which seat. A missing field means no restriction; an empty list
// allows nothing.
type grant struct {
	Kinds []string `json:"kinds"`
	Rooms []string `json:"rooms"`
	Seat  *string  `json:"seat"` // enforced by the room
}

// Limits of a grant: the length of each list, and the bytes of a seat name.
const (
	maxGranted = 64
	maxSeat    = 64
)

var (
	errNoToken  = errors.New("no token")
	errNoKey    = errors.New("token is not signed with a known key")
	errAudience = errors.New("token has an audience, but none is configured")
)

// expiryGrace is the time after a token's expiry in which the error is retryable. The token may have been valid when
// its connection started to wait in a queue.
const expiryGrace = 20 * time.Second

// Verify verifies a token and returns the player's identity. It reloads the keys if the token's key is unknown. Its
// errors state the cause but never contain the token; they wrap gateway.ErrNotYet if a retry may succeed.
//
// A retry may succeed if the token is not valid yet or has only just expired, or if the keys have yet to be fetched. The
// gateway then closes the connection with the code 4006, and the client tries again. Other errors give the final code 4502.
func (v *Verifier) Verify(ctx context.Context, token []byte) (gateway.Identity, error) {
	if len(token) == 0 {
		return gateway.Identity{}, errNoToken
	}
	if len(token) > wire.MaxToken {
		return gateway.Identity{}, fmt.Errorf("token of %d bytes is too long", len(token))
	}
	var c claims
	err := v.parse(string(token), &c)
	if errors.Is(err, errNoKey) {
		known := v.reloadIfStale(ctx, v.reloadInterval())
		if err = v.parse(string(token), &c); errors.Is(err, errNoKey) && !known {
			err = notYet(err)
		}
	}
	switch {
	case errors.Is(err, jwt.ErrTokenNotValidYet), errors.Is(err, jwt.ErrTokenExpired) && v.now().Sub(c.ExpiresAt.Time) < v.cfg.Leeway+expiryGrace:
		err = notYet(err)
	}
	if err != nil {
		return gateway.Identity{}, err
	}
	raw, err := payload(token)
	if err != nil {
		return gateway.Identity{}, err
	}
	return identity(&c, raw)
}

func notYet(err error) error { return fmt.Errorf("%w: %w", gateway.ErrNotYet, err) }

// reloadInterval returns the minimum time between reloads for unknown keys. It keeps forged tokens from causing a flood
// of requests to the issuer.
func (v *Verifier) reloadInterval() time.Duration {
	if v.cfg.JWKS == "" {
		return minReloadInterval
	}
	return min(refetchInterval, v.cfg.Refresh)
}

func init() {
	jwt.RegisterSigningMethod(fullEdDSA, func() jwt.SigningMethod { return jwt.SigningMethodEdDSA })
}

// parse decodes a token and verifies it with each key that it may be signed with.
func (v *Verifier) parse(token string, c *claims) error {
	options := []jwt.ParserOption{
		jwt.WithValidMethods(algorithms), jwt.WithExpirationRequired(),
		jwt.WithLeeway(v.cfg.Leeway), jwt.WithStrictDecoding(), jwt.WithTimeFunc(v.now),
	}
	if v.cfg.Issuer != "" {
		options = append(options, jwt.WithIssuer(v.cfg.Issuer))
	}
	if v.cfg.Audience != "" {
		options = append(options, jwt.WithAudience(v.cfg.Audience))
	}
	*c = claims{}
	t, err := jwt.NewParser(options...).ParseWithClaims(token, c, v.candidates)
	switch {
	case errors.Is(err, jwt.ErrTokenSignatureInvalid) && !v.keys.Load().names(t.Header["kid"]):
		return errNoKey
	case err != nil:
		return reason(err)
	case v.cfg.Audience == "" && len(c.Audience) > 0:
		return errAudience
	}
	return nil
}

// candidates returns the keys that a token may be signed with, by its algorithm and key id.
func (v *Verifier) candidates(t *jwt.Token) (any, error) {
	if _, ok := t.Header["crit"]; ok {
		return nil, errors.New("token requires unsupported extensions")
	}
	alg := t.Method.Alg()
	id, _ := t.Header["kid"].(string)
	if len(id) > maxKeyID {
		return nil, fmt.Errorf("key ID of %d bytes is too long", len(id))
	}
	set := jwt.VerificationKeySet{Keys: v.keys.Load().find(alg, id)}
	if len(set.Keys) == 0 {
		return nil, errNoKey
	}
	return set, nil
}

// names reports whether the fetched set has a key with that ID, so that a reload cannot help.
func (s *keySet) names(id any) bool {
	return slices.ContainsFunc(s.fetched, func(k key) bool { return k.id != "" && k.id == id })
}

// reason returns a parser's error without any part of the token.
func reason(err error) error {
	for _, known := range []error{
		jwt.ErrTokenInvalidAudience, jwt.ErrTokenInvalidIssuer, jwt.ErrTokenRequiredClaimMissing, errNoKey,
		jwt.ErrTokenSignatureInvalid, jwt.ErrTokenUnverifiable, jwt.ErrTokenMalformed,
		jwt.ErrTokenExpired, jwt.ErrTokenNotValidYet, // last, because they may be temporary
	} {
		if errors.Is(err, known) {
			return known
		}
	}
	return jwt.ErrTokenInvalidClaims
}

// payload returns the claims of a verified token as JSON.
func payload(token []byte) ([]byte, error) {
	parts := bytes.Split(token, []byte("."))
	raw, err := base64.RawURLEncoding.Strict().AppendDecode(nil, parts[1])
	if err != nil {
		return nil, jwt.ErrTokenMalformed
	}
	if len(raw) > peer.MaxClaims {
		return nil, fmt.Errorf("claims of %d bytes: want at most %d", len(raw), peer.MaxClaims)
	}
	return raw, nil
}

func identity(c *claims, raw []byte) (gateway.Identity, error) {
	switch {
	case c.Subject == "":
		return gateway.Identity{}, errors.New("token has no subject")
	case len(c.Subject) > wire.MaxUserLen || !utf8.ValidString(c.Subject) || strings.ContainsFunc(c.Subject, isControl):
		return gateway.Identity{}, fmt.Errorf("subject of %d bytes: want at most %d, without control characters", len(c.Subject), wire.MaxUserLen)
	case !json.Valid(raw):
		return gateway.Identity{}, jwt.ErrTokenMalformed
	case strings.ContainsRune(c.Subject, utf8.RuneError) && !textfile.IsUnicodeJSON(raw): // different users would be one
		return gateway.Identity{}, errors.New("the subject is not UTF-8")
	}
	id := gateway.Identity{User: c.Subject, Claims: raw}
	if g := c.Limpet; g != nil {
		if len(g.Kinds) > maxGranted || len(g.Rooms) > maxGranted {
			return gateway.Identity{}, fmt.Errorf("grant of %d kinds and %d rooms: want at most %d", len(g.Kinds), len(g.Rooms), maxGranted)
		}
		if s := g.Seat; s != nil && (*s == "" || len(*s) > maxSeat || !utf8.ValidString(*s) || strings.ContainsFunc(*s, isControl)) {
			return gateway.Identity{}, fmt.Errorf("seat of %d bytes: want 1 to %d, without control characters", len(*s), maxSeat)
		}
		id.Kinds, id.Rooms = slices.Clone(g.Kinds), slices.Clone(g.Rooms)
	}
	return id, nil
}

func isControl(r rune) bool { return r < ' ' || r == 0x7f }
