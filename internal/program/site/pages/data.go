package pages

import (
	"bytes"
	"io"
	"io/fs"
)

// IsData reports whether a file is XML or binary. Tiled's tilesets (.tsx), Qt's translations and MPEG transport streams
// (.ts) have the extensions of TypeScript.
func IsData(files fs.FS, name string) bool {
	if info, err := fs.Stat(files, name); err != nil || !info.Mode().IsRegular() { // opening a pipe would block
		return false
	}
	file, err := files.Open(name)
	if err != nil {
		return false
	}
	defer func() { _ = file.Close() }()
	start, _ := io.ReadAll(io.LimitReader(file, 16)) // the error recurs when the file is used
	return bytes.HasPrefix(bytes.TrimPrefix(start, []byte("\uFEFF")), []byte("<?xml")) ||
		bytes.HasPrefix(start, []byte("G")) && bytes.Contains(start, []byte{0}) // a stream's sync byte
}
