// Package notices collects the licenses and notices that must accompany a program.
package notices

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// ListFlag makes "go list -deps" print what [ForPackages] reads.
const ListFlag = "-json=ImportPath,Dir,Module"

const limpet = "github.com/limpet-games/limpet"

// Component is a third party's work in a program.
type Component struct {
	Name   string // with its version
	Source string // where to get its source code
	Files  []File
}

// File is a license or notice.
type File struct{ Name, Text string }

// mozillaRoots is in every image and built game. The module that carries it has Go's license only.
var mozillaRoots = Component{
	Name:   "Mozilla's CA certificate list (NSS)",
	Source: "https://hg.mozilla.org/projects/nss, file lib/ckfw/builtins/certdata.txt",
	Files:  []File{{"License", "Mozilla Public License, version 2.0: https://mozilla.org/MPL/2.0/"}},
}

type module struct {
	Path, Version string
	Main          bool
	Replace       *module
}

// ForPackages returns Go's own component and those of the modules in the output of "go list -deps". It omits the main
// modules, other than Limpet.
func ForPackages(list []byte, goroot string) ([]Component, error) {
	found := map[string]*Component{}
	searched := map[string]bool{}
	for d := json.NewDecoder(bytes.NewReader(list)); d.More(); {
		var p struct {
			ImportPath, Dir string
			Module          *module
		}
		if err := d.Decode(&p); err != nil {
			return nil, fmt.Errorf("read the output of go list: %w", err)
		}
		m := p.Module
		if m == nil || m.Main && m.Path != limpet {
			continue
		}
		if found[m.Path] == nil {
			found[m.Path] = m.component()
		}
		// Code from elsewhere has its own license in a subdirectory. A vendored module has no Dir, so this counts
		// the levels up to its root.
		dir, rel := p.Dir, strings.TrimPrefix(p.ImportPath, m.Path)+"/"
		for !searched[dir] {
			searched[dir] = true
			files, err := filesIn(dir, rel[1:])
			if err != nil {
				return nil, err
			}
			found[m.Path].Files = append(found[m.Path].Files, files...)
			if rel == "/" {
				break
			}
			dir, rel = filepath.Dir(dir), rel[:strings.LastIndexByte(rel[:len(rel)-1], '/')+1]
		}
	}
	files, err := filesIn(goroot, "")
	if err != nil {
		return nil, err
	}
	if len(files) == 0 { // Linux distributions move it
		files = []File{{"License", "Copyright The Go Authors. BSD 3-Clause License: https://go.dev/LICENSE"}}
	}
	all := []Component{{Name: "Go", Source: "https://go.dev/dl/", Files: files}, mozillaRoots}
	for _, path := range slices.Sorted(maps.Keys(found)) {
		slices.SortFunc(found[path].Files, func(a, b File) int { return strings.Compare(a.Name, b.Name) })
		all = append(all, *found[path])
	}
	return all, nil
}

func (m *module) component() *Component {
	switch {
	case m.Replace != nil && m.Replace.Version != "":
		return m.Replace.component()
	case m.Main || m.Replace != nil: // a directory, whose version is unknown
		return &Component{Name: m.Path, Source: "https://pkg.go.dev/" + m.Path}
	}
	at := m.Path + "@" + m.Version
	return &Component{Name: m.Path + " " + m.Version, Source: "https://pkg.go.dev/" + at + ", or: go mod download " + at}
}

// ForNPM returns the component of the npm package in dir.
func ForNPM(dir string) (Component, error) {
	about := struct {
		Name, Version string
		License       any // old packages have an object
	}{Name: filepath.Base(dir)}
	if text, err := os.ReadFile(filepath.Join(dir, "package.json")); err == nil {
		_ = json.Unmarshal(text, &about) // the directory's name is enough
	}
	files, err := filesIn(dir, "")
	if license, ok := about.License.(string); ok && len(files) == 0 {
		files = []File{{"License", license}}
	}
	return Component{Name: strings.TrimSpace(about.Name + " " + about.Version), Source: "npm package " + about.Name, Files: files}, err
}

var (
	noticeName = regexp.MustCompile(`(?i)(^|[-_.])((un)?licen[cs]es?|copying|copyright|notices?|patents)($|[-_.])`)
	codeName   = regexp.MustCompile(`\.(go|[cm]?[jt]s|json|ya?ml|toml|hcl|sh)$`)
)

// filesIn returns the licenses and notices in a directory, with a prefix to their names.
func filesIn(dir, prefix string) (files []File, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		if e.IsDir() || e.Name()[0] == '.' || !noticeName.MatchString(e.Name()) || codeName.MatchString(e.Name()) {
			continue
		}
		text, err := os.ReadFile(filepath.Join(dir, e.Name()))
		if err != nil {
			return nil, err
		}
		files = append(files, File{prefix + e.Name(), strings.Trim(strings.ReplaceAll(string(text), "\r\n", "\n"), "\n")})
	}
	return files, nil
}

// Text formats components. A text that several of them have appears once.
func Text(components []Component) string {
	var b strings.Builder
	b.WriteString("This software includes the following components, each under its own license.\n" +
		"The source code of each, including those under the Mozilla Public License, is available as stated.\n")
	first := map[string]string{}
	for _, c := range components {
		fmt.Fprintf(&b, "\n%s\n%s\nSource: %s\n", strings.Repeat("=", 80), c.Name, c.Source)
		if len(c.Files) == 0 {
			b.WriteString("\nIt has no license file.\n")
		}
		for _, f := range c.Files {
			if where, ok := first[f.Text]; ok && len(f.Text) > 200 {
				fmt.Fprintf(&b, "\n%s: the same as %s, above.\n", f.Name, where)
				continue
			}
			first[f.Text] = f.Name + " of " + c.Name
			fmt.Fprintf(&b, "\n%s:\n\n%s\n", f.Name, f.Text)
		}
	}
	return b.String()
}
