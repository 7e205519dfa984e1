package textfile

import "os"

// Stamp identifies one version of a file, for callers that poll it for changes.
type Stamp struct {
	info os.FileInfo // nil if the file could not be examined
}

// StampOf returns the current stamp of the file at path, which need not exist.
func StampOf(path string) Stamp {
	info, err := os.Stat(path)
	if err != nil {
		return Stamp{}
	}
	return Stamp{info}
}

// Equal reports whether both stamps have the same inode, size and modification time, or both are of a missing file.
func (s Stamp) Equal(t Stamp) bool {
	a, b := s.info, t.info
	if a == nil || b == nil {
		return a == b
	}
	return os.SameFile(a, b) && a.Size() == b.Size() && a.ModTime().Equal(b.ModTime())
}
