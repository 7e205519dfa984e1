package remote

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/limpet-games/limpet/internal/base/sys/atomicfile"
)

// The files in a server's own directory for remote backups. No backup includes them.
const (
	// ClaimFile has the [Standing].
	ClaimFile    = "claim.json"
	takeOverFile = "take-over"
	stagingFile  = "changes.partial"
	salvageDir   = "salvage.partial"
)

// maxKnown limits claim.Known.
const maxKnown = 100

// claim lets a server recognize the head of a bucket as its own. A server adds an ID to its claim before it writes that
// manifest. So of several servers, even of copies of one machine, at most one knows a head that was written after they parted.
// If two write at once, both backups are valid, and the one whose name sorts first stops.
type claim struct {
	Known []string `json:"known"` // recent IDs, oldest first
	// Inherited is the head at the time of a restore. Its successor begins a generation, which sorts after whatever the
	// previous server may write meanwhile.
	Inherited string `json:"inherited,omitempty"`
	Role      Role   `json:"role,omitempty"`
	// Source is the identity of the server whose backup was restored.
	Source string `json:"source,omitempty"`
	// SilentMS is how long a copy has seen the inherited head stay the head, so that a restart does not begin the watch again.
	SilentMS int64 `json:"silent_ms,omitempty"`
	// Place is the inode of the claim's directory, or 0. A claim that is found in another has been copied.
	Place uint64 `json:"place,omitempty"`

	copied bool
}

// ErrOtherServer means that the newest backup in a bucket is not this server's.
var ErrOtherServer = errors.New("another server has written the newest backup")

func readClaim(dir string) (c claim, err error) {
	path := filepath.Join(dir, ClaimFile)
	raw, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return c, nil
	}
	if err == nil {
		err = json.Unmarshal(raw, &c)
	}
	if err != nil {
		return c, fmt.Errorf("read %s: %w", path, err)
	}
	place, err := inodeOf(dir)
	c.copied = c.Place != 0 && c.Place != place
	neverWrote := c.Inherited != "" && len(c.Known) == 0 // a restore by release 0.11.0 sets no role
	if c.copied {
		c.SilentMS = 0
	}
	if c.copied || neverWrote {
		c.Role = Copy
	}
	return c, err
}

func (c claim) write(dir string) (err error) {
	if c.Place, err = inodeOf(dir); err != nil {
		return err
	}
	raw, err := json.Marshal(c)
	if err != nil {
		return err
	}
	return atomicfile.Copy(filepath.Join(dir, ClaimFile), atomicfile.Options{}, bytes.NewReader(raw))
}

// successor returns the position of the backup after head, which is zero in an empty bucket, if this server may write it.
func (c claim) successor(head ID) (ID, bool) {
	next := ID{Generation: head.Generation, number: head.number + 1}
	inherits := head.String() == c.Inherited || (c.Role == Copy && c.knows(head))
	if head == (ID{}) || inherits {
		next.Generation++
		return next, true
	}
	return next, c.knows(head)
}

func (c claim) knows(id ID) bool { return slices.Contains(c.Known, id.String()) }

// add makes id the newest that the claim knows.
func (c *claim) add(id ID) {
	c.Known = append(slices.DeleteFunc(c.Known, func(known string) bool { return known == id.String() }), id.String())
	c.Known = c.Known[max(0, len(c.Known)-maxKnown):]
}

// Standing is what a server's own directory says about its place among the servers that know a bucket.
type Standing struct{ claim claim }

// ReadStanding reads the standing of the server with the directory dir, which need not exist.
func ReadStanding(dir string) (Standing, error) {
	c, err := readClaim(dir)
	return Standing{c}, err
}

// HolderOf returns the standing of the server that has written the head of a bucket, for one that has lost its own.
func HolderOf(head ID) Standing { return Standing{claim{Known: []string{head.String()}}} }

// Role returns the server's role.
func (s Standing) Role() Role { return s.claim.Role }

// Copied reports whether the directory was copied from another since its server has last run.
func (s Standing) Copied() bool { return s.claim.copied }

// Holds reports whether the server has written the head of a bucket.
func (s Standing) Holds(head ID) bool { return s.claim.Role != Copy && s.claim.knows(head) }

// Inherit lets a restored server with the new directory dir continue after head, which is zero if it is unknown. Unless s holds
// the head, the server is a [Copy]. source is the identity of the backup's maker.
func (s Standing) Inherit(dir string, head ID, source string) error {
	c := claim{Known: s.claim.Known, Source: source}
	if head != (ID{}) {
		c.Inherited = head.String()
	}
	if !s.Holds(head) {
		c.Role = Copy
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return c.write(dir)
}

// MarshalJSON returns the standing for another process of the same server, such as another host of a cluster.
func (s Standing) MarshalJSON() ([]byte, error) { return json.Marshal(s.claim) }

// UnmarshalJSON reads the result of MarshalJSON.
func (s *Standing) UnmarshalJSON(text []byte) error { return json.Unmarshal(text, &s.claim) }

// Resume gives the standing to the process with the existing directory dir.
func (s Standing) Resume(dir string) error {
	if err := os.RemoveAll(filepath.Join(dir, takeOverFile)); err != nil {
		return err
	}
	return s.claim.write(dir)
}

// TakeOver tells the server with the directory dir, which may be running, to write its next backup whoever wrote the last.
func TakeOver(dir string) error {
	file, err := os.OpenFile(filepath.Join(dir, takeOverFile), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return file.Close()
}
