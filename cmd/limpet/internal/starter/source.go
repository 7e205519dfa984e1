package starter

import (
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"runtime/debug"
	"strings"
)

// Source is where a game gets Limpet from: a published version, or a checkout.
type Source struct{ Version, Checkout string }

// ErrNoCheckout is returned if this program's source cannot be located.
var ErrNoCheckout = errors.New("cannot find the Limpet checkout that this program was built from: specify it with --checkout DIR")

// installer is the path of the source file of cmd/install, if that has built this program in a checkout. It is in hexadecimal,
// because the linker's flags cannot quote every path.
var installer string

// Own returns the source that this program was built from, so that a new game matches its version.
func Own() (Source, error) {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return Source{}, ErrNoCheckout
	}
	_, file, _, _ := runtime.Caller(0)
	program, _ := os.Executable()
	installedBy, _ := hex.DecodeString(installer) // cmd/install has encoded it
	return sourceOf(info, file, string(installedBy), program)
}

// sourceOf reads a program's build information. Unless the go command has downloaded its source, sourceOf prefers
// a checkout above the given files.
func sourceOf(info *debug.BuildInfo, files ...string) (Source, error) {
	for _, m := range append(info.Deps, &info.Main) {
		if m.Path != limpet {
			continue
		}
		if m.Replace != nil {
			files = append(files, m.Replace.Path+"/go.mod")
		} else if m.Sum != "" { // only what was downloaded has one
			return Source{Version: m.Version}, nil
		}
	}
	for _, file := range files {
		for dir := filepath.Dir(file); filepath.IsAbs(dir); dir = filepath.Dir(dir) {
			if from, err := Checkout(dir); err == nil {
				return from, nil
			}
			if dir == filepath.Dir(dir) {
				break
			}
		}
	}
	if info.Main.Path == limpet && releaseTag.MatchString(info.Main.Version) {
		return Source{Version: info.Main.Version}, nil
	}
	return Source{}, ErrNoCheckout
}

// releaseTag matches the version that Go records in an unchanged clone at a release's tag, where downloads are built. Other
// commits may never be published.
var releaseTag = regexp.MustCompile(`^v\d+\.\d+\.\d+$`)

// Checkout returns the source for a Limpet checkout in dir.
func Checkout(dir string) (Source, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return Source{}, err
	}
	text, err := os.ReadFile(filepath.Join(dir, "go.mod"))
	if first, _, _ := strings.Cut(string(text), "\n"); err != nil || strings.TrimSpace(first) != "module "+limpet {
		return Source{}, fmt.Errorf("%s: not a Limpet checkout", dir)
	}
	return Source{Checkout: dir}, nil
}

// goMod returns the first go.mod of a game; the go command adds what Limpet needs itself.
func (s Source) goMod(module string) []byte {
	version := s.Version
	if s.Checkout != "" {
		version = "v0.0.0"
	}
	text := fmt.Sprintf("module %s\n\ngo 1.27\n\nrequire %s %s\n", module, limpet, version)
	if s.Checkout != "" {
		text += fmt.Sprintf("\nreplace %s => %q\n", limpet, s.Checkout)
	}
	return []byte(text)
}
