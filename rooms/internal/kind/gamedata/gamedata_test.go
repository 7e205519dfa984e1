package gamedata

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"maps"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

type unreadPaths []string

func (p unreadPaths) DecodeInto(any) ([]string, error) { return p, nil }

func TestLossIsAnError(t *testing.T) {
	data := unreadPaths{".Gems", ".Bag.Pearls", ".Bags", ".Gems"}
	if err := Decode(data, nil, "State", []string{"State.Bag"}); fmt.Sprint(err) != "no place for State.Gems, State.Bags" {
		t.Errorf("got %v", err)
	}
	if err := Decode(data, nil, "State", []string{"State"}); err != nil {
		t.Errorf("all of it is obsolete, but got %v", err)
	}
}

// allowed has the functions that may decode into a game's types or pass data to a route, and why each drops nothing.
var allowed = map[string]string{
	"gamedata.Decode": "the one function",
	"route.unmarshal": "a part of a Source",
	"game.DecodeInto": "a Source",
	"game.readValue":  "a part of a Source",
	"game.NewDraft":   "an import fails on an unknown field",
	"route.ReadAhead": "it fails on an unknown field",

	"call.routeInput":   "screened by Caller.CheckFields",
	"call.routeRequest": "screened by Caller.CheckFields",
	"call.Command":      "screened by Caller.CheckFields",
	"call.Create":       "screened by Caller.CheckFields",
	"call.routeJoin":    "screened by Caller.CheckFields, ScreenMessage or travel.Part.CheckLead",
	"call.Spectate":     "it only checks the data, and keeps nothing",
	"call.Configure":    "screened by Host.checkSettings",
	"call.routeMessage": "screened by ScreenMessage, or roomLookups.deliver",
	"call.Reply":        "screened by retry.Part.CheckReply",
	"admit.LookUp":      "screened by roomLookups.checkReply",
	"host.call":         "an exception in live-changes.md",

	"accounts.decode":    "no data of a game",
	"builds.sync":        "no data of a game",
	"hostcall.Unmarshal": "no data of a game",
	"deploycheck.call":   "no data of a game",
}

var decoders = regexp.MustCompile(`\.DecodeInto$|^route\.Screened$|(?i:form).*\.(Read|Restore|Import)$`)

// goesAround reports whether a node of a function may hand data to a game without Decode and its trial.
func goesAround(pkg string, fn *ast.FuncDecl, n ast.Node) bool {
	if literal, ok := n.(*ast.CompositeLit); ok {
		return literal.Type != nil && types.ExprString(literal.Type) == "route.Event"
	}
	call, ok := n.(*ast.CallExpr)
	if !ok {
		return false
	}
	switch name := types.ExprString(call.Fun); {
	case strings.HasPrefix(name, "route.Decode"):
		return pkg != "rooms" // whose routes get their data in an Event
	case strings.HasSuffix(name, ".Unmarshal"), strings.Contains(name, "NewDecoder("):
		// The runtime knows a game's types only as type parameters and interfaces.
		_, ownVariable := call.Args[len(call.Args)-1].(*ast.UnaryExpr)
		return fn.Type.TypeParams != nil || !ownVariable
	default:
		return decoders.MatchString(name)
	}
}

func TestNoChannelGoesAround(t *testing.T) {
	unused := maps.Clone(allowed)
	err := filepath.WalkDir("../../..", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.Name() == "roomtest", entry.Name() == "codec", entry.Name() == "testdata":
			return fs.SkipDir
		case !strings.HasSuffix(path, ".go"), strings.HasSuffix(path, "_test.go"):
			return nil
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for _, decl := range file.Decls {
			fn, ok := decl.(*ast.FuncDecl)
			if !ok {
				continue
			}
			name := file.Name.Name + "." + fn.Name.Name
			for n := range ast.Preorder(fn) {
				if !goesAround(file.Name.Name, fn, n) {
					continue
				}
				delete(unused, name)
				if allowed[name] == "" {
					t.Errorf("%s: %s must use Decode, or screen its data and get a channel in TestScriptedChanges", path, name)
				}
			}
		}
		return nil
	})
	if err != nil || len(unused) > 0 {
		t.Errorf("error %v; no longer needed: %v", err, unused)
	}
}
