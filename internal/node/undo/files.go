package undo

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/atomicfile"
)

func readRecord(dir string) (r record, err error) {
	path := filepath.Join(dir, recordFile)
	raw, err := os.ReadFile(path)
	if err != nil {
		return r, err
	}
	if err := json.Unmarshal(raw, &r); err != nil {
		return record{}, fmt.Errorf("%s: %w", path, err)
	}
	return r, nil
}

// copyFile copies an executable. It does not wait for the disk, which would delay every rollout.
func copyFile(from, to string) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer func() { _ = in.Close() }()
	if err := os.MkdirAll(filepath.Dir(to), 0o700); err != nil {
		return err
	}
	return atomicfile.Copy(to, atomicfile.Options{Mode: 0o700, NoSync: true}, in)
}

// abandonedAfter is how long the copies of a node stay after its last change, once its program file is gone.
const abandonedAfter = 24 * time.Hour

// removeAbandoned removes the directories of nodes that have been uninstalled. Errors only leave them for the next call.
func removeAbandoned(parent string) {
	entries, _ := os.ReadDir(parent)
	for _, e := range entries {
		dir := filepath.Join(parent, e.Name())
		r, err := readRecord(dir)
		isRecent := func(c Change) bool { return time.Since(c.At) < abandonedAfter }
		if err != nil || slices.ContainsFunc(append(r.Changes, r.Refused), isRecent) {
			continue
		}
		if _, err := os.Stat(r.Installed); errors.Is(err, fs.ErrNotExist) {
			_ = os.RemoveAll(dir)
		}
	}
}
