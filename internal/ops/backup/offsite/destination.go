// Package offsite connects the data directory of a server with its backups: it keeps their destination and their key,
// and decides what they include.
package offsite

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/node/supervisor"
	"github.com/limpet-games/limpet/internal/ops/backup/bucket"
	"github.com/limpet-games/limpet/internal/ops/backup/bucket/s3"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
)

// Destination is where backups go: an absolute path, or the URL of a bucket with its credentials. "" is nowhere.
type Destination string

// ParseDestination parses a value of --backup-to.
func ParseDestination(text string) (Destination, error) {
	text = strings.TrimPrefix(text, "file://")
	switch {
	case text == "" || text == "off":
		return "", nil
	case strings.HasPrefix(text, s3.Scheme):
		cfg, err := s3.Parse(text, trimmedEnv)
		if err != nil {
			return "", err
		}
		return Destination(cfg.URL()), nil
	case !filepath.IsAbs(text) && strings.Contains(text, ":"): // another scheme, or a host as for scp
		return "", errors.New("want a directory, or s3://BUCKET/PATH with ?endpoint=URL for a service other than Amazon's")
	}
	path, err := filepath.Abs(text)
	return Destination(path), err
}

func trimmedEnv(name string) string { return flags.Trim(os.Getenv(name)) }

// IsDir reports whether d is a directory.
func (d Destination) IsDir() bool { return filepath.IsAbs(string(d)) }

// Open returns the bucket. It does not connect yet.
func (d Destination) Open() (bucket.Bucket, error) {
	if d.IsDir() {
		return bucket.Dir(d), nil
	}
	cfg, err := s3.Parse(string(d), trimmedEnv)
	if err != nil {
		return nil, err
	}
	return s3.New(cfg)
}

// LastDestination returns where the server with a data directory has last sent its backups.
func LastDestination(dir datadir.Dir) (Destination, error) {
	text, err := os.ReadFile(dir.Path(datadir.BackupURL))
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	return Destination(strings.TrimSuffix(string(text), "\n")), err
}

// Prepare makes d the destination of a data directory, which should have a key from [AdoptKey]. If its key was lost, it gets a new one,
// so that the server can start. That opens none of the backups in d, so none is added, and the operator is told.
func (d Destination) Prepare(dir datadir.Dir) error {
	if err := os.MkdirAll(dir.Path(datadir.Remote), 0o700); err != nil {
		return err
	}
	if !dir.Has(datadir.BackupKey) {
		key, err := remote.NewKey()
		if err != nil {
			return err
		}
		if err := os.WriteFile(dir.Path(unsavedFile), nil, 0o600); err != nil {
			return err
		}
		if err := supervisor.WriteFile(dir.Path(datadir.BackupKey), []byte(key.Text()+"\n")); err != nil {
			return err
		}
	}
	if last, err := LastDestination(dir); err != nil || last == d {
		return err
	}
	if d.IsDir() { // only at first: later its absence means that a disk is gone
		if err := os.MkdirAll(string(d), 0o700); err != nil {
			return err
		}
	}
	return supervisor.WriteFile(dir.Path(datadir.BackupURL), []byte(d+"\n"))
}

// probeTimeout limits how long a bucket may delay the first start of a server.
const probeTimeout = 5 * time.Second

// Check returns an error if the server in dir must not start with this destination. A new server, which has no data, must
// not start beside its backups, where players would begin anew. If the bucket does not respond, it starts, and reports that.
func (d Destination) Check(ctx context.Context, dir datadir.Dir, isNew bool) error {
	if d.HasOwnKey() && !d.isWithin(dir) {
		return fmt.Errorf("%s has backups that were made to be carried: give --backup-to another path", d)
	}
	if d.isWithin(dir) {
		return errors.New("--backup-to is within the data directory, and would be lost with it")
	}
	if !isNew {
		return nil
	}
	return d.CheckEmpty(ctx)
}

func (d Destination) isWithin(dir datadir.Dir) bool {
	inside, err := filepath.Rel(string(dir), string(d))
	return err == nil && filepath.IsLocal(inside)
}

// CheckEmpty is the part of Check for a new server.
func (d Destination) CheckEmpty(ctx context.Context) error {
	b, err := d.Open()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	switch all, err := remote.List(ctx, b); {
	case errors.Is(err, bucket.ErrRejected), errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("this server has no data, and cannot tell whether it has backups: %w\ncorrect --backup-to or its credentials", err)
	case err == nil && len(all) > 0:
		return fmt.Errorf("this server has no data, but %s has backups up to %s: bring them back with limpet restore, or give "+
			"--backup-to another path to start anew", b, TimeOf(all[len(all)-1]))
	}
	return nil
}

func noDestination(dir datadir.Dir) error {
	return fmt.Errorf("the server in %s makes no remote backups: start it with --backup-to, or choose another with --data", dir)
}
