package typescript

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"

	"github.com/limpet-games/limpet/internal/base/clientversion"
	"github.com/limpet-games/limpet/internal/base/state/schema"
)

// SetVersion completes d.Clients.Current, the version that Outputs gives to clients. Unless the game has one, it is the
// latest Git tag of its sources in dir, or else derived from its types. Later commits do not change it, because
// generated files are committed. dir may be empty, or no directory.
func SetVersion(ctx context.Context, d *schema.Program, dir string) {
	d.Clients = d.Clients.OfBuild(latestTag(ctx, dir))
	if d.Clients.Current == "" {
		d.Clients.Current = fmt.Sprintf("devel+%.4x", sha256.Sum256([]byte(Declaration(d))))
	}
}

// latestTag returns "" without Git or a tag, and in an unrelated repository that does not track dir.
func latestTag(ctx context.Context, dir string) string {
	if dir == "" || exec.CommandContext(ctx, "git", "-C", dir, "ls-files", "--error-unmatch", ".").Run() != nil {
		return ""
	}
	tag, err := exec.CommandContext(ctx, "git", "-C", dir, "describe", "--tags", "--abbrev=0").Output()
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(tag))
}

// versionLines matches the lines of generated files that hold the version, or declare it.
var versionLines = regexp.MustCompile(`(?m)\n\n(export (declare )?const types\b|#region Version(?s:.*)#endregion|const VERSION ).*$`)

var writtenVersion = regexp.MustCompile(`(?:const types = \{ version:|"LimpetGameVersion",|const VERSION :=) ['"]([^'"]+)`)

// CheckMinimum returns an error if a generated file gives clients a version that the game refuses.
func CheckMinimum(d *schema.Program, path string) error {
	text, _ := os.ReadFile(path) // Current reports the error
	if m := writtenVersion.FindSubmatch(text); m != nil && clientversion.Compare(string(m[1]), d.Clients.Minimum) < 0 {
		return fmt.Errorf("%s has version %s, below the game's minimum %s: run limpet types", path, m[1], d.Clients.Minimum)
	}
	return nil
}

const typesDeclaration = "\nexport declare const types: { readonly version: string; readonly shared: object };\n"

// typesExport returns the statement that exports the client's option "types" from a module. It returns "" if there is no
// version, or if the module is the developer's own file. A module is not created for the version alone.
func typesExport(d *schema.Program, module string) string {
	shared := map[string]any{}
	for name, k := range d.Data {
		if k != nil && k.Shared != nil {
			shared[name] = shapeOf(*k.Shared, d.Structs)
		}
	}
	_, generated := programOf(module)
	_, missing := os.Stat(module)
	wanted := generated || (missing != nil && len(shared)+len(constantsOf(d)) > 0)
	if d.Clients.Current == "" || !wanted {
		return ""
	}
	shapes, _ := json.Marshal(shared) // it has only strings, slices and maps
	return fmt.Sprintf("\nexport const types = { version: %s, shared: %s };\n", quoted(d.Clients.Current), shapes)
}

// shapeOf returns a type of shared state as web/client/mismatch.js expects it.
func shapeOf(t schema.Type, structs map[string]*schema.Struct) any {
	switch t.Form {
	case schema.Optional:
		return shapeOf(*t.Of, structs)
	case schema.List:
		return []any{shapeOf(*t.Of, structs)}
	case schema.Map:
		return []any{shapeOf(*t.Of, structs), shapeOf(*t.Key, structs)}
	case schema.Object:
		if named := structs[t.Struct]; named != nil {
			t.Fields = named.Fields
		}
		fields := map[string]any{}
		for _, f := range t.Fields {
			fields[f.Name] = shapeOf(f.Type, structs)
		}
		return fields
	}
	return t.Form
}
