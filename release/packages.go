package main

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/goreleaser/nfpm/v2"
	"github.com/goreleaser/nfpm/v2/deb"

	"github.com/limpet-games/limpet/release/image"
	"github.com/limpet-games/limpet/release/pack"
)

// deb makes the Debian package that nfpm.yaml describes. Its sources are in the directory that is staged for the
// archive, except the package's own: those in debian/, and those that debianDocs writes.
func (r release) deb(out, top, arch string) error {
	if err := r.debianDocs(top); err != nil {
		return err
	}
	config, err := nfpm.ParseFileWithEnvMapping("nfpm.yaml", func(name string) string {
		return map[string]string{"VERSION": r.Version, "ARCH": arch}[name]
	})
	if err != nil {
		return err
	}
	info := &config.Info
	info.MTime = r.Time
	for _, c := range info.Contents {
		if c.Source != "" && c.Type != "symlink" && filepath.Dir(c.Source) != "debian" {
			c.Source = filepath.Join(top, c.Source)
		}
	}
	return pack.Write(out, deb.Default.ConventionalFileName(info), func(w io.Writer) error {
		return deb.Default.Package(info, w)
	})
}

// debianDocs writes the documents that Debian Policy requires, next to top.
func (r release) debianDocs(top string) error {
	copyright, errCopyright := os.ReadFile("debian/copyright")
	notices, errNotices := os.ReadFile(filepath.Join(top, image.NoticesFile))
	manual, errManual := os.ReadFile("debian/limpet.1")
	changelog := fmt.Appendf(nil, "limpet (%s) unstable; urgency=medium\n\n  * See CHANGELOG.md in this directory.\n\n"+
		" -- The Limpet authors <limpet-games@users.noreply.github.com>  %s\n", strings.Replace(r.Version, "-", "~", 1), r.Time.Format(time.RFC1123Z))
	dir := filepath.Dir(top)
	return errors.Join(errCopyright, errNotices, errManual, os.WriteFile(filepath.Join(dir, "copyright"), append(copyright, notices...), 0o644),
		writeGzip(filepath.Join(dir, "changelog.gz"), changelog), writeGzip(filepath.Join(dir, "limpet.1.gz"), manual))
}

func writeGzip(file string, text []byte) error {
	var packed bytes.Buffer
	w, err := gzip.NewWriterLevel(&packed, gzip.BestCompression)
	if err != nil {
		return err
	}
	_, err = w.Write(text)
	return errors.Join(err, w.Close(), os.WriteFile(file, packed.Bytes(), 0o644))
}

func (r release) image(staged map[string]string) image.Image {
	return image.Image{
		Name: "limpet", Version: r.Version, Time: r.Time, Sources: r.Dir, Staged: staged,
		Labels: map[string]string{
			"org.opencontainers.image.title":    "limpet",
			"org.opencontainers.image.version":  r.Version,
			"org.opencontainers.image.revision": r.Commit,
			"org.opencontainers.image.source":   "https://github.com/limpet-games/limpet",
		},
	}
}
