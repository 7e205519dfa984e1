package main

import (
	"debug/buildinfo"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"

	"github.com/limpet-games/limpet/release/image"
	"github.com/limpet-games/limpet/release/pack"
)

// shipped are the files that go with the programs: what README.md leads operators to.
var shipped = []string{"LICENSE", "README.md", "CHANGELOG.md", "deploy", "docs"}

// programs are the packages of a release. The other programs below cmd are those of the templates.
var programs = []string{"./cmd/limpet", "./cmd/gatewayd", "./cmd/roomd"}

// stage lays out what the archive of a platform has, programs in bin/, and returns its top directory.
func (r release) stage(system, arch, dir string) (string, error) {
	top := filepath.Join(dir, "limpet-"+r.Version)
	if err := r.build(system, arch, filepath.Join(top, "bin")); err != nil {
		return "", err
	}
	return top, pack.Copy(r.Release, top, "", shipped...)
}

// build compiles the three programs with the toolchain that go.mod names, and no setting of this machine. It
// writes their notices next to dir.
func (r release) build(system, arch, dir string) error {
	mod, err := os.ReadFile(filepath.Join(r.Dir, "go.mod"))
	if err != nil {
		return err
	}
	toolchain, err := toolchainOf(mod)
	if err != nil {
		return err
	}
	if dir, err = filepath.Abs(dir); err != nil {
		return err
	}
	cmd := exec.Command("go", append([]string{"build", "-trimpath", "-buildvcs=true", "-ldflags=-s -w", "-o", dir + "/"}, programs...)...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = r.Dir, os.Stderr, os.Stderr
	cmd.Env = append(os.Environ(), "GOTOOLCHAIN="+toolchain, "GOFLAGS=", "GOEXPERIMENT=", "GOWORK=off",
		"CGO_ENABLED=0", "GOAMD64=v1", "GOARM64=v8.0", "GOOS="+system, "GOARCH="+arch)
	if err := cmd.Run(); err != nil {
		return err
	}
	notices, err := image.Notices(r.Dir, system, arch, programs...)
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(filepath.Dir(dir), image.NoticesFile), notices, 0o644); err != nil {
		return err
	}
	if system == "windows" {
		return r.check(filepath.Join(dir, "roomd.exe"))
	}
	return r.check(filepath.Join(dir, "roomd"))
}

// toolchainOf returns the toolchain of a go.mod. Its go line is only the oldest version that may compile the module, which
// lacks later security fixes. The go command omits the toolchain line if both are the same.
func toolchainOf(mod []byte) (string, error) {
	for _, pattern := range []string{`(?m)^toolchain go(\S+)`, `(?m)^go (\S+)`} {
		if version := regexp.MustCompile(pattern).FindSubmatch(mod); version != nil {
			return "go" + string(version[1]), nil
		}
	}
	return "", errors.New("go.mod names no Go version")
}

// check holds a program to knowing its commit, by which operators tell builds apart. Go doesn't find it in a
// worktree that "git worktree" made.
func (r release) check(program string) error {
	about, err := buildinfo.ReadFile(program)
	if err != nil {
		return err
	}
	if !r.Snapshot && about.Main.Version != "v"+r.Version {
		return fmt.Errorf("programs have the version %s, but limpet new needs v%s: build the release in a clone of its own", about.Main.Version, r.Version)
	}
	for _, s := range about.Settings {
		if s.Key == "vcs.revision" && s.Value == r.Commit {
			return nil
		}
	}
	if r.Snapshot {
		return nil
	}
	return fmt.Errorf("programs lack their commit: build the release in a clone of its own")
}
