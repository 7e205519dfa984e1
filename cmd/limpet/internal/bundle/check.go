package bundle

import (
	"bytes"
	"fmt"
	"maps"
	"net/url"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/net/html"
	"golang.org/x/text/unicode/norm"

	"github.com/limpet-games/limpet/internal/site/pages"
)

// checker finds the references in a finished page that will fail in a browser. Its findings are warnings, because the
// game's own handlers may serve any path.
type checker struct {
	page     *Page
	project  *source
	bundler  string
	byBase   map[string][]string // the page's files, and directories with a slash, by their folded last element
	bases    []string            // directories with HTML files
	imports  map[string][]imported
	told     map[string]bool // by reference
	warnings []string
}

func check(page *Page, project *source, bundler string) []string {
	c := &checker{page: page, project: project, bundler: bundler, bases: []string{"."},
		byBase: map[string][]string{}, imports: map[string][]imported{}, told: map[string]bool{}}
	names, dirs := slices.Sorted(maps.Keys(page.Files)), map[string]bool{}
	for _, name := range names {
		c.index(name)
		for dir := path.Dir(name); dir != "." && !dirs[dir]; dir = path.Dir(dir) {
			dirs[dir] = true
			c.index(dir + "/")
		}
		if isHTML(name) && !slices.Contains(c.bases, path.Dir(name)) {
			c.bases = append(c.bases, path.Dir(name))
		}
	}
	for _, name := range names {
		content := page.Files[name]
		if isCode(name) && !pages.Immutable(name) && !utf8.Valid(content) && !hasUTF16Mark(content) {
			c.warnings = append(c.warnings, c.shown(name)+" is not UTF-8, but is served as that: save it in that encoding")
		}
		switch {
		case packageDir(name) != "":
		case isHTML(name):
			c.html(name, content)
		case hasExt(name, ".css") && bundler != BuiltIn: // which has resolved them
			c.styles(c.shown(name), path.Dir(name), content)
		case hasExt(name, ".json", ".gltf", ".tmj", ".tsj", ".tmx", ".tsx", ".xml", ".fnt", ".webmanifest") && len(content) <= maxOwnFile:
			for start, end := range quotedPaths(content) {
				ref := string(content[start:end])
				if file, ok := localName(path.Dir(name), ref); ok && hasExt(name, ".gltf", ".webmanifest") && fileKey.Match(content[max(0, start-16):start]) {
					c.need(c.shown(name), ref, file)
				}
				if file, ok := localName(path.Dir(name), ref); !c.spelling(c.shown(name), ref) && ok && bundler == BuiltIn {
					c.leftOut(c.shown(name), ref, file)
				}
			}
		}
	}
	c.ownStrings()
	return c.warnings
}

func hasUTF16Mark(text []byte) bool {
	return bytes.HasPrefix(text, []byte("\xff\xfe")) || bytes.HasPrefix(text, []byte("\xfe\xff"))
}

// fileKey matches the JSON before the path of a model's buffer or image, or of a manifest's icon.
var fileKey = regexp.MustCompile(`"(uri|src)"\s*:\s*"$`)

// fold returns what Windows and macOS compare in place of a name.
func fold(name string) string { return strings.ToLower(norm.NFC.String(name)) }

func (c *checker) index(name string) {
	base := fold(path.Base(name))
	c.byBase[base] = append(c.byBase[base], name)
}

func (c *checker) shown(name string) string {
	return filepath.Join(c.page.Dir, filepath.FromSlash(name))
}

func (c *checker) warn(where, ref, problem string) {
	if !c.told[ref] {
		c.told[ref] = true
		c.warnings = append(c.warnings, fmt.Sprintf("%s: %q %s", where, ref, problem))
	}
}

// has reports whether a gateway will serve a file or directory.
func (c *checker) has(name string) bool {
	_, isFile := c.page.Files[name]
	_, isPage := c.page.Files[path.Join(name, "index.html")]
	return isFile || isPage || isClient(name) || strings.HasSuffix(name, "/") && slices.Contains(c.byBase[fold(path.Base(name))], name)
}

var leadingDots = regexp.MustCompile(`^(\.{0,2}/)+`)

// spelling warns if a path matches the end of a file's name only on Windows or macOS. It reports whether it matches at all.
func (c *checker) spelling(where, ref string) bool {
	tail := leadingDots.ReplaceAllString(ref, "")
	if unescaped, err := url.PathUnescape(tail); err == nil {
		tail = unescaped
	}
	tail, other := "/"+tail, ""
	for _, name := range c.byBase[fold(path.Base(tail))] {
		if strings.HasSuffix("/"+name, tail) {
			return true
		} else if strings.HasSuffix(fold("/"+name), fold(tail)) {
			other = name
		}
	}
	if other != "" && strings.HasSuffix(norm.NFC.String("/"+other), norm.NFC.String(tail)) {
		c.warn(where, ref, fmt.Sprintf("is not part of the page: the file is named %+q, and Unicode normalization matters", other))
	} else if other != "" {
		c.warn(where, ref, "is not part of the page: the file is named "+other+", and case matters")
	}
	return other != ""
}

// leftOut warns if a reference is to a file that is in the project, but not in the page.
func (c *checker) leftOut(where, ref, name string) {
	info, err := c.project.root.Stat(path.Clean(name))
	switch {
	case err != nil || info.IsDir() != strings.HasSuffix(name, "/") || c.has(name):
	case c.bundler == NPM:
		c.warn(where, ref, `names `+c.project.shown(name)+`, which "npm run build" has left out; Vite copies only its public directory`)
	default:
		c.warn(where, ref, "names "+c.project.shown(name)+", which is left out of the page")
	}
}

// need warns unless the page has a file.
func (c *checker) need(where, ref, name string) {
	if !c.has(name) {
		c.spelling(where, ref)
		c.leftOut(where, ref, name)
		c.warn(where, ref, "is not part of the page")
	}
}

var (
	loadingTags  = strings.Fields("script img source audio video track iframe embed")
	activeTags   = strings.Fields("script link iframe embed object") // browsers upgrade the others to HTTPS
	loadingLinks = regexp.MustCompile(`(?i)stylesheet|icon|preload|manifest`)
	candidate    = regexp.MustCompile(`([^\s,]\S*[^\s,])(?:,|\s[^,]*|$)`) // of a srcset
)

func (c *checker) html(name string, text []byte) {
	pieces := tokenize(text)
	base, m, seen := baseOf(name, pieces), c.project.importMap(name, pieces), map[string]bool{}
	for i, p := range pieces {
		where := fmt.Sprintf("%s:%d", c.shown(name), p.line)
		for _, a := range p.Attr {
			file, ok := localName(base, a.Val)
			loads := a.Key == "poster" || a.Key == "data" && p.is("object") || a.Key == "src" && slices.Contains(loadingTags, p.Data) ||
				a.Key == "href" && (loadingLinks.MatchString(p.attr("rel")) || p.is("use") || p.is("image"))
			switch {
			case a.Key == "style":
				c.styles(where, base, []byte(a.Val))
			case a.Key == "srcset":
				for _, match := range candidate.FindAllStringSubmatch(a.Val, -1) {
					if file, ok := localName(base, match[1]); ok {
						c.need(where, match[1], file)
					}
				}
			case loads && (isLocalURL.MatchString(a.Val) || strings.HasPrefix(a.Val, "http://") && slices.Contains(activeTags, p.Data)):
				c.address(where, a.Val)
			case !ok || p.is("base"):
			case loads:
				c.need(where, a.Val, file)
				if p.isScript("module") {
					c.module(m, file, seen)
				} else if p.isScript("") && !c.project.development {
					c.classic(m, where, importsOf(c.page.Files[file]))
				}
			case a.Key == "href" && !c.has(file): // it may be a route, or a deep link
				c.spelling(where, a.Val)
				c.leftOut(where, a.Val, file)
			}
		}
		switch {
		case p.Type != html.TextToken || i == 0:
		case pieces[i-1].isScript("module"):
			c.syntax(c.shown(name), p.line, p.raw)
			c.follow(m, where, base, importsOf(p.raw), seen)
		case pieces[i-1].isScript(""):
			c.syntax(c.shown(name), p.line, p.raw)
			c.classic(m, where, importsOf(p.raw))
		case pieces[i-1].is("style") && pieces[i-1].attr("type") != "text/tailwindcss":
			c.styles(where, base, p.raw)
		}
	}
}

// classic checks the imports of a script that is not a module, which no bundler resolves.
func (c *checker) classic(m importMap, where string, imports []imported) {
	for _, i := range imports {
		if _, isMapped := m.find(i.specifier); !i.dynamic || i.isBare() && !i.isForeign() && !isMapped {
			c.warn(where, i.specifier, `cannot be imported: the script element lacks type="module"`)
		}
	}
}

// module checks the imports of a file that a page with an import map loads.
func (c *checker) module(m importMap, name string, seen map[string]bool) {
	if seen[name] || !isJavaScript(name) || c.project.development && pages.Immutable(name) { // reloads must be quick
		return
	}
	seen[name] = true
	if _, ok := c.imports[name]; !ok {
		c.imports[name] = importsOf(c.page.Files[name])
	}
	c.follow(m, c.shown(name), path.Dir(name), c.imports[name], seen)
}

func (c *checker) follow(m importMap, where, dir string, imports []imported, seen map[string]bool) {
	for _, i := range imports {
		name, ok := localName(dir, i.specifier)
		switch e, isMapped := m.find(i.specifier); {
		case isMapped:
			name, ok = e.target+i.specifier[len(e.specifier):], e.target != ""
		case i.isForeign():
			continue
		case i.isBare():
			c.warn(where, i.specifier, "cannot be imported: it is not bundled, and "+m.page+" has no import map for it")
			continue
		}
		if ok {
			c.need(where, i.specifier, name)
			c.module(m, name, seen)
		}
	}
}

var (
	styleURL     = regexp.MustCompile(`url\(\s*(?:"([^"]+)"|'([^']+)'|([^"')\s]+))|@import\s*["']([^"']+)`)
	styleComment = regexp.MustCompile(`(?s)/\*.*?\*/`)
	// tailwindRule matches the rules that browsers ignore unless Tailwind has replaced them.
	tailwindRule = regexp.MustCompile(`@(tailwind|apply)\s+[\w-]+`)
)

// styles checks CSS whose URLs are relative to dir.
func (c *checker) styles(where, dir string, css []byte) {
	css = styleComment.ReplaceAll(css, nil)
	for _, match := range styleURL.FindAllSubmatch(css, -1) {
		ref := string(slices.Concat(match[1:]...))
		if file, ok := localName(dir, ref); ok {
			c.need(where, ref, file)
		}
	}
	if rule := tailwindRule.Find(css); rule != nil {
		c.warn(where, string(rule), "has not been compiled by Tailwind")
	}
}

// maxOwnFile is the size above which a file is taken for a library or generated data, whose strings are not checked.
const maxOwnFile = 256 << 10

// These match the code before a string.
var (
	loadsURL  = regexp.MustCompile(`(\b(fetch|Audio|Worker|SharedWorker|importScripts|addModule|serviceWorker\.register)\(|\.open\(["']GET["'],|\bsrc\s*=)\s*$`)
	loadsFile = regexp.MustCompile(`(\bload([A-Z]\w*)?\(|\bload(\.\w+|Sprite|Sound)\([^()]*,|\bsrc\s*:\s*\[?)\s*$`) // a loader may add a directory
	noURL     = regexp.MustCompile(`(\+|\bimport\(|\bfrom|\bimport)\s*$`)
	withOwn   = regexp.MustCompile("^[^,\n]*,\\s*import\\.meta\\.url") // and this, after it
)

// ownStrings checks the paths that the project's own code has, and that are still in the page's code. The others were
// imports, or in comments.
func (c *checker) ownStrings() {
	kept := map[string]bool{}
	for name, content := range c.page.Files {
		if isCode(name) {
			content = scriptsOf(name, content)
			for start, end := range quotedPaths(content) {
				kept[constantPart(content[start:end])] = true
			}
		}
	}
	for _, from := range c.page.sources {
		if !isCode(from) && !isTypeScript(from) && !hasExt(from, ".vue", ".svelte") || hasExt(from, ".css") || packageDir(from) != "" ||
			strings.Contains(from, ".min.") || isClient(from) {
			continue
		}
		text, _ := c.project.root.ReadFile(from) // it has just been built
		if len(text) > maxOwnFile {
			continue
		}
		if js, asItIs := c.page.Files[from]; asItIs && isJavaScript(from) {
			c.syntax(c.shown(from), 1, js)
		}
		text = scriptsOf(from, text)
		c.addresses(from, text)
		for start, end := range quotedPaths(text) {
			if ref := constantPart(text[start:end]); kept[ref] && leadingDots.ReplaceAllString(ref, "") != "" {
				c.ownString(from, 1+bytes.Count(text[:start], []byte("\n")), text[max(0, start-80):start-1], ref, text[end:min(len(text), end+80)])
			}
		}
	}
}

// scriptsOf returns a file's code. Of an HTML file, only the scripts and the line breaks remain.
func scriptsOf(name string, text []byte) (code []byte) {
	if !isHTML(name) {
		return text
	}
	inScript := false
	for _, p := range tokenize(text) {
		if !inScript {
			p.raw = bytes.Repeat([]byte("\n"), bytes.Count(p.raw, []byte("\n")))
		}
		code, inScript = append(code, p.raw...), p.isScript("") || p.isScript("module") || p.isScript("text/javascript")
	}
	return code
}

// constantPart returns a path, or the directory before the first substitution of a template.
func constantPart(ref []byte) string {
	if before, _, computed := bytes.Cut(ref, []byte("${")); computed {
		ref = before[:bytes.LastIndexByte(before, '/')+1]
	}
	return string(ref)
}

func (c *checker) ownString(from string, line int, before []byte, ref string, after []byte) {
	isDir, isOwnURL := strings.HasSuffix(ref, "/"), withOwn.Match(after)
	if noURL.Match(before) || isDir && isOwnURL && c.bundler == NPM { // Vite resolves such a template
		return
	}
	var names []string // it may be relative to the script or to any page
	for _, dir := range append([]string{path.Dir(from)}, c.bases...) {
		name, ok := localName(dir, ref)
		if !ok || c.has(name) {
			return
		}
		names = append(names, name)
	}
	where := fmt.Sprintf("%s:%d", c.project.shown(from), line)
	somewhere := c.spelling(where, ref)
	for _, name := range names {
		if c.has("public/" + name) {
			c.warn(where, ref, "is not part of the page: only Vite serves public/"+name+" under that name")
		} else if !somewhere {
			c.leftOut(where, ref, name)
		}
	}
	if !isDir && (isOwnURL || loadsURL.Match(before) || loadsFile.Match(before) && !somewhere) {
		c.warn(where, ref, "is not part of the page")
	}
}
