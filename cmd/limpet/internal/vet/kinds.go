package vet

import (
	"go/ast"
	"go/types"
	"slices"
)

// kind holds the values that the game gives to the fields of one rooms.Kind: in its literal, and by assignments.
type kind struct {
	literal  *ast.CompositeLit // nil if it is unknown
	fields   map[string][]ast.Expr
	handlers []*handler // none if they cannot be traced
}

// findKinds collects the kinds. Assignments to a kind whose literal is unknown, such as a parameter, make up another one.
func (g *game) findKinds() {
	byVariable := map[types.Object]*kind{}
	for lit := range everywhere[*ast.CompositeLit](g) {
		if !isRooms(g.info.TypeOf(lit), "Kind") {
			continue
		}
		k := &kind{literal: lit, fields: map[string][]ast.Expr{}}
		g.kinds = append(g.kinds, k)
		for _, e := range lit.Elts {
			if kv, is := e.(*ast.KeyValueExpr); is && nameOf(kv.Key) != nil {
				k.fields[nameOf(kv.Key).Name] = []ast.Expr{kv.Value}
			}
		}
		if s, is := g.parent[lit].(*ast.AssignStmt); is && len(s.Lhs) == 1 {
			byVariable[g.object(s.Lhs[0])] = k
		}
	}
	for _, file := range g.syntax {
		for w := range g.writes(file) {
			field, is := w.to.(*ast.SelectorExpr)
			if !is || w.value == nil || named(g.info.TypeOf(field.X)) == nil || !isRooms(named(g.info.TypeOf(field.X)), "Kind") {
				continue
			}
			k := byVariable[g.object(field.X)]
			if k == nil {
				k = &kind{fields: map[string][]ast.Expr{}}
				g.kinds, byVariable[g.object(field.X)] = append(g.kinds, k), k
			}
			k.fields[field.Sel.Name] = append(k.fields[field.Sel.Name], w.value)
		}
	}
	for _, k := range g.kinds {
		g.trace(k)
	}
}

// trace finds a kind's handlers.
func (g *game) trace(k *kind) {
	for _, f := range g.passed(k.fields["New"]) {
		for _, t := range g.returned(g.body(f), 0) {
			if i := slices.IndexFunc(g.handlers, func(h *handler) bool { return h.Named == t }); i >= 0 {
				k.handlers, g.handlers[i].kinds = append(k.handlers, g.handlers[i]), append(g.handlers[i].kinds, k)
			}
		}
	}
}

// passed replaces the parameters among some values with the arguments of their functions' calls. It keeps a parameter
// unless all of those are functions of the game.
func (g *game) passed(values []ast.Expr) (all []ast.Expr) {
	for _, e := range values {
		var args []ast.Expr
		if decl, ok := enclosing[*ast.FuncDecl](g, e); ok && g.info.Defs[decl.Name] != nil {
			f := g.info.Defs[decl.Name].(*types.Func)
			i := slices.IndexFunc(slices.Collect(f.Signature().Params().Variables()), func(p *types.Var) bool { return p == g.object(e) })
			for _, id := range g.uses[f] {
				call, ok := enclosing[*ast.CallExpr](g, id)
				if i < 0 || !ok || nameOf(call.Fun) != id || i >= len(call.Args) || g.body(call.Args[i]) == nil {
					args = nil
					break
				}
				args = append(args, call.Args[i])
			}
		}
		if len(args) == 0 {
			args = []ast.Expr{e}
		}
		all = append(all, args...)
	}
	return all
}

// mayApply returns the kinds whose settings may apply to a handler's rooms.
func (g *game) mayApply(h *handler) []*kind {
	return slices.DeleteFunc(slices.Clone(g.kinds), func(k *kind) bool { return len(k.handlers) > 0 && !slices.Contains(k.handlers, h) })
}

// neverSets reports whether it is certain that a handler's kinds leave a field at its default.
func (g *game) neverSets(h *handler, field string) bool {
	kinds := g.mayApply(h)
	return len(kinds) > 0 && !slices.ContainsFunc(kinds, func(k *kind) bool { return len(k.fields[field]) > 0 })
}
