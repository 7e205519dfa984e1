package auth

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/golang-jwt/jwt/v5"

	"github.com/limpet-games/limpet/internal/base/sys/textfile"
)

// The supported algorithms.
const (
	HS256 = "HS256" // shared secret: anyone who can verify tokens can also sign them
	RS256 = "RS256"
	ES256 = "ES256"
	EdDSA = "EdDSA"
)

var algorithms = []string{HS256, RS256, ES256, EdDSA}

// KeyFile is a file with keys for one algorithm: the secret for HS256, otherwise public keys or certificates in PEM.
type KeyFile struct{ Algorithm, Path string }

// ParseKeyFile parses ALGORITHM:FILE.
func ParseKeyFile(s string) (KeyFile, error) {
	alg, path, ok := strings.Cut(s, ":")
	if alg = canonicalAlgorithm(alg); !ok || path == "" || !slices.Contains(algorithms, alg) {
		return KeyFile{}, fmt.Errorf("%q: want ALGORITHM:FILE with one of %s", s, strings.Join(algorithms, ", "))
	}
	return KeyFile{alg, path}, nil
}

// key is a verification key, valid for one algorithm only.
type key struct {
	id       string // "" for keys from files
	alg      string
	key      jwt.VerificationKey
	unusable error // why the key can't be used; it has no algorithm then
}

// keySet is immutable.
type keySet struct{ files, fetched []key }

// find lists the keys that a token with an algorithm and a key id may be signed with. Keys without an id, like all from
// files, are tried for any.
func (s *keySet) find(alg, id string) (found []jwt.VerificationKey) {
	for _, k := range s.files {
		if k.alg == alg {
			found = append(found, k.key)
		}
	}
	for _, k := range s.fetched {
		if k.alg == alg && (id == "" || k.id == "" || k.id == id) {
			found = append(found, k.key)
		}
	}
	return found
}

// Minimum size of a secret in bytes, and of an RSA key in bits.
const (
	minSecret = 32
	minRSA    = 2048
)

func readFiles(files []KeyFile) ([]key, error) {
	var all []key
	for _, f := range files {
		keys, err := f.read()
		if err != nil {
			return nil, fmt.Errorf("read keys from %s: %w", f.Path, err)
		}
		all = append(all, keys...)
	}
	if len(all) > maxKeys {
		return nil, fmt.Errorf("%d keys: want at most %d", len(all), maxKeys)
	}
	return all, nil
}

func (f KeyFile) read() ([]key, error) {
	raw, err := textfile.Raw(f.Path, maxKeySet)
	if err != nil {
		return nil, err
	}
	if f.Algorithm == HS256 {
		return secretKeys(raw)
	}
	text, err := textfile.Text(raw)
	if err != nil {
		return nil, err
	}
	return publicKeys(text, f.Algorithm)
}

// secretKeys returns the HS256 keys in a file. It rejects a public key, which as a secret would let anyone sign. If the
// file has extra bytes, such as a byte-order mark, quotes or a trailing NUL, it returns two keys, because the issuer
// may use either the whole file or the bare secret.
func secretKeys(raw []byte) (keys []key, err error) {
	secret, err := textfile.Secret(raw)
	if err != nil {
		return nil, err
	}
	if text, _ := textfile.Decode(raw); bytes.Contains(text, []byte("-----BEGIN ")) {
		return nil, errors.New("file contains PEM: HS256 needs a secret, not a key for another algorithm")
	}
	plain := strings.TrimSpace(strings.TrimRight(string(secret), "\x00"))
	if inner, ok := strings.CutPrefix(plain, `"`); ok && strings.HasSuffix(inner, `"`) {
		plain = strings.TrimSuffix(inner, `"`)
	}
	whole := strings.TrimSpace(string(raw))
	if len(plain) >= minSecret {
		keys = append(keys, key{alg: HS256, key: []byte(plain)})
	}
	if len(whole) >= minSecret && whole != plain {
		keys = append(keys, key{alg: HS256, key: []byte(whole)})
	}
	if len(keys) == 0 {
		return nil, fmt.Errorf("secret of %d bytes: want at least %d", len(plain), minSecret)
	}
	return keys, nil
}

func publicKeys(raw []byte, alg string) ([]key, error) {
	var keys []key
	switch {
	case len(bytes.TrimSpace(raw)) == 0:
		return nil, errors.New("file is empty")
	case textfile.IsDER(raw):
		return nil, errors.New("file is in DER, want PEM: convert it with openssl pkey -pubin -inform der")
	}
	for {
		var block *pem.Block
		if block, raw = pem.Decode(raw); block == nil {
			break
		}
		pub, err := publicKey(block)
		if err == nil {
			err = fits(pub, alg)
		}
		if err != nil {
			return nil, err
		}
		keys = append(keys, key{alg: alg, key: pub})
	}
	if len(keys) == 0 {
		return nil, errors.New("no public key in PEM")
	}
	return keys, nil
}

func publicKey(block *pem.Block) (crypto.PublicKey, error) {
	switch block.Type {
	case "PUBLIC KEY":
		return x509.ParsePKIXPublicKey(block.Bytes)
	case "RSA PUBLIC KEY":
		return x509.ParsePKCS1PublicKey(block.Bytes)
	case "CERTIFICATE":
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, err
		}
		return cert.PublicKey, nil
	}
	return nil, fmt.Errorf("file contains a %s: a gateway needs only the public key", strings.ToLower(block.Type))
}

// fits checks that a key is strong enough and belongs to its algorithm.
func fits(pub crypto.PublicKey, alg string) error {
	switch k := pub.(type) {
	case *rsa.PublicKey:
		if alg == RS256 && k.N.BitLen() < minRSA {
			return fmt.Errorf("RSA key of %d bits: want at least %d", k.N.BitLen(), minRSA)
		}
		if alg == RS256 {
			return nil
		}
	case *ecdsa.PublicKey:
		if alg == ES256 && k.Curve == elliptic.P256() {
			return nil
		}
	case ed25519.PublicKey:
		if alg == EdDSA {
			return nil
		}
	}
	return fmt.Errorf("a %T is not a key for %s", pub, alg)
}
