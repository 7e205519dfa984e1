package vet

import (
	"go/ast"
	"go/types"
	"iter"
	"strings"
)

// This file has the questions about syntax and types that several checks ask.

// nodes iterates over the nodes of type N in a tree.
func nodes[N ast.Node](root ast.Node) iter.Seq[N] {
	return func(yield func(N) bool) {
		for n := range ast.Preorder(root) {
			if n, is := n.(N); is && !yield(n) {
				return
			}
		}
	}
}

// everywhere iterates over the nodes of type N in the game.
func everywhere[N ast.Node](g *game) iter.Seq[N] {
	return func(yield func(N) bool) {
		for _, file := range g.syntax {
			for n := range nodes[N](file) {
				if !yield(n) {
					return
				}
			}
		}
	}
}

// enclosing returns the innermost node of type N around n, if there is one.
func enclosing[N ast.Node](g *game, n ast.Node) (found N, ok bool) {
	for n = g.parent[n]; n != nil && !ok; n = g.parent[n] {
		found, ok = n.(N)
	}
	return found, ok
}

func within(n ast.Node, o types.Object) bool {
	return o != nil && n.Pos() <= o.Pos() && o.Pos() < n.End()
}

// hasCode reports whether something other than a comment starts in a line.
func (g *game) hasCode(file *ast.File, line int) bool {
	for id := range nodes[*ast.Ident](file) {
		if g.files.Position(id.Pos()).Line == line {
			return true
		}
	}
	return false
}

// nameOf returns the identifier that names what e refers to, or nil.
func nameOf(e ast.Expr) *ast.Ident {
	switch e := ast.Unparen(e).(type) {
	case *ast.Ident:
		return e
	case *ast.SelectorExpr:
		return e.Sel
	case *ast.IndexExpr:
		return nameOf(e.X)
	case *ast.IndexListExpr:
		return nameOf(e.X)
	}
	return nil
}

// object returns what e refers to, or nil. An element stands for its collection.
func (g *game) object(e ast.Expr) types.Object {
	id := nameOf(e)
	if id == nil {
		return nil
	}
	switch o := g.info.ObjectOf(id).(type) {
	case *types.Func:
		return o.Origin()
	case *types.Var:
		return o.Origin()
	default:
		return o
	}
}

// qualified returns names such as "time.Now", "rooms.Room.Kick" and "append" for a function, and otherwise "". Only the
// standard library's packages and Limpet's have such short names.
func qualified(o types.Object) string {
	switch o := o.(type) {
	case *types.Builtin:
		return o.Name()
	case *types.Func:
		if o.Pkg() == nil {
			return ""
		}
		path := strings.TrimPrefix(strings.TrimPrefix(o.Pkg().Path(), roomsPath+"/"), limpetPath+"/")
		if recv := o.Signature().Recv(); recv != nil && named(recv.Type()) != nil {
			return path + "." + named(recv.Type()).Obj().Name() + "." + o.Name()
		}
		return path + "." + o.Name()
	}
	return ""
}

// called returns the qualified name of the function that e calls, or "".
func (g *game) called(e ast.Node) string {
	if call, is := e.(*ast.CallExpr); is {
		return qualified(g.object(call.Fun))
	}
	return ""
}

// named returns the named type that t is or points to, or nil.
func named(t types.Type) *types.Named {
	if p, is := types.Unalias(t).(*types.Pointer); is {
		t = p.Elem()
	}
	n, _ := types.Unalias(t).(*types.Named)
	return n
}

// isRooms reports whether t is the type of package rooms with the given name.
func isRooms(t types.Type, name string) bool {
	n, _ := types.Unalias(t).(*types.Named)
	return n != nil && n.Obj().Name() == name && n.Obj().Pkg() != nil && n.Obj().Pkg().Path() == roomsPath
}

// fromPackage reports whether o, which may be nil, belongs to package rooms or one below it with the given name.
func fromPackage(o types.Object, name string) bool {
	return o != nil && o.Pkg() != nil && o.Pkg().Name() == name && strings.HasPrefix(o.Pkg().Path(), roomsPath)
}

func isBytes(t types.Type) bool { return types.Identical(t, types.NewSlice(types.Typ[types.Byte])) }

// underlying returns the underlying type of e, or nil.
func (g *game) underlying(e ast.Expr) types.Type {
	if t := g.info.TypeOf(e); t != nil {
		return t.Underlying()
	}
	return nil
}

// short writes a type with the names of packages instead of their paths.
func short(t types.Type) string {
	return types.TypeString(t, func(p *types.Package) string { return p.Name() })
}

// path splits an operand such as g.state.Rows[i].X into its variable, which may be nil, and its fields. indirect is set
// if it leads through a pointer, a map or a slice.
func (g *game) path(e ast.Expr) (root *types.Var, fields []*types.Var, indirect bool) {
	var inner ast.Expr
	switch e := ast.Unparen(e).(type) {
	case *ast.Ident:
		root, _ = g.info.ObjectOf(e).(*types.Var)
		return root, nil, false
	case *ast.SelectorExpr:
		v, _ := g.object(e).(*types.Var)
		if v == nil || !v.IsField() {
			return v, nil, false
		}
		inner, fields = e.X, []*types.Var{v}
		if t := g.info.TypeOf(e.X); t != nil {
			_, _, indirect = types.LookupFieldOrMethod(t, true, v.Pkg(), v.Name())
		}
	case *ast.IndexExpr:
		_, isArray := g.underlying(e.X).(*types.Array)
		inner, indirect = e.X, !isArray
	case *ast.StarExpr:
		inner, indirect = e.X, true
	case *ast.SliceExpr:
		inner, indirect = e.X, true
	default:
		return nil, nil, false
	}
	root, outer, through := g.path(inner)
	return root, append(outer, fields...), indirect || through
}

// write is a change of an operand.
type write struct {
	to    ast.Expr
	value ast.Expr // may be nil
}

// writes iterates over the assignments in a tree, without declarations.
func (g *game) writes(root ast.Node) iter.Seq[write] {
	return func(yield func(write) bool) {
		for s := range nodes[ast.Stmt](root) {
			var all []write
			switch s := s.(type) {
			case *ast.IncDecStmt:
				all = append(all, write{to: s.X})
			case *ast.AssignStmt:
				for i, to := range s.Lhs {
					w := write{to: to, value: s.Rhs[min(i, len(s.Rhs)-1)]}
					if s.Tok.String() != ":=" {
						all = append(all, w)
					}
				}
			}
			for _, w := range all {
				if !yield(w) {
					return
				}
			}
		}
	}
}

// appends reports whether w has the form x = append(x, ...).
func (g *game) appends(w write) bool {
	return g.called(w.value) == "append" && same(w.value.(*ast.CallExpr).Args[0], w.to)
}

func same(a, b ast.Expr) bool { return types.ExprString(a) == types.ExprString(b) }

// mentions reports whether a tree refers to an object that match accepts.
func (g *game) mentions(n ast.Node, match func(types.Object) bool) bool {
	for id := range nodes[*ast.Ident](n) {
		if o := g.object(id); o != nil && match(o) {
			return true
		}
	}
	return false
}

// results iterates over the first results that a function returns.
func results(body *ast.BlockStmt) iter.Seq[ast.Expr] {
	return func(yield func(ast.Expr) bool) {
		more := true
		ast.Inspect(body, func(n ast.Node) bool {
			if ret, is := n.(*ast.ReturnStmt); is && more && len(ret.Results) > 0 {
				more = yield(ast.Unparen(ret.Results[0]))
			}
			_, nested := n.(*ast.FuncLit)
			return more && !nested
		})
	}
}
