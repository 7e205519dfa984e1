package recovery

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/atomicfile"
	"github.com/limpet-games/limpet/internal/node/datadir"
)

// install moves the unpacked backup into the data directory, and returns where the previous data is, if there was any.
func (p *Plan) install() (replaced string, err error) {
	if !p.staging.Has(datadir.Store) {
		if err := os.WriteFile(p.staging.Path(datadir.RoomsInRedis), nil, 0o600); err != nil {
			return "", err
		}
		if p.redis.URL == "" {
			p.onServe.Addf("This backup has no rooms, because they were in Redis: pass --redis to serve or install.")
		}
	}
	err = filepath.WalkDir(string(p.staging), func(name string, _ fs.DirEntry, err error) error {
		if err != nil || p.req.UID == os.Geteuid() {
			return err
		}
		return os.Lchown(name, p.req.UID, p.req.GID)
	})
	if err != nil {
		return "", err
	}
	if err := os.Rename(string(p.staging), p.req.Dir.Path(datadir.Unpacked)); err != nil {
		return "", err
	}
	if err := atomicfile.SyncDir(string(p.req.Dir)); err != nil {
		return "", err
	}
	return moveIn(p.req.Dir)
}

// moveIn moves a verified backup into place. After an interruption, it can be called again.
func moveIn(dir datadir.Dir) (replaced string, err error) {
	from := datadir.Dir(dir.Path(datadir.Unpacked))
	entries, err := os.ReadDir(string(from))
	if err != nil {
		return "", err
	}
	if replaced, err = os.MkdirTemp(string(dir), "replaced-"+time.Now().Format(time.DateOnly)+"-"); err != nil {
		return "", err
	}
	for _, e := range entries {
		name := e.Name()
		// Remove succeeds for a marker and for an empty directory, which are not worth keeping.
		if os.Remove(dir.Path(name)) != nil && dir.Has(name) {
			if err := os.Rename(dir.Path(name), filepath.Join(replaced, name)); err != nil {
				return "", err
			}
		}
		if err := os.Rename(from.Path(name), dir.Path(name)); err != nil {
			return "", err
		}
	}
	if os.Remove(replaced) == nil {
		replaced = ""
	}
	return replaced, errors.Join(os.RemoveAll(dir.Path(datadir.RestoreFailed)), os.Remove(string(from)), atomicfile.SyncDir(string(dir)))
}
