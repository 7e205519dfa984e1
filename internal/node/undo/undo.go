// Package undo keeps a copy of the build that a node ran before a handover, so that a rollout can be undone, and so
// that a build which was installed but refused does not start.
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

	"github.com/limpet-games/limpet/internal/base/sys/atomicfile"
	"github.com/limpet-games/limpet/internal/base/sys/version"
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
	// Trial reports that the rollout has given no verdict on To.
	Trial bool `json:"trial,omitempty"`
}

// maxTrial ends the trial of a build whose rollout was interrupted.
const maxTrial = time.Hour

// OnTrial reports whether the change is to be taken back without a question if its build fails.
func (c Change) OnTrial() bool { return c.Trial && time.Since(c.At) < maxTrial }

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
	// Refused is a change that was not made. A process that starts with its To must run its From instead.
	Refused Change `json:"refused,omitzero"`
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
	changes []Change // guarded by mu, like refused
	refused Change
}

// Open reads a node's record. It returns a usable Keeper even with an error, and nil if cfg.Dir is Off.
func Open(cfg Config) (*Keeper, error) {
	if cfg.Dir == Off {
		return nil, nil
	}
	k := &Keeper{cfg: cfg, running: sync.OnceValues(func() (string, error) { return version.FileID(cfg.Running) })}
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
	k.changes, k.refused = r.Changes, r.Refused
	if k.refused.To.ID != "" && k.isReplaced(k.refused.To) {
		k.refused = Change{}
		err = k.write(k.changes...)
	}
	if c, ok := k.Last(); ok && c.Undone && c.Pinned && k.isReplaced(c.To) {
		c.Pinned = false
		err = k.write(c)
	}
	return k, err
}

// isReplaced reports whether another program than b is installed. From then on, b can only return on purpose.
func (k *Keeper) isReplaced(b Build) bool {
	id, err := version.FileID(k.cfg.Installed)
	return err == nil && id != b.ID
}

// InstalledWasUndone reports whether the node has returned from the build that is installed.
func (k *Keeper) InstalledWasUndone() bool {
	c, ok := k.Last()
	return ok && c.Undone && !k.isReplaced(c.To)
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

// Handover describes a handover to the installed program.
type Handover struct {
	Build   string // its name
	Rollout string
	Trial   bool
	// KeepOlder lets the build that is already kept stay the previous one, in place of the running one.
	KeepOlder bool
}

// Keep prepares a handover. If the installed program is another build, it copies the running one.
func (k *Keeper) Keep(h Handover) error {
	if k == nil {
		return nil
	}
	k.writing.Lock()
	defer k.writing.Unlock()
	c, differs, err := k.toInstalled(h.Build)
	if err != nil || !differs {
		return err
	}
	k.setRefused(Change{})
	c.Rollout, c.Trial = h.Rollout, h.Trial
	last, changed := k.Last()
	last.Pinned, last.Trial = false, false
	switch older := h.KeepOlder && changed; {
	case older && last.From.ID == c.To.ID: // the previous build has been installed again
		last.Undone = true
		return k.write(last)
	case older && k.verify(last.From) == nil:
		c.From = last.From
	default:
		if err := k.copyRunning(c.From); err != nil {
			return err
		}
	}
	if changed {
		return k.write(c, last)
	}
	return k.write(c)
}

// toInstalled returns the change from the running build to the installed one, which is named next.
func (k *Keeper) toInstalled(next string) (c Change, differs bool, err error) {
	from, err := k.running()
	to, toErr := version.FileID(k.cfg.Installed)
	if err = errors.Join(err, toErr); err == nil && from != to && k.dir == "" {
		err = errors.New("there is no state or cache directory: set --undo-dir")
	}
	return Change{From: Build{k.cfg.Build, from}, To: Build{next, to}, At: time.Now()}, from != to, err
}

func (k *Keeper) copyRunning(b Build) error {
	if k.verify(b) == nil {
		return nil
	}
	return copyFile(k.cfg.Running, k.file(b))
}

// Refuse keeps the node on the running build: from now on, [Keeper.Pinned] returns a copy of it to a process that starts
// with the installed one.
func (k *Keeper) Refuse() error {
	if k == nil {
		return ErrNone
	}
	k.writing.Lock()
	defer k.writing.Unlock()
	c, differs, err := k.toInstalled("")
	if err != nil || !differs {
		return err
	}
	if err := k.copyRunning(c.From); err != nil {
		return err
	}
	if err := syncFile(k.file(c.From)); err != nil {
		return err
	}
	return k.write(k.setRefused(c)...)
}

// setRefused also returns the changes, which the record has beside it.
func (k *Keeper) setRefused(c Change) []Change {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.refused = c
	return k.changes
}

// Pass ends the trial of the running build. It fails if the node has returned to its previous one.
func (k *Keeper) Pass() error {
	if k == nil {
		return nil
	}
	k.writing.Lock()
	defer k.writing.Unlock()
	c, ok := k.Last()
	if !ok || c.Undone {
		return errors.New("it has restarted with its previous build")
	}
	c.Trial = false
	return k.write(c)
}

// AbortTrial undoes a change that is on trial. Call it in a process that has not started in a handover: the last one has crashed.
func (k *Keeper) AbortTrial() error {
	if c, ok := k.Last(); !ok || c.Undone || !c.OnTrial() {
		return nil
	}
	_, err := k.Undo()
	return err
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
	if refused := k.refused; refused.To.ID != "" { // the running build no longer stands in for that one
		refused.From = c.From
		k.setRefused(refused)
	}
	if err := syncFile(path); err != nil {
		return path, err
	}
	return path, k.write(c)
}

// Pinned returns the path of the build that a new process must run instead of its own, which was undone or refused, or "".
func (k *Keeper) Pinned() (string, error) {
	c, pinned := k.pin()
	if !pinned {
		return "", nil
	}
	if err := errors.Join(k.verify(c.From), unprivileged(k.cfg.Running)); err != nil {
		return "", err
	}
	return k.file(c.From), nil
}

func (k *Keeper) pin() (c Change, pinned bool) {
	if c, ok := k.Last(); k == nil || (ok && c.Pinned && !c.Undone) {
		return c, ok
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.refused.To.ID == "" {
		return c, false
	}
	id, _ := k.running() // "" matches no build
	return k.refused, id == k.refused.To.ID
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
	id, err := version.FileID(path)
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
	refused := k.refused // only writers change it
	raw, err := json.Marshal(record{k.cfg.Installed, changes, refused})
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
		needs := func(c Change) bool { return c.From.ID == e.Name() }
		if e.IsDir() && !needs(refused) && !slices.ContainsFunc(changes, needs) {
			_ = os.RemoveAll(filepath.Join(k.dir, e.Name()))
		}
	}
	removeAbandoned(filepath.Dir(k.dir))
	return nil
}
