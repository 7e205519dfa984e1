package bundle

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/evanw/esbuild/pkg/api"

	"github.com/limpet-games/limpet/internal/program/site/pages"
	"github.com/limpet-games/limpet/web"
)

// compiled is a bundle of a script or style sheet.
type compiled struct {
	src     *source
	js, css []byte

	mu       sync.Mutex // esbuild calls plugins concurrently
	assets   map[string][]byte
	read     []string
	warnings []string
}

// assets are the extensions of files that are imported as URLs.
var assets = strings.Fields(`.png .jpg .jpeg .gif .webp .avif .svg .ico .mp3 .ogg .opus .m4a .wav .mp4 .webm .woff .woff2 .ttf .otf
	.glb .gltf .ktx2 .hdr`)

// options returns all that differs between development and production. Minification only removes white space: games
// register components by their class names, and esbuild's KeepNames adds calls that fail in a worker that is made from
// a function's text.
func options(development bool) api.BuildOptions {
	o, mode := api.BuildOptions{MinifyWhitespace: true}, `"production"`
	if development {
		o, mode = api.BuildOptions{Sourcemap: api.SourceMapExternal}, `"development"`
	}
	env := map[string]any{"MODE": json.RawMessage(mode), "DEV": development, "PROD": !development, "SSR": false, "BASE_URL": "/"}
	o.Define = map[string]string{"process.env.NODE_ENV": mode, "import.meta.env": jsonOf(env)}
	for name, value := range env {
		o.Define["import.meta.env."+name] = jsonOf(value)
	}
	return o
}

// jsonOf encodes a value that is always valid JSON.
func jsonOf(v any) string {
	text, _ := json.Marshal(v)
	return string(text)
}

// compile bundles a file and its imports, or else inline, which is a script in that HTML file. Types are not checked.
// The error text includes the file, line and source.
func (b *builder) compile(name string, inline []byte) (*compiled, error) {
	c := &compiled{src: b.src, assets: map[string][]byte{}}
	o := options(b.src.development)
	o.Plugins = []api.Plugin{{Name: "page", Setup: c.setup}, {Name: "entry", Setup: entry{b.src, name, c.warn, c.asset}.setup}}
	o.AbsWorkingDir, o.Outdir = b.src.real, b.src.abs("assets") // nothing is written
	o.Bundle, o.Format, o.Target, o.Charset, o.LogLevel = true, api.FormatESModule, api.ES2022, api.CharsetUTF8, api.LogLevelSilent
	if inline == nil {
		o.EntryPoints = []string{b.src.abs(name)}
	} else {
		o.Stdin = &api.StdinOptions{Contents: string(inline), Sourcefile: path.Base(name), ResolveDir: b.src.abs(path.Dir(name))}
	}
	built := api.Build(o)
	if err := c.report(built); err != nil {
		return nil, err
	}
	var sourceMap []byte
	for _, f := range built.OutputFiles {
		switch {
		case strings.HasSuffix(f.Path, ".css"):
			c.css = f.Contents
		case strings.HasSuffix(f.Path, ".js"):
			c.js = f.Contents
		case strings.HasSuffix(f.Path, ".js.map"):
			sourceMap = f.Contents
		}
	}
	if rule := tailwindRule.Find(c.css); rule != nil {
		c.warn(fmt.Sprintf("%s: %q needs Tailwind and its bundler: %s", b.src.shown(name), rule, useOwnBundler))
	}
	c.js = withStyles(c.js, c.css)
	if sourceMap != nil {
		base := hashedName("source", ".js.map", sourceMap)
		c.assets["assets/"+base], c.js = sourceMap, fmt.Appendf(c.js, "//# sourceMappingURL=/assets/%s\n", base)
	}
	return c, nil
}

// tailwindRule matches the rules that browsers ignore unless Tailwind has replaced them.
var tailwindRule = regexp.MustCompile(`@(tailwind|apply)\s+[\w-]+`)

// failures are the IDs of esbuild's warnings about code that will fail.
var failures = strings.Fields("assign-to-constant call-import-namespace commonjs-variable-in-esm different-path-case empty-glob import-is-undefined")

// report records esbuild's warnings, and returns its errors.
func (c *compiled) report(built api.BuildResult) error {
	show := func(at *api.Location) {
		if at != nil && !filepath.IsAbs(at.File) {
			at.File = filepath.ToSlash(c.src.shown(at.File))
		}
	}
	for _, m := range slices.Concat(built.Errors, built.Warnings) {
		show(m.Location)
		for _, note := range m.Notes {
			show(note.Location)
		}
		if m.Location != nil && slices.Contains(failures, m.ID) {
			c.warn(fmt.Sprintf("%s:%d: %s", m.Location.File, m.Location.Line, m.Text))
		}
	}
	if len(built.Errors) == 0 {
		return nil
	}
	return errors.New(strings.TrimSpace(strings.Join(api.FormatMessages(built.Errors, api.FormatMessagesOptions{Kind: api.ErrorMessage}), "")))
}

// withStyles returns a module that first adds the style sheets that it imports to the document.
func withStyles(js, css []byte) []byte {
	if css == nil {
		return js
	}
	style := fmt.Appendf(nil, "document.head.append(Object.assign(document.createElement('style'), { textContent: %s })); ", jsonOf(string(css)))
	return append(style, js...) // without a line of its own: the source map counts them
}

// note records that a file is part of the bundle.
func (c *compiled) note(file string) {
	if c.src.reads != nil {
		c.src.reads(file)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.read = append(c.read, file)
}

func (c *compiled) warn(text string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.warnings = append(c.warnings, text)
}

// adopt adds a bundle's assets to the output, and records what it contains.
func (b *builder) adopt(c *compiled) {
	maps.Copy(b.files, c.assets)
	b.src.warnings = append(b.src.warnings, c.warnings...)
	for _, file := range c.read {
		b.notePackage(file)
		if rel, err := filepath.Rel(b.src.real, file); err == nil && (isJavaScript(rel) || isTypeScript(rel)) {
			b.inlined[filepath.ToSlash(rel)] = true
		}
	}
}

func (b *builder) notePackage(file string) {
	if dir := packageDir(file); dir != "" {
		b.packages[dir] = true
	}
}

// embeddedClient is esbuild's namespace for the JavaScript client in this program.
const embeddedClient = "limpet"

func (c *compiled) setup(build api.PluginBuild) {
	build.OnResolve(api.OnResolveOptions{Filter: "."}, func(a api.OnResolveArgs) (api.OnResolveResult, error) {
		if a.PluginData != nil { // called by another callback
			return api.OnResolveResult{}, nil
		}
		if a.Kind == api.ResolveCSSURLToken || a.Kind == api.ResolveCSSImportRule {
			return c.resolveInStyles(build, a)
		}
		return c.resolveInScript(a), nil
	})
	build.OnLoad(api.OnLoadOptions{Filter: ".", Namespace: embeddedClient}, func(a api.OnLoadArgs) (api.OnLoadResult, error) {
		content, err := fs.ReadFile(web.Demo(), a.Path)
		return api.OnLoadResult{Contents: new(string(content)), ResolveDir: c.src.real}, err
	})
	build.OnLoad(api.OnLoadOptions{Filter: ".", Namespace: "file"}, func(a api.OnLoadArgs) (api.OnLoadResult, error) {
		c.note(a.Path)
		if a.Suffix == "?raw" || a.Suffix != "?url" && !hasExt(a.Path, assets...) {
			return api.OnLoadResult{}, nil // esbuild loads it
		}
		if isTypeScript(a.Path) && !pages.IsData(os.DirFS(filepath.Dir(a.Path)), filepath.Base(a.Path)) {
			return api.OnLoadResult{}, fmt.Errorf("?url would ship %[1]s uncompiled: write new URL('./%[1]s', import.meta.url)", filepath.Base(a.Path))
		}
		address, err := c.asset(a.Path)
		return api.OnLoadResult{Contents: new(jsonOf(address)), Loader: api.LoaderJSON}, err
	})
}

// clientImport matches imports of the JavaScript client.
var clientImport = regexp.MustCompile(`(^|/)client/[\w-]+\.js$`)

// resolveInScript resolves what browsers can import but esbuild cannot: the client, and absolute paths.
func (c *compiled) resolveInScript(a api.OnResolveArgs) api.OnResolveResult {
	client := "client/" + path.Base(a.Path)
	name, local := localName(".", a.Path)
	absolute := local && strings.HasPrefix(a.Path, "/") && a.Kind != api.ResolveEntryPoint
	switch _, err := os.Stat(filepath.Join(a.ResolveDir, a.Path)); {
	case a.Namespace == embeddedClient && isClient(client):
		return api.OnResolveResult{Path: client, Namespace: embeddedClient}
	case a.Kind == api.ResolveJSDynamicImport && nodeModule.MatchString(a.Path) && findPackage(a.ResolveDir, a.Path) == "":
		return api.OnResolveResult{Path: a.Path, External: true}
	case absolute && c.src.isFile(name):
		return api.OnResolveResult{Path: c.src.abs(name), Suffix: viteSuffix.FindString(a.Path)}
	case err != nil && clientImport.MatchString(a.Path) && isClient(client) && !isFile(a.Path):
		return api.OnResolveResult{Path: client, Namespace: embeddedClient}
	case absolute && !isFile(a.Path): // the game's own handler may serve it
		return api.OnResolveResult{Path: a.Path, External: true}
	}
	return api.OnResolveResult{}
}

func isFile(file string) bool {
	info, err := os.Stat(file)
	return filepath.IsAbs(file) && err == nil && info.Mode().IsRegular()
}

// resolveInStyles resolves @import and url(). As in a browser, a missing file is not an error.
func (c *compiled) resolveInStyles(build api.PluginBuild, a api.OnResolveArgs) (api.OnResolveResult, error) {
	unchanged := api.OnResolveResult{Path: a.Path, External: true}
	u, err := url.Parse(a.Path)
	if err != nil || u.Scheme != "" || u.Host != "" || u.Path == "" {
		return unchanged, nil
	}
	file := ""
	if name, ok := localName(".", a.Path); ok && path.IsAbs(u.Path) {
		if c.src.isFile(name) {
			file = c.src.abs(name)
		}
	} else {
		file = build.Resolve(u.Path, api.ResolveOptions{ResolveDir: a.ResolveDir, Kind: a.Kind, PluginData: true}).Path
	}
	switch {
	case file == "":
		from, _ := filepath.Rel(c.src.real, a.Importer) // both are absolute
		c.warn(fmt.Sprintf("%s: %q does not exist", c.src.shown(from), a.Path))
		return unchanged, nil
	case a.Kind == api.ResolveCSSImportRule:
		return api.OnResolveResult{Path: file}, nil
	}
	address, err := c.asset(file)
	if u.Fragment != "" {
		address += "#" + u.EscapedFragment()
	}
	return api.OnResolveResult{Path: address, External: true}, err
}

// asset adds a file under a hashed name, and returns its URL.
func (c *compiled) asset(file string) (string, error) {
	c.note(file)
	content, err := os.ReadFile(file)
	if err != nil {
		return "", err
	}
	base := hashedName(strings.TrimLeft(filepath.Base(file), "."), filepath.Ext(file), content)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.assets["assets/"+base] = content
	return "/assets/" + url.PathEscape(base), nil
}

// minify removes comments and white space from a script that is not bundled. It returns other content unchanged: a
// file that nothing loads must not fail the build.
func minify(name string, js []byte) []byte {
	if strings.Contains(path.Base(name), ".min.") || !utf8.Valid(js) {
		return js
	}
	out := api.Transform(string(js), api.TransformOptions{MinifyWhitespace: true, Charset: api.CharsetUTF8, LogLevel: api.LogLevelSilent})
	if len(out.Errors) > 0 {
		return js
	}
	return out.Code
}
