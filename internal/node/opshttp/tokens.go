package opshttp

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/internal/base/sys/metric"
	"github.com/limpet-games/limpet/internal/base/sys/textfile"
	"github.com/limpet-games/limpet/internal/node/flags"
)

// Role is the set of permissions that a token grants. RoleDrain includes RoleRead, and RoleDestroy includes all roles.
type Role uint8

// The roles.
const (
	RoleNone     Role = iota
	RoleBackend       // the backend API only: create, command and close rooms
	RoleModerate      // only the routes of AllowModerators
	RoleRead          // status, rooms, metrics
	RoleDrain         // migrate rooms, drain and restart nodes: actions that players barely notice
	RoleDestroy       // close rooms, remove players, and take profiles, which expose memory
)

var roleNames = [...]string{"none", "backend", "moderate", "read", "drain", "destroy"}

// String returns the role's name, as in token files.
func (r Role) String() string { return roleNames[min(int(r), len(roleNames)-1)] }

// allows reports whether r permits a request that requires need.
func (r Role) allows(need Role) bool {
	if r == RoleBackend || need == RoleBackend {
		return r == need || r == RoleDestroy
	}
	return r >= need
}

// Token is an entry of the token file. Only the token's hash is kept.
type Token struct {
	Role Role
	Name string // for the audit log; defaults to the role's name

	sum   [sha256.Size]byte
	short bool // shorter than longToken
}

// longToken is the length from which a random token cannot be guessed at any rate: even in hexadecimal, it has 96 bits.
const longToken = 24

// Limits of a token file.
const (
	maxTokens    = 64
	maxTokenFile = 64 << 10
)

// ReadTokens reads a token file, which has one token per line:
//
//	ROLE TOKEN [NAME]
//
// ROLE is backend, moderate, read, drain or destroy. A token without a role has the role destroy. Blank lines and lines that
// start with # are skipped. best is a token with the highest role, for clients that authenticate with the same file.
func ReadTokens(path string) (all []Token, best string, err error) {
	raw, err := textfile.Read(path, maxTokenFile)
	if err != nil {
		return nil, "", fmt.Errorf("read tokens: %w", err)
	}
	return parseTokens(raw, path)
}

// BestToken is like ReadTokens for a stream, and returns only a token with the highest role. Errors call the stream name.
func BestToken(r io.Reader, name string) (string, error) {
	raw, err := io.ReadAll(io.LimitReader(r, maxTokenFile+1))
	if err != nil {
		return "", fmt.Errorf("read tokens: %w", err)
	}
	if len(raw) > maxTokenFile {
		return "", fmt.Errorf("%s has more than %d bytes", name, maxTokenFile)
	}
	if raw, err = textfile.Text(raw); err != nil {
		return "", fmt.Errorf("%s: %w", name, err)
	}
	_, best, err := parseTokens(raw, name)
	return best, err
}

func parseTokens(raw []byte, path string) (all []Token, best string, err error) {
	top := RoleNone
	lines := bufio.NewScanner(bytes.NewReader(raw))
	for n := 1; lines.Scan(); n++ {
		fields := strings.Fields(lines.Text())
		if len(fields) == 0 || strings.HasPrefix(fields[0], "#") {
			continue
		}
		t, text, err := parseToken(fields)
		if err != nil {
			return nil, "", fmt.Errorf("%s line %d: %w", path, n, err)
		}
		if all = append(all, t); len(all) > maxTokens {
			return nil, "", fmt.Errorf("%s has more than %d tokens", path, maxTokens)
		}
		if t.Role > top {
			top, best = t.Role, text
		}
	}
	if err := lines.Err(); err != nil {
		return nil, "", fmt.Errorf("read tokens of %s: %w", path, err)
	}
	if len(all) == 0 {
		return nil, "", fmt.Errorf("%s has no token: want lines like \"read TOKEN\", with tokens of at least %d bytes", path,
			flags.MinSecret)
	}
	return all, best, nil
}

func parseToken(fields []string) (t Token, text string, err error) {
	if len(fields) == 1 {
		t.Role, text = RoleDestroy, fields[0]
	} else {
		at := slices.Index(roleNames[:], fields[0])
		if t.Role = Role(max(at, 0)); t.Role == RoleNone { // the field may be a token, so the error omits it
			return t, "", errors.New("want TOKEN or ROLE TOKEN [NAME], where ROLE is backend, moderate, read, drain or destroy")
		}
		text = fields[1]
	}
	t.Name = t.Role.String()
	switch {
	case len(text) < flags.MinSecret:
		return t, "", fmt.Errorf("token of %d bytes: want at least %d", len(text), flags.MinSecret)
	case len(fields) > 3:
		return t, "", fmt.Errorf("%d words: want ROLE TOKEN [NAME]", len(fields))
	case len(fields) == 3:
		if t.Name = fields[2]; len(t.Name) > 64 {
			return t, "", fmt.Errorf("name of %d bytes: want at most 64", len(t.Name))
		}
	}
	t.sum, t.short = sha256.Sum256([]byte(text)), len(text) < longToken
	return t, text, nil
}

// tokenSet holds the tokens of a file, and reloads them when the file changes.
type tokenSet struct {
	path string
	warn func(error)
	// newest is 0 while the file cannot be loaded.
	newest prometheus.Gauge

	mu      sync.Mutex
	all     []Token // guarded by mu, as is the rest
	stamp   textfile.Stamp
	checked time.Time
}

// reloadInterval is the minimum time between two checks of the file.
const reloadInterval = time.Second

func newTokenSet(path string, warn func(error)) (*tokenSet, error) {
	t := &tokenSet{path: path, warn: warn, newest: metric.KeysCurrent("operators"),
		stamp: textfile.StampOf(path), checked: time.Now()}
	var err error
	t.all, _, err = ReadTokens(path)
	return t, err
}

// current returns the tokens. If the file cannot be loaded, it returns the previous ones.
func (t *tokenSet) current() []Token {
	t.mu.Lock()
	defer t.mu.Unlock()
	if time.Since(t.checked) < reloadInterval {
		return t.all
	}
	t.checked = time.Now()
	stamp := textfile.StampOf(t.path)
	if stamp.Equal(t.stamp) {
		return t.all
	}
	t.stamp = stamp
	all, _, err := ReadTokens(t.path)
	if err != nil {
		t.newest.Set(0)
		t.warn(err)
		return t.all
	}
	t.newest.Set(1)
	t.all = all
	return all
}

// find returns the entry that matches the request's bearer token. It compares in constant time.
func (t *tokenSet) find(r *http.Request) (found Token, ok bool) {
	given, isBearer := bearerOf(r)
	given = strings.TrimPrefix(given, textfile.Mark) // a script that reads the token from its file sends the mark too
	sum := sha256.Sum256([]byte(given))
	for _, one := range t.current() {
		if subtle.ConstantTimeCompare(sum[:], one.sum[:]) == 1 && one.Role > found.Role {
			found = one
		}
	}
	return found, isBearer && found.Role != RoleNone
}
