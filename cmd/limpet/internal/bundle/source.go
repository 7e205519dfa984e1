package bundle

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/limpet-games/limpet/internal/program/site/pages"
	"github.com/limpet-games/limpet/web"
)

// maxPageBytes limits the files that are read for a page. Go's linker fails at about twice as much.
const maxPageBytes = 1 << 30

// source is a web directory. Symbolic links cannot escape it, and the JavaScript client is in client/.
type source struct {
	dir      string // as the user named it
	real     string // absolute, without symbolic links
	root     *os.Root
	maps     []importMap
	bytes    int64
	warnings []string

	development bool
	reads       func(file string) // may be nil
}

func (p Project) open(dir string) (*source, error) {
	real, err := filepath.Abs(dir)
	if err == nil {
		real, err = filepath.EvalSymlinks(real)
	}
	if err != nil {
		return nil, err
	}
	root, err := os.OpenRoot(real)
	return &source{dir: dir, real: real, root: root, development: p.Development, reads: p.Reads}, err
}

func (s *source) close() { _ = s.root.Close() } // it was only read

func (s *source) abs(name string) string { return filepath.Join(s.real, filepath.FromSlash(name)) }

// shown returns a file's path for messages.
func (s *source) shown(name string) string { return filepath.Join(s.dir, filepath.FromSlash(name)) }

func (s *source) warn(format string, args ...any) {
	s.warnings = append(s.warnings, fmt.Sprintf(format, args...))
}

func (s *source) isFile(name string) bool {
	info, err := s.root.Stat(name)
	return err == nil && info.Mode().IsRegular()
}

// read returns a file's content. In development it returns nil for a file that is not code, which stays on disk.
func (s *source) read(name string) ([]byte, error) {
	if s.development && !isCode(name) {
		return nil, nil
	}
	info, err := s.root.Stat(name)
	if errors.Is(err, fs.ErrNotExist) && isClient(name) {
		return fs.ReadFile(web.Demo(), name)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s.shown(name), errors.Unwrap(err))
	}
	if s.bytes += info.Size(); s.bytes > maxPageBytes {
		return nil, fmt.Errorf("%s: the page exceeds %d MiB: serve large files from a CDN", s.shown(name), maxPageBytes>>20)
	}
	content, err := s.root.ReadFile(name)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s.shown(name), errors.Unwrap(err))
	}
	return content, nil
}

// isModule reports whether a file must be compiled for browsers.
func (s *source) isModule(name string) bool {
	return isTypeScript(name) && !pages.IsData(s.root.FS(), name)
}

// isClient reports whether name is a module of the JavaScript client.
func isClient(name string) bool {
	_, err := fs.Stat(web.Demo(), name)
	return path.Dir(name) == "client" && isJavaScript(name) && err == nil
}

// list returns the files in and below dir, except those for which skip is true.
func (s *source) list(dir string, skip func(name string) bool, parents ...fs.FileInfo) (names []string, err error) {
	entries, err := fs.ReadDir(s.root.FS(), dir)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s.shown(dir), errors.Unwrap(err))
	}
	self, err := s.root.Stat(dir)
	if err != nil {
		return nil, err
	}
	parents = append(parents, self)
	for _, e := range entries {
		name := path.Join(dir, e.Name())
		if skip(name) {
			continue
		}
		switch info, err := s.root.Stat(name); {
		case err != nil && e.Type()&fs.ModeSymlink != 0:
			s.warn("%s is left out: the symbolic link is broken, is absolute or points outside %s", s.shown(name), s.dir)
		case err != nil:
			return nil, fmt.Errorf("%s: %w", s.shown(name), errors.Unwrap(err))
		case !utf8.ValidString(name):
			s.warn("%q is left out: its name is not UTF-8", s.shown(name))
		case strings.Contains(name, `\`):
			s.warn("%s is left out: browsers cannot request a name with a backslash", s.shown(name))
		case info.Mode().IsRegular():
			names = append(names, name)
		case !info.IsDir(): // on Windows, also a placeholder of a file in the cloud
			s.warn("%s is left out: it is not a regular file", s.shown(name))
		case !slices.ContainsFunc(parents, func(p fs.FileInfo) bool { return os.SameFile(p, info) }):
			below, err := s.list(name, skip, parents...)
			if err != nil {
				return nil, err
			}
			names = append(names, below...)
		}
	}
	return names, nil
}

// isNeverPublic reports whether a file or directory is left out of any page.
func isNeverPublic(name string) bool {
	base := path.Base(name)
	return base[0] == '.' && name != ".well-known" || base == "node_modules" || sourceMap.MatchString(base)
}

var (
	sourceMap = regexp.MustCompile(`\.([cm]?[jt]s|css)\.map(\.gz|\.br)?$`)
	// developmentFile matches the files of compilers, package managers, test runners and editors, and private keys.
	developmentFile = regexp.MustCompile(`(?i)^(` + strings.Join([]string{
		`.*\.(ts|tsx|mts|cts|jsx|vue|svelte|scss|sass|less|go|tsbuildinfo|pem|key|bak|orig|swp)`,
		`.*\.(test|spec)\.[cm]?js`,
		`(vite|vitest|eslint|postcss|tailwind|webpack|rollup|jest|playwright|babel|svelte|prettier)\.config\..*`,
		`[jt]sconfig(\..*)?\.json`,
		`package(-lock)?\.json|yarn\.lock|pnpm-(lock|workspace)\.yaml|bun\.lockb?|go\.(mod|sum|work|work\.sum)`,
		`readme(\.md)?|thumbs\.db|desktop\.ini|#.*#|.*~`,
	}, "|") + `)$`)
)

// isPrivate reports whether a file or directory among the sources is left out of the page.
func (s *source) isPrivate(name string) bool {
	switch {
	case name == "dist" && s.isFile("package.json"): // the output of npm run build
		return true
	case name == "client" && s.isFile("client/limpet.js"):
		return true
	case isTypeScript(name) && !s.isModule(name):
		return isNeverPublic(name)
	case hasExt(name, ".env"): // Babylon.js has binary textures of that name
		content, _ := s.root.ReadFile(name) // the error recurs if it is public
		if len(content) > 0 && utf8.Valid(content) {
			return true
		}
	}
	return isNeverPublic(name) || developmentFile.MatchString(path.Base(name))
}

// isOnDemand reports whether name is a file that is only part of the page if something refers to it: a module to
// compile, a module of the client, or a file or directory in an npm package.
func (s *source) isOnDemand(name string) bool {
	inPackage := packageDir(name) != ""
	switch {
	case strings.HasPrefix(name, ".") || strings.Contains(name, "/."):
		return false
	case s.isModule(name):
		return !inPackage && !strings.HasSuffix(name, ".d.ts") && s.isFile(name)
	case inPackage && strings.HasSuffix(name, "/"):
		info, err := s.root.Stat(path.Clean(name))
		return err == nil && info.IsDir()
	case inPackage:
		return !s.isPrivate(name) && s.isFile(name)
	}
	return isClient(name) || path.Dir(name) == "client" && isJavaScript(name) && s.isFile(name)
}

var inPackage = regexp.MustCompile(`^((?:.*/)?node_modules/(?:@[^/]+/)?[^/@][^/]*)/`)

// packageDir returns the directory of the npm package that holds a file, or "".
func packageDir(file string) string {
	if m := inPackage.FindStringSubmatch(filepath.ToSlash(file)); m != nil {
		return filepath.FromSlash(m[1])
	}
	return ""
}
