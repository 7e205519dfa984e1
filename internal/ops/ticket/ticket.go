// Package ticket signs and verifies tickets. A ticket lets a named player join one room. The backend API issues
// tickets, and every gateway of the cluster accepts them in place of the game's own tokens.
package ticket

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

// Prefix starts every ticket, and never a JSON Web Token. It is followed by
//
//	base64url(JSON claims) "." base64url(HMAC-SHA256 of the claims)
//
// The signature also covers the cluster's name. It uses the keys of resume tokens.
const Prefix = "ticket."

// context separates the signatures of tickets from those of resume tokens.
const context = "limpet ticket\x00"

// Claims is the content of a ticket. Room code receives it like the claims of the game's own tokens.
type Claims struct {
	User    string          `json:"sub"`
	Expires int64           `json:"exp"` // Unix time; afterwards the player can only reconnect to the room
	Limpet  Grant           `json:"limpet"`
	Data    json.RawMessage `json:"data,omitempty"` // arbitrary data from the backend
}

// Grant specifies what the player may join.
type Grant struct {
	Rooms []string `json:"rooms"` // KIND/NAME; nil in a login token
	Seat  string   `json:"seat,omitempty"`

	// Room names can be reused, but a ticket is valid for only one room. Incarnation identifies that room if it existed
	// when the ticket was issued. Otherwise the ticket may create a room, unless the name has had an incarnation later
	// than After. A ticket may have neither field.
	Incarnation wire.Incarnation `json:"incarnation,omitempty"`
	After       wire.Incarnation `json:"after,omitempty"`
}

var coding = base64.RawURLEncoding.Strict()

// MaxSeat is the maximum length of a seat name, in bytes.
const MaxSeat = 64

// Sign returns a ticket signed with the first key. Its errors are of type *wire.Error.
func Sign(cluster string, keys [][]byte, c Claims) (string, error) {
	if len(keys) == 0 {
		return "", wire.Refuse(wire.CodeUnavailable, "tickets require a cluster secret (--cluster-key-file)")
	}
	claims, err := json.Marshal(c)
	if err != nil {
		return "", wire.Refuse(wire.CodeBadRequest, "ticket: "+err.Error())
	}
	if len(claims) > peer.MaxClaims {
		return "", wire.Refuse(wire.CodeTooBig, fmt.Sprintf("a ticket with claims of %d bytes: want at most %d", len(claims),
			peer.MaxClaims))
	}
	return Prefix + coding.EncodeToString(claims) + "." + coding.EncodeToString(sum(cluster, keys[0], claims)), nil
}

// Is reports whether a token has the form of a ticket. It does not verify it.
func Is(token []byte) bool { return bytes.HasPrefix(token, []byte(Prefix)) }

var errBad = errors.New("the ticket was not issued by this cluster")

// Verify checks a ticket's signature, and returns its claims both decoded and as the signed JSON. The caller must check
// the expiry.
func Verify(cluster string, keys [][]byte, token []byte) (c Claims, raw []byte, err error) {
	body, mac, ok := bytes.Cut(bytes.TrimPrefix(token, []byte(Prefix)), []byte("."))
	if !ok || len(token) > wire.MaxToken {
		return c, nil, errBad
	}
	raw, err1 := coding.AppendDecode(nil, body)
	given, err2 := coding.AppendDecode(nil, mac)
	if err1 != nil || err2 != nil {
		return c, nil, errBad
	}
	for _, k := range keys {
		if !hmac.Equal(sum(cluster, k, raw), given) {
			continue
		}
		if err := json.Unmarshal(raw, &c); err != nil {
			return c, nil, fmt.Errorf("decode ticket: %w", err)
		}
		return c, raw, nil
	}
	return c, nil, errBad
}

func sum(cluster string, key, claims []byte) []byte {
	m := hmac.New(sha256.New, key)
	m.Write(wire.AppendStr8([]byte(context), cluster))
	m.Write(claims)
	return m.Sum(nil)
}
