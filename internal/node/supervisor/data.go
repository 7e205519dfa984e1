package supervisor

import (
	"bytes"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"os"
	"path/filepath"

	"github.com/limpet-games/limpet/internal/base/sys/atomicfile"
)

// ErrLocked reports that another supervisor is using a data directory.
var ErrLocked = errors.New("locked by another process")

// Lock creates a data directory if necessary, and locks it until the returned file is closed.
func Lock(dir string) (*os.File, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, Cause(err)
	}
	f, err := os.OpenFile(filepath.Join(dir, "lock"), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, Cause(err)
	}
	if !lockFile(f) {
		_ = f.Close()
		return nil, ErrLocked
	}
	return f, nil
}

// EnsureSecret writes a random secret to a file, unless the file exists.
func EnsureSecret(path string) error {
	if _, err := os.Stat(path); err == nil {
		return nil
	}
	var key [32]byte
	_, _ = rand.Read(key[:]) // never fails
	return WriteFile(path, []byte(hex.EncodeToString(key[:])+"\n"))
}

// WriteFile replaces a file with one that only its owner can read. Readers, also after a crash, find either the old
// or the new contents.
func WriteFile(path string, data []byte) error {
	return atomicfile.Copy(path, atomicfile.Options{}, bytes.NewReader(data))
}
