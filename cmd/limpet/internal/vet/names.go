package vet

import (
	"go/ast"
	"go/constant"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/internal/node/flags"
)

// This file checks the names of kinds, tasks and timers, which are strings to the compiler.

// text returns the value of a constant string, or "".
func (g *game) text(e ast.Expr) string {
	if v := g.info.Types[e].Value; v != nil && v.Kind() == constant.String {
		return constant.StringVal(v)
	}
	return ""
}

// checkTargets reports a misspelt kind. A name that resembles none of the game's may belong to another program.
func (g *game) checkTargets() {
	var known []string
	targets := map[ast.Expr]string{}
	for e := range everywhere[ast.Expr](g) {
		switch e := e.(type) {
		case *ast.KeyValueExpr:
			key, _ := e.Key.(*ast.Ident)
			switch of := g.info.TypeOf(g.parent[e].(ast.Expr)); {
			case key == nil:
			case isRooms(of, "To") && key.Name == "Kind", key.Name == "Match" && fromPackage(g.object(key), "matchmaking"):
				targets[e.Value] = g.text(e.Value)
			case key.Name == "Name" && (fromPackage(g.object(key), "matchmaking") || fromPackage(g.object(key), "leaderboard")):
				known = append(known, g.text(e.Value))
			}
		case *ast.CallExpr:
			switch name := g.called(e); {
			case name == "rooms.UserRoom" && len(e.Args) == 2:
				targets[e.Args[0]] = g.text(e.Args[0])
			case isSend(name) && len(e.Args) == 3, (name == "host.Lookup" || name == "host.Call") && len(e.Args) == 4:
				id := e.Args[1]
				for sum, is := id.(*ast.BinaryExpr); is && g.text(id) == ""; sum, is = id.(*ast.BinaryExpr) {
					id = sum.X
				}
				if kind, _, found := strings.Cut(g.text(id), "/"); found {
					targets[id] = kind
				}
			case isRooms(g.info.TypeOf(e), "Kind"): // a function that makes a kind may take its name
				for _, arg := range e.Args {
					known = append(known, g.text(arg))
				}
			}
		}
	}
	for _, k := range g.kinds {
		for _, name := range k.fields["Name"] {
			if _, parameter := name.(*ast.Ident); g.text(name) == "" && !parameter { // it is computed
				return
			}
			known = append(known, g.text(name))
		}
	}
	known = slices.DeleteFunc(known, func(name string) bool { return name == "" || name != strings.ToLower(name) })
	for at, kind := range targets {
		if meant := flags.Suggest(kind, known); meant != "" && !slices.Contains(known, kind) {
			g.report(at.Pos(), "the game has no kind %q: did you mean %q?", kind, meant)
		}
	}
}

// checkTasks reports a task that the kinds of a room do not have.
func (g *game) checkTasks() {
	for field := range everywhere[*ast.SelectorExpr](g) {
		if _, indexed := g.parent[field].(*ast.IndexExpr); indexed && field.Sel.Name == "Tasks" && fromPackage(g.object(field), "rooms") {
			return // some are added later
		}
	}
	for call := range everywhere[*ast.CallExpr](g) {
		if g.called(call) != "rooms.RunTask" || len(call.Args) != 3 || g.text(call.Args[1]) == "" {
			continue
		}
		name := g.text(call.Args[1])
		var kinds []*kind
		for _, h := range g.running(call) {
			kinds = append(kinds, g.mayApply(h)...)
		}
		if len(kinds) > 0 && !slices.ContainsFunc(kinds, func(k *kind) bool { return g.mayHaveKey(k.fields["Tasks"], name) }) {
			g.report(call.Args[1].Pos(), "the kind has no task %q: use a key of its Tasks", name)
		}
	}
}

// mayHaveKey reports whether one of the maps may have a key.
func (g *game) mayHaveKey(maps []ast.Expr, key string) bool {
	return slices.ContainsFunc(maps, func(e ast.Expr) bool {
		m, literal := e.(*ast.CompositeLit)
		return !literal || slices.ContainsFunc(m.Elts, func(e ast.Expr) bool {
			kv, is := e.(*ast.KeyValueExpr)
			return !is || g.text(kv.Key) == "" || g.text(kv.Key) == key
		})
	})
}

// checkTimerNames reports a name that Timer expects, if the handler sets a similar one instead.
func (g *game) checkTimerNames(h *handler) {
	body := g.callback(h, "Timer")
	if body == nil {
		return
	}
	var set []string
	for _, code := range h.code {
		for call := range nodes[*ast.CallExpr](code) {
			if name := g.called(call); (name == "rooms.Room.SetTimer" || name == "rooms.SetAlarm") && len(call.Args) >= 2 {
				set = append(set, g.text(call.Args[len(call.Args)-2]))
			}
		}
	}
	if slices.Contains(set, "") { // a name is computed
		return
	}
	isName := func(e ast.Expr) bool {
		_, plain := e.(*ast.Ident)
		return plain && within(g.parent[body].(*ast.FuncDecl).Type.Params, g.object(e))
	}
	var expected []ast.Expr
	for n := range ast.Preorder(body) {
		if test, is := n.(*ast.BinaryExpr); is && isName(test.X) {
			expected = append(expected, test.Y)
		} else if choice, is := n.(*ast.SwitchStmt); is && isName(choice.Tag) {
			for _, c := range choice.Body.List {
				expected = append(expected, c.(*ast.CaseClause).List...)
			}
		}
	}
	unhandled := slices.DeleteFunc(slices.Clone(set), func(name string) bool {
		return slices.ContainsFunc(expected, func(e ast.Expr) bool { return g.text(e) == name })
	})
	for _, e := range expected {
		if meant := flags.Suggest(g.text(e), unhandled); meant != "" && !slices.Contains(set, g.text(e)) {
			g.report(e.Pos(), "no timer is named %q: did you mean %q?", g.text(e), meant)
		}
	}
}
