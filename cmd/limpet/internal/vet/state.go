package vet

import (
	"cmp"
	"go/ast"
	"go/token"
	"go/types"
	"reflect"
	"slices"
	"strings"
)

// This file finds data that a room changes, but does not save.

func (g *game) checkState(h *handler) {
	for _, body := range h.code {
		g.checkCopies(h, body)
	}
	if !g.durable(h) {
		return
	}
	if !g.has(h, "State") {
		if f := dataField(h.Named); f != nil {
			g.report(h.Obj().Pos(), "%s has no State method, so its rooms lose %s when they are unloaded, moved or restarted: "+
				"add State() any, tag the field cbor:\"-\" if it may be lost, or set the kind's Durability to rooms.None()", h.Obj().Name(), f.Name())
		}
		return
	}
	body := g.callback(h, "State")
	if body == nil {
		return
	}
	for e := range results(body) {
		state, operand := g.info.TypeOf(e), e
		if address, is := e.(*ast.UnaryExpr); is && address.Op == token.AND {
			operand = address.X
		}
		root, saved, indirect := g.path(operand)
		_, literal := operand.(*ast.CompositeLit)
		switch {
		case literal, root != nil && operand != e && !indirect && within(g.parent[body], root):
			g.report(e.Pos(), "State returns a pointer to a copy, so nothing is restored: give it a pointer receiver, and return the address of a field")
		case root != nil && state != nil:
			g.checkUnsaved(h, state, saved)
		}
	}
}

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

// dataField returns a field of a handler that could hold a game's data, or nil. A host applies the same rule.
func dataField(t types.Type) *types.Var {
	s, _ := t.Underlying().(*types.Struct)
	for i := 0; s != nil && i < s.NumFields(); i++ {
		f := s.Field(i)
		_, isValue := f.Type().Underlying().(*types.Struct)
		switch {
		case mayBeLost(s, i) || isCode(f.Type()):
		case f.Embedded() && !isValue && isStruct(f.Type()): // a pointer, which may form a cycle: left to the host
		case !f.Embedded() || !isValue:
			return f
		case dataField(f.Type()) != nil:
			return dataField(f.Type())
		}
	}
	return nil
}

// mayBeLost reports whether field i of a struct is tagged "-", or holds none of a game's data.
func mayBeLost(s *types.Struct, i int) bool {
	f, tag := s.Field(i), reflect.StructTag(s.Tag(i))
	isLock := f.Type().String() == "sync.Mutex" || f.Type().String() == "sync.RWMutex"
	isProtobufInternal := !f.Exported() && strings.HasPrefix(s.Field(0).Type().String(), "google.golang.org/protobuf/")
	return cmp.Or(tag.Get("cbor"), tag.Get("json")) == "-" || f.Name() == "_" || !hasData(f.Type()) || isLock || isProtobufInternal
}

// isStruct reports whether t is a struct, or a pointer to one.
func isStruct(t types.Type) bool {
	if p, is := t.(*types.Pointer); is {
		t = p.Elem()
	}
	_, is := t.Underlying().(*types.Struct)
	return is
}

// isCode reports whether t is a function or a channel.
func isCode(t types.Type) bool {
	switch t.Underlying().(type) {
	case *types.Signature, *types.Chan:
		return true
	}
	return false
}

// fieldsOf lists the fields of a struct, with those of embedded structs in their place.
func fieldsOf(t types.Type) (all []*types.Var) {
	s, _ := t.Underlying().(*types.Struct)
	for i := 0; s != nil && i < s.NumFields(); i++ {
		if f := s.Field(i); f.Embedded() && len(fieldsOf(f.Type())) > 0 {
			all = append(all, fieldsOf(f.Type())...)
		} else {
			all = append(all, f)
		}
	}
	return all
}

// checkUnsaved reports the fields that a handler changes, but that are outside of its state, or left out of it. saved
// leads from the handler to the state.
func (g *game) checkUnsaved(h *handler, state types.Type, saved []*types.Var) {
	for _, f := range fieldsOf(h.Named) {
		switch {
		case len(saved) == 0 || slices.Contains(saved, f) || slices.Contains(fieldsOf(saved[0].Type()), f):
		case isRooms(f.Type(), "Member") && g.keepsMember(h, f):
			g.report(f.Pos(), "%s outlives the call in which a Member is valid: keep a rooms.MemberID in the state", f.Name())
		case g.lostWrite(h, f, true):
			g.report(f.Pos(), "%s is not part of the state, so it is lost when the room is unloaded, moved or restarted: "+
				"move it there, or rebuild it in Start", f.Name())
		}
	}
	seen := map[types.Type]bool{}
	var visit func(t types.Type)
	visit = func(t types.Type) {
		if n := named(t); seen[t] || n != nil && (!g.own[n.Obj().Pkg()] && n.TypeArgs().Len() == 0 || encodesItself(n)) {
			return
		}
		seen[t] = true
		if container, is := t.Underlying().(interface{ Elem() types.Type }); is {
			visit(container.Elem())
		}
		s, _ := t.Underlying().(*types.Struct)
		names := map[string]bool{}
		for i := 0; s != nil && i < s.NumFields(); i++ {
			f, tag := s.Field(i), reflect.StructTag(s.Tag(i))
			if name, _, _ := strings.Cut(cmp.Or(tag.Get("cbor"), tag.Get("json")), ","); name != "" && name != "-" && f.Exported() {
				if names[name] {
					g.report(f.Pos(), "another field is saved as %q too, so data is lost: give each a tag of its own", name)
				}
				names[name] = true
			}
			switch {
			case tag.Get("cbor") == "-":
			case !f.Exported() && (!f.Embedded() || !isStruct(f.Type())) && !mayBeLost(s, i):
				g.report(f.Pos(), "%s is not saved, because it is unexported: export it and hide it with share:\"-\", "+
					"or tag it cbor:\"-\" if it may be lost", f.Name())
			case isCode(f.Type()) && !mayBeLost(s, i):
				g.report(f.Pos(), "%s cannot be saved, because it is a function or a channel: tag it cbor:\"-\", and set it in Start", f.Name())
			case (f.Exported() || f.Embedded()) && (tag.Get("json") != "-" || tag.Get("cbor") != ""):
				if holdsMember(f.Type(), 0) {
					g.report(f.Pos(), "%s cannot be saved, because a Member or Room is valid only during a call: keep a rooms.MemberID", f.Name())
				}
				visit(f.Type())
			case tag.Get("json") == "-" && g.lostWrite(h, f.Origin(), false):
				g.report(f.Pos(), "%s is not saved, because it is tagged json:\"-\": hide it with share:\"-\" instead, "+
					"or tag it cbor:\"-\" if it may be lost", f.Name())
			}
		}
	}
	visit(state)
}

// keepsMember reports whether a handler tests a field before it sets it, and so relies on the value from an earlier call.
func (g *game) keepsMember(h *handler, field *types.Var) bool {
	for _, body := range h.code {
		for w := range g.writes(body) {
			test, conditional := enclosing[*ast.IfStmt](g, w.to)
			if conditional && g.object(w.to) == field && w.value != nil && !g.info.Types[w.value].IsNil() &&
				g.mentions(test.Cond, func(o types.Object) bool { return o == field }) {
				return true
			}
		}
	}
	return false
}

// holdsMember reports whether t is a member or a room, or a collection of them.
func holdsMember(t types.Type, depth int) bool {
	if m, is := t.Underlying().(*types.Map); is && isRooms(m.Key(), "Member") {
		return true
	}
	if container, is := t.Underlying().(interface{ Elem() types.Type }); is {
		return depth < 4 && holdsMember(container.Elem(), depth+1)
	}
	return isRooms(t, "Member") || isRooms(t, "Room") || isRooms(t, "Audience")
}

func encodesItself(t types.Type) bool {
	return slices.ContainsFunc([]string{"MarshalBinary", "MarshalCBOR"}, func(name string) bool {
		m, _, _ := types.LookupFieldOrMethod(t, true, nil, name)
		return m != nil
	})
}

// lostWrite reports whether a handler keeps something in a field from one call to the next, and does not rebuild that
// in Start. If accumulated is set, a value that is only replaced, such as a flag, does not count.
func (g *game) lostWrite(h *handler, field *types.Var, accumulated bool) (lost bool) {
	is := func(o types.Object) bool { return o == field }
	if slices.ContainsFunc(g.reach(g.callback(h, "Start")), func(b *ast.BlockStmt) bool { return g.rebuilds(b, field) }) {
		return false
	}
	views := g.reach(g.callback(h, "Shared"))
	for _, body := range h.code {
		for n := range nodes[ast.Expr](body) { // scratch space is emptied before each use
			slice, _ := n.(*ast.SliceExpr)
			emptied := slice != nil && slice.High != nil && types.ExprString(slice.High) == "0" || g.called(n) == "clear"
			if emptied && g.mentions(n, is) {
				return false
			}
		}
		for w := range g.writes(body) {
			if _, fields, _ := g.path(w.to); !slices.Contains(fields, field) {
				continue
			}
			if slices.Contains(views, body) {
				return false
			}
			lost = lost || (w.accumulates || !accumulated) && !g.fillsCache(w, is)
		}
		for kv := range nodes[*ast.KeyValueExpr](body) {
			lost = lost || !accumulated && g.object(kv.Key) == types.Object(field) && named(g.info.TypeOf(g.parent[kv].(ast.Expr))) != h.Named
		}
	}
	return lost
}

// rebuilds reports whether code sets a field or its elements, or calls one of its methods.
func (g *game) rebuilds(body *ast.BlockStmt, field *types.Var) bool {
	for w := range g.writes(body) {
		if _, fields, _ := g.path(w.to); len(fields) > 0 && fields[len(fields)-1] == field {
			return true
		}
	}
	for call := range nodes[*ast.CallExpr](body) {
		if method, is := call.Fun.(*ast.SelectorExpr); is && g.object(method.X) == types.Object(field) {
			return true
		}
	}
	return false
}

// fillsCache reports whether w happens only if its field is nil.
func (g *game) fillsCache(w write, isField func(types.Object) bool) bool {
	s, ok := enclosing[*ast.IfStmt](g, w.to)
	if !ok {
		return false
	}
	test, _ := s.Cond.(*ast.BinaryExpr)
	return test != nil && test.Op == token.EQL && g.info.Types[test.Y].IsNil() && isField(g.object(test.X)) && same(test.X, w.to)
}
