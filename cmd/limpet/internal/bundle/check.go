package bundle

import (
	"bytes"
	"fmt"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/evanw/esbuild/pkg/api"
	"golang.org/x/net/html"

	"github.com/limpet-games/limpet/internal/program/site/pages"
)

// check warns of what will fail in a browser: code that is not UTF-8, a script that does not parse, and a tag that
// loads a missing file. None is an error, because nothing may load the code, and an HTTP route may serve any path.
func (p *Page) check() {
	for name, content := range p.Files {
		if !isCode(name) || pages.Immutable(name) || packageDir(name) != "" {
			continue
		}
		if !utf8.Valid(content) && !hasUTF16Mark(content) {
			p.Warnings = append(p.Warnings, p.shown(name)+" is not UTF-8, but is served as that: save it in that encoding")
		}
		if isHTML(name) {
			p.checkHTML(name, content)
		} else if isJavaScript(name) {
			p.checkSyntax(name, 1, content)
		}
	}
}

func hasUTF16Mark(text []byte) bool {
	return bytes.HasPrefix(text, []byte("\xff\xfe")) || bytes.HasPrefix(text, []byte("\xfe\xff"))
}

func (p *Page) shown(name string) string { return filepath.Join(p.Dir, filepath.FromSlash(name)) }

func (p *Page) checkHTML(name string, text []byte) {
	pieces := tokenize(text)
	base := baseOf(name, pieces)
	for i, piece := range pieces {
		ref := piece.loads()
		if file, ok := localName(base, ref); ok && !p.serves(file) {
			p.Warnings = append(p.Warnings, fmt.Sprintf("%s:%d: %q is not part of the page", p.shown(name), piece.line, ref))
		}
		if piece.Type == html.TextToken && i > 0 && (pieces[i-1].isScript("") || pieces[i-1].isScript("module")) {
			p.checkSyntax(name, piece.line, piece.raw)
		}
	}
}

var (
	loadingTags  = strings.Fields("script img source audio video track iframe embed")
	loadingLinks = regexp.MustCompile(`(?i)stylesheet|icon|preload|manifest`)
)

// loads returns the URL that a browser loads for a tag, or "".
func (p piece) loads() string {
	switch {
	case slices.ContainsFunc(loadingTags, p.is):
		return p.attr("src")
	case p.is("link") && loadingLinks.MatchString(p.attr("rel")):
		return p.attr("href")
	}
	return ""
}

// serves reports whether a gateway will serve a file or directory.
func (p *Page) serves(name string) bool {
	_, isFile := p.Files[name]
	_, isDir := p.Files[path.Join(name, "index.html")]
	return isFile || isDir || isClient(name)
}

// maxOwnFile is the size above which a script is taken for a library or generated code, and is not parsed.
const maxOwnFile = 256 << 10

// checkSyntax checks a script whose text starts at a line of a file.
func (p *Page) checkSyntax(name string, line int, js []byte) {
	if len(js) > maxOwnFile {
		return
	}
	for _, m := range api.Transform(string(js), api.TransformOptions{LogLevel: api.LogLevelSilent}).Errors {
		if m.Location != nil {
			p.Warnings = append(p.Warnings, fmt.Sprintf("%s:%d: syntax error: %s", p.shown(name), line+m.Location.Line-1, m.Text))
			return
		}
	}
}
