package alert

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/limpet-games/limpet/internal/base/sys/atomicfile"
)

// ledgerFile keeps a ledger through a restart of all nodes. Without a path it keeps nothing.
type ledgerFile struct {
	path  string
	saved []byte
}

func (f *ledgerFile) load() (s State, err error) {
	if f.path == "" {
		return s, nil
	}
	f.saved, err = os.ReadFile(f.path)
	if errors.Is(err, fs.ErrNotExist) {
		return s, nil
	}
	if err == nil {
		err = json.Unmarshal(f.saved, &s)
	}
	return s, err
}

// save writes the ledger if it has changed. It does not wait for the disk, whose slowness may be the problem to report.
func (f *ledgerFile) save(s State) error {
	if f.path == "" {
		return nil
	}
	raw, err := json.Marshal(State{Group: s.Group, Ledger: s.Ledger})
	if err != nil || bytes.Equal(raw, f.saved) {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(f.path), 0o700); err != nil {
		return err
	}
	if err := atomicfile.Copy(f.path, atomicfile.Options{NoSync: true}, bytes.NewReader(raw)); err != nil {
		return err
	}
	f.saved = raw
	return nil
}
