// Command overlay builds a test binary in which package replay works:
//
//	go run ./test/replay/overlay -o FILE [-overlay FILE] [-- BUILD FLAGS] PACKAGE
//
// It edits copies of a few files of the installed standard library, and passes them to go test -c as a build overlay.
// If it does not know this version of Go, it says so and builds an ordinary test binary.
//
// The edits make hashes and random numbers predictable. So the edited runtime links only together with package replay,
// which runs only in tests.
package main

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// buildFlags keep the checkout's path out of stack traces, which nodes send to each other, and shorten the build.
var buildFlags = []string{"-trimpath", "-gcflags=all=-dwarf=false -c=1", "-ldflags=-w"}

// toolchain is the part of go env that the overlay depends on.
type toolchain struct{ GOVERSION, GOROOT, GOMODCACHE string }

// overlay is the format of the go command's -overlay file.
type overlay struct{ Replace map[string]string }

func main() {
	log.SetFlags(0)
	output := flag.String("o", "", "write the test binary to this `file`")
	other := flag.String("overlay", "", "also apply the overlay in this `file`")
	flag.Parse()
	if *output == "" || flag.NArg() == 0 {
		log.Fatal("usage: overlay -o FILE [-overlay FILE] [-- BUILD FLAGS] PACKAGE")
	}
	if err := build(*output, *other, flag.Args()); err != nil {
		log.Fatal("overlay: ", err)
	}
}

func build(output, otherOverlay string, args []string) error {
	tc, err := findToolchain()
	if err != nil {
		return err
	}
	cmd, err := tc.command("test", otherOverlay, append([]string{"-c", "-vet=off", "-o", output}, args...))
	if err != nil {
		return err
	}
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	return cmd.Run()
}

func findToolchain() (tc toolchain, err error) {
	text, err := exec.Command("go", "env", "-json", "GOVERSION", "GOROOT", "GOMODCACHE").Output()
	if err != nil {
		return tc, fmt.Errorf("go env: %w", err)
	}
	err = json.Unmarshal(text, &tc)
	return tc, err
}

// command returns a go command that builds with the overlay if it fits the toolchain, and otherwise without.
func (tc toolchain) command(verb, otherOverlay string, args []string) (*exec.Cmd, error) {
	files, err := overlayFiles(tc.GOVERSION, os.DirFS(filepath.Join(tc.GOROOT, "src")))
	if err != nil {
		log.Printf("Building without replay on %s: %v. See test/replay/overlay/edits.go.", tc.GOVERSION, err)
		return exec.Command("go", append([]string{verb, "-overlay=" + otherOverlay}, args...)...), nil
	}
	root, err := tc.replaceableRoot()
	if err != nil {
		return nil, err
	}
	path, err := writeOverlay(root, files, otherOverlay)
	if err != nil {
		return nil, err
	}
	args = slices.Concat([]string{verb, "-tags=replay", "-overlay=" + path}, buildFlags, args)
	cmd := exec.Command(filepath.Join(root, "bin", "go"), args...)
	cmd.Env = append(os.Environ(), "GOROOT="+root, "GOTOOLCHAIN=local", "CGO_ENABLED=0")
	return cmd, nil
}

// replaceableRoot returns a path of GOROOT to which an overlay may refer. Overlays cannot name files in the module
// cache, where downloaded toolchains are, so those get a symbolic link.
func (tc toolchain) replaceableRoot() (string, error) {
	if !strings.HasPrefix(tc.GOROOT, filepath.Clean(tc.GOMODCACHE)+string(filepath.Separator)) {
		return tc.GOROOT, nil
	}
	link, err := cachePath(tc.GOROOT)
	if err != nil {
		return "", err
	}
	if err := os.Symlink(tc.GOROOT, link); err != nil && !errors.Is(err, fs.ErrExist) {
		return "", err
	}
	return link, nil
}

// writeOverlay returns the path of an overlay with the files, and with those of the overlay at other, if any.
func writeOverlay(root string, files map[string]string, other string) (string, error) {
	o := overlay{Replace: map[string]string{}}
	if other != "" {
		text, err := os.ReadFile(other)
		if err != nil {
			return "", err
		}
		if err := json.Unmarshal(text, &o); err != nil {
			return "", fmt.Errorf("%s: %w", other, err)
		}
	}
	for name, content := range files {
		path, err := writeCached(content)
		if err != nil {
			return "", err
		}
		o.Replace[filepath.Join(root, "src", name)] = path
	}
	text, err := json.Marshal(o)
	if err != nil {
		return "", err
	}
	return writeCached(string(text))
}

// cachePath returns a path that depends only on content, so that all checkouts share what is compiled from it.
func cachePath(content string) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(cache, "limpet-tests", "replay")
	return filepath.Join(dir, fmt.Sprintf("%.12x", sha256.Sum256([]byte(content)))), os.MkdirAll(dir, 0o755)
}

// writeCached writes content to its cachePath. It does so atomically, as another build may be reading the file.
func writeCached(content string) (string, error) {
	path, err := cachePath(content)
	if err != nil {
		return "", err
	}
	temporary := fmt.Sprint(path, ".", os.Getpid())
	if err := os.WriteFile(temporary, []byte(content), 0o644); err != nil {
		return "", err
	}
	return path, os.Rename(temporary, path)
}
