package vet

import (
	"fmt"
	"go/ast"
	"go/types"
	"slices"
	"strings"
)

// This file finds the functions that are meant to handle events, but are never called.

// synonyms maps the names that other servers use, and other likely guesses, to Limpet's. They are in lower case, and
// lack a prefix such as "on".
var synonyms = map[string]string{
	"join": joinRoute, "joined": joinRoute, "enter": joinRoute, "matchjoin": joinRoute, "left": "Leave", "exit": "Leave", "matchleave": "Leave",
	"update": "Tick", "loop": "Tick", "matchloop": "Tick", "create": "Start", "init": "Start", "started": "Start",
	"dispose": "Stop", "close": "Stop", "stopped": "Stop", "disconnect": "Dropped", "disconnected": "Dropped", "drop": "Dropped",
	"reconnect": "Back", "reconnected": "Back", "alarm": "Timer", "timeout": "Timer", "timed": "Timer",
	"transferred": "TransferDone", "view": "Shared", "share": "Shared", "sharedstate": "Shared", "migrate": "Upgrade",
}

// joinRoute is the value in synonyms for the one event that is no callback. Its function looks like that of an input.
const joinRoute = "OnJoin"

func (g *game) checkCallbacks() {
	for o, decl := range g.funcs {
		f, _ := o.(*types.Func)
		if f == nil || g.isUsed(f) {
			continue
		}
		var owners []*handler
		params := typesOf(f.Signature().Params())
		for _, h := range g.handlers {
			if m, _, _ := types.LookupFieldOrMethod(types.NewPointer(h.Named), false, f.Pkg(), f.Name()); m == f {
				owners = append(owners, h)
			}
		}
		if decl.Recv == nil && len(params) > 1 && slices.ContainsFunc(g.handlers, func(h *handler) bool { return named(params[0]) == h.Named }) {
			if role := routeFor(params[1:], typesOf(f.Signature().Results())); role != "" {
				g.report(decl.Name.Pos(), "%s is never called: add rooms.%s(%s) to the kind's Routes", f.Name(), role, f.Name())
			}
		}
		if len(owners) > 0 && !slices.ContainsFunc(owners, func(h *handler) bool { return g.has(h, f.Name()) }) {
			if why := g.whyUncalled(owners[0], f, decl); why != "" {
				g.report(decl.Name.Pos(), "%s is never called%s", f.Name(), why)
			}
		}
	}
}

// isUsed reports whether the game refers to a function, directly or through one of its own interfaces.
func (g *game) isUsed(f *types.Func) bool {
	for o := range g.uses {
		m, is := o.(*types.Func)
		if m == f {
			return true
		}
		if is && m.Name() == f.Name() && g.own[m.Pkg()] && m.Signature().Recv() != nil && types.IsInterface(m.Signature().Recv().Type()) {
			return true
		}
	}
	return false
}

// whyUncalled returns the end of the finding for an unused method, or "" if it does not look like a callback.
func (g *game) whyUncalled(h *handler, f *types.Func, decl *ast.FuncDecl) string {
	params, results := typesOf(f.Signature().Params()), typesOf(f.Signature().Results())
	takesRoom := len(params) > 0 && isRooms(params[0], "Room")
	meant := g.meant(f.Name())
	lacksMeant := g.callbacks[meant] != nil && g.callback(h, meant) == nil
	meantTakesNoRoom := slices.Contains([]string{"State", "Shared", "Eye", "Upgrade"}, meant)
	switch role := routeFor(params, results); {
	case role != "":
		if meant == joinRoute && role == "OnInput" {
			role = joinRoute
		}
		return fmt.Sprintf(": add rooms.%s((*%s).%s) to the kind's Routes", role, h.Obj().Name(), f.Name())
	case meant == joinRoute && takesRoom:
		return ": a route of rooms.OnJoin handles joins"
	case lacksMeant && (takesRoom || meantTakesNoRoom):
		return ": rooms call " + g.signatures(meant)
	case takesRoom && f.Exported():
		for name := range g.callbacks { // parameters that only one callback has
			lessLikely := slices.Contains([]string{"Back", "Sync", "Recovered"}, name)
			if want := g.signature(name); len(params) > 1 && types.Identical(want.Params(), f.Signature().Params()) && !lessLikely {
				return ": if it handles an event, name it as in " + g.signatures(name)
			}
		}
		return ": it is neither a callback of package rooms nor in Routes"
	}
	return ""
}

// meant returns the callback whose name resembles name, or "".
func (g *game) meant(name string) string {
	name = strings.ToLower(name)
	for _, prefix := range []string{"", "on", "handle", "get"} {
		rest, _ := strings.CutPrefix(name, prefix)
		rest = strings.TrimPrefix(strings.TrimPrefix(rest, "player"), "member")
		for callback := range g.callbacks {
			if strings.EqualFold(callback, rest) {
				return callback
			}
		}
		if synonyms[rest] != "" {
			return synonyms[rest]
		}
	}
	return ""
}

func (g *game) signature(callback string) *types.Signature {
	m, _, _ := types.LookupFieldOrMethod(g.callbacks[callback], false, nil, callback)
	return m.(*types.Func).Signature()
}

// signatures describes a callback, with those that must accompany it.
func (g *game) signatures(callback string) string {
	names := []string{callback}
	if callback == "Dropped" || callback == "Back" {
		names = []string{"Dropped", "Back"}
	}
	for i, name := range names {
		names[i] += strings.TrimPrefix(short(g.signature(name)), "func")
	}
	return strings.Join(names, " together with ")
}

func typesOf(t *types.Tuple) (all []types.Type) {
	for v := range t.Variables() {
		all = append(all, v.Type())
	}
	return all
}

// routeFor returns the function of package rooms that takes a method with these types, or "".
func routeFor(params, results []types.Type) string {
	shape := ""
	for _, t := range append(append(slices.Clone(params), nil), results...) {
		switch {
		case t == nil:
			shape += ">"
		case isRooms(t, "Room"):
			shape += "R"
		case isRooms(t, "Member"):
			shape += "M"
		case types.Identical(t, types.Universe.Lookup("error").Type()):
			shape += "E"
		case len(shape) == 1 && types.Identical(t, types.Typ[types.String]):
			shape += "S"
		default:
			shape += "_"
		}
	}
	return map[string]string{
		"RM_>E": "OnInput", "RM_>_E": "OnRequest", "RS_>_E": "OnMessage", "RS__E>": "OnReply", "R_>_E": "OnCommand", "R_>E": "OnConfigure",
		"RM__>E": "OnAdmit", "RS_E>": "OnFailure",
	}[shape]
}
