package statesync

import (
	"fmt"
	"reflect"
	"slices"
)

// maxDepth is the maximum nesting depth of a type. Adaptations can double it,
// and clients read maxNested levels.
const maxDepth = maxNested/2 - 1

// descend enters t before its contents are compiled. The caller must call
// ascend afterwards.
func (c *compiler) descend(t reflect.Type, path string) error {
	if t.Name() != "" && slices.Contains(c.within, t) { // only a named type can be recursive
		return fmt.Errorf("%s contains itself, as %v: refer to other values by key, or tag it share:\"-\"", path, t)
	}
	if len(c.within) >= maxDepth {
		return fmt.Errorf("%s is nested more than %d levels deep: flatten it, or tag it share:\"-\"", path, maxDepth)
	}
	c.within = append(c.within, t)
	return nil
}

func (c *compiler) ascend() { c.within = c.within[:len(c.within)-1] }

// Warnings lists the fields that are probably not shared as their author
// expects, each with a suggested fix.
func (p *Plan) Warnings() []string { return p.warnings }

// warnEmbedded warns about an embedded struct of which clients receive nothing.
func (c *compiler) warnEmbedded(g reflect.StructField, path string) {
	t := g.Type
	if t.Kind() == reflect.Struct && g.IsExported() && t != timeType && t.NumField() > 0 && !hasExported(t) && t.PkgPath() != "sync" {
		c.warn(`%s is a %v, which has no exported fields and is not shared: share its value in a plain field, or tag it share:"-"`, path, t)
	}
}

// warnUnusedKey warns about a key field that has no effect because it is behind
// an embedded pointer.
func (c *compiler) warnUnusedKey(list, row *form) {
	for _, x := range row.fields {
		if !x.embedded || x.kind != kindOptional {
			continue
		}
		if i := slices.IndexFunc(x.of.fields, (*form).marksKey); i >= 0 {
			c.warn("%s is not the key of %s, because it is behind a pointer: embed its struct by value", x.of.fields[i].path, list.path)
		}
	}
}

func (f *form) marksKey() bool { return f.marks&markKey != 0 }

func (c *compiler) warn(format string, args ...any) {
	c.plan.warnings = append(c.plan.warnings, fmt.Sprintf(format, args...))
}

func hasExported(t reflect.Type) bool {
	return slices.ContainsFunc(reflect.VisibleFields(t), reflect.StructField.IsExported)
}
