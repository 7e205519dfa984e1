// Package visibility finds types in a game's source that are defined from rooms.Applied or Connected. Such
// a type loses the original's meaning, and reflection cannot detect its origin.
//
// The game's program reports which types it shares, so following their declarations is enough: nothing is
// type-checked.
package visibility

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/limpet-games/limpet/internal/base/state/schema"
)

const roomsPath = "github.com/limpet-games/limpet/rooms"

// consequences says, for each type of package rooms, what defining a type from it does and how to correct that.
var consequences = map[string]string{
	"Applied":   `the room does not set it: tag the field share:"applied"`,
	"Connected": `the room does not set it: tag the field share:"connected"`,
}

// ListFields are the fields that Check needs from "go list -deps -json".
const ListFields = "ImportPath,Name,Dir,GoFiles,CgoFiles,ImportMap"

// Check returns one diagnostic, starting with its position, for each type that is defined from one of those types.
// packages is the output of "go list -deps -json" for the game's main package.
func Check(packages []byte, types []schema.Defined) (faults []string, err error) {
	s := source{files: token.NewFileSet(), packages: map[string]*pkg{}}
	for d := json.NewDecoder(bytes.NewReader(packages)); d.More(); {
		p := new(pkg)
		if err := d.Decode(p); err != nil {
			return nil, fmt.Errorf("read package list: %w", err)
		}
		if s.packages[p.ImportPath] = p; p.Name == "main" {
			s.packages["main"] = p
		}
	}
	for _, t := range types {
		from, at := s.origin(t.Package, t.Name, map[*ast.TypeSpec]bool{})
		if from == "" {
			continue
		}
		fault := fmt.Sprintf("%s: %s has the type %s, which is defined from rooms.%s but is not one, so %s",
			s.files.Position(at), t.Field, t.Name, from, consequences[from])
		if !slices.Contains(faults, fault) { // kinds may share a handler
			faults = append(faults, fault)
		}
	}
	return faults, s.err
}

// source parses a program's packages on demand.
type source struct {
	files    *token.FileSet
	packages map[string]*pkg // by import path
	err      error           // of the last file that did not parse
}

type pkg struct {
	ImportPath, Name, Dir string
	GoFiles, CgoFiles     []string
	ImportMap             map[string]string

	types map[string][]declaration // by name, including those within functions; nil until it is parsed
}

type declaration struct {
	*ast.TypeSpec
	file *ast.File
}

// origin follows the declarations of a type. It returns the type of package rooms at which they end, or "", and the
// position of the first.
func (s *source) origin(path, name string, seen map[*ast.TypeSpec]bool) (string, token.Pos) {
	if path == roomsPath && consequences[name] != "" {
		return name, token.NoPos
	}
	p := s.packages[path]
	if p == nil {
		return "", token.NoPos
	}
	for _, d := range s.typesOf(p)[name] {
		if seen[d.TypeSpec] {
			continue
		}
		seen[d.TypeSpec] = true
		qualifier, base := typeName(d.Type)
		for _, in := range s.scope(p, d.file, qualifier) {
			if from, _ := s.origin(in, base, seen); from != "" {
				return from, d.Pos()
			}
		}
	}
	return "", token.NoPos
}

// typeName splits a reference to a type. The qualifier is "." if it has none, and "" if e is a type literal.
func typeName(e ast.Expr) (qualifier, name string) {
	switch e := ast.Unparen(e).(type) {
	case *ast.IndexExpr:
		return typeName(e.X)
	case *ast.IndexListExpr:
		return typeName(e.X)
	case *ast.Ident:
		return ".", e.Name
	case *ast.SelectorExpr:
		if x, ok := e.X.(*ast.Ident); ok {
			return x.Name, e.Sel.Name
		}
	}
	return "", ""
}

// scope returns the packages in which a file finds names with a qualifier.
func (s *source) scope(p *pkg, file *ast.File, qualifier string) (paths []string) {
	if qualifier == "." {
		paths = append(paths, p.ImportPath)
	}
	for _, spec := range file.Imports {
		path, _ := strconv.Unquote(spec.Path.Value) // the parser has checked it
		if mapped, ok := p.ImportMap[path]; ok {
			path = mapped
		}
		imported := s.packages[path]
		if spec.Name != nil && spec.Name.Name == qualifier || spec.Name == nil && imported != nil && imported.Name == qualifier {
			paths = append(paths, path)
		}
	}
	return paths
}

func (s *source) typesOf(p *pkg) map[string][]declaration {
	if p.types != nil {
		return p.types
	}
	p.types = map[string][]declaration{}
	for _, name := range slices.Concat(p.GoFiles, p.CgoFiles) {
		file, err := parser.ParseFile(s.files, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			s.err = err
			continue
		}
		for n := range ast.Preorder(file) {
			if spec, ok := n.(*ast.TypeSpec); ok {
				p.types[spec.Name.Name] = append(p.types[spec.Name.Name], declaration{spec, file})
			}
		}
	}
	return p.types
}
