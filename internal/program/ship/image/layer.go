package image

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/pem"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/crypto/x509roots/fallback/bundle"
)

// user is the ID of the image's user and group. The Helm chart and the Compose file have it too.
const user = 65532

// layer adds the layer that fill writes. It returns its descriptor, and the digest of its uncompressed form.
func (a *archive) layer(modified time.Time, fill func(*archive)) (d descriptor, diffID string) {
	var packed bytes.Buffer
	zipper, plain := gzip.NewWriter(&packed), sha256.New()
	l := &archive{Writer: tar.NewWriter(io.MultiWriter(zipper, plain)), time: modified}
	fill(l)
	a.fail(l.close())
	a.fail(zipper.Close())
	d = descriptor{MediaType: layerType, Digest: fmt.Sprintf("sha256:%x", sha256.Sum256(packed.Bytes())), Size: int64(packed.Len())}
	a.entry(tar.Header{Name: d.path(), Mode: 0o644, Size: d.Size}, &packed)
	return d, fmt.Sprintf("sha256:%x", plain.Sum(nil))
}

// base writes the files that Go programs expect of a system.
func (i Image) base(l *archive) {
	l.dirs("etc", "etc/ssl", "etc/ssl/certs", "usr", "usr/share", "var", "var/lib")
	l.file("etc/passwd", fmt.Sprintf("root:x:0:0::/:/sbin/nologin\nlimpet:x:%d:%[1]d::%s:/sbin/nologin\n", user, DataDir))
	l.file("etc/group", fmt.Sprintf("root:x:0:\nlimpet:x:%d:\n", user))
	l.file("etc/ssl/certs/ca-certificates.crt", authorities())
	l.entry(tar.Header{Typeflag: tar.TypeDir, Name: "tmp/", Mode: 0o1777}, nil)
	l.entry(tar.Header{Typeflag: tar.TypeDir, Name: DataDir[1:] + "/", Mode: 0o700, Uid: user, Gid: user}, nil)
	if err := l.zones(filepath.Join(i.GOROOT, "lib", "time", "zoneinfo.zip")); err != nil {
		l.fail(fmt.Errorf("read Go's time zone database: %w", err))
	}
}

func (a *archive) zones(file string) error {
	zones, err := zip.OpenReader(file)
	if err != nil {
		return err
	}
	defer func() { _ = zones.Close() }() // it was only read
	return fs.WalkDir(zones, ".", func(name string, d fs.DirEntry, err error) error {
		to := strings.TrimSuffix("usr/share/zoneinfo/"+name, "/.")
		if err != nil || d.IsDir() {
			a.dirs(to)
			return err
		}
		zone, err := fs.ReadFile(zones, name)
		a.file(to, string(zone))
		return err
	})
}

// authorities returns Mozilla's CA certificates, as the Go project publishes them. It omits those with constraints,
// which a PEM file cannot express.
func authorities() string {
	var b strings.Builder
	for root := range bundle.Roots() {
		if root.Constraint == nil {
			b.Write(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate}))
		}
	}
	return b.String()
}
