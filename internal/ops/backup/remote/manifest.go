package remote

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/backup"
	"github.com/limpet-games/limpet/internal/ops/backup/bucket"
	"github.com/limpet-games/limpet/snapshot/storeloss"
)

// format is the version of manifests and blobs.
const format = 1

// Repository is a bucket, and the key of its backups.
type Repository struct {
	Bucket bucket.Bucket
	Key    Key
}

// Manifest describes a backup.
type Manifest struct {
	Format int                   `json:"format"`
	ID     string                `json:"id"`
	Files  map[string]storedFile `json:"files"`
	Layers []blob                `json:"layers,omitempty"` // of the store, oldest first
	// OfRedis is set if the store is a copy of Redis.
	OfRedis *backup.Cut `json:"of_redis,omitempty"`
	// Stamp is what the store has had since the backup has read it. It is 0 before release 0.15.0.
	Stamp storeloss.Stamp `json:"stamp,omitempty"`
	// Damaged names some of what was unreadable in the store. The backup has an earlier state of it, or none.
	Damaged []string `json:"damaged,omitempty"`
	Server  string   `json:"server,omitempty"` // see Config
	// NextMS is the time in which the server's next backup was due.
	NextMS int64 `json:"next_ms,omitempty"`
	// Pending has the versions of the background files that had not arrived yet. See [Repository.WithPending].
	Pending map[string]string `json:"pending,omitempty"`
	// Remembered are recent versions of background files, newest first. They expire with the backups that have them in Files.
	Remembered []fileVersion `json:"remembered,omitempty"`
}

type storedFile struct {
	blob
	Version string `json:"version"`
}

// Identity identifies the server that has made the backup. It may be "".
func (m Manifest) Identity() string { return m.Files[datadir.ServerID].Version }

// IdentityOf returns the identity that the backups of a data directory have, or "".
func IdentityOf(dir datadir.Dir) string {
	text, err := os.ReadFile(dir.Path(datadir.ServerID))
	if err != nil {
		return ""
	}
	return FileOf(datadir.ServerID, text).Version
}

func (m Manifest) blobs() []blob {
	all := slices.Clone(m.Layers)
	for _, f := range m.Files {
		all = append(all, f.blob)
	}
	return all
}

func (r Repository) putManifest(ctx context.Context, id ID, m Manifest) error {
	m.Format, m.ID = format, id.String()
	var sealed bytes.Buffer
	if err := r.Key.seal(&sealed, func(w io.Writer) error { return json.NewEncoder(w).Encode(m) }); err != nil {
		return err
	}
	if sealed.Len() > bucket.MaxObject {
		return fmt.Errorf("a backup cannot hold %d files and %d layers", len(m.Files), len(m.Layers))
	}
	return r.Bucket.Put(ctx, id.manifestName(), sealed.Bytes())
}

// Manifest reads the manifest of a backup.
func (r Repository) Manifest(ctx context.Context, id ID) (Manifest, error) {
	name := id.manifestName()
	sealed, err := r.Bucket.Get(ctx, name)
	if errors.Is(err, fs.ErrNotExist) {
		err = &DamageError{name, errMissing}
	}
	if err != nil {
		return Manifest{}, err
	}
	var m Manifest
	err = r.Key.unseal(bytes.NewReader(sealed), func(plain io.Reader) error { return json.NewDecoder(plain).Decode(&m) })
	switch {
	case m.Format > format:
		return Manifest{}, fmt.Errorf("%s has format %d, and this build reads only %d: use a newer build", name, m.Format, format)
	case err != nil:
		return Manifest{}, &DamageError{name, err}
	case m.ID != id.String():
		return Manifest{}, &DamageError{name, errors.New("it is a copy of another backup")}
	}
	upgradeManifest(&m)
	return m, nil
}

// findManifest returns the newest of the backups whose manifest is readable and accepted, or -1.
func (r Repository) findManifest(ctx context.Context, all []ID, accept func(Manifest) bool) (int, Manifest, error) {
	for i, id := range slices.Backward(all) {
		m, err := r.Manifest(ctx, id)
		switch {
		case isDamage(err):
		case err != nil:
			return -1, Manifest{}, err
		case accept(m):
			return i, m, nil
		}
	}
	return -1, Manifest{}, nil
}
