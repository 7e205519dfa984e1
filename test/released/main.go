// Command released turns an unpacked release into the code that a user of it could have written, for test/releases.
//
// Usage: released DIR IMPORTPATH
//
// It keeps the sample games, the templates and the test helpers whole, and moves their imports of each other to
// IMPORTPATH. Of the public packages it keeps the tests that use only exported names. It deletes all other Go files,
// so the remaining imports of Limpet refer to the current code.
package main

import (
	"bytes"
	"errors"
	"go/build"
	"io/fs"
	"log"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

const module = "github.com/limpet-games/limpet/"

// These match directories, relative to the release's root.
var (
	games   = regexp.MustCompile(`^games/|(^|/)starter/`)
	helpers = regexp.MustCompile(`^internal/(testkit/)?(wait|leaktest)$`)
	// The tests of the stores' implementations need servers, or minutes.
	stores  = regexp.MustCompile(`^snapshot/`)
	private = regexp.MustCompile(`(^|/)(internal|testdata)(/|$)|^(bench|cmd|e2e|release|tools|web)(/|$)|^test/(e2e|harness|integration|kinds|programs|sim)`)
)

func main() {
	log.SetFlags(0)
	if len(os.Args) != 3 {
		log.Fatal("usage: released DIR IMPORTPATH")
	}
	if err := extract(os.Args[1], os.Args[2]); err != nil {
		log.Fatal(err)
	}
}

func extract(root, importPath string) error {
	kept := map[string][]byte{}
	var all []string
	err := fs.WalkDir(os.DirFS(root), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || !d.IsDir() {
			return err
		}
		files, err := filepath.Glob(filepath.Join(root, name, "*.go"))
		if err != nil {
			return err
		}
		all = append(all, files...)
		switch {
		case helpers.MatchString(name):
			return readAll(kept, slices.DeleteFunc(files, isTest))
		case games.MatchString(name):
			return readAll(kept, files)
		case private.MatchString(name), stores.MatchString(name):
			return nil
		}
		p, err := build.ImportDir(filepath.Join(root, name), 0) // without tags, so no test needs a server
		if errors.As(err, new(*build.NoGoError)) {
			return nil
		} else if err != nil {
			return err
		}
		return publicTests(kept, p, module+name)
	})
	if err != nil {
		return err
	}
	for _, name := range all {
		if code, ok := kept[name]; ok {
			err = os.WriteFile(name, moveImports(code, importPath), 0o644)
		} else {
			err = os.Remove(name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func isTest(file string) bool { return strings.HasSuffix(file, "_test.go") }

func readAll(into map[string][]byte, files []string) (err error) {
	for _, name := range files {
		if into[name], err = os.ReadFile(name); err != nil {
			return err
		}
	}
	return nil
}

// takenAlong reports whether the package in dir is used as the release had it.
func takenAlong(dir string) bool { return games.MatchString(dir) || helpers.MatchString(dir) }

var limpetImport = regexp.MustCompile(`"` + regexp.QuoteMeta(module) + `[^"]+"`)

func moveImports(code []byte, to string) []byte {
	return limpetImport.ReplaceAllFunc(code, func(quoted []byte) []byte {
		if !takenAlong(strings.TrimPrefix(strings.Trim(string(quoted), `"`), module)) {
			return quoted
		}
		return bytes.Replace(quoted, []byte(module), []byte(to+"/"), 1)
	})
}
