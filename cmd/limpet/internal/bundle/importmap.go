package bundle

import (
	"encoding/json"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
)

// importMap holds the entries of an HTML file's import maps, including those of their scopes.
type importMap struct {
	page    string
	entries []mapping
	modules []string // the files that the page loads as modules
}

// mapping is an entry of an import map. A specifier that ends in a slash is a prefix.
type mapping struct {
	specifier string
	target    string // a local file or directory; "" if it is on another server
}

// importMaps returns the import maps of all HTML files among names. Those without one have no entries.
func (s *source) importMaps(names []string) (all []importMap) {
	for _, name := range names {
		if !isHTML(name) {
			continue
		}
		text, _ := s.root.ReadFile(name) // the error recurs when it is shipped
		all = append(all, s.importMap(name, tokenize(text)))
	}
	return all
}

var constantImport = regexp.MustCompile(`import\(\s*["']([./][^"']+)["']\s*\)`)

func (s *source) importMap(page string, pieces []piece) importMap {
	m, base := importMap{page: page}, baseOf(page, pieces)
	for i, p := range pieces {
		if file, ok := localName(base, p.attr("src")); ok && p.isScript("module") {
			m.modules = append(m.modules, file)
		} else if p.isScript("module") && p.attr("src") == "" {
			m.modules = append(m.modules, path.Join(base, path.Base(page))) // the name of its inline scripts
		}
		if p.isScript("") { // a classic script may import modules too
			js, dir := pieces[i+1].raw, base
			if file, ok := localName(base, p.attr("src")); ok && s.isFile(file) {
				js, _ = s.root.ReadFile(file) // the error recurs when it is shipped
				dir = path.Dir(file)
			}
			for _, match := range constantImport.FindAllSubmatch(js, -1) {
				if file, ok := localName(dir, string(match[1])); ok {
					m.modules = append(m.modules, file)
				}
			}
		}
		if p.isScript("importmap") && m.add(base, pieces[i+1].raw) != nil { // the last piece is no tag
			s.warn("%s:%d: the import map is not valid", s.shown(page), p.line)
		}
	}
	return m
}

func (m *importMap) add(base string, text []byte) error {
	var parsed struct {
		Imports map[string]string
		Scopes  map[string]map[string]string
	}
	if err := json.Unmarshal(text, &parsed); err != nil {
		return err
	}
	for _, entries := range append(slices.Collect(maps.Values(parsed.Scopes)), parsed.Imports) {
		for specifier, url := range entries {
			if strings.HasPrefix(specifier, ".") { // it means another file in each directory
				continue
			}
			e := mapping{specifier: specifier}
			if name, ok := localName(base, url); ok {
				e.target, m.modules = name, append(m.modules, name)
			}
			m.entries = append(m.entries, e)
		}
	}
	slices.SortFunc(m.entries, func(a, b mapping) int { // the longest prefix first
		return strings.Compare(b.specifier+"\x00"+b.target, a.specifier+"\x00"+a.target)
	})
	return nil
}

// find returns the entry for a specifier.
func (m importMap) find(specifier string) (mapping, bool) {
	for _, e := range m.entries {
		if e.specifier == specifier || e.isPrefix() && strings.HasPrefix(specifier, e.specifier) {
			return e, true
		}
	}
	return mapping{}, false
}

func (e mapping) isPrefix() bool { return strings.HasSuffix(e.specifier, "/") }

// mapped reports whether any page maps a specifier, and whether a module is loaded by such pages and no others. A worker
// is not: import maps do not apply to it.
func mapped(all []importMap, module, specifier string) (anywhere, forModule bool) {
	without := false
	for _, m := range all {
		_, found := m.find(specifier)
		loads := slices.ContainsFunc(m.modules, func(name string) bool {
			return name == module || strings.HasSuffix(name, "/") && strings.HasPrefix(module, name)
		})
		anywhere, forModule, without = anywhere || found, forModule || found && loads, without || !found && loads
	}
	return anywhere, forModule && !without
}

// belowPrefix returns the file that an import map's prefix makes of a specifier, or "".
func (b *builder) belowPrefix(specifier string) string {
	for _, m := range b.src.maps {
		if e, ok := m.find(specifier); ok && e.isPrefix() && e.target != "" {
			if name, ok := localName(e.target, "./"+specifier[len(e.specifier):]); ok && b.isServed(name) {
				return name
			}
		}
	}
	return ""
}

// shipMapped ships the local files that import maps name. Bundles cannot replace them.
func (b *builder) shipMapped() error {
	for _, m := range b.src.maps {
		for _, e := range m.entries {
			var names []string
			switch {
			case e.target == "" || b.isEntry(e.target): // link has renamed a module
			case b.isServed(e.target):
				names = []string{e.target}
			case e.isPrefix():
				names = slices.DeleteFunc(slices.Sorted(maps.Keys(b.public)), func(name string) bool { return !strings.HasPrefix(name, e.target) })
			default: // the game's own handler may serve it
				b.src.warn("%s: %s, which its import map names, is not part of the page", b.src.shown(m.page), e.target)
			}
			for _, name := range names {
				if err := b.shipAll(name); err != nil {
					return err
				}
			}
		}
	}
	return nil
}
