package bundle

import (
	"fmt"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/evanw/esbuild/pkg/api"
)

// entry is the file from which a bundle starts. Its plugin has the rules that depend on that file.
type entry struct {
	src   *source
	name  string
	warn  func(text string) // may be called concurrently, as asset
	asset func(file string) (url string, err error)
}

func (e entry) setup(build api.PluginBuild) {
	build.OnResolve(api.OnResolveOptions{Filter: "."}, func(a api.OnResolveArgs) (api.OnResolveResult, error) {
		if a.PluginData != nil || a.Kind != api.ResolveJSImportStatement && a.Kind != api.ResolveJSDynamicImport {
			return api.OnResolveResult{}, nil
		}
		anywhere, forModule := mapped(e.src.maps, e.name, a.Path)
		if forModule || anywhere && build.Resolve(a.Path, api.ResolveOptions{ResolveDir: a.ResolveDir, Kind: a.Kind, PluginData: true}).Path == "" {
			return api.OnResolveResult{Path: a.Path, External: true}, nil
		}
		return api.OnResolveResult{}, nil
	})
	build.OnLoad(api.OnLoadOptions{Filter: ".", Namespace: "file"}, func(a api.OnLoadArgs) (api.OnLoadResult, error) {
		if strings.HasPrefix(a.Suffix, "?worker") || strings.HasPrefix(a.Suffix, "?sharedworker") || a.Suffix == "?init" || a.Suffix == "?inline" {
			return api.OnLoadResult{}, needsVite(a.Suffix)
		}
		loader, suffixed := map[string]api.Loader{"?raw": api.LoaderText, "?url": api.LoaderDataURL}[a.Suffix] // as in Vite
		if !suffixed && !isJavaScript(a.Path) && !isTypeScript(a.Path) {
			return api.OnLoadResult{}, nil
		}
		content, err := os.ReadFile(a.Path)
		text := string(content)
		if err != nil || suffixed {
			return api.OnLoadResult{Contents: &text, Loader: loader}, err
		}
		if packageDir(a.Path) == "" {
			if strings.Contains(text, "import.meta.glob") && viteGlob.MatchString(text) {
				from, _ := filepath.Rel(e.src.real, a.Path) // both are absolute
				return api.OnLoadResult{}, needsVite("import.meta.glob in " + e.src.shown(from))
			}
			e.warnOfVariables(a.Path, text)
		}
		if rebased := e.rebase(a.Path, text); rebased != text {
			return api.OnLoadResult{Contents: &rebased, Loader: api.LoaderDefault}, nil
		}
		return api.OnLoadResult{}, nil // esbuild loads it
	})
}

// viteGlob matches a call of import.meta.glob outside comments.
var viteGlob = regexp.MustCompile(`(?m)^[^/*\n]*\bimport\.meta\.glob\s*[(<]`)

func needsVite(feature string) error {
	return fmt.Errorf("%s needs Vite: %s", feature, useOwnBundler)
}

var variable = regexp.MustCompile(`(?:import\.meta|process)\.env\.\w+`)

// warnOfVariables warns of the environment variables that a file reads, and that only other bundlers define.
func (e entry) warnOfVariables(file, text string) {
	if !strings.Contains(text, ".env.") || strings.Contains(text, "typeof process") {
		return
	}
	for _, name := range variable.FindAllString(text, -1) {
		if options(false).Define[name] == "" {
			from, _ := filepath.Rel(e.src.real, file) // both are absolute
			e.warn(fmt.Sprintf("%s: %s is not defined: to have a bundler define it, %s", e.src.shown(from), name, useOwnBundler))
		}
	}
}

// ownURL matches new URL('PATH', import.meta.url). Its groups are the path, and the part of the expression that is computed.
var ownURL = regexp.MustCompile("new\\s+URL\\(\\s*[\"'`]([^\"'`$?#:\\n]+)(?:[?#][^\"'`\\n]*)?[\"'`]?\\s*([^,\\n]*),\\s*import\\.meta\\.url")

// rebase keeps the URLs that a file makes from import.meta.url pointing to the same files, although the bundle has the
// entry's URL. As in imports, NAME.js may stand for NAME.ts.
func (e entry) rebase(file, text string) string {
	if !strings.Contains(text, "import.meta.url") {
		return text
	}
	var out strings.Builder
	done := 0
	for _, at := range ownURL.FindAllStringSubmatchIndex(text, -1) {
		if text[at[3]] != ':' { // it has a scheme
			out.WriteString(text[done:at[2]] + e.rebased(file, text[at[2]:at[3]], at[4] < at[5]))
			done = at[3]
		}
	}
	return out.String() + text[done:]
}

// rebased returns a URL that is relative to file as one that is relative to the entry. partial means that it is only
// the start of one. It is unchanged unless its target exists.
func (e entry) rebased(file, ref string, partial bool) string {
	unescaped, err := url.PathUnescape(ref)
	if err != nil || path.IsAbs(ref) {
		return ref
	}
	if partial {
		unescaped = path.Dir(unescaped)
	}
	target := filepath.Join(filepath.Dir(file), unescaped)
	if source := strings.TrimSuffix(target, ".js") + ".ts"; strings.HasSuffix(ref, ".js") && !isFile(target) && isFile(source) {
		ref, target = strings.TrimSuffix(ref, ".js")+".ts", source
	}
	// A package's directories stay out, because the page would get all their files.
	if info, err := os.Stat(target); err != nil || info.IsDir() && packageDir(file) != "" {
		return ref
	}
	rel, _ := filepath.Rel(e.src.abs(path.Dir(e.name)), filepath.Dir(file)) // "" on another drive
	if name, err := filepath.Rel(e.src.real, target); err != nil || name != "." && strings.Contains("/"+filepath.ToSlash(name), "/.") {
		if packageDir(target) != "" && !partial { // pnpm and workspaces keep packages there
			if address, err := e.asset(target); err == nil {
				return address
			}
		}
		e.warn(file + " refers to " + ref + ", which is hidden or outside " + e.src.dir)
		return ref
	}
	if rel == "." {
		return ref
	}
	segments := strings.Split(filepath.ToSlash(rel), "/")
	for i := range segments {
		segments[i] = url.PathEscape(segments[i])
	}
	return "./" + strings.Join(segments, "/") + "/" + strings.TrimPrefix(ref, "./")
}
