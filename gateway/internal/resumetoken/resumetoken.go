// Package resumetoken issues and verifies resume tokens: signed records of a membership, with which a client can
// reconnect through any gateway of the cluster.
package resumetoken

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"sync"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/wire"
)

// A resume token is the base64url form of
//
//	u8 version | u32 key ID | str8 room | u64 incarnation | u64 epoch | u64 member | u32 generation
//	| str8 user | u64 expires, in seconds since 1970 | 16B hash of the join data | 32B signature
//
// The signature is HMAC-SHA256 over the cluster name and all preceding fields. The key ID is derived from the key.
const (
	tokenVersion   = 1
	invitedVersion = 2 // version of a token with Invited set
	dataHashSize   = 16
	tokenContext   = "limpet resume token\x00"
)

// Token is the content of a resume token.
type Token struct {
	Room        wire.RoomID
	Incarnation wire.Incarnation
	Epoch       wire.Epoch // at issue; the client has seen no later one
	Member      wire.MemberID
	Generation  wire.Generation
	User        string
	Expires     int64              // Unix time in seconds
	Data        [dataHashSize]byte // see HashData
	// Invited is set if another room transferred the member here. The player's own grants then do not apply.
	Invited bool
}

var encoding = base64.RawURLEncoding.Strict()

// Signer issues and verifies resume tokens. It is safe for concurrent use, also during key rotation.
type Signer struct {
	prefix []byte                     // signed with every token: a context string and the cluster name
	keys   atomic.Pointer[[]tokenKey] // the first signs
	shared atomic.Pointer[[][]byte]   // the same keys, for tickets; empty if the signer generated its own
	own    []byte                     // the generated key, or nil; static once the signer is in use
}

type tokenKey struct {
	id   uint32
	macs *sync.Pool // of hash.Hash with the secret
}

const minKey = 16

// NewSigner returns a signer for a cluster. Without keys it generates one, so no other signer accepts its tokens.
func NewSigner(cluster string, keys [][]byte) (*Signer, error) {
	t := &Signer{prefix: wire.AppendStr8([]byte(tokenContext), cluster)}
	if len(keys) == 0 {
		k := make([]byte, 32)
		rand.Read(k)
		return t, t.UseOwnKey(k)
	}
	return t, t.SetKeys(keys)
}

// UseOwnKey switches to a key that this or another signer generated. Call it before the signer is in use.
func (t *Signer) UseOwnKey(key []byte) error {
	defer t.shared.Store(&[][]byte{})
	t.own = key
	return t.SetKeys([][]byte{key})
}

// SetKeys replaces the keys. The first key signs; all keys verify.
func (t *Signer) SetKeys(keys [][]byte) error {
	var all []tokenKey
	for i, k := range keys {
		if len(k) < minKey {
			return fmt.Errorf("token key %d has %d bytes: want at least %d", i+1, len(k), minKey)
		}
		sum := sha256.Sum256(append([]byte("limpet token key\x00"), k...))
		macs := &sync.Pool{New: func() any { return hmac.New(sha256.New, k) }}
		all = append(all, tokenKey{id: binary.BigEndian.Uint32(sum[:]), macs: macs})
	}
	if len(all) == 0 {
		return errors.New("no token keys")
	}
	t.keys.Store(&all)
	t.shared.Store(&keys)
	return nil
}

// OwnKey returns the key that the signer generated for itself, or nil if it was given keys.
func (t *Signer) OwnKey() []byte { return t.own }

// SharedKeys returns the keys that the cluster shares. It returns none while the signer uses a key of its own.
func (t *Signer) SharedKeys() [][]byte { return *t.shared.Load() }

// HashData returns the value of Token.Data for a join's data.
func HashData(data []byte) (h [dataHashSize]byte) {
	sum := sha256.Sum256(data)
	copy(h[:], sum[:])
	return h
}

// appendSignature appends the signature of body to b, which may be body.
func (t *Signer) appendSignature(b []byte, k tokenKey, body []byte) []byte {
	m := k.macs.Get().(hash.Hash)
	defer k.macs.Put(m)
	m.Reset()
	m.Write(t.prefix)
	m.Write(body)
	return m.Sum(b)
}

var scratches = sync.Pool{New: func() any { return new([512]byte) }}

// Issue encodes and signs a token.
func (t *Signer) Issue(v Token) []byte {
	be := binary.BigEndian
	scratch := scratches.Get().(*[512]byte)
	defer scratches.Put(scratch)
	b := scratch[:0]
	key := (*t.keys.Load())[0]
	version := byte(tokenVersion)
	if v.Invited {
		version = invitedVersion
	}
	b = be.AppendUint32(append(b, version), key.id)
	b = wire.AppendStr8(b, string(v.Room))
	b = be.AppendUint64(b, uint64(v.Incarnation))
	b = be.AppendUint64(b, uint64(v.Epoch))
	b = be.AppendUint64(b, uint64(v.Member))
	b = be.AppendUint32(b, uint32(v.Generation))
	b = wire.AppendStr8(b, v.User)
	b = be.AppendUint64(b, uint64(v.Expires))
	b = append(b, v.Data[:]...)
	b = t.appendSignature(b, key, b)
	return encoding.AppendEncode(make([]byte, 0, encoding.EncodedLen(len(b))), b)
}

var (
	errBadToken = wire.Refuse(wire.CodeBadToken, "invalid resume token")

	// ErrUnknownKey is returned for a token that names a key the signer does not have, as after key rotation. A guessed
	// token would name a known key. Clients cannot tell it from any other invalid token.
	ErrUnknownKey = wire.Refuse(wire.CodeBadToken, errBadToken.Text)
)

// Verify decodes a token and checks its signature and expiry. Errors are of type *wire.Error and do not reveal why a
// token is invalid.
func (t *Signer) Verify(p []byte, now time.Time) (Token, error) {
	if len(p) > wire.MaxToken {
		return Token{}, errBadToken
	}
	raw, err := encoding.AppendDecode(nil, p)
	if err != nil || len(raw) < sha256.Size {
		return Token{}, errBadToken
	}
	body, sum := raw[:len(raw)-sha256.Size], raw[len(raw)-sha256.Size:]
	v, key, err := readToken(body)
	if err != nil {
		return Token{}, errBadToken
	}
	if known, good := t.signed(key, body, sum); !known {
		return Token{}, ErrUnknownKey
	} else if !good {
		return Token{}, errBadToken
	}
	if now.Unix() >= v.Expires {
		return Token{}, wire.Refuse(wire.CodeTokenExpired, "resume token expired: join again")
	}
	return v, nil
}

// signed checks a signature in constant time. known reports whether a key has that ID.
func (t *Signer) signed(id uint32, body, sum []byte) (known, good bool) {
	for _, k := range *t.keys.Load() {
		if k.id == id {
			known = true
			good = good || hmac.Equal(t.appendSignature(nil, k, body), sum)
		}
	}
	return known, good
}

var errTokenForm = errors.New("malformed token")

func readToken(body []byte) (v Token, key uint32, err error) {
	r := wire.NewReader(body)
	version := r.U8("version")
	if version != tokenVersion && version != invitedVersion {
		return v, 0, errTokenForm
	}
	v.Invited = version == invitedVersion
	key = r.U32("key")
	v.Room = wire.RoomID(r.Str8("room", wire.MaxKindLen+1+wire.MaxRoomNameLen))
	v.Incarnation = wire.Incarnation(r.U64("incarnation"))
	v.Epoch = wire.Epoch(r.U64("epoch"))
	v.Member = wire.MemberID(r.U64("member"))
	v.Generation = wire.Generation(r.U32("generation"))
	v.User = r.Str8("user", wire.MaxUserLen)
	v.Expires = int64(r.U64("expires"))
	copy(v.Data[:], r.Fixed("data", dataHashSize))
	if r.Err() != nil || r.Len() != 0 {
		return v, 0, errTokenForm
	}
	if _, err := wire.ParseRoom(string(v.Room)); err != nil || v.Member == 0 || v.Member > wire.MaxMemberID && !peer.IsSpectator(v.Member) {
		return v, 0, errTokenForm
	}
	return v, key, nil
}
