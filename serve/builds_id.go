package serve

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"hash"
	"io"
	"sync"
)

// Hashing an executable costs as much CPU time as the rest of a start. So a start hashes its own once, and otherwise
// compares files, which is several times faster.

// newBuildHash returns the hash from which a build has its ID. Tests count its calls.
var newBuildHash = sha256.New

// buildID returns the ID of the executable that was written to a hash from newBuildHash.
func buildID(sum hash.Hash) string { return hex.EncodeToString(sum.Sum(nil)[:8]) }

// idOf returns the ID of an executable, or "" if it cannot be read.
func idOf(executable string) string {
	file, _, err := openExecutable(executable)
	if err != nil {
		return ""
	}
	defer func() { _ = file.Close() }()
	sum := newBuildHash()
	if _, err := io.Copy(sum, file); err != nil {
		return ""
	}
	return buildID(sum)
}

// selfID is idOf for this process's executable, which cannot change while it runs.
var selfID = sync.OnceValue(func() string { return idOf(self) })

// identify is like idOf, but faster for a copy of b.
func (b build) identify(executable string) string {
	if sameContents(b.program, executable) {
		return b.id
	}
	return idOf(executable)
}

// sameContents reports whether two executables can be read, and are equal.
func sameContents(a, b string) bool {
	first, size, err := openExecutable(a)
	if err != nil {
		return false
	}
	defer func() { _ = first.Close() }()
	second, secondSize, err := openExecutable(b)
	if err != nil {
		return false
	}
	defer func() { _ = second.Close() }()
	if size != secondSize {
		return false
	}
	const chunk = 64 << 10
	ours, theirs := make([]byte, chunk), make([]byte, chunk)
	for left := size; left > 0; left -= chunk {
		n := min(left, chunk)
		_, errFirst := io.ReadFull(first, ours[:n])
		_, errSecond := io.ReadFull(second, theirs[:n])
		if errFirst != nil || errSecond != nil || !bytes.Equal(ours[:n], theirs[:n]) {
			return false
		}
	}
	return true
}
