package atomicfile

import "os"

// SyncDir makes a directory's entries durable, where the file system supports that.
func SyncDir(dir string) {
	if d, err := os.Open(dir); err == nil {
		_, _ = d.Sync(), d.Close()
	}
}
