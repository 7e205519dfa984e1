package vet

import (
	"go/ast"
	"go/types"
	"slices"
)

// This file finds changes that a room makes to a copy, and so loses. A host itself refuses a field that would not be saved.

// checkCopies reports the changes that a handler's method makes to a copy of its receiver.
func (g *game) checkCopies(h *handler, body *ast.BlockStmt) {
	decl, _ := g.parent[body].(*ast.FuncDecl)
	if decl == nil || decl.Recv == nil || decl.Type.Results != nil && named(g.info.TypeOf(decl.Type.Results.List[0].Type)) == h.Named {
		return
	}
	for w := range g.writes(body) {
		if root, fields, indirect := g.path(w.to); len(fields) > 0 && !indirect && within(decl.Recv, asObject(root)) && root.Type() == h.Named {
			g.report(w.to.Pos(), "%s changes a copy of the handler: give it the receiver *%s", decl.Name.Name, h.Obj().Name())
			return
		}
	}
}

// checkRangeCopies reports a loop that changes its copy of an element, and then does not use that copy.
func (g *game) checkRangeCopies(body *ast.BlockStmt) {
	for loop := range nodes[*ast.RangeStmt](body) {
		element, _ := loop.Value.(*ast.Ident)
		if element == nil || g.info.Defs[element] == nil {
			continue
		}
		uses := g.uses[g.info.Defs[element]]
		for w := range g.writes(loop.Body) {
			root, fields, indirect := g.path(w.to)
			if asObject(root) != g.info.Defs[element] || len(fields) == 0 || indirect {
				continue
			}
			inner, _ := enclosing[*ast.ForStmt](g, w.to)
			ranged, _ := enclosing[*ast.RangeStmt](g, w.to)
			repeats := ranged != loop || inner != nil && inner.Pos() > loop.Pos()
			if !repeats && !slices.ContainsFunc(uses, func(id *ast.Ident) bool { return id.Pos() >= g.parent[w.to].End() }) {
				g.report(w.to.Pos(), "%s is a copy of the element, so this change is lost: change the element by its index or key, or keep pointers", element.Name)
			}
		}
	}
}

func asObject(v *types.Var) types.Object {
	if v == nil {
		return nil
	}
	return v
}
