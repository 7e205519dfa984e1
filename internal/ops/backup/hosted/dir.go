package hosted

import (
	"fmt"
	"os"
)

// makePrivateDir creates a directory that only this user can enter. Its parent may be shared, like the temporary directory, so
// one that exists must be this user's own.
func makePrivateDir(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	info, err := os.Lstat(dir)
	if err != nil {
		return err
	}
	if !info.IsDir() || !isOwn(info) {
		return fmt.Errorf("%s is not a directory of this user", dir)
	}
	return os.Chmod(dir, 0o700)
}
