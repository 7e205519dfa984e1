// Package datadir describes the data directory of a game's serve command, and finds it for the operators' commands.
package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/internal/node/supervisor"
)

// The entries of a data directory that outlive a build.
const (
	Store        = "store"
	Certificates = "certificates"
	Secrets      = "secrets"
	ClusterKey   = Secrets + "/cluster.key"
	OpsTokens    = Secrets + "/ops-tokens"
	ServerID     = Secrets + "/server.id"
	BuildRecord  = Secrets + "/builds.json"
	History      = "history"
	StateFile    = "serve.json"

	socket = "control.sock"
)

// Dir is the path of a data directory.
type Dir string

// Path returns the path of an entry.
func (d Dir) Path(elem ...string) string {
	return filepath.Join(append([]string{string(d)}, elem...)...)
}

// Has reports whether an entry is known to exist.
func (d Dir) Has(elem ...string) bool {
	_, err := os.Lstat(d.Path(elem...))
	return err == nil
}

// State describes the serve that uses a directory, or used it last. Other releases read it too.
type State struct {
	Game    string `json:"game"`
	PID     int    `json:"pid"`
	Program string `json:"program"`       // the executable from which it was started
	URL     string `json:"url,omitempty"` // of the game's page, if it is known
	Redis   bool   `json:"redis,omitempty"`
	Nodes   []Node `json:"nodes"` // under serve the gateway, then the hosts
	// RedisAt says which Redis that is, without credentials. Releases before 0.11.0 leave it empty.
	RedisAt string `json:"redis_at,omitempty"`
	// RedisUsed is set once a host has reached Redis. From then on, hosts refuse an empty one.
	RedisUsed bool `json:"redis_used,omitempty"`
	// Unused is set until a host has reached the store. Until then, the server may still choose another.
	Unused bool `json:"unused,omitempty"`
	// Trial is set if the server ran with --trial.
	Trial bool `json:"trial,omitempty"`
	// Restored is set if a restore has filled the directory before its first start.
	Restored bool `json:"restored,omitempty"`
	// Joined is set if the nodes belong to a cluster, and systemd runs them in place of serve.
	Joined bool `json:"joined,omitempty"`
}

// Node holds the addresses of a child, or of a cluster's node.
type Node struct {
	Name   string `json:"name"`
	Gossip string `json:"gossip"`
	Link   string `json:"link"`
	Ops    string `json:"ops"`
	// Runtime is a directory that exists while a cluster's node is running.
	Runtime string `json:"runtime,omitempty"`
}

// OpsURLs returns the URLs of the operations listeners.
func (s State) OpsURLs() (urls []string) {
	for _, n := range s.Nodes {
		urls = append(urls, "http://"+n.Ops)
	}
	return urls
}

// ReadState reads the directory's state.
func (d Dir) ReadState() (s State, err error) {
	raw, err := os.ReadFile(d.Path(StateFile))
	if err == nil {
		err = json.Unmarshal(raw, &s)
	}
	return s, err
}

// WriteState replaces the directory's state.
func (d Dir) WriteState(s State) error {
	raw, err := json.MarshalIndent(s, "", "  ")
	if err != nil {
		return err
	}
	return supervisor.WriteFile(d.Path(StateFile), append(raw, '\n'))
}

// Listen opens the control socket, which only those with access to the directory can reach. The caller must hold the
// directory's lock.
func (d Dir) Listen() (ln *net.UnixListener, err error) {
	if err := os.Remove(d.Path(socket)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	err = d.withSocket(func(addr *net.UnixAddr) error {
		ln, err = net.ListenUnix("unix", addr)
		return err
	})
	if err != nil {
		return nil, err
	}
	ln.SetUnlinkOnClose(false) // its address is no longer valid
	if err := os.Chmod(d.Path(socket), 0o600); err != nil {
		return nil, errors.Join(err, ln.Close())
	}
	return ln, nil
}

// Dial connects to the control socket.
func (d Dir) Dial() (conn *net.UnixConn, err error) {
	err = d.withSocket(func(addr *net.UnixAddr) error {
		conn, err = net.DialUnix("unix", nil, addr)
		return err
	})
	return conn, err
}

// withSocket names the socket through a descriptor of the directory, because addresses are limited to 107 bytes.
func (d Dir) withSocket(use func(*net.UnixAddr) error) error {
	dir, err := os.Open(string(d))
	if err != nil {
		return err
	}
	err = use(&net.UnixAddr{Net: "unix", Name: fmt.Sprintf("/proc/self/fd/%d/%s", dir.Fd(), socket)})
	return errors.Join(err, dir.Close())
}

// Running reports whether a serve is using the directory. Otherwise the addresses in its state may belong to anyone.
func (d Dir) Running() bool {
	conn, err := d.Dial()
	if err == nil {
		_ = conn.Close()
	}
	return err == nil
}

const (
	prefix     = "limpet-"
	linkSuffix = ".link"
)

// systemHome holds the data directories of root and of systemd units. Tests replace it.
var systemHome = "/var/lib"

// System returns the data directory of a game's systemd unit.
func System(game string) Dir { return Dir(filepath.Join(systemHome, prefix+game)) }

// Default returns the directory that a game uses without --data.
func Default(game string) (Dir, error) {
	home, err := userHome()
	if err != nil {
		return "", fmt.Errorf("no default data directory (%w): set --data", err)
	}
	return Dir(filepath.Join(home, prefix+game)), nil
}

func userHome() (string, error) {
	if home := os.Getenv("XDG_STATE_HOME"); filepath.IsAbs(home) {
		return home, nil
	}
	if os.Geteuid() == 0 {
		return systemHome, nil
	}
	home, err := os.UserHomeDir()
	return filepath.Join(home, ".local", "state"), err
}

// Announce lets Find discover d, an absolute path, by means of a link next to the default directory.
func (d Dir) Announce(def Dir) error {
	link := string(def) + linkSuffix
	if err := os.Remove(link); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if d == def {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(link), 0o700); err != nil {
		return err
	}
	return os.Symlink(string(d), link)
}

// Found is a data directory that serve has used.
type Found struct {
	Dir     Dir // an absolute path, or empty if there is none
	State   State
	Running bool
}

// Find inspects the directory data. If that is empty, it searches this user's and the system's directories of the
// game, and prefers one that is in use. If game is empty too, it finds the only serve that is running.
func Find(game, data string) (Found, error) {
	if data == "" {
		return choose(candidates(game, ownHomes()...), game, "")
	}
	dir, err := filepath.Abs(data)
	if err != nil {
		return Found{}, fmt.Errorf("--data: %w", err)
	}
	return choose([]Dir{Dir(dir)}, game, data)
}

// Known returns the directories of a game that Find would search.
func Known(game string) []Dir { return candidates(game, ownHomes()...) }

// FindForSudo finds a server of the user who has run sudo. Dir is empty unless exactly one is running.
func FindForSudo(game string) Found {
	invoker, err := lookupUser(os.Getenv("SUDO_USER"))
	if err != nil {
		return Found{}
	}
	found, _ := choose(candidates(game, filepath.Join(invoker.HomeDir, ".local", "state")), "", "")
	return found
}

// lookupUser is a variable for tests.
var lookupUser = user.Lookup

// choose implements Find for a list of directories.
func choose(dirs []Dir, game, data string) (Found, error) {
	var running, stopped []Found
	var denied error
	for _, d := range dirs {
		state, err := d.ReadState()
		switch {
		case errors.Is(err, fs.ErrPermission) && (game != "" || data != ""): // otherwise it may be unrelated
			denied = fmt.Errorf("no access to %s: use sudo", d)
		case err != nil:
		case data == "" && game != "" && state.Game != game: // a link has outlived its server, and another game has the directory
		case d.Running():
			running = append(running, Found{d, state, true})
		case game != "" || data != "":
			stopped = append(stopped, Found{d, state, false})
		}
	}
	switch {
	case len(running) > 1:
		return Found{}, fmt.Errorf("several servers are running: choose one with --data %s or --data %s", running[0].Dir, running[1].Dir)
	case len(running) == 1:
		return running[0], nil
	case denied != nil:
		return Found{}, denied
	case len(stopped) > 0:
		return stopped[0], nil
	}
	return Found{}, nil
}

// ownHomes returns the default locations of this user's and the system's data directories.
func ownHomes() []string {
	if home, err := userHome(); err == nil {
		return []string{home, systemHome}
	}
	return []string{systemHome}
}

// candidates returns the distinct directories in some locations. Links come first: they name the one used last.
func candidates(game string, homes ...string) (dirs []Dir) {
	for _, home := range homes {
		entries, _ := os.ReadDir(home) // it may not exist
		for _, e := range slices.Backward(entries) {
			name, ok := strings.CutPrefix(strings.TrimSuffix(e.Name(), linkSuffix), prefix)
			if !ok || game != "" && name != game {
				continue
			}
			path, err := filepath.EvalSymlinks(filepath.Join(home, e.Name()))
			if err == nil && !slices.Contains(dirs, Dir(path)) {
				dirs = append(dirs, Dir(path))
			}
		}
	}
	return dirs
}
