package keyring

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/internal/base/sys/atomicfile"
	"github.com/limpet-games/limpet/internal/base/sys/textfile"
)

// readLines returns the lines of a key file, including line breaks. It converts UTF-16 to UTF-8, and keeps a UTF-8
// byte-order mark.
func readLines(path string) ([]string, error) {
	raw, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	if !bytes.HasPrefix(raw, []byte(textfile.Mark)) {
		if raw, err = textfile.Secret(raw); err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
	}
	return slices.Collect(strings.Lines(string(raw))), nil
}

// writeKeyFile atomically replaces a file's content. It preserves the owner and permissions, and follows symbolic links.
func writeKeyFile(path string, content []byte) error {
	path, err := filepath.EvalSymlinks(path)
	if err != nil {
		return err
	}
	was, err := os.Stat(path)
	if err != nil {
		return err
	}
	return atomicfile.Replace(path, atomicfile.Options{Mode: was.Mode().Perm(), Shared: true}, func(f *os.File) error {
		if err := copyOwner(f, was); err != nil {
			return fmt.Errorf("preserve owner: %w", err)
		}
		_, err := f.Write(content)
		return err
	})
}
