package vet

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/types"
	"reflect"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/internal/base/state/gotype"
)

// This file checks that both ends of a message agree.

func (g *game) checkMessages() {
	for call := range everywhere[*ast.CallExpr](g) {
		name := g.called(call)
		if field, is := g.object(call.Fun).(*types.Var); is && field.Name() == "Lookup" && field.Pkg() == g.rooms {
			name = "host.Lookup" // it has the same parameters
		}
		switch {
		case isSend(name) && len(call.Args) == 3:
			g.checkHandled(call.Args[2], nil, "OnMessage")
			if name == "rooms.Forward" {
				g.checkForwarded(call)
			}
		case name == "host.Lookup" && len(call.Args) == 4:
			g.checkHandled(call.Args[2], call.Args[3], "OnMessage")
		case name == "host.Call" && len(call.Args) == 4:
			g.checkHandled(call.Args[2], call.Args[3], "OnCommand")
		case name == "rooms.Tell" && len(call.Args) == 3:
			g.checkTold(call)
		}
	}
	for _, r := range g.routes {
		if why := g.misfit("OnMessage", r.in, r.out); r.role == "OnReply" && why != "" {
			g.report(r.at.Pos(), "%s: make the types agree", why)
		}
	}
}

// isSend reports whether the function with a qualified name sends a message, with the parameters of rooms.Send.
func isSend(name string) bool {
	return name == "rooms.Send" || name == "rooms.Notify" || name == "rooms.Forward"
}

// checkForwarded checks that the reply to a call of rooms.Forward fits its result.
func (g *game) checkForwarded(call *ast.CallExpr) {
	results, is := g.info.TypeOf(call).(*types.Tuple)
	if !is {
		return
	}
	if why := g.misfit("OnMessage", g.info.TypeOf(call.Args[2]), results.At(0).Type()); why != "" {
		g.report(call.Pos(), "%s: make the types agree", why)
	}
}

// ownStruct returns the type of e if that is a struct of the game, and otherwise nil.
func (g *game) ownStruct(e ast.Expr) *types.Named {
	if t := named(g.info.TypeOf(e)); t != nil && g.own[t.Obj().Pkg()] {
		if _, is := t.Underlying().(*types.Struct); is {
			return t
		}
	}
	return nil
}

// sameName reports whether a route for one type receives values of the other.
func sameName(a, b types.Type) bool {
	return named(a) != nil && named(b) != nil && named(a).Obj().Name() == named(b).Obj().Name()
}

// checkHandled checks that some room handles msg, and that reply, which may be nil, can receive the result.
func (g *game) checkHandled(msg, reply ast.Expr, role string) {
	t := g.ownStruct(msg)
	if t == nil || len(g.handlers) == 0 {
		return
	}
	if !slices.ContainsFunc(g.routes, func(r route) bool { return r.role == role && (sameName(r.in, t) || named(r.in) == nil) }) {
		g.report(msg.Pos(), "no kind handles %s: add a route of rooms.%s to the target's Routes", t.Obj().Name(), role)
	}
	if reply == nil {
		return
	}
	if p, is := g.underlying(reply).(*types.Pointer); is {
		if why := g.misfit(role, t, p.Elem()); why != "" {
			g.report(reply.Pos(), "%s: make the types agree", why)
		}
	}
}

// misfit describes why want can receive the result of no route for in. It returns "" if it can, or if there is no route.
func (g *game) misfit(role string, in, want types.Type) (why string) {
	for _, r := range g.routes {
		if r.role != role || !sameName(r.in, in) {
			continue
		}
		problem := fits(r.out, want, 0)
		if problem == "" {
			return ""
		}
		why = fmt.Sprintf("the reply to %s is %s, and does not fit %s%s", named(in).Obj().Name(), short(r.out), short(want), strings.TrimSpace(problem))
	}
	return why
}

// fits returns "" if the JSON of sent decodes into want without gaps. Otherwise it returns a space or a detail.
func fits(sent, want types.Type, depth int) string {
	for _, t := range []*types.Type{&sent, &want} {
		if p, is := (*t).Underlying().(*types.Pointer); is {
			*t = p.Elem()
		}
	}
	a, b := jsonForm(sent), jsonForm(want)
	switch {
	case depth > 8 || a == "" || b == "" || a == "struct" && b == "map" || a == "map" && b == "struct" || a == "integer" && b == "float":
	case a != b:
		return " "
	case a == "list" || a == "map":
		type container interface{ Elem() types.Type }
		return fits(sent.Underlying().(container).Elem(), want.Underlying().(container).Elem(), depth+1)
	case a == "struct":
		has, wanted := jsonFields(sent), jsonFields(want)
		for _, f := range wanted {
			i := slices.IndexFunc(has, func(h jsonField) bool { return strings.EqualFold(h.name, f.name) })
			if i < 0 || fits(has[i].of, f.of, depth+1) != "" {
				return "." + f.name
			}
		}
	}
	return ""
}

// jsonForm names the JSON values of a type, or returns "" if they are unknown.
func jsonForm(t types.Type) string {
	hasMethod := func(name string) bool {
		m, _, _ := types.LookupFieldOrMethod(t, true, nil, name)
		return m != nil
	}
	if isBytes(t) || slices.ContainsFunc(gotype.MethodNames(), hasMethod) {
		return ""
	}
	switch u := t.Underlying().(type) {
	case *types.Basic:
		return map[types.BasicInfo]string{types.IsBoolean: "boolean", types.IsInteger: "integer", types.IsFloat: "float", types.IsString: "string"}[u.Info()&^types.IsUnsigned]
	case *types.Slice, *types.Array:
		return "list"
	case *types.Map:
		return "map"
	case *types.Struct:
		return "struct"
	}
	return ""
}

type jsonField struct {
	name string
	of   types.Type
}

func jsonFields(t types.Type) (all []jsonField) {
	s, _ := t.Underlying().(*types.Struct)
	for i := 0; s != nil && i < s.NumFields(); i++ {
		f := s.Field(i)
		tag := gotype.JSONTagOf(reflect.StructField{Tag: reflect.StructTag(s.Tag(i))})
		embeds := (f.Embedded() || tag.Embed) && tag.Name == "" && !tag.Skip
		if inner := named(f.Type()); embeds && inner != nil && inner != t && jsonForm(inner) == "struct" {
			all = append(all, jsonFields(inner)...)
		} else if f.Exported() && !tag.Skip {
			all = append(all, jsonField{cmp.Or(tag.Name, f.Name()), f.Type()})
		}
	}
	return all
}

// checkTold checks that the kinds whose rooms make a call of rooms.Tell list its type.
func (g *game) checkTold(call *ast.CallExpr) {
	t := g.ownStruct(call.Args[2])
	for _, h := range g.running(call) {
		kinds := g.mayApply(h)
		if t != nil && len(kinds) > 0 && !slices.ContainsFunc(kinds, func(k *kind) bool { return g.mayList(k.fields["Tells"], t) }) {
			g.report(call.Args[2].Pos(), "clients get no type for this message: add %s{} to the kind's Tells", short(t))
		}
	}
}

// mayList reports whether one of the lists may have a value of type t.
func (g *game) mayList(lists []ast.Expr, t *types.Named) bool {
	return slices.ContainsFunc(lists, func(e ast.Expr) bool {
		list, literal := e.(*ast.CompositeLit)
		return !literal || slices.ContainsFunc(list.Elts, func(e ast.Expr) bool { return g.ownStruct(e) == t })
	})
}
