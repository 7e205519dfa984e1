package bundle

import (
	"bytes"
	"iter"
	"path"
	"regexp"
	"strings"
	"sync"

	"github.com/evanw/esbuild/pkg/api"
)

// imported is the specifier of an import statement, or of an import expression with a constant.
type imported struct {
	specifier string
	dynamic   bool
	typed     bool // it has attributes, as in: with {type: 'json'}
}

// importsOf returns what JavaScript imports, as a browser sees it. Other text imports nothing.
func importsOf(js []byte) (all []imported) {
	if !bytes.Contains(js, []byte("import")) && !bytes.Contains(js, []byte("export")) {
		return nil
	}
	var mu sync.Mutex
	record := func(a api.OnResolveArgs) (api.OnResolveResult, error) {
		if dynamic := a.Kind == api.ResolveJSDynamicImport; dynamic || a.Kind == api.ResolveJSImportStatement {
			mu.Lock()
			defer mu.Unlock()
			all = append(all, imported{a.Path, dynamic, len(a.With) > 0})
		}
		return api.OnResolveResult{Path: a.Path, External: true}, nil
	}
	api.Build(api.BuildOptions{
		Stdin: &api.StdinOptions{Contents: string(js)}, Bundle: true, Format: api.FormatESModule, LogLevel: api.LogLevelSilent,
		Plugins: []api.Plugin{{Name: "imports", Setup: func(b api.PluginBuild) { b.OnResolve(api.OnResolveOptions{Filter: "."}, record) }}},
	})
	return all
}

var (
	browserURL = regexp.MustCompile(`^((?i:https?|data|blob):|//)`)
	// Libraries import these only when they run in Node.
	nodeModule = regexp.MustCompile(`^(node:.*|fs(/promises)?|path|url|module|os|crypto|util|worker_threads|child_process|perf_hooks)$`)
	// needsCompiler matches what only bundlers define.
	needsCompiler = regexp.MustCompile(`import\.meta\.(env|glob)\b`)
)

// isForeign reports whether an import cannot be of one of the page's files.
func (i imported) isForeign() bool {
	return browserURL.MatchString(i.specifier) || i.dynamic && nodeModule.MatchString(i.specifier)
}

// isBare reports whether an import names a package, and not a path.
func (i imported) isBare() bool {
	return !strings.HasPrefix(i.specifier, "/") && !strings.HasPrefix(i.specifier, "./") && !strings.HasPrefix(i.specifier, "../")
}

// script is what a piece of JavaScript needs by itself.
type script struct {
	bundler bool     // a browser cannot run it as it is
	imports []string // the page's JavaScript files that it imports
}

// inspect examines the JavaScript of a file, or of a script element in the HTML file from.
func (b *builder) inspect(from string, js []byte) (s script) {
	s.bundler = packageDir(from) == "" && (needsCompiler.Match(js) ||
		bytes.Contains(js, []byte("process.env.NODE_ENV")) && !bytes.Contains(js, []byte("typeof process")))
	for _, i := range importsOf(js) {
		name, _ := localName(path.Dir(from), i.specifier)
		inMap, _ := mapped(b.src.maps, from, i.specifier)
		switch {
		case i.isForeign() || inMap:
		case i.isBare():
			s.bundler = true
		case !b.isServed(name):
			s.bundler = s.bundler || !path.IsAbs(i.specifier) // the game's own handler may serve it
		case isJavaScript(name) && !viteSuffix.MatchString(i.specifier):
			s.imports = append(s.imports, name)
		case !i.typed && (!isHTML(from) || !b.src.isModule(name)): // link gives a script element the file's own bundle
			s.bundler = true
		}
	}
	return s
}

var viteSuffix = regexp.MustCompile(`\?(raw|url|worker|sharedworker|init|inline)\b`)

// needsBundler reports whether a script, or anything that it imports, needs a bundler.
func (b *builder) needsBundler(s script) bool {
	files, bundler := b.imported(s, b.native)
	for _, name := range files {
		b.native[name] = !bundler
	}
	return bundler
}

// imported returns the files that a script imports, directly or not, except through those in skip. It stops at the
// first that needs a bundler.
func (b *builder) imported(s script, skip map[string]bool) (files []string, bundler bool) {
	seen := map[string]bool{}
	for i := 0; !s.bundler; i++ {
		for _, name := range s.imports {
			if !seen[name] && !skip[name] {
				seen[name], files = true, append(files, name)
			}
		}
		if i == len(files) {
			break
		}
		var known bool
		if s, known = b.scripts[files[i]]; !known {
			js, _ := b.src.root.ReadFile(files[i]) // the error recurs when it is shipped
			s = b.inspect(files[i], js)
			b.scripts[files[i]] = s
		}
	}
	return files, s.bundler
}

func (b *builder) fileNeedsBundler(name string) bool {
	return b.needsBundler(script{imports: []string{name}})
}

// quotedPaths yields the start and end of each string in a script that may be the path of a file or directory, without
// its query. A regular expression would take seconds for a game engine.
func quotedPaths(text []byte) iter.Seq2[int, int] {
	return func(yield func(start, end int) bool) {
		for at := 0; ; {
			quote := bytes.IndexAny(text[at:], "\"'`")
			if quote < 0 {
				return
			}
			start := at + quote + 1
			length := bytes.IndexAny(text[start:], "\"'`?#\n\\<>")
			if length < 0 {
				return
			}
			at = start + length
			if strings.IndexByte("\"'`?#", text[at]) < 0 || !endsLikePath(text[start:at]) {
				continue
			}
			// esbuild names the files that are in a bundle: in their wrappers, and in the table of a computed import.
			if rest := text[at:]; !bytes.HasPrefix(rest, []byte(`"(`)) && !bytes.HasPrefix(rest, []byte(`":()=>`)) &&
				!bytes.HasPrefix(rest, []byte(`": () =>`)) && !yield(start, at) {
				return
			}
			at++
		}
	}
}

// endsLikePath reports whether text has a name that is followed by a slash or an extension.
func endsLikePath(text []byte) bool {
	stem := bytes.TrimRightFunc(text, func(r rune) bool {
		return r == '_' || '0' <= r && r <= '9' || 'a' <= r|' ' && r|' ' <= 'z'
	})
	return len(stem) > 1 && (text[len(text)-1] == '/' || len(stem) < len(text) && stem[len(stem)-1] == '.')
}

var stylePath = regexp.MustCompile(`["'(]([^"'()\n\\<>?#]+\.\w+)[?#"')]`)

// stylePaths is quotedPaths for a style sheet.
func stylePaths(text []byte) iter.Seq2[int, int] {
	return func(yield func(start, end int) bool) {
		for _, at := range stylePath.FindAllSubmatchIndex(text, -1) {
			if !yield(at[2], at[3]) {
				return
			}
		}
	}
}
