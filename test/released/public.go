package main

import (
	"bytes"
	"errors"
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// publicTests adds the test files of a package to kept, less the declarations that a user could not have written.
// Tests inside the package reach it through a dot import instead. Line numbers stay as they were.
func publicTests(kept map[string][]byte, p *build.Package, importPath string) error {
	s := selection{fset: token.NewFileSet(), info: &types.Info{
		Defs: map[*ast.Ident]types.Object{}, Uses: map[*ast.Ident]types.Object{},
	}}
	inside, err1 := s.parse(p.Dir, slices.Concat(p.GoFiles, p.TestGoFiles))
	outside, err2 := s.parse(p.Dir, p.XTestGoFiles)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	// Other packages are empty. That causes errors, but only the names of this package matter.
	conf := types.Config{Error: func(error) {}, Importer: importer{}}
	s.pkg, _ = conf.Check(importPath, s.fset, inside, s.info)
	conf.Importer = importer{s.pkg}
	external, _ := conf.Check(importPath+"_test", s.fset, outside, s.info)
	s.resolveSkipped(s.pkg, inside)
	s.resolveSkipped(external, outside)

	tests := slices.Concat(inside[len(p.GoFiles):], outside)
	s.dropPrivate(tests)
	files, found := map[string][]byte{}, false
	for _, f := range tests {
		name := s.fset.File(f.Pos()).Name()
		code, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		files[name] = s.rewrite(f, code)
		found = found || slices.ContainsFunc(f.Decls, s.isKeptTest)
	}
	if found {
		maps.Copy(kept, files)
	}
	return nil
}

// importer imports one package, and an empty one for every other path.
type importer struct{ known *types.Package }

func (i importer) Import(importPath string) (*types.Package, error) {
	if i.known != nil && i.known.Path() == importPath {
		return i.known, nil
	}
	name := path.Base(importPath)
	if _, err := strconv.Atoi(strings.TrimPrefix(name, "v")); err == nil { // a major version
		name = path.Base(path.Dir(importPath))
	}
	p := types.NewPackage(importPath, strings.TrimPrefix(name, "go-"))
	p.MarkComplete()
	return p, nil
}

// selection decides which top-level declarations of one package's tests are dropped.
type selection struct {
	fset    *token.FileSet
	info    *types.Info
	pkg     *types.Package
	dropped []ast.Decl
}

func (s *selection) parse(dir string, names []string) (files []*ast.File, err error) {
	for _, name := range names {
		f, err := parser.ParseFile(s.fset, filepath.Join(dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		files = append(files, f)
	}
	return files, nil
}

// resolveSkipped resolves the names in the expressions that the type checker has skipped after an error.
func (s *selection) resolveSkipped(pkg *types.Package, files []*ast.File) {
	for _, f := range files {
		fields := map[ast.Expr]bool{}
		for n := range ast.Preorder(f) {
			switch n := n.(type) {
			case *ast.SelectorExpr:
				fields[n.Sel] = true
			case *ast.KeyValueExpr:
				fields[n.Key] = true
			case *ast.Ident:
				if _, declares := s.info.Defs[n]; !declares && !fields[n] && s.info.Uses[n] == nil {
					_, s.info.Uses[n] = pkg.Scope().Innermost(n.Pos()).LookupParent(n.Name, n.Pos())
				}
			}
		}
	}
}

// uses reports whether a node names an object that matches.
func (s *selection) uses(n ast.Node, matches func(types.Object) bool) bool {
	for n := range ast.Preorder(n) {
		if id, ok := n.(*ast.Ident); ok && s.info.Uses[id] != nil && matches(s.info.Uses[id]) {
			return true
		}
	}
	return false
}

// inProduct reports whether o is declared in the package under test, and not in one of its tests.
func (s *selection) inProduct(o types.Object) bool {
	return o.Pkg() == s.pkg && !isTest(s.fset.File(o.Pos()).Name())
}

// isPrivate reports whether o is out of a user's reach, or was dropped. So is package os/exec: a test that starts its
// own binary relies on TestMain, and if that is dropped, each copy runs the tests and starts further ones.
func (s *selection) isPrivate(o types.Object) bool {
	if name, ok := o.(*types.PkgName); ok {
		dir, ours := strings.CutPrefix(name.Imported().Path(), module)
		return dir == "os/exec" || ours && private.MatchString(dir) && !takenAlong(dir)
	}
	return s.inProduct(o) && !o.Exported() ||
		slices.ContainsFunc(s.dropped, func(d ast.Decl) bool { return d.Pos() <= o.Pos() && o.Pos() < d.End() })
}

// dropPrivate drops the declarations that use something private, directly or through others. A type goes with any of
// its methods, which may be needed by an interface.
func (s *selection) dropPrivate(files []*ast.File) {
	for before := -1; before < len(s.dropped); {
		before = len(s.dropped)
		for _, f := range files {
			for _, d := range f.Decls {
				if !slices.Contains(s.dropped, d) && (s.uses(d, s.isPrivate) || s.extendsProduct(d) || s.lostMethod(d)) {
					s.dropped = append(s.dropped, d)
				}
			}
		}
	}
}

// extendsProduct reports whether d is a method of one of the product's types.
func (s *selection) extendsProduct(d ast.Decl) bool {
	f, ok := d.(*ast.FuncDecl)
	return ok && f.Recv != nil && s.uses(f.Recv, s.inProduct)
}

// lostMethod reports whether d declares a type of which a method was dropped.
func (s *selection) lostMethod(d ast.Decl) bool {
	return slices.ContainsFunc(s.dropped, func(m ast.Decl) bool {
		f, ok := m.(*ast.FuncDecl)
		return ok && f.Recv != nil && s.uses(f.Recv, func(o types.Object) bool { return d.Pos() <= o.Pos() && o.Pos() < d.End() })
	})
}

func (s *selection) isKeptTest(d ast.Decl) bool {
	f, ok := d.(*ast.FuncDecl)
	return ok && f.Name.Name != "TestMain" && !slices.Contains(s.dropped, d) &&
		slices.ContainsFunc([]string{"Test", "Example", "Fuzz"}, func(p string) bool { return strings.HasPrefix(f.Name.Name, p) })
}

// rewrite blanks a file's dropped declarations, and the imports that only they used.
func (s *selection) rewrite(f *ast.File, code []byte) []byte {
	offset := s.fset.File(f.Pos()).Offset
	blank := func(n ast.Node) {
		for i := offset(n.Pos()); i < offset(n.End()); i++ {
			if code[i] != '\n' {
				code[i] = ' '
			}
		}
	}
	needs := func(matches func(types.Object) bool) bool {
		return slices.ContainsFunc(f.Decls, func(d ast.Decl) bool { return !slices.Contains(s.dropped, d) && s.uses(d, matches) })
	}
	for _, d := range f.Decls {
		if slices.Contains(s.dropped, d) {
			blank(d)
		}
	}
	for _, spec := range f.Imports {
		if (spec.Name == nil || spec.Name.Name != "_") && !needs(func(o types.Object) bool { return o.Pos() == spec.Pos() }) {
			blank(spec)
		}
	}
	if f.Name.Name != s.pkg.Name() || !needs(func(o types.Object) bool { return s.inProduct(o) && o.Parent() == s.pkg.Scope() }) {
		return code
	}
	at := offset(f.Name.End())
	return bytes.Join([][]byte{code[:at], code[at:]}, []byte("; import . "+strconv.Quote(s.pkg.Path())))
}
