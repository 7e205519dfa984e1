// Package undo keeps a copy of the build that a node ran before a handover, so that a rollout can be undone.
//
// A deploy replaces the program file before the node is asked to restart, and the node often may not write to that
// file's directory. So the node copies its own image to a directory of its own, and runs the copy to go back. The copy
// and its record are files, because the build that must be undone may be one that crashes.
package undo

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/sys/atomicfile"
)

// Off is the value of Config.Dir with which no builds are kept.
const Off = "off"

// Config configures a Keeper.
type Config struct {
	// Dir is the directory for the copies, which several nodes may share. If it is empty, it is below systemd's state
	// directory, or else the user's cache directory.
	Dir           string
	Cluster, Node string // names
	Installed     string // the program file, which a deploy replaces
	Running       string // a path to this process's image, which stays valid when Installed is replaced
	Build         string // the name of this process's build
}

// Change is the record of a handover to another build.
type Change struct {
	From    Build     `json:"from"` // a copy of it is kept
	To      Build     `json:"to"`
	At      time.Time `json:"at"`
	Rollout string    `json:"rollout,omitempty"` // shared by the nodes of one rollout
	// Pinned reports that the change was undone, and that a process that starts with To must run From instead.
	Pinned bool `json:"pinned,omitempty"`
	// Undone reports that the node was asked to return to From.
	Undone bool `json:"undone,omitempty"`
	// Halt is what [Keeper.Halt] has recorded about To.
	Halt json.RawMessage `json:"halt,omitempty"`
}

// Build identifies an executable.
type Build struct {
	Name string `json:"name"`
	ID   string `json:"id"` // different executables may have the same name
}

// record is the content of recordFile. Other releases read it.
type record struct {
	Installed string `json:"installed"`
	// Changes has the latest change and the one before, which still applies if the handover failed.
	Changes []Change `json:"changes"`
}

const recordFile = "changes.json"

// ErrNone is returned if there is no previous build to return to.
var ErrNone = errors.New("no previous build is kept")

// Keeper keeps the previous build of one node. It is safe for concurrent use. A nil Keeper keeps nothing.
type Keeper struct {
	cfg     Config
	dir     string // of this node; empty if there is no place for it
	running func() (string, error)

	writing sync.Mutex // held while the files change
	mu      sync.Mutex
	changes []Change // guarded by mu
}

// Open reads a node's record. It returns a usable Keeper even with an error, and nil if cfg.Dir is Off.
func Open(cfg Config) (*Keeper, error) {
	if cfg.Dir == Off {
		return nil, nil
	}
	k := &Keeper{cfg: cfg, running: sync.OnceValues(func() (string, error) { return identify(cfg.Running) })}
	parent := parentDir(cfg.Dir)
	if parent == "" {
		return k, nil
	}
	sum := sha256.Sum256([]byte(cfg.Cluster + "\x00" + cfg.Installed))
	k.dir = filepath.Join(parent, fmt.Sprintf("%s-%x", cfg.Node, sum[:4]))
	r, err := readRecord(k.dir)
	if errors.Is(err, fs.ErrNotExist) {
		return k, nil
	}
	k.changes = r.Changes
	if c, ok := k.Last(); ok && c.Undone && c.Pinned {
		// Once the undone build has been replaced, it can only return because it is installed on purpose.
		if id, idErr := identify(cfg.Installed); idErr == nil && id != c.To.ID {
			c.Pinned = false
			err = k.write(c)
		}
	}
	return k, err
}

// parentDir returns the absolute path of Config.Dir or its default, or "" if there is none.
func parentDir(dir string) string {
	state, _, _ := strings.Cut(os.Getenv("STATE_DIRECTORY"), ":")
	switch cache, err := os.UserCacheDir(); {
	case dir != "":
		dir, _ = filepath.Abs(dir) // empty on failure
		return dir
	case state != "":
		return filepath.Join(state, "previous-builds")
	case err == nil:
		return filepath.Join(cache, "limpet-previous-builds")
	}
	return ""
}

// Last returns the change that led to the running build: the handover to it or, if Undone is set, the handover that was
// undone by returning to it. There is none if the node was started with a build that no handover has brought.
func (k *Keeper) Last() (Change, bool) {
	c, ok := k.find()
	if ok {
		id, _ := k.running() // find has succeeded
		c.Undone = c.From.ID == id
	}
	return c, ok
}

func (k *Keeper) find() (Change, bool) {
	if k == nil {
		return Change{}, false
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, c := range k.changes {
		if id, err := k.running(); err == nil && (c.To.ID == id || c.Undone && c.From.ID == id) {
			return c, true
		}
	}
	return Change{}, false
}

// Keep prepares a handover to the installed program, whose build is named next. If that is another build, it copies the
// running one. With older, the build that is already kept stays the previous one instead. A rollout of the running build
// removes its Halt.
func (k *Keeper) Keep(next, rollout string, older bool) error {
	if k == nil {
		return nil
	}
	k.writing.Lock()
	defer k.writing.Unlock()
	from, err := k.running()
	to, toErr := identify(k.cfg.Installed)
	switch err = errors.Join(err, toErr); {
	case err != nil || from == to && rollout == "":
		return err
	case from == to:
		return k.setHalt(nil)
	case k.dir == "":
		return errors.New("there is no state or cache directory: set --undo-dir")
	}
	c := Change{From: Build{k.cfg.Build, from}, To: Build{next, to}, At: time.Now(), Rollout: rollout}
	last, changed := k.Last()
	last.Pinned = false
	switch older = older && changed; {
	case older && last.From.ID == to: // the previous build has been installed again
		last.Undone = true
		return k.write(last)
	case older && k.verify(last.From) == nil:
		c.From = last.From
	case k.verify(c.From) != nil:
		if err := copyFile(k.cfg.Running, k.file(c.From)); err != nil {
			return err
		}
	}
	if changed {
		return k.write(c, last)
	}
	return k.write(c)
}

// Halt records, as JSON, why the rollout of the running build has halted. Without a previous build it does nothing.
func (k *Keeper) Halt(halt json.RawMessage) error {
	if k == nil {
		return nil
	}
	k.writing.Lock()
	defer k.writing.Unlock()
	return k.setHalt(halt)
}

func (k *Keeper) setHalt(halt json.RawMessage) error {
	c, ok := k.Last()
	if !ok || c.Undone || c.Halt == nil && halt == nil {
		return nil
	}
	c.Halt = halt
	return k.write(c)
}

// Previous returns the path of the build that ran before the last change, unless that is already undone.
func (k *Keeper) Previous() (string, error) {
	c, ok := k.Last()
	if !ok || c.Undone {
		return "", ErrNone
	}
	return k.file(c.From), k.verify(c.From)
}

// Undo prepares a handover to the previous build, and returns its path. From then on [Keeper.Pinned] returns that path to
// a process that starts with the running build. If only that cannot be recorded, it returns the path and an error.
func (k *Keeper) Undo() (string, error) {
	path, err := k.Previous()
	if err != nil {
		return "", err
	}
	k.writing.Lock()
	defer k.writing.Unlock()
	c, _ := k.Last()
	c.Undone, c.Pinned = true, true
	if err := syncFile(path); err != nil {
		return path, err
	}
	return path, k.write(c)
}

// Pinned returns the path of the build that a new process must run instead of its own, which has been undone, or "".
func (k *Keeper) Pinned() (string, error) {
	c, ok := k.Last()
	if !ok || !c.Pinned || c.Undone {
		return "", nil
	}
	if err := errors.Join(k.verify(c.From), unprivileged(k.cfg.Running)); err != nil {
		return "", err
	}
	return k.file(c.From), nil
}

// Dir returns the directory with this node's copies and their record.
func (k *Keeper) Dir() string { return k.dir }

// file returns the path of a build's copy. It has the program's name, on which a program may depend.
func (k *Keeper) file(b Build) string {
	return filepath.Join(k.dir, filepath.Base(b.ID), filepath.Base(k.cfg.Installed))
}

// verify checks that a build's copy is there, and that only this user can have written it.
func (k *Keeper) verify(b Build) error {
	path := k.file(b)
	id, err := identify(path)
	if err == nil && id != b.ID {
		err = fmt.Errorf("%s has been modified", path)
	}
	if err == nil {
		err = errors.Join(private(k.dir), private(path))
	}
	if err != nil {
		return fmt.Errorf("the copy of build %s is unusable: %w", b.Name, err)
	}
	return nil
}

// write replaces the record, and removes the copies that it no longer needs.
func (k *Keeper) write(changes ...Change) error {
	raw, err := json.Marshal(record{k.cfg.Installed, changes})
	if err == nil {
		err = os.MkdirAll(k.dir, 0o700)
	}
	if err == nil {
		err = atomicfile.Copy(filepath.Join(k.dir, recordFile), atomicfile.Options{}, bytes.NewReader(raw))
	}
	if err != nil {
		return err
	}
	k.mu.Lock()
	k.changes = changes
	k.mu.Unlock()
	entries, _ := os.ReadDir(k.dir) // the next write tries again
	for _, e := range entries {
		if e.IsDir() && !slices.ContainsFunc(changes, func(c Change) bool { return c.From.ID == e.Name() }) {
			_ = os.RemoveAll(filepath.Join(k.dir, e.Name()))
		}
	}
	removeAbandoned(filepath.Dir(k.dir))
	return nil
}
