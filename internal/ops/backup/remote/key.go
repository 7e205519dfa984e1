package remote

import (
	"errors"
	"io"
	"strings"

	"filippo.io/age"
	"github.com/klauspost/compress/zstd"
)

// KeyPrefix begins the text of a key.
const KeyPrefix = "AGE-SECRET-KEY-1"

// window is the window of the compression, which determines its memory.
const window = 1 << 20

// Key encrypts and decrypts backups. age does not authenticate senders: whoever knows the public half can write an object
// that the key decrypts. So that half is never stored or shown, and the manual asks the same for an operator's own key.
type Key struct{ identity *age.X25519Identity }

// NewKey generates a key.
func NewKey() (Key, error) {
	identity, err := age.GenerateX25519Identity() //nolint:staticcheck // operators write the key down, and its public half is secret too
	return Key{identity}, err
}

// ParseKey reads the first key in a text.
func ParseKey(text string) (Key, error) {
	for word := range strings.FieldsSeq(text) {
		if identity, err := age.ParseX25519Identity(strings.Trim(word, "\"'`")); err == nil {
			return Key{identity}, nil
		}
	}
	return Key{}, errors.New("not a backup key: want 74 characters that begin with " + KeyPrefix)
}

// Text returns the secret text of the key.
func (k Key) Text() string { return k.identity.String() }

// seal compresses and encrypts what fill writes.
func (k Key) seal(to io.Writer, fill func(io.Writer) error) error {
	encrypted, err := age.Encrypt(to, k.identity.Recipient())
	if err != nil {
		return err
	}
	compressed, err := zstd.NewWriter(encrypted, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1),
		zstd.WithWindowSize(window), zstd.WithLowerEncoderMem(true))
	if err != nil {
		return err
	}
	if err := fill(compressed); err != nil {
		return err
	}
	if err := compressed.Close(); err != nil {
		return err
	}
	return encrypted.Close()
}

// unseal passes use what seal was given.
func (k Key) unseal(from io.Reader, use func(io.Reader) error) error {
	decrypted, err := age.Decrypt(from, k.identity)
	if _, ok := errors.AsType[*age.NoIdentityMatchError](err); ok {
		return ErrOtherKey
	}
	if err != nil {
		return err
	}
	plain, err := zstd.NewReader(decrypted, zstd.WithDecoderConcurrency(1))
	if err != nil {
		return err
	}
	defer plain.Close()
	return use(plain)
}

// ErrOtherKey means that a backup was encrypted with another key.
var ErrOtherKey = errors.New("it is encrypted with another key")
