package bundle

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"maps"
	"net/url"
	"path"
	"slices"
	"strings"
	"testing/fstest"
	"time"

	"github.com/limpet-games/limpet/internal/program/site/pages"
)

// Page is a game's web client, ready for browsers.
type Page struct {
	// Files holds the files by their path. Those named BASE.HASH.EXT, with 16 hexadecimal digits, never change. In
	// development, a file that stays on disk is nil.
	Files map[string][]byte
	// Dir is the directory that the files come from: the project's, or the output of its build script.
	Dir string
	// Bundles holds the path of each bundle by that of its first source.
	Bundles map[string]string
	// Packages are the directories of the npm packages that Files has code from, sorted.
	Packages []string
	// LeftOut lists the files that the built-in bundler takes for sources or secrets, but that may be a game's data.
	LeftOut []string
	// Warnings describe what will probably not work in a browser.
	Warnings []string

	time time.Time
}

// Open implements fs.FS, for files only.
func (p *Page) Open(name string) (fs.File, error) {
	switch content, ok := p.Files[name]; {
	case !ok:
		return nil, &fs.PathError{Op: "open", Path: name, Err: fs.ErrNotExist}
	case content == nil && !isCode(name):
		return pages.Dir(p.Dir).Open(name)
	default:
		return fstest.MapFS{name: {Data: content, ModTime: p.time}}.Open(name)
	}
}

// copy returns the output of another bundler, without dotfiles, installed packages and, in production, source maps.
func (s *source) copy() (*Page, error) {
	names, err := s.list(".", func(name string) bool {
		// Some bundlers keep the paths of packages' files, as in assets/node_modules.
		written := path.Base(name) == "node_modules" && !s.isFile(path.Join(path.Dir(name), "package.json")) && name != "node_modules"
		return isNeverPublic(name) && !written && (!s.development || !sourceMap.MatchString(name))
	})
	if err != nil {
		return nil, err
	}
	p := &Page{Files: map[string][]byte{}, Dir: s.dir, time: time.Now()}
	for _, name := range names {
		if p.Files[name], err = s.read(name); err != nil {
			return nil, err
		}
	}
	return p, nil
}

// bundle is the built-in bundler. Bundles get hashed names. Other public files keep their paths, because code may
// compute those.
func (s *source) bundle() (*Page, error) {
	var leftOut []string
	names, err := s.list(".", func(name string) bool {
		private := s.isPrivate(name)
		if private && !isNeverPublic(name) && !isTypeScript(name) && !isJavaScript(name) && (path.Dir(name) != "." || hasExt(name, ".key", ".pem")) {
			leftOut = append(leftOut, name)
		}
		return private
	})
	if err != nil {
		return nil, err
	}
	s.maps = s.importMaps(names)
	b := &builder{
		src: s, files: map[string][]byte{}, public: map[string]bool{}, bases: []string{"."},
		inlined: map[string]bool{}, modules: map[string]*module{}, packages: map[string]bool{}, scripts: map[string]script{},
		inline: map[string][]string{}, native: map[string]bool{},
	}
	for _, name := range names {
		b.public[name] = true
		if isHTML(name) && !slices.Contains(b.bases, path.Dir(name)) {
			b.bases = append(b.bases, path.Dir(name))
		}
	}
	// HTML comes first, because it determines which scripts are part of a bundle.
	for _, name := range names {
		if isHTML(name) {
			if err := b.ship(name); err != nil {
				return nil, err
			}
		}
	}
	if err := b.shipMapped(); err != nil {
		return nil, err
	}
	for _, name := range names {
		if err := b.shipUnnamed(name); err != nil {
			return nil, err
		}
	}
	p := &Page{Files: b.files, Dir: s.dir, LeftOut: leftOut, Bundles: map[string]string{}, Packages: slices.Sorted(maps.Keys(b.packages)), time: time.Now()}
	for name, m := range b.modules {
		p.Bundles[name] = m.hashed
	}
	return p, nil
}

// shipUnnamed ships a public file that no page has named, unless it is part of a bundle.
func (b *builder) shipUnnamed(name string) error {
	if _, shipped := b.files[name]; shipped || b.inlined[name] {
		return nil
	}
	if isJavaScript(name) && b.fileNeedsBundler(name) { // each unused file would get its own copy of the packages
		b.src.warn("%s is left out: browsers cannot run it as it is, and no page or script names it", b.src.shown(name))
		return nil
	}
	return b.ship(name)
}

// builder holds the state of one build. Names are slash-separated paths in the web directory.
type builder struct {
	src      *source
	files    map[string][]byte
	public   map[string]bool
	bases    []string            // directories with HTML files, against which scripts resolve URLs
	inlined  map[string]bool     // scripts that are part of a bundle
	scripts  map[string]script   // JavaScript files that have been inspected
	native   map[string]bool     // those that need no bundler, with all their imports
	modules  map[string]*module  // by source file
	inline   map[string][]string // by HTML file, the files in the bundles of its script elements
	packages map[string]bool
}

// module is a script that a browser loads as a bundle.
type module struct {
	js     []byte   // before its references are rewritten
	read   []string // the files in it
	hashed string   // "" until it is in the output
}

func isHTML(name string) bool { return hasExt(name, ".html", ".htm") }

func isTypeScript(name string) bool { return hasExt(name, ".ts", ".tsx", ".mts", ".jsx") }

func isJavaScript(name string) bool { return hasExt(name, ".js", ".mjs") }

func isCode(name string) bool { return isHTML(name) || isJavaScript(name) || hasExt(name, ".css") }

func hasExt(name string, extensions ...string) bool {
	return slices.Contains(extensions, strings.ToLower(path.Ext(name)))
}

// hashedName inserts a hash of content into name, and replaces its extension.
func hashedName(name, ext string, content []byte) string {
	sum := sha256.Sum256(content)
	return fmt.Sprintf("%s.%x%s", strings.TrimSuffix(name, path.Ext(name)), sum[:8], ext)
}

// ship adds a file to the output under its own name, with everything that it refers to.
func (b *builder) ship(name string) error {
	if _, ok := b.files[name]; ok {
		return nil
	}
	b.files[name] = nil // files may refer to each other
	content, err := b.prepare(name)
	b.files[name] = content
	return err
}

// prepare returns what is served for a file that is not a module's entry point.
func (b *builder) prepare(name string) ([]byte, error) {
	content, err := b.src.read(name)
	if err != nil {
		return nil, err
	}
	b.notePackage(b.src.abs(name))
	switch {
	case isHTML(name):
		return b.html(name, content)
	case isJavaScript(name) && b.src.development:
		return b.link(name, content, quotedPaths)
	case isJavaScript(name):
		return b.link(name, minify(name, content), quotedPaths)
	case hasExt(name, ".css"):
		out, err := b.compile(name, nil)
		if err != nil {
			return nil, err
		}
		b.adopt(out)
		return out.css, nil
	}
	return content, nil
}

// module adds a script's bundle to the output, and returns its name. The bundle stays in the file's directory,
// so URLs relative to import.meta.url keep working.
func (b *builder) module(name string) (string, error) {
	if m := b.modules[name]; m != nil && m.hashed != "" {
		return m.hashed, nil
	}
	// A module contains the names of the workers that it starts, which may contain its own. So the hash covers the
	// code of all of them, without those names.
	var all []byte
	reached := []string{name}
	for i := 0; i < len(reached); i++ {
		from := reached[i]
		if b.modules[from] == nil {
			out, err := b.compile(from, nil)
			if err != nil {
				return "", err
			}
			b.adopt(out)
			b.modules[from] = &module{js: out.js, read: out.read}
		}
		js := b.modules[from].js
		all = append(append(all, from...), js...)
		for start, end := range quotedPaths(js) {
			if to := b.resolve(from, string(js[start:end])); b.isEntry(to) && !slices.Contains(reached, to) {
				reached = append(reached, to)
			}
		}
	}
	m := b.modules[name]
	m.hashed = hashedName(name, ".js", all)
	js, err := b.link(name, m.js, quotedPaths)
	b.files[m.hashed] = js
	return m.hashed, err
}

// isEntry reports whether a file that a string names, such as a worker, is replaced by a bundle.
func (b *builder) isEntry(name string) bool {
	return b.src.isModule(name) || isJavaScript(name) && b.public[name] && b.fileNeedsBundler(name)
}

// link ships the files that a text names, and replaces the names of entries by those of their bundles.
func (b *builder) link(from string, text []byte, paths func([]byte) iter.Seq2[int, int]) ([]byte, error) {
	var out []byte
	done := 0
	for start, end := range paths(text) {
		ref, err := b.refer(from, string(text[start:end]))
		if err != nil {
			return nil, err
		}
		out = append(append(out, text[done:start]...), ref...)
		done = end
	}
	return append(out, text[done:]...), nil
}

// refer ships the file that ref names, if there is one, and returns the reference to use in the output.
func (b *builder) refer(from, ref string) (string, error) {
	switch name := b.resolve(from, ref); {
	case name == "":
	case b.isEntry(name):
		hashed, err := b.module(name)
		return renamed(ref, hashed), err
	default:
		return ref, b.shipAll(name)
	}
	return ref, nil
}

// shipAll ships a file, or the files of a directory if name ends in a slash.
func (b *builder) shipAll(name string) error {
	if !strings.HasSuffix(name, "/") {
		return b.ship(name)
	}
	names, err := b.src.list(path.Clean(name), b.src.isPrivate)
	for _, name := range names {
		err = errors.Join(err, b.ship(name))
	}
	return err
}

// isServed reports whether a file is part of the page, at least if something refers to it.
func (b *builder) isServed(name string) bool {
	return b.public[name] || b.src.isOnDemand(name)
}

// renamed replaces the file name in a URL.
func renamed(ref, name string) string {
	rest := ""
	if i := strings.IndexAny(ref, "?#"); i >= 0 {
		ref, rest = ref[:i], ref[i:]
	}
	return ref[:strings.LastIndexByte(ref, '/')+1] + url.PathEscape(path.Base(name)) + rest
}

// resolve returns the file that a string in a script may name, or "". It may be relative to the script or to any page.
// A result that ends in a slash is a directory in an npm package.
func (b *builder) resolve(from, ref string) string {
	if name := b.belowPrefix(ref); name != "" {
		return name
	}
	for _, dir := range append([]string{path.Dir(from)}, b.bases...) {
		name, ok := localName(dir, ref)
		if !ok {
			return ""
		}
		if b.isServed(name) {
			return name
		}
	}
	return ""
}

// localName returns the name of the file that a URL in directory dir refers to, unless the URL has a scheme or host.
func localName(dir, ref string) (name string, ok bool) {
	u, err := url.Parse(strings.ReplaceAll(strings.TrimSpace(ref), `\`, "/"))
	if err != nil || u.Scheme != "" || u.Host != "" || u.Path == "" {
		return "", false
	}
	base := url.URL{Path: path.Join("/", dir, "index.html")}
	name = strings.TrimPrefix(base.ResolveReference(u).Path, "/")
	return name, fs.ValidPath(strings.TrimSuffix(name, "/"))
}
