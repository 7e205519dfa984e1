// Package image makes a release's container image and license notices. It runs internal/program/ship/pack, so both are made by
// the same code as those of limpet build.
package image

import (
	"bytes"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"time"
)

// NoticesFile is the name of the notices in a release's archives.
const NoticesFile = "NOTICES.txt"

// Image describes an image of several architectures.
type Image struct {
	Name    string    // without a tag; also the program that it starts
	Version string    // its tag
	Time    time.Time // of the image and its programs
	Labels  map[string]string
	Sources string            // the repository's top directory
	Staged  map[string]string // directories with bin and NoticesFile, by architecture
}

// Write writes the image as a tar archive of an OCI layout.
func (i Image) Write(w io.Writer) error {
	platforms := map[string]any{}
	for arch, top := range i.Staged {
		notices, err := os.ReadFile(filepath.Join(top, NoticesFile))
		if err != nil {
			return err
		}
		files, err := os.ReadDir(filepath.Join(top, "bin"))
		if err != nil {
			return err
		}
		programs := map[string]string{}
		for _, f := range files {
			programs[f.Name()] = filepath.Join(top, "bin", f.Name())
		}
		platforms[arch] = map[string]any{"Programs": programs, "Notices": string(notices)}
	}
	description, err := json.Marshal(map[string]any{
		"Name": i.Name, "Tag": i.Version, "Time": i.Time, "Labels": i.Labels, "Entrypoint": i.Name, "Platforms": platforms,
	})
	if err != nil {
		return err
	}
	cmd := exec.Command("go", "run", "./internal/program/ship/pack", "image")
	cmd.Dir, cmd.Stdin, cmd.Stdout, cmd.Stderr = i.Sources, bytes.NewReader(description), w, os.Stderr
	return cmd.Run()
}

// Notices returns the notices of packages in the repository, as they are built for a platform.
func Notices(sources, system, arch string, packages ...string) ([]byte, error) {
	cmd := exec.Command("go", append([]string{"run", "./internal/program/ship/pack", "notices", system + "/" + arch}, packages...)...)
	cmd.Dir, cmd.Stderr = sources, os.Stderr
	return cmd.Output()
}
