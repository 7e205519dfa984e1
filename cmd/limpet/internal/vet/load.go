package vet

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"runtime"
	"slices"
)

const (
	limpetPath = "github.com/limpet-games/limpet"
	roomsPath  = limpetPath + "/rooms"
	hostPath   = roomsPath + "/host"
)

// ListFields are the fields that Check needs from "go list -deps -json".
const ListFields = "ImportPath,Name,Dir,GoFiles,CgoFiles,Imports,ImportMap,DepOnly,Module"

type listedPackage struct {
	ImportPath, Name, Dir      string
	GoFiles, CgoFiles, Imports []string
	ImportMap                  map[string]string
	DepOnly                    bool
	Module                     *struct {
		Path, GoVersion string
		Main            bool
	}
}

// ofGame reports whether p is the game's own code.
func (p *listedPackage) ofGame() bool {
	return !p.DepOnly || p.Module != nil && p.Module.Main && p.Module.Path != limpetPath
}

func decode(listing []byte) (all []*listedPackage, err error) {
	for d := json.NewDecoder(bytes.NewReader(listing)); d.More(); {
		p := new(listedPackage)
		if err := d.Decode(p); err != nil {
			return nil, fmt.Errorf("read package list: %w", err)
		}
		all = append(all, p)
	}
	return all, nil
}

// Hosts returns the directories of the room hosts among the listed packages.
func Hosts(listing []byte) (dirs []string, err error) {
	all, err := decode(listing)
	for _, p := range all {
		if !p.DepOnly && p.Name == "main" && slices.Contains(p.Imports, hostPath) {
			dirs = append(dirs, p.Dir)
		}
	}
	return dirs, err
}

// source is a game's type-checked code.
type source struct {
	files  *token.FileSet
	syntax []*ast.File
	info   types.Info
	own    map[*types.Package]bool
	rooms  *types.Package // nil if the game does not import it
}

// load type-checks the game's packages, and the declarations of those that they import. All others are left empty,
// which takes a fraction of the time, and needs no build.
func load(listing []byte) (*source, error) {
	all, err := decode(listing)
	if err != nil {
		return nil, err
	}
	needed := map[string]bool{}
	for _, p := range all {
		if p.ofGame() || p.ImportPath == roomsPath {
			for _, path := range p.Imports {
				needed[path] = true
			}
		}
	}
	s := &source{files: token.NewFileSet(), own: map[*types.Package]bool{}, info: types.Info{
		Types: map[ast.Expr]types.TypeAndValue{}, Defs: map[*ast.Ident]types.Object{}, Uses: map[*ast.Ident]types.Object{},
		Instances: map[*ast.Ident]types.Instance{},
	}}
	checked := map[string]*types.Package{"unsafe": types.Unsafe}
	for _, p := range all { // dependencies come first
		if checked[p.ImportPath] != nil {
			continue
		}
		pkg := types.NewPackage(p.ImportPath, p.Name)
		if checked[p.ImportPath] = pkg; p.ofGame() || needed[p.ImportPath] {
			if err := s.check(p, pkg, checked); err != nil {
				return nil, err
			}
		}
		pkg.MarkComplete()
	}
	if rooms := checked[roomsPath]; rooms != nil && rooms.Scope().Len() > 0 {
		s.rooms = rooms
	}
	return s, nil
}

func (s *source) check(p *listedPackage, pkg *types.Package, checked map[string]*types.Package) error {
	mode, info := parser.SkipObjectResolution, (*types.Info)(nil)
	if p.ofGame() {
		mode, info, s.own[pkg] = mode|parser.ParseComments|parser.AllErrors, &s.info, true
	}
	var files []*ast.File
	for _, name := range append(p.GoFiles, p.CgoFiles...) {
		file, err := parser.ParseFile(s.files, filepath.Join(p.Dir, name), nil, mode)
		if err != nil && p.ofGame() {
			if err := p.syntaxError(file, err); err != nil {
				return err
			}
		}
		if file != nil { // a library may use the syntax of a later version of Go
			files = append(files, file)
		}
	}
	cfg := &types.Config{
		IgnoreFuncBodies: info == nil, FakeImportC: true, Sizes: types.SizesFor("gc", runtime.GOARCH),
		Importer: importer(func(path string) *types.Package { return checked[cmp.Or(p.ImportMap[path], path)] }),
		Error:    func(error) {}, // empty packages cause some
	}
	_ = types.NewChecker(cfg, s.files, pkg, info).Files(files)
	if p.ofGame() {
		s.syntax = append(s.syntax, files...)
	}
	return nil
}

type importer func(path string) *types.Package

// Import implements types.Importer.
func (find importer) Import(path string) (*types.Package, error) {
	if pkg := find(path); pkg != nil {
		return pkg, nil
	}
	return nil, fmt.Errorf("package %s is not listed", path)
}
