package serve

import (
	"crypto/rand"
	"errors"
	"io"
	"io/fs"
	"os"

	"github.com/limpet-games/limpet/internal/base/sys/atomicfile"
)

// The reserve is a file that holds disk space for a start on a full disk, so that the rooms which the last run could
// not save reach the store.
const (
	reserveFile  = "reserve"
	reserveBytes = 4 << 20
)

// spendReserve removes the reserve if the disk has less free space than that, and reports whether it did.
func spendReserve(path string, free int64) (bool, error) {
	if free >= reserveBytes {
		return false, nil
	}
	err := os.Remove(path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// fillReserve creates the reserve if it is missing and the disk can spare it.
func fillReserve(path string, free int64) error {
	if !absent(path) || free < 4*reserveBytes {
		return nil
	}
	return atomicfile.Copy(path, atomicfile.Options{Mode: 0o600}, io.LimitReader(rand.Reader, reserveBytes)) // a file system may compress zeros
}
