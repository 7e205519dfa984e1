package vet

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"
)

// game is a source with its handlers, kinds and routes.
type game struct {
	*source
	parent    map[ast.Node]ast.Node
	funcs     map[types.Object]*ast.FuncDecl
	uses      map[types.Object][]*ast.Ident
	callbacks map[string]*types.Named // the interface of package rooms that has a method, by the method's name
	handlers  []*handler
	routes    []route
	kinds     []*kind
	findings  []Finding
}

// handler is a type of which rooms get values.
type handler struct {
	*types.Named
	kinds  []*kind // as far as they can be traced
	routes []route
	code   []*ast.BlockStmt // that may run in its rooms
}

// route is a call such as rooms.OnInput(f).
type route struct {
	role             string // the function's name
	at               *ast.CallExpr
	handler, in, out types.Type
}

func index(s *source) *game {
	g := &game{
		source: s, parent: map[ast.Node]ast.Node{}, funcs: map[types.Object]*ast.FuncDecl{},
		uses: map[types.Object][]*ast.Ident{}, callbacks: map[string]*types.Named{},
	}
	if s.rooms == nil {
		return g
	}
	for _, file := range s.syntax {
		ast.PreorderStack(file, nil, func(n ast.Node, stack []ast.Node) bool {
			if len(stack) > 0 {
				g.parent[n] = stack[len(stack)-1]
			}
			g.add(n)
			return true
		})
	}
	for _, name := range s.rooms.Scope().Names() {
		n := named(s.rooms.Scope().Lookup(name).Type())
		if n == nil || n.Obj().Name() != name || !n.Obj().Exported() || slices.Contains([]string{"Room", "Member", "Audience"}, name) {
			continue
		}
		if i, is := n.Underlying().(*types.Interface); is {
			for m := range i.Methods() {
				g.callbacks[m.Name()] = n
			}
		}
	}
	g.findHandlers()
	g.findKinds()
	return g
}

func (g *game) add(n ast.Node) {
	switch n := n.(type) {
	case *ast.FuncDecl:
		if n.Body != nil {
			g.funcs[g.info.Defs[n.Name]] = n
		}
	case *ast.Ident:
		if g.info.Uses[n] != nil {
			g.uses[g.object(n)] = append(g.uses[g.object(n)], n)
		}
	case *ast.CallExpr:
		role, is := strings.CutPrefix(g.called(n), "rooms.")
		if !is || !strings.HasPrefix(role, "On") || len(n.Args) == 0 {
			return
		}
		if args := slices.Collect(g.info.Instances[nameOf(n.Fun)].TypeArgs.Types()); len(args) >= 2 {
			g.routes = append(g.routes, route{role, n, args[0], args[1], args[len(args)-1]})
		}
	}
}

func implements(t *types.Named, i *types.Named) bool {
	return types.Implements(types.NewPointer(t), i.Underlying().(*types.Interface))
}

// findHandlers finds the types that implement rooms.Handler, except those that are only embedded in others.
func (g *game) findHandlers() {
	var all []*types.Named
	embedded, instantiated := map[*types.Named]bool{}, map[*types.Named]bool{}
	for spec := range everywhere[*ast.TypeSpec](g) {
		t := named(g.info.TypeOf(spec.Name))
		if t == nil || spec.Assign.IsValid() || t.TypeParams().Len() > 0 || types.IsInterface(t) {
			continue
		}
		if s, is := t.Underlying().(*types.Struct); is {
			for f := range s.Fields() {
				embedded[named(f.Type())] = embedded[named(f.Type())] || f.Embedded()
			}
		}
		if implements(t, g.callbacks["Leave"]) && !embedsInterface(t) {
			all = append(all, t)
		}
	}
	for _, instance := range g.info.Instances {
		if f, is := instance.Type.(*types.Signature); is && f.Results().Len() == 1 && isRooms(f.Results().At(0).Type(), "Kind") {
			for t := range instance.TypeArgs.Types() {
				instantiated[named(t)] = true
			}
		}
	}
	for f := range everywhere[*ast.FuncType](g) {
		if f.Results != nil && len(f.Results.List) > 0 && isRooms(g.info.TypeOf(f.Results.List[0].Type), "Handler") {
			for _, t := range g.returned(g.body(g.parent[f]), 0) {
				instantiated[t] = true
			}
		}
	}
	for _, t := range all {
		if embedded[t] && !instantiated[t] {
			continue
		}
		h := &handler{Named: t}
		var roots []*ast.BlockStmt
		for _, r := range g.routes {
			if types.AssignableTo(types.NewPointer(t), r.handler) || types.Identical(t, r.handler) {
				h.routes, roots = append(h.routes, r), append(roots, g.body(r.at.Args[len(r.at.Args)-1]))
			}
		}
		for name := range g.callbacks {
			roots = append(roots, g.callback(h, name))
		}
		h.code = g.reach(roots...)
		g.handlers = append(g.handlers, h)
	}
}

// embedsInterface reports whether t wraps another handler, whose methods are unknown.
func embedsInterface(t *types.Named) bool {
	s, _ := t.Underlying().(*types.Struct)
	return s != nil && slices.ContainsFunc(slices.Collect(s.Fields()), func(f *types.Var) bool { return f.Embedded() && types.IsInterface(f.Type()) })
}

// body returns the body of the game's function that n is or names, or nil.
func (g *game) body(n ast.Node) *ast.BlockStmt {
	switch n := n.(type) {
	case *ast.FuncLit:
		return n.Body
	case *ast.FuncDecl:
		return n.Body
	case ast.Expr:
		if f := g.funcs[g.object(n)]; f != nil {
			return f.Body
		}
	}
	return nil
}

// returned lists the concrete types that a function returns. body may be nil.
func (g *game) returned(body *ast.BlockStmt, depth int) (all []*types.Named) {
	if body == nil || depth > 4 {
		return nil
	}
	for e := range results(body) {
		if t := named(g.info.TypeOf(e)); t != nil && !types.IsInterface(t) {
			all = append(all, t)
		} else if call, is := e.(*ast.CallExpr); is {
			all = append(all, g.returned(g.body(call.Fun), depth+1)...)
		}
	}
	return all
}

// method returns a handler's exported method, or nil.
func (h *handler) method(name string) *types.Func {
	o, _, _ := types.LookupFieldOrMethod(types.NewPointer(h.Named), false, nil, name)
	if f, is := o.(*types.Func); is {
		return f.Origin()
	}
	return nil
}

// has reports whether rooms call a handler's method of the given name.
func (g *game) has(h *handler, name string) bool {
	return g.callbacks[name] != nil && implements(h.Named, g.callbacks[name])
}

// callback returns the body of such a method, or nil if it is missing or not the game's.
func (g *game) callback(h *handler, name string) *ast.BlockStmt {
	if f := g.funcs[h.method(name)]; f != nil && g.has(h, name) {
		return f.Body
	}
	return nil
}

// reach returns the given bodies, without nil ones, and those of all functions that they may call.
func (g *game) reach(roots ...*ast.BlockStmt) (all []*ast.BlockStmt) {
	seen := map[*ast.BlockStmt]bool{nil: true}
	for ; len(roots) > 0; roots = roots[1:] {
		if seen[roots[0]] {
			continue
		}
		seen[roots[0]], all = true, append(all, roots[0])
		for id := range nodes[*ast.Ident](roots[0]) {
			roots = append(roots, g.targets(id)...)
		}
	}
	return all
}

// targets returns the bodies that a call of the function id may run.
func (g *game) targets(id *ast.Ident) (all []*ast.BlockStmt) {
	f, is := g.object(id).(*types.Func)
	if !is || !g.own[f.Pkg()] {
		return nil
	}
	if body := g.body(id); body != nil || f.Signature().Recv() == nil {
		return []*ast.BlockStmt{body}
	}
	i, _ := f.Signature().Recv().Type().Underlying().(*types.Interface)
	for o, decl := range g.funcs {
		if m, _ := o.(*types.Func); i != nil && m != nil && m.Name() == f.Name() && m.Signature().Recv() != nil {
			if t := named(m.Signature().Recv().Type()); t != nil && types.Implements(types.NewPointer(t), i) {
				all = append(all, decl.Body)
			}
		}
	}
	return all
}
