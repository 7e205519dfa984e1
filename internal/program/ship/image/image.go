// Package image writes a container image without a container engine or a base image. The image holds static programs,
// CA certificates and time zones, and runs as a non-root user.
//
// The result is an OCI archive, which docker load, podman load and skopeo read. The programs are in /usr/local/bin, and
// their licenses in /usr/share/doc. The user, 65532, can write to /tmp and /var/lib/limpet. In a game's image, the latter
// is a volume, and roomd, gatewayd and limpet are links to the game, so that the Helm chart and the Compose file can run it.
package image

import (
	"archive/tar"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"time"
)

// Paths in the image.
const (
	BinDir  = "/usr/local/bin"
	DataDir = "/var/lib/limpet" // the working directory; the user owns it
)

// Image describes an image for Linux. The same description and files give the same archive.
type Image struct {
	Name, Tag  string
	Time       time.Time // of the image and its programs
	Labels     map[string]string
	Entrypoint string            // a name in BinDir
	Command    []string          // its default arguments
	Links      map[string]string // symbolic links in BinDir, by name
	Volume     bool              // declares DataDir as a volume
	GOROOT     string            // has the time zone database
	Platforms  map[string]Platform
}

// Platform is what an image holds for one architecture, such as amd64.
type Platform struct {
	Programs map[string]string // files on this machine, by their name in BinDir
	Notices  string
}

// descriptor refers to a blob. This and the following types are from the OCI Image Format Specification 1.1.
type descriptor struct {
	MediaType   string            `json:"mediaType"`
	Digest      string            `json:"digest"`
	Size        int64             `json:"size"`
	Platform    map[string]string `json:"platform,omitempty"`
	Annotations map[string]string `json:"annotations,omitempty"`
}

func (d descriptor) path() string { return "blobs/" + strings.Replace(d.Digest, ":", "/", 1) }

type object = map[string]any

const (
	indexType    = "application/vnd.oci.image.index.v1+json"
	manifestType = "application/vnd.oci.image.manifest.v1+json"
	configType   = "application/vnd.oci.image.config.v1+json"
	layerType    = "application/vnd.oci.image.layer.v1.tar+gzip"
)

// archive is a tar file that is being written. After an error its methods do nothing.
type archive struct {
	*tar.Writer
	time time.Time
	err  error
}

func (a *archive) entry(h tar.Header, content io.Reader) {
	h.ModTime = a.time
	if a.err == nil {
		a.err = a.WriteHeader(&h)
	}
	if a.err == nil && content != nil {
		_, a.err = io.Copy(a, content)
	}
}

func (a *archive) file(name, text string) {
	a.entry(tar.Header{Name: name, Mode: 0o644, Size: int64(len(text))}, strings.NewReader(text))
}

func (a *archive) dirs(names ...string) {
	for _, name := range names {
		a.entry(tar.Header{Typeflag: tar.TypeDir, Name: name + "/", Mode: 0o755}, nil)
	}
}

func (a *archive) fail(err error) {
	if a.err == nil {
		a.err = err
	}
}

func (a *archive) close() error {
	a.fail(a.Close())
	return a.err
}

func (a *archive) encode(v any) string {
	text, err := json.Marshal(v)
	a.fail(err)
	return string(text)
}

// blob adds a JSON document.
func (a *archive) blob(mediaType string, v any) descriptor {
	text := a.encode(v)
	d := descriptor{MediaType: mediaType, Digest: fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(text))), Size: int64(len(text))}
	a.file(d.path(), text)
	return d
}

// Write writes the image as a tar archive of an OCI layout, with the manifest.json that older Docker engines need.
func (i Image) Write(w io.Writer) error {
	a := &archive{Writer: tar.NewWriter(w), time: i.Time}
	a.dirs("blobs", "blobs/sha256")
	base, baseID := a.layer(time.Unix(0, 0), i.base) // the same in all builds, so registries store it once

	// Those engines load every entry of manifest.json, and the last keeps the tag. That should be amd64.
	architectures := slices.Sorted(maps.Keys(i.Platforms))
	slices.Reverse(architectures)
	var manifests []descriptor
	var loads []object
	for _, arch := range architectures {
		programs, programsID := a.layer(i.Time, func(l *archive) { i.programs(l, i.Platforms[arch]) })
		config := a.blob(configType, i.config(arch, baseID, programsID))
		m := a.blob(manifestType, object{"schemaVersion": 2, "mediaType": manifestType, "config": config, "layers": []descriptor{base, programs}})
		m.Platform = map[string]string{"os": "linux", "architecture": arch}
		manifests = append(manifests, m)
		loads = append(loads, object{"Config": config.path(), "RepoTags": []string{i.Name + ":" + i.Tag}, "Layers": []string{base.path(), programs.path()}})
	}
	index := a.blob(indexType, object{"schemaVersion": 2, "mediaType": indexType, "manifests": manifests})
	index.Annotations = map[string]string{
		"io.containerd.image.name":          "docker.io/library/" + i.Name + ":" + i.Tag,
		"org.opencontainers.image.ref.name": i.Tag,
	}
	a.file("index.json", a.encode(object{"schemaVersion": 2, "mediaType": indexType, "manifests": []descriptor{index}}))
	a.file("manifest.json", a.encode(loads))
	a.file("oci-layout", `{"imageLayoutVersion":"1.0.0"}`)
	return a.close()
}

func (i Image) config(arch string, layers ...string) object {
	run := object{
		"User": fmt.Sprintf("%d:%d", user, user), "WorkingDir": DataDir,
		"Env":        []string{"PATH=" + BinDir, "XDG_STATE_HOME=" + DataDir}, // serve keeps its data there
		"Entrypoint": []string{BinDir + "/" + i.Entrypoint}, "Cmd": i.Command, "Labels": i.Labels,
	}
	if i.Volume {
		run["Volumes"] = object{DataDir: object{}}
	}
	created := i.Time.UTC().Format(time.RFC3339)
	return object{
		"os": "linux", "architecture": arch, "created": created, "config": run,
		"rootfs":  object{"type": "layers", "diff_ids": layers},
		"history": []object{{"created": created, "created_by": "base files"}, {"created": created, "created_by": i.Name}},
	}
}

// programs writes the layer of one architecture.
func (i Image) programs(l *archive, p Platform) {
	l.dirs("usr", "usr/local", BinDir[1:])
	for _, name := range slices.Sorted(maps.Keys(p.Programs)) {
		l.fail(l.program(BinDir[1:]+"/"+name, p.Programs[name]))
	}
	for _, name := range slices.Sorted(maps.Keys(i.Links)) {
		l.entry(tar.Header{Typeflag: tar.TypeSymlink, Name: BinDir[1:] + "/" + name, Linkname: i.Links[name], Mode: 0o777}, nil)
	}
	l.dirs("usr/share", "usr/share/doc", "usr/share/doc/"+i.Name)
	l.file("usr/share/doc/"+i.Name+"/NOTICES.txt", p.Notices)
}

func (a *archive) program(name, file string) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	info, err := f.Stat()
	if err == nil {
		a.entry(tar.Header{Name: name, Mode: 0o755, Size: info.Size()}, f)
	}
	return errors.Join(err, f.Close())
}
