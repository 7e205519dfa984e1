package keyring

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/metric"
	"github.com/limpet-games/limpet/internal/base/sys/textfile"
	"github.com/limpet-games/limpet/internal/base/sys/timer"
	"github.com/limpet-games/limpet/internal/node/flags"
)

// maxSecrets is the maximum number of secrets in a key file. A rotation needs two.
const maxSecrets = 4

// reloadInterval is how often the key file is checked for changes.
const reloadInterval = time.Second

// Keyring holds the keys derived from a cluster's secrets. The first secret is the active one: it signs and encrypts.
// All secrets are accepted. A Keyring is safe for concurrent use, and a nil Keyring has no keys.
type Keyring struct {
	path    string
	log     zerolog.Logger
	writing sync.Mutex // serializes writes to the file
	current prometheus.Gauge

	mu       sync.Mutex
	stamp    textfile.Stamp // guarded by mu, as is the rest
	sets     []Keys         // never empty
	also     []Keys         // the same secrets with the byte-order mark toggled; see readSecrets
	onChange []func(now []Keys)
}

// Open reads a key file, which has one secret per line.
func Open(path string, log zerolog.Logger) (*Keyring, error) {
	k := &Keyring{path: path, log: log, current: metric.KeysCurrent("cluster"), stamp: textfile.StampOf(path)}
	var err error
	k.sets, k.also, err = readSecrets(path)
	k.warn()
	return k, err
}

// readSecrets derives the keys of a key file. A UTF-8 byte-order mark counts as a part of the secret, because stored
// identities derive from such keys. sets has each secret as the file spells it, and also has the other spelling, so that
// nodes work together whether or not their files have the mark.
func readSecrets(path string) (sets, also []Keys, err error) {
	lines, err := readLines(path)
	if err != nil {
		return nil, nil, fmt.Errorf("read secret: %w", err)
	}
	var retired time.Time
	for _, line := range lines {
		secret := secretOf(line)
		if secret == "" {
			retired = retiredAt(line)
			continue
		}
		if len(secret) < flags.MinSecret {
			return nil, nil, fmt.Errorf("secret in %s has %d bytes: want at least %d", path, len(secret), flags.MinSecret)
		}
		plain, err1 := Derive([]byte(secret))
		marked, err2 := Derive([]byte(textfile.Mark + secret))
		if err := errors.Join(err1, err2); err != nil {
			return nil, nil, err
		}
		if marked.ID = plain.ID; strings.HasPrefix(line, textfile.Mark) {
			plain, marked = marked, plain
		}
		plain.Retired, retired = retired, time.Time{}
		sets, also = append(sets, plain), append(also, marked)
	}
	if len(sets) == 0 || len(sets) > maxSecrets {
		return nil, nil, fmt.Errorf("%s has %d secrets: want 1 to %d, one per line, of at least %d bytes each", path,
			len(sets), maxSecrets, flags.MinSecret)
	}
	return sets, also, nil
}

// warn logs oddities that could make a secret differ from the same secret on another node.
func (k *Keyring) warn() {
	lines, _ := readLines(k.path) // the caller reports read errors
	for _, line := range lines {
		secret := secretOf(line)
		switch {
		case secret == "":
		case strings.HasPrefix(line, textfile.Mark):
			k.log.Warn().Msg("--cluster-key-file has a byte-order mark, which is part of the secret: keep it when you copy or " +
				"edit the file")
		case strings.ContainsRune(secret, 0), strings.HasPrefix(secret, `"`) && strings.HasSuffix(secret, `"`):
			k.log.Warn().Msg("--cluster-key-file has quotes or a NUL, which are part of the secret: they must be the " +
				"same on all nodes")
		}
	}
}

// secretOf returns the secret on a line, or "" for a blank line or a comment.
func secretOf(line string) string {
	if line = strings.TrimSpace(strings.TrimPrefix(line, textfile.Mark)); strings.HasPrefix(line, "#") {
		return ""
	}
	return line
}

// IDs returns the IDs of the secrets, the active one first.
func (k *Keyring) IDs() []string {
	if k == nil {
		return nil
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	var ids []string
	for _, s := range k.sets {
		ids = append(ids, s.ID)
	}
	return ids
}

// First returns the keys of the active secret. They are empty if k is nil.
func (k *Keyring) First() Keys {
	if k == nil {
		return Keys{}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.sets[0]
}

// each returns one key per secret and spelling, the active one first.
func (k *Keyring) each(pick func(Keys) []byte) (all [][]byte) {
	if k == nil {
		return nil
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, s := range slices.Concat(k.sets, k.also) {
		all = append(all, pick(s))
	}
	return all
}

// Links returns the keys that authenticate links, the active one first.
func (k *Keyring) Links() [][]byte { return k.each(func(s Keys) []byte { return s.Link }) }

// Tokens returns the keys that sign resume tokens, the active one first.
func (k *Keyring) Tokens() [][]byte { return k.each(func(s Keys) []byte { return s.Token }) }

// TokensOf is like Tokens, for the secret with an ID.
func (k *Keyring) TokensOf(id string) [][]byte {
	all := k.each(func(s Keys) []byte {
		if s.ID != id {
			return nil
		}
		return s.Token
	})
	return slices.DeleteFunc(all, func(key []byte) bool { return key == nil })
}

// Tickets returns the TLS session ticket keys, the active one first.
func (k *Keyring) Tickets() [][]byte { return k.each(func(s Keys) []byte { return s.Ticket }) }

// Gossip returns the keys that encrypt gossip, the active one first.
func (k *Keyring) Gossip() [][]byte { return k.each(func(s Keys) []byte { return s.Gossip }) }

// OnChange registers f to be called after each reload. Call it before Run.
func (k *Keyring) OnChange(f func(now []Keys)) {
	if k != nil {
		k.mu.Lock()
		defer k.mu.Unlock()
		k.onChange = append(k.onChange, f)
	}
}

// Run reloads the file when it changes, until ctx is done.
func (k *Keyring) Run(ctx context.Context) error {
	for timer.Tick(ctx, reloadInterval) {
		k.reload()
	}
	return nil
}

// reload reads the file if it has changed. If the file is invalid, the keys stay as they are.
func (k *Keyring) reload() {
	k.mu.Lock()
	stamp := textfile.StampOf(k.path)
	if stamp.Equal(k.stamp) {
		k.mu.Unlock()
		return
	}
	k.stamp = stamp
	sets, also, err := readSecrets(k.path)
	if err == nil {
		markRetired(k.sets, sets)
		k.sets, k.also = sets, also
	}
	callbacks := k.onChange
	k.mu.Unlock()
	if err != nil {
		k.current.Set(0)
		k.log.Warn().Err(err).Msg("cannot reload --cluster-key-file: the previous secrets stay in use")
		return
	}
	k.current.Set(1)
	k.warn()
	k.log.Info().Int("secrets", len(sets)).Msg("reloaded --cluster-key-file")
	for _, f := range callbacks {
		f(sets)
	}
}
