package vet

import (
	"fmt"
	"go/ast"
	goversion "go/version"
	"runtime"
	"strings"

	"github.com/limpet-games/limpet/internal/base/sys/version"
)

// syntaxError decides what an error of the parser means for a file of the game. The parser is that of the Go which has built this
// program. If the game is written for a later one, and the parser has still understood the whole file, as it does with generic
// methods, syntaxError returns nil: the compiler reports true errors.
func (p *listedPackage) syntaxError(file *ast.File, err error) error {
	own, _, _ := strings.Cut(runtime.Version(), " ")
	if p.Module == nil || file == nil || goversion.Compare(goversion.Lang("go"+p.Module.GoVersion), goversion.Lang(own)) <= 0 {
		return err
	}
	for n := range ast.Preorder(file) {
		switch n.(type) {
		case *ast.BadDecl, *ast.BadStmt, *ast.BadExpr:
			return fmt.Errorf("%w\nthe game needs Go %s, and this limpet was built with %s: if the game compiles, use that Go to run "+
				"go install %s/cmd/limpet@v%s", err, p.Module.GoVersion, own, limpetPath, version.Limpet)
		}
	}
	return nil
}
