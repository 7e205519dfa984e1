package build

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/limpet-games/limpet/internal/base/sys/atomicfile"
)

// outputNames returns the default output files of a game.
func outputNames(name string) []string {
	return []string{name, name + "-server", name + ".exe", name + ".tar"}
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// output returns the file to write, and checks that it may be replaced.
func (c Config) output(name, platform string) (string, error) {
	file := name
	switch {
	case c.Image:
		file += ".tar"
	case strings.HasPrefix(platform, "windows/"):
		file += ".exe"
	}
	switch {
	case isDir(c.Output) || c.Output != "" && os.IsPathSeparator(c.Output[len(c.Output)-1]):
		file = filepath.Join(c.Output, file)
	case c.Output != "":
		file = c.Output
	case isDir(file): // a game named as one of its packages
		file += "-server"
	}
	info, err := os.Stat(file)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return file, nil
	case err != nil:
		return "", err
	case !info.Mode().IsRegular() || info.Size() > 0 && !isBuilt(file):
		return "", fmt.Errorf("%s exists, and is not an executable or an image: choose another file with -o", file)
	}
	return file, nil
}

// isBuilt reports whether a file begins as ELF, PE, Mach-O or an image archive does.
func isBuilt(file string) bool {
	f, err := os.Open(file)
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }() // it was only read

	start, _ := io.ReadAll(io.LimitReader(f, 8)) // what cannot be read does not match
	for _, magic := range []string{"\x7fELF", "MZ", "\xcf\xfa\xed\xfe", "blobs/"} {
		if bytes.HasPrefix(start, []byte(magic)) {
			return true
		}
	}
	return false
}

// replace writes a file atomically, so that a running copy and a concurrent reload are safe. It returns the size.
func replace(file string, mode fs.FileMode, write func(io.Writer) error) (size int64, err error) {
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return 0, err
	}
	err = atomicfile.Replace(file, atomicfile.Options{Mode: mode, Shared: true}, func(f *os.File) (err error) {
		if err = write(f); err == nil {
			size, err = f.Seek(0, io.SeekCurrent)
		}
		return err
	})
	if err != nil {
		return 0, fmt.Errorf("write %s: %w", file, err)
	}
	return size, nil
}

func copyFile(w io.Writer, file string) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	_, err = io.Copy(w, f)
	return errors.Join(err, f.Close())
}
