package bundle

import (
	"bytes"
	"cmp"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/evanw/esbuild/pkg/api"
)

// Scripts and style sheets that browsers can use as they are get a hashed name, or become a bundle, only if the page
// cannot notice that.

var isSpecifier = regexp.MustCompile(`\b(from|import)\s*$`)

// mentions returns the base names of the files that the project's scripts name, other than in import statements. A script
// may look for such a file in the document, cache it, or import it later.
func (s *source) mentions() map[string]bool {
	all := map[string]bool{}
	_ = fs.WalkDir(s.root.FS(), ".", func(name string, d fs.DirEntry, err error) error { // the error recurs if the file is used
		switch {
		case err != nil || name == ".":
		case d.IsDir() && s.isPrivate(name):
			return fs.SkipDir
		case !d.IsDir() && (s.isModule(name) || (isJavaScript(name) || isHTML(name)) && !s.isPrivate(name)) && s.isFile(name):
			text, _ := s.root.ReadFile(name)
			text = scriptsOf(name, text)
			for start, end := range quotedPaths(text) {
				if ref := string(text[start:end]); isCode(ref) && !isSpecifier.Match(text[max(0, start-16):start-1]) {
					all[path.Base(ref)] = true
				}
			}
		}
		return nil
	})
	return all
}

// findsItsElement matches a classic script that may look for its own name in the document.
var findsItsElement = regexp.MustCompile(`document\.(currentScript|scripts)\b|(ByTagName|SelectorAll)\(["']script`)

// hashedCopy ships a classic script or a style sheet, and returns its hashed name, or "" if the page may depend on its own.
// It keeps that name too, which scripts and the pages of HTTP routes may use.
func (b *builder) hashedCopy(name string) (string, error) {
	content, err := b.prepare(name)
	if err != nil {
		return "", err
	}
	if _, ok := b.files[name]; !ok {
		b.files[name] = content
	}
	if b.mentioned[path.Base(name)] || isJavaScript(name) && findsItsElement.Match(content) {
		return "", nil
	}
	hashed := hashedName(name, path.Ext(name), content)
	b.files[hashed] = content
	return hashed, nil
}

var (
	// differsInBundle matches JavaScript that depends on the URL of its file or on its variables' names, or that
	// tests for Node.
	differsInBundle = regexp.MustCompile(`\bimport\s*(\(|\.\s*meta\b)|\beval\(|\btypeof __require\b`)
	// commonJS matches the variable for a file that esbuild takes for CommonJS.
	commonJS = regexp.MustCompile(`\b(import_\w+) ?= ?__toESM\(`)
	// renamedClass matches a class that refers to itself, or whose name is taken. One of its groups is its former name.
	renamedClass = regexp.MustCompile(`\bclass _(\w+)|\b(\w+?)\d+ ?= ?class\b`)
	importCall   = regexp.MustCompile(`\bimport\s*\(`)
)

// renamesClass reports whether a class of the page's own has another name in a bundle.
func (c *compiled) renamesClass() bool {
	renamed := renamedClass.FindAllSubmatch(c.js, -1)
	return slices.ContainsFunc(c.read, func(file string) bool {
		text, _ := os.ReadFile(file) // it has just been compiled
		return filepath.Dir(file) != c.src.abs("client") && slices.ContainsFunc(renamed, func(match [][]byte) bool {
			return bytes.Contains(text, slices.Concat([]byte("class "), match[1], match[2]))
		})
	})
}

// hidesGlobal reports whether a library that supports CommonJS is imported only for the global variable that it sets
// elsewhere.
func (c *compiled) hidesGlobal() bool {
	return slices.ContainsFunc(commonJS.FindAllSubmatch(c.js, -1), func(match [][]byte) bool { return bytes.Count(c.js, match[1]) == 1 })
}

// awaitsAtTopLevel reports whether a module does. Browsers run the modules beside it meanwhile, but a bundle waits.
func awaitsAtTopLevel(file string) bool {
	text, _ := os.ReadFile(file) // it has just been compiled
	return bytes.Contains(text, []byte("await")) &&
		len(api.Transform(string(text), api.TransformOptions{Supported: map[string]bool{"top-level-await": false}, LogLevel: api.LogLevelSilent}).Errors) > 0
}

// loadsModules reports whether a tag or a text is a script that may load modules.
func (b *builder) loadsModules(base string, previous, p piece) bool {
	if name, ok := localName(base, p.attr("src")); ok && p.is("script") && !p.isScript("module") && b.public[name] {
		js, _ := b.src.root.ReadFile(name) // the error recurs when it is shipped
		return bytes.Contains(js, []byte("import")) && importCall.Match(js)
	}
	return p.isScript("module") || p.isScript("importmap") || previous.isScript("") && importCall.Match(p.raw)
}

// plainModule ships a JavaScript module that browsers can run as it is. It returns the name of a bundle, or "" if a
// bundle could behave differently, as it may if the page has other modules, which may share state with it.
func (b *builder) plainModule(name string, alone bool) (string, error) {
	if !alone {
		return "", b.ship(name)
	}
	out, err := b.compile(name, nil)
	if err != nil && strings.Contains(err.Error(), "with a type attribute of") { // browsers have more types than esbuild
		return "", b.ship(name)
	} else if err != nil {
		return "", err
	}
	if out.lazy || differsInBundle.Match(out.js) || out.renamesClass() || out.hidesGlobal() || slices.ContainsFunc(out.read, func(file string) bool {
		return b.mentioned[filepath.Base(file)] || isJavaScript(file) && file != b.src.abs(name) && awaitsAtTopLevel(file)
	}) {
		return "", b.ship(name)
	}
	b.adopt(out)
	b.modules[name] = cmp.Or(b.modules[name], &module{js: out.js, read: out.read})
	return b.module(name)
}
