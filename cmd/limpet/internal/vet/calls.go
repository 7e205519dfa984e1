package vet

import (
	"go/ast"
	"go/constant"
	"go/types"
	"regexp"
	"slices"
	"strings"
	"time"
)

// This file finds the calls and statements that do not belong in a room.

const (
	useNow    = "reads the system clock, which tests cannot control, and which runs on in an outage: use r.Now()"
	useTimer  = "waits on the system clock, and does not survive a restart: use r.SetTimer"
	useRand   = "draws numbers that tests cannot repeat: use r.Rand()"
	useTask   = "blocks the room, and its effect may be repeated after a crash: use rooms.RunTask, or rooms.OnAdmit before a join"
	useNamed  = "depends on the host's time zone: use time.LoadLocation outside of the room, and Time.In"
	noProcess = "ends the host with all of its rooms: return an error, or call r.Close"
)

// forbidden returns what is wrong with a function in a room, or "".
func forbidden(name string) string {
	switch pkg, function, _ := strings.Cut(name, "."); {
	case name == "time.Now", name == "time.Since", name == "time.Until":
		return useNow
	case pkg == "time" && slices.Contains([]string{"Sleep", "After", "AfterFunc", "Tick", "NewTimer", "NewTicker"}, function):
		return useTimer
	case name == "time.Time.Local":
		return useNamed
	case (pkg == "math/rand" || pkg == "math/rand/v2") && !strings.Contains(function, ".") && !strings.HasPrefix(function, "New"):
		return useRand
	case name == "os.Exit", pkg == "log" && strings.HasPrefix(function, "Fatal"):
		return noProcess
	case pkg == "net/http" && slices.Contains([]string{"Get", "Post", "PostForm", "Head", "Do"}, strings.TrimPrefix(function, "Client.")),
		pkg == "net" && strings.HasPrefix(function, "Dial"), name == "os/exec.Command", name == "os.WriteFile", name == "os.Create",
		pkg == "database/sql" && (strings.Contains(function, ".Query") || strings.Contains(function, ".Exec")):
		return useTask
	}
	return ""
}

func (g *game) checkCalls(h *handler) {
	for _, body := range h.code {
		for n := range ast.Preorder(body) {
			switch n := n.(type) {
			case *ast.GoStmt:
				g.report(n.Pos(), "a goroutine in a room races with its handler, and is lost when the room moves: use rooms.RunTask or r.SetTimer")
			case *ast.Ident:
				name := qualified(g.object(n))
				if why := forbidden(name); why != "" {
					g.report(n.Pos(), "%s.%s %s", g.object(n).Pkg().Name(), name[strings.Index(name, ".")+1:], why)
				}
			case *ast.CallExpr:
				g.checkCall(h, n)
			}
		}
		g.checkGlobals(body)
		g.checkRangeCopies(body)
	}
	for name := range g.callbacks {
		g.checkRetained(g.callback(h, name))
	}
	for _, r := range h.routes {
		g.checkRetained(g.body(r.at.Args[len(r.at.Args)-1]))
	}
	g.checkTimerNames(h)
	if tick := g.callback(h, "Tick"); tick != nil {
		for _, s := range tick.List {
			if _, branches := s.(*ast.IfStmt); branches {
				break
			}
			if e, is := s.(*ast.ExprStmt); is && (g.called(e.X) == "rooms.Audience.Send" || g.called(e.X) == "rooms.Tell") && !g.ticksSlowly(h) {
				g.report(s.Pos(), "a reliable message in every tick fills the resume window, so a client that reconnects loses messages: "+
					"use Shared or Latest")
			}
		}
	}
}

// ticksSlowly reports whether a handler's rooms may tick so slowly that the resume window lasts for the default grace period.
func (g *game) ticksSlowly(h *handler) bool {
	return !g.neverSets(h, "ResumeMessages") || !slices.ContainsFunc(h.kinds, func(k *kind) bool {
		return slices.ContainsFunc(k.fields["TickRate"], func(e ast.Expr) bool { return g.integer(e) > 1024/30 })
	})
}

// integer returns the value of a constant, or 0.
func (g *game) integer(e ast.Expr) int64 {
	if v := g.info.Types[e].Value; v != nil && v.Kind() == constant.Int {
		n, _ := constant.Int64Val(v) // exact, since it has the type of its use
		return n
	}
	return 0
}

// checkUnits checks the durations in the settings of Limpet's packages.
func (g *game) checkUnits() {
	for e := range everywhere[ast.Expr](g) {
		if kv, is := e.(*ast.KeyValueExpr); is {
			if field, is := g.object(kv.Key).(*types.Var); is && field.IsField() && strings.HasPrefix(field.Pkg().Path(), roomsPath) {
				g.checkUnit(kv.Value)
			}
		} else if call, _ := e.(*ast.CallExpr); g.called(e) == "rooms.Checkpoint" && len(call.Args) == 1 {
			g.checkUnit(call.Args[0])
		}
	}
}

// checkUnit reports a constant duration that is too short to be meant.
func (g *game) checkUnit(d ast.Expr) {
	if n, t := g.integer(d), g.info.TypeOf(d); n > 1 && n < int64(time.Millisecond) && t.String() == "time.Duration" {
		g.report(d.Pos(), "%s means %d nanoseconds: multiply it by a unit, such as time.Second", types.ExprString(d), n)
	}
	if to, is := d.(*ast.CallExpr); is && g.info.Types[to.Fun].IsType() && len(to.Args) == 1 && nameOf(to.Args[0]) != nil &&
		hasUnit.MatchString(nameOf(to.Args[0]).Name) && g.info.TypeOf(d).String() == "time.Duration" && g.integer(d) == 0 {
		g.report(d.Pos(), "%s counts nanoseconds: multiply it by a unit, such as time.Second", types.ExprString(d))
	}
}

// hasUnit matches the names of numbers that are not in nanoseconds.
var hasUnit = regexp.MustCompile(`^(secs?|seconds|ms|millis|minutes)$|[a-z](Secs?|Seconds|Ms|MS|Millis|Minutes)$|^(Seconds|Minutes)$`)

// checkCall checks that a call has what it needs.
func (g *game) checkCall(h *handler, call *ast.CallExpr) {
	name := g.called(call)
	if name == "rooms.Room.SetTimer" || name == "time.Time.Add" {
		d := call.Args[len(call.Args)-1]
		if _, literal := d.(*ast.BasicLit); literal || name != "time.Time.Add" || g.integer(d) == 0 {
			g.checkUnit(d)
		}
	}
	switch name {
	case "rooms.Room.SetTimer", "rooms.SetAlarm":
		if !slices.ContainsFunc(g.running(call), func(h *handler) bool { return g.has(h, "Timer") }) {
			g.report(call.Pos(), "%s has no method %s, so this timer cannot fire", h.Obj().Name(), g.signatures("Timer"))
		}
	case "rooms.ViewTime", "rooms.RTT":
		if !slices.ContainsFunc(g.running(call), func(h *handler) bool { return !g.neverSets(h, "MaxRewind") }) {
			g.report(call.Pos(), "%s has no effect without lag compensation: set the kind's MaxRewind", name)
		}
	case "rooms.Defer":
		if _, discarded := g.parent[call].(*ast.ExprStmt); discarded || !g.mayCall(h.code, "rooms.Respond") {
			g.report(call.Pos(), "this response is never sent: keep the result of rooms.Defer, and pass it to rooms.Respond")
		}
	}
}

// running returns the handlers in whose rooms n may run.
func (g *game) running(n ast.Node) []*handler {
	return slices.DeleteFunc(slices.Clone(g.handlers), func(h *handler) bool {
		return !slices.ContainsFunc(h.code, func(b *ast.BlockStmt) bool { return b.Pos() <= n.Pos() && n.End() <= b.End() })
	})
}

// mayCall reports whether code refers to one of the functions with the given qualified names.
func (g *game) mayCall(code []*ast.BlockStmt, names ...string) bool {
	return slices.ContainsFunc(code, func(b *ast.BlockStmt) bool {
		return g.mentions(b, func(o types.Object) bool { return slices.Contains(names, qualified(o)) })
	})
}

// checkGlobals reports changes of package-level variables, unless they are synchronized.
func (g *game) checkGlobals(body *ast.BlockStmt) {
	if g.mayCall([]*ast.BlockStmt{body}, "sync.Mutex.Lock", "sync.RWMutex.Lock", "sync.Once.Do") {
		return
	}
	for w := range g.writes(body) {
		if root, _, _ := g.path(w.to); root != nil && root.Pkg() != nil && root.Parent() == root.Pkg().Scope() {
			g.report(w.to.Pos(), "all rooms of a host share %s, and run concurrently: keep it in the state, or in a room of Kind.Names", root.Name())
		}
	}
}

// checkRetained reports a callback or a route that keeps the bytes that it receives. body may be nil.
func (g *game) checkRetained(body *ast.BlockStmt) {
	decl, _ := g.parent[body].(*ast.FuncDecl)
	if body == nil || decl == nil {
		return
	}
	for w := range g.writes(body) {
		kept := []ast.Expr{w.value}
		if call, _ := w.value.(*ast.CallExpr); g.appends(w) && !call.Ellipsis.IsValid() {
			kept = call.Args[1:]
		}
		root, fields, _ := g.path(w.to)
		for _, e := range kept {
			id, _ := e.(*ast.Ident)
			if id != nil && len(fields) > 0 && within(decl.Recv, asObject(root)) && within(decl.Type.Params, g.object(id)) && isBytes(g.info.TypeOf(id)) {
				g.report(id.Pos(), "%s is valid only during the call: keep bytes.Clone(%[1]s)", id.Name)
			}
		}
	}
}
