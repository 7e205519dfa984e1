package cli

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"

	"github.com/limpet-games/limpet/internal/base/sys/atomicfile"
	"github.com/limpet-games/limpet/internal/base/sys/textfile"
	"github.com/limpet-games/limpet/internal/node/flags"
)

// localContext selects the cluster on this machine, as if no context existed. It cannot be added or removed.
const localContext = "local"

const maxContextFile = 1 << 20 // bytes, including the CA certificates

// Names are in lower case, because Windows and macOS ignore case in file names.
var contextName = regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{0,62}$`)

func checkContextName(name string) error {
	if !contextName.MatchString(name) {
		// The name is not repeated, in case a token was pasted in its place.
		return errors.New("want a context name of up to 63 lower-case letters, digits, dots, dashes and underscores")
	}
	return nil
}

// clusterContext holds what is needed to reach one cluster.
type clusterContext struct {
	Ops     []string `json:"ops"`
	Token   string   `json:"token,omitempty"`
	CA      string   `json:"ca,omitempty"`      // PEM
	Cluster string   `json:"cluster,omitempty"` // the label that it reported when the context was added
}

// contextStore is the directory that holds a user's contexts, or "" if the user has none. Each context has its own
// file, which is replaced atomically, so concurrent commands need no lock.
type contextStore string

// userContexts returns the store in the user's configuration directory.
// By default, that is ~/.config/limpet on Linux, ~/Library/Application Support/limpet on macOS, and %AppData%\limpet on
// Windows.
func userContexts() contextStore {
	if dir := flags.Trim(os.Getenv(flags.ConfigDirVariable)); dir != "" {
		return contextStore(dir)
	}
	dir, err := os.UserConfigDir()
	if err != nil { // services and containers often have no home
		return ""
	}
	return contextStore(filepath.Join(dir, "limpet"))
}

// The prefix keeps names such as "con" and "nul" from being devices on Windows.
const contextPrefix, contextSuffix, currentFile = "context-", ".json", "current-context"

func (s contextStore) path(name string) string {
	return filepath.Join(string(s), contextPrefix+name+contextSuffix)
}

// names returns the names of all contexts.
func (s contextStore) names() (names []string, err error) {
	if s == "" {
		return nil, nil
	}
	entries, err := os.ReadDir(string(s))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list contexts: %w", err)
	}
	for _, e := range entries {
		name, prefixed := strings.CutPrefix(e.Name(), contextPrefix)
		if name, ok := strings.CutSuffix(name, contextSuffix); ok && prefixed && contextName.MatchString(name) && name != localContext {
			names = append(names, name)
		}
	}
	return names, nil
}

// unknown returns the error for a context that does not exist.
func (s contextStore) unknown(name string) error {
	names, _ := s.names() // only for the suggestion
	if meant := flags.Suggest(name, append(names, localContext)); meant != "" {
		return fmt.Errorf("no context %q: %s", name, didYouMean(meant))
	}
	return fmt.Errorf("no context %q: limpet context list shows them", name)
}

func (s contextStore) load(name string) (c clusterContext, err error) {
	if s == "" {
		return c, s.unknown(name)
	}
	raw, err := textfile.Read(s.path(name), maxContextFile)
	if errors.Is(err, fs.ErrNotExist) {
		return c, s.unknown(name)
	}
	if err != nil {
		return c, fmt.Errorf("context %s: %w", name, err)
	}
	// The decoder's error could quote a part of the token.
	if json.Unmarshal(raw, &c) != nil || len(c.Ops) == 0 {
		return clusterContext{}, fmt.Errorf("context %s: %s is damaged: add the context again", name, s.path(name))
	}
	return c, nil
}

// exposed reports whether other users have permission to read or write a context's file. On Windows, files inherit the
// access control list of the user's profile, and modes mean nothing.
func (s contextStore) exposed(name string) bool {
	info, err := os.Stat(s.path(name))
	return err == nil && runtime.GOOS != "windows" && info.Mode().Perm()&0o077 != 0
}

func (s contextStore) save(name string, c clusterContext) error {
	raw, err := json.MarshalIndent(c, "", "  ")
	if err != nil {
		return err
	}
	return s.write(filepath.Base(s.path(name)), raw)
}

// current returns the context that limpet context use has selected, or localContext.
func (s contextStore) current() (string, error) {
	path := filepath.Join(string(s), currentFile)
	// The directory may belong to another user, as under sudo -u. Commands must work there as without contexts.
	if _, err := os.Stat(path); s == "" || err != nil {
		return localContext, nil
	}
	raw, err := textfile.Read(path, 1<<10)
	name := flags.Trim(string(raw))
	if err == nil {
		err = checkContextName(name)
	}
	if err != nil {
		return "", fmt.Errorf("%s: %w: select one with limpet context use", path, err)
	}
	return name, nil
}

func (s contextStore) setCurrent(name string) error { return s.write(currentFile, []byte(name)) }

// write atomically replaces a file with one that only this user can read.
func (s contextStore) write(file string, content []byte) error {
	if s == "" {
		return errors.New("this user has no configuration directory: set " + flags.ConfigDirVariable)
	}
	if err := os.MkdirAll(string(s), 0o700); err != nil {
		return err
	}
	return atomicfile.Copy(filepath.Join(string(s), file), atomicfile.Options{Shared: true}, bytes.NewReader(append(content, '\n')))
}
