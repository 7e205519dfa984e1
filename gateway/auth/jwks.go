package auth

import (
	"context"
	"crypto/rsa"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	neturl "net/url"
	"strings"

	"github.com/go-jose/go-jose/v4"
	"github.com/golang-jwt/jwt/v5"

	"github.com/limpet-games/limpet/internal/base/sys/textfile"
)

// jwk is a public key of a JSON Web Key Set (RFC 7517, RFC 8037).
type jwk struct {
	Type      string   `json:"kty"`
	ID        string   `json:"kid"`
	Algorithm string   `json:"alg"`
	Use       string   `json:"use"`
	Ops       []string `json:"key_ops"`
	Curve     string   `json:"crv"`
	N         string   `json:"n"`
	E         string   `json:"e"`
	X         string   `json:"x"`
	Y         string   `json:"y"`
}

// client follows no redirects: keys come only from the URL that the operator has set.
var client = &http.Client{
	Timeout:       fetchTimeout,
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}

// fetch downloads and parses a key set.
func fetch(ctx context.Context, url string) ([]key, error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, fmt.Errorf("fetch key set: %w", err)
	}
	req.Header.Set("Accept", "application/jwk-set+json, application/json")
	req.Close = true // the next request comes minutes later
	resp, err := client.Do(req)
	if whole := new(neturl.Error); errors.As(err, &whole) {
		err = whole.Err // without the URL, whose query may hold a secret
	}
	if err != nil {
		return nil, fmt.Errorf("fetch key set of %s: %w", req.URL.Host, err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("fetch key set: %s returned %s", req.URL.Host, resp.Status)
	}
	raw, err := io.ReadAll(io.LimitReader(resp.Body, maxKeySet+1))
	if err != nil {
		return nil, fmt.Errorf("fetch key set: %w", err)
	}
	if len(raw) > maxKeySet {
		return nil, fmt.Errorf("key set has more than %d bytes", maxKeySet)
	}
	if raw, err = textfile.Text(raw); err != nil {
		return nil, fmt.Errorf("key set: %w", err)
	}
	return parseSet(raw)
}

// verifies reports whether the key is meant for verifying signatures.
func (j *jwk) verifies() bool {
	if j.Use != "" && j.Use != "sig" {
		return false
	}
	for _, op := range j.Ops {
		if op == "verify" {
			return true
		}
	}
	return len(j.Ops) == 0
}

// key returns the public key, and the one algorithm that it is for.
func (j *jwk) key() (alg string, pub jwt.VerificationKey, err error) {
	alg, ok := algorithmOfType[j.Type]
	if !ok {
		return "", nil, fmt.Errorf("unsupported key type %q", j.Type)
	}
	var parsed jose.JSONWebKey
	if err := parsed.UnmarshalJSON(j.numbers()); err != nil {
		return "", nil, err
	}
	if k, ok := parsed.Key.(*rsa.PublicKey); ok && (k.N.BitLen() > maxRSA || k.E < 3 || k.E > math.MaxInt32) {
		return "", nil, errors.New("RSA key is out of range")
	}
	return alg, parsed.Key, fits(parsed.Key, alg)
}

var algorithmOfType = map[string]string{"RSA": RS256, "EC": ES256, "OKP": EdDSA}

// maxRSA limits the bits of a key, and so the time that a token takes to verify.
const maxRSA = 8192

// numbers returns the key without the members that verifying does not need. go-jose rejects a key for flaws in those,
// and for the padding that some issuers write.
func (j *jwk) numbers() []byte {
	members := map[string]string{"kty": j.Type, "crv": j.Curve}
	for name, number := range map[string]string{"n": j.N, "e": j.E, "x": j.X, "y": j.Y} {
		if number != "" {
			members[name] = strings.TrimRight(number, "=")
		}
	}
	text, _ := json.Marshal(members) // strings always encode
	return text
}
