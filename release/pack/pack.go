// Package pack writes the files and archives of a release, with the same bytes on any machine.
package pack

import (
	"archive/tar"
	"archive/zip"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/limpet-games/limpet/release/source"
)

// Write makes a file of the release and says so.
func Write(dir, name string, content func(io.Writer) error) error {
	f, err := os.Create(filepath.Join(dir, name))
	if err != nil {
		return err
	}
	if err := content(f); err != nil {
		return errors.Join(fmt.Errorf("%s: %w", name, err), f.Close())
	}
	fmt.Println(name)
	return f.Close()
}

// Copy adds committed files to top, without a prefix of their paths. Then it sets the modes and times of all files there.
func Copy(r source.Release, top, prefix string, paths ...string) error {
	files, err := source.Git(r.Dir, append([]string{"ls-files", "--"}, paths...)...)
	if err != nil {
		return err
	}
	for _, file := range strings.Split(files, "\n") {
		if strings.HasSuffix(file, ".go") {
			continue
		}
		text, err := os.ReadFile(filepath.Join(r.Dir, file))
		if err != nil {
			return err
		}
		to := filepath.Join(top, strings.TrimPrefix(file, prefix))
		if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(to, text, 0o644); err != nil {
			return err
		}
	}
	return filepath.WalkDir(top, func(file string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		mode := fs.FileMode(0o644)
		if d.IsDir() || filepath.Base(filepath.Dir(file)) == "bin" {
			mode = 0o755
		}
		if err := os.Chmod(file, mode); err != nil { // whatever the umask is
			return err
		}
		return os.Chtimes(file, r.Time, r.Time)
	})
}

// Tar writes the directory top, with its name, as a compressed tar archive.
func Tar(w io.Writer, top string, modified time.Time) error {
	packed := gzip.NewWriter(w)
	out := tar.NewWriter(packed)
	if err := filepath.WalkDir(top, func(file string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name, err := filepath.Rel(filepath.Dir(top), file)
		if err != nil {
			return err
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		h := &tar.Header{Name: filepath.ToSlash(name), Mode: int64(info.Mode().Perm()), ModTime: modified}
		if d.IsDir() {
			h.Typeflag, h.Name = tar.TypeDir, h.Name+"/"
			return out.WriteHeader(h)
		}
		text, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		h.Size = int64(len(text))
		if err := out.WriteHeader(h); err != nil {
			return err
		}
		_, err = out.Write(text)
		return err
	}); err != nil {
		return err
	}
	if err := out.Close(); err != nil {
		return err
	}
	return packed.Close()
}

// Zip writes the files in the directory top, with its name, as a ZIP archive.
func Zip(w io.Writer, top string, modified time.Time) error {
	out := zip.NewWriter(w)
	files := os.DirFS(filepath.Dir(top))
	if err := fs.WalkDir(files, filepath.Base(top), func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := fs.ReadFile(files, name)
		if err != nil {
			return err
		}
		entry, err := out.CreateHeader(&zip.FileHeader{Name: name, Method: zip.Deflate, Modified: modified})
		if err != nil {
			return err
		}
		_, err = entry.Write(text)
		return err
	}); err != nil {
		return err
	}
	return out.Close()
}
