package typescript

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/cmd/limpet/internal/enginetypes"
	"github.com/limpet-games/limpet/internal/base/state/schema"
)

// Output is a generated file.
type Output struct{ Path, Text string }

// Outputs returns the files for a program: the declaration file at path and, if a kind has constants or shared state,
// the JavaScript module that it declares. A module of an earlier run is emptied, so that a page cannot use outdated
// values. If path names a file of C# or GDScript, that is the only one.
func Outputs(d *schema.Program, path string) []Output {
	switch first := generated + d.Path + doNotEdit + "\n"; LanguageOf(path) {
	case CSharp:
		return []Output{{path, first + enginetypes.CSharp(d, namesOf(d.Structs))}}
	case GDScript:
		return []Output{{path, "#" + strings.TrimPrefix(first, "//") + enginetypes.GDScript(d, namesOf(d.Structs))}}
	}
	all := []Output{{path, Declaration(d)}}
	module, constants := ModuleOf(path), constantsOf(d)
	types := typesExport(d, module)
	if types != "" {
		all[0].Text += typesDeclaration
	}
	if _, exists := programOf(module); exists || len(constants) > 0 || types != "" {
		text := generated + d.Path + doNotEdit + "\n\nexport const constants = " + object(constants, "", "", ",", valueOf) + ";\n"
		all = append(all, Output{module, text + types})
	}
	return all
}

// ModuleOf returns the path of the JavaScript module that belongs to a declaration file.
func ModuleOf(path string) string { return strings.TrimSuffix(path, Suffix) + ".js" }

// constantsOf returns the constants of the kinds that have any, by kind.
func constantsOf(d *schema.Program) map[string]any {
	all := map[string]any{}
	for name, k := range d.Data {
		if k != nil && len(k.Constants) > 0 {
			all[name] = map[string]any(k.Constants)
		}
	}
	return all
}

// object writes an object with one field per line.
func object(fields map[string]any, indent, prefix, end string, write func(v any, indent string) string) string {
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		fmt.Fprintf(&b, "\n%s  %s%s: %s%s", indent, prefix, property(name), write(fields[name], indent+"  "), end)
	}
	if b.Len() == 0 {
		return "{}"
	}
	return "{" + b.String() + "\n" + indent + "}"
}

// valueOf writes a decoded JSON value as JavaScript.
func valueOf(v any, indent string) string {
	switch v := v.(type) {
	case nil:
		return "null"
	case json.Number:
		if isWide(v) {
			return quoted(string(v))
		}
		if n, err := v.Float64(); err == nil { // otherwise JavaScript reads it as Infinity
			return fmt.Sprint(n)
		}
	case string:
		return quoted(v)
	case map[string]any:
		return object(v, indent, "", ",", valueOf)
	case []any:
		var parts []string
		for _, x := range v {
			parts = append(parts, valueOf(x, indent))
		}
		return "[" + strings.Join(parts, ", ") + "]"
	}
	return fmt.Sprint(v)
}

// isWide reports whether a constant is an integer that JavaScript would round.
func isWide(n json.Number) bool {
	f, _ := n.Float64() // infinite if it is out of range
	return schema.AsFloat(n) != n && math.Abs(f) >= 1<<53
}

// typeOf writes the type of a decoded JSON value.
func typeOf(v any, indent string) string {
	switch v := v.(type) {
	case bool:
		return "boolean"
	case json.Number:
		if isWide(v) {
			return "string"
		}
		return "number"
	case float64:
		return "number"
	case string:
		return "string"
	case map[string]any:
		return object(v, indent, "readonly ", ";", typeOf)
	case []any:
		var parts []string
		for _, x := range v {
			if part := typeOf(x, indent); !slices.Contains(parts, part) {
				parts = append(parts, part)
			}
		}
		if len(parts) == 0 {
			return "readonly unknown[]"
		}
		return "readonly (" + strings.Join(parts, " | ") + ")[]"
	}
	return "null"
}
