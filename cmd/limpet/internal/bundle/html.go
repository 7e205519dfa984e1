package bundle

import (
	"bytes"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/net/html"
)

// piece is a token of an HTML file, with its original text.
type piece struct {
	html.Token
	raw  []byte
	line int
}

func tokenize(text []byte) (pieces []piece) {
	z, line := html.NewTokenizer(bytes.NewReader(text)), 1
	for {
		kind := z.Next()
		raw := bytes.Clone(z.Raw()) // Token modifies it
		pieces = append(pieces, piece{z.Token(), raw, line})
		if kind == html.ErrorToken { // the end
			return pieces
		}
		line += bytes.Count(raw, []byte("\n"))
	}
}

func (p piece) is(tag string) bool {
	return p.Data == tag && (p.Type == html.StartTagToken || p.Type == html.SelfClosingTagToken)
}

func (p piece) attr(key string) string {
	if i := slices.IndexFunc(p.Attr, func(a html.Attribute) bool { return a.Key == key }); i >= 0 {
		return strings.TrimSpace(p.Attr[i].Val)
	}
	return ""
}

func (p piece) isScript(kind string) bool {
	return p.is("script") && strings.EqualFold(p.attr("type"), kind)
}

// baseOf returns the directory against which an HTML file's URLs are resolved.
func baseOf(name string, pieces []piece) string {
	for _, p := range pieces {
		if href := p.attr("href"); p.is("base") && href != "" {
			if file, ok := localName(path.Dir(name), href+"x"); ok {
				return path.Dir(file)
			}
		}
	}
	return path.Dir(name)
}

// html returns an HTML file in which bundles replace the scripts that need one. All other text is unchanged.
func (b *builder) html(name string, text []byte) (out []byte, err error) {
	pieces := tokenize(text)
	base := baseOf(name, pieces)
	from := path.Join(base, path.Base(name))
	for i, p := range pieces {
		switch {
		case p.Type == html.TextToken && i > 0 && pieces[i-1].isScript("module") && b.needsBundler(b.inspect(from, p.raw)):
			p.raw, err = b.inlineModule(from, p)
		case p.Type == html.TextToken && i > 0 && pieces[i-1].is("script"):
			p.raw, err = b.link(from, p.raw, quotedPaths)
		case p.Type == html.TextToken && i > 0 && pieces[i-1].is("style"):
			p.raw, err = b.link(from, p.raw, stylePaths)
		default:
			p.raw, err = b.tag(name, base, p)
		}
		if err != nil {
			return nil, err
		}
		out = append(out, p.raw...)
	}
	b.warnOfCopies(name)
	return out, nil
}

// inlineModule returns the bundle of a script element's text.
func (b *builder) inlineModule(from string, text piece) ([]byte, error) {
	out, err := b.compile(from, append(bytes.Repeat([]byte("\n"), text.line-1), text.raw...)) // errors have the file's lines
	if err != nil {
		return nil, err
	}
	b.adopt(out)
	b.inline[from] = append(b.inline[from], out.read...)
	return b.link(from, out.js, quotedPaths)
}

// warnOfCopies warns if a bundle and another script of a page contain the same file, whose variables they then do not share.
func (b *builder) warnOfCopies(page string) {
	in := map[string]string{}
	i := slices.IndexFunc(b.src.maps, func(m importMap) bool { return m.page == page })
	if i < 0 { // a page in an npm package
		return
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(b.src.maps[i].modules))) {
		read := b.inline[name]
		if m := b.modules[name]; m != nil {
			read = m.read
		} else if _, asItIs := b.files[name]; asItIs && isJavaScript(name) {
			read, _ = b.imported(script{imports: []string{name}}, nil)
			for i := range read {
				read[i] = b.src.abs(read[i])
			}
		}
		bundled := b.modules[name] != nil || b.inline[name] != nil
		for _, file := range slices.Sorted(slices.Values(read)) {
			if other := in[file]; other != "" && other != name && (bundled || b.modules[other] != nil || b.inline[other] != nil) &&
				(isTypeScript(file) || isJavaScript(file)) {
				b.src.warn("%s: %s and %s each have their own copy of %s: to share it, import both from one script",
					b.src.shown(page), other, name, filepath.Base(file))
				return
			}
			in[file] = name
		}
	}
}

// tag ships the files that a tag of a page refers to, relative to directory base, and returns its new text.
func (b *builder) tag(page, base string, p piece) ([]byte, error) {
	styles := p.is("link") && slices.Contains(strings.Fields(strings.ToLower(p.attr("rel"))), "stylesheet")
	text := p.raw
	for i, a := range p.Attr {
		name, ok := localName(base, a.Val)
		if !ok || a.Key != "src" && a.Key != "href" {
			continue
		}
		var hashed string
		var err error
		switch loads := styles || p.is("script"); {
		case !b.isServed(name) || strings.HasSuffix(name, "/"):
			if loads && isTypeScript(name) { // the game's own handler may serve any other file
				err = fmt.Errorf("%s:%d: %s does not exist", b.src.shown(page), p.line, b.src.shown(name))
			}
		case b.src.isModule(name):
			if loads || p.is("link") {
				hashed, err = b.module(name)
			}
		case p.attr("integrity") != "": // any change would make browsers reject it
			if err = b.ship(name); err == nil {
				b.files[name], err = b.src.read(name)
			}
		case isJavaScript(name) && (p.isScript("module") || p.is("link")) && b.fileNeedsBundler(name):
			hashed, err = b.module(name)
		default:
			err = b.ship(name)
		}
		if err != nil {
			return nil, err
		}
		if hashed != "" {
			p.Attr[i].Val = renamed(a.Val, hashed)
			text = []byte(p.String())
		}
	}
	return text, nil
}
