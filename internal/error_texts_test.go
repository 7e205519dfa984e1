package internal_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// mayMatchTexts lists the packages and files that may branch on the text of an error.
var mayMatchTexts = []string{
	"test/...", "bench/...", "snapshot/storetest/...",

	// These read the errors of other programs and libraries.
	"cmd/limpet/internal/bundle/...", // esbuild
	"internal/node/flags/flags.go",   // flag
	"internal/ops/admin/route.go",    // encoding/json
	"snapshot/redisstore/...",        // Redis

	"cmd/limpet/internal/dev/childlog.go", // it compares with a list of package reason's constants
	"cmd/limpet/internal/vet/vet.go",      // the text is a comment's
}

var (
	errorText   = regexp.MustCompile(`\.(Error\(\)|Error|Text|Message)$`)
	enumValue   = regexp.MustCompile(`^(schema|effect|route|document)\.`) // such as schema.Text
	textMatcher = regexp.MustCompile(`^strings\.(Contains|HasPrefix|HasSuffix|CutPrefix|CutSuffix|Index|EqualFold)$|^slices\.Contains$|\.(MatchString|FindString\w*)$`)
	// fairOperand matches what a text may be compared with: nothing, a shared constant, or another error's text.
	fairOperand = regexp.MustCompile(`^(""|nil|reason\.\w+)$|\.(Error\(\)|Error|[tT]ext)$`)
)

// textBranches returns the places in a declaration that test the text of an error or a log line. It goes by syntax, and
// follows a text into a local variable, but not into another function.
func textBranches(decl ast.Node) (found []token.Pos) {
	locals := map[string]bool{}
	isText := func(e ast.Expr) bool {
		s := types.ExprString(e)
		return locals[s] || (errorText.MatchString(s) && !enumValue.MatchString(s))
	}
	check := func(text, operand ast.Expr) {
		if isText(text) && !fairOperand.MatchString(types.ExprString(operand)) {
			found = append(found, text.Pos())
		}
	}
	ast.Inspect(decl, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.AssignStmt:
			if n.Tok == token.DEFINE {
				locals[types.ExprString(n.Lhs[0])] = isText(n.Rhs[0])
			}
		case *ast.BinaryExpr:
			if n.Op == token.EQL || n.Op == token.NEQ {
				check(n.X, n.Y)
				check(n.Y, n.X)
			}
		case *ast.SwitchStmt:
			if n.Tag == nil {
				break
			}
			for _, clause := range n.Body.List {
				for _, value := range clause.(*ast.CaseClause).List {
					check(n.Tag, value)
				}
			}
		case *ast.CallExpr:
			if slices.ContainsFunc(n.Args, isText) && textMatcher.MatchString(types.ExprString(n.Fun)) {
				found = append(found, n.Pos())
			}
		}
		return true
	})
	return found
}

func TestNoBranchOnAnErrorText(t *testing.T) {
	for _, f := range goFiles(t) {
		name := path.Join(f.pkg, f.name)
		if strings.HasSuffix(name, "_test.go") || slices.ContainsFunc(mayMatchTexts, func(p string) bool { return matches(p, name) }) {
			continue
		}
		positions := token.NewFileSet()
		parsed, err := parser.ParseFile(positions, filepath.Join(root(t), name), nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, decl := range parsed.Decls {
			for _, at := range textBranches(decl) {
				t.Errorf("%s:%d branches on a text: use a sentinel error or internal/base/reason", name, positions.Position(at).Line)
			}
		}
	}
}

func TestTextBranchesAreFound(t *testing.T) {
	for code, want := range map[string]int{
		`_ = strings.Contains(err.Error(), "no host")`:       1,
		`_ = wire.CodeOf(err).Text != api.Closed`:            1,
		`text := err.Error(); _ = pattern.MatchString(text)`: 1,
		`switch line.Message { case "room failed": }`:        1,
		`_ = line.Message == reason.LogRoomFailed`:           0,
		`_ = e.Text == "" || was.Error() != err.Error()`:     0,
	} {
		parsed, err := parser.ParseExpr("func() {" + code + "}")
		if err != nil {
			t.Fatal(err)
		}
		if got := len(textBranches(parsed)); got != want {
			t.Errorf("%s: found %d, want %d", code, got, want)
		}
	}
}

// A constant that only its reader uses would never match.
func TestSharedTextsHaveAWriterAndAReader(t *testing.T) {
	sharedText := regexp.MustCompile(`reason\.(Text|Log)\w+`)
	users := map[string][]string{}
	for _, f := range goFiles(t) {
		if strings.HasSuffix(f.name, "_test.go") || !slices.Contains(f.imports, module+"/internal/base/reason") {
			continue
		}
		source, err := os.ReadFile(filepath.Join(root(t), f.pkg, f.name))
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range sharedText.FindAllString(string(source), -1) {
			users[name] = append(users[name], f.pkg)
		}
	}
	for name, packages := range users {
		if len(slices.Compact(packages)) < 2 {
			t.Errorf("only %s uses %s", packages[0], name)
		}
	}
}
