package schema

import (
	"slices"
	"strings"
)

// A path names a field within a JSON value by the keys that lead to it. Lists add no key.
const (
	PathSeparator = "," // encoding/json allows neither it nor AnyKey in a field's name
	AnyKey        = "'" // stands for all keys of a record, or of a value of unknown form
)

// Paths returns the sorted paths of all fields of a JSON type. A recursive struct is followed once.
func Paths(t Type, structs map[string]*Struct) (paths []string) {
	var walk func(t Type, prefix string, enclosing []string)
	walk = func(t Type, prefix string, enclosing []string) {
		switch {
		case t.Form == Unknown:
			paths = append(paths, prefix+AnyKey)
		case t.Form == Record:
			paths = append(paths, prefix+AnyKey)
			walk(*t.Of, prefix+AnyKey+PathSeparator, enclosing)
		case t.Of != nil:
			walk(*t.Of, prefix, enclosing)
		case t.Struct == "" || !slices.Contains(enclosing, t.Struct):
			for _, f := range t.fields(structs) {
				paths = append(paths, prefix+f.Name)
				walk(f.Type, prefix+f.Name+PathSeparator, append(enclosing, t.Struct))
			}
		}
	}
	walk(t, "", nil)
	slices.Sort(paths)
	return paths
}

// Lacks returns the outermost of the wanted fields for which a type with the paths has no place. Like decoding, it ignores case.
func Lacks(paths, wanted []string) (lacking []string) {
	has := func(path string) bool {
		return slices.ContainsFunc(paths, func(p string) bool { return strings.EqualFold(p, path) })
	}
	for _, path := range wanted {
		prefix := path[:strings.LastIndex(path, PathSeparator)+1]
		isField := !strings.HasSuffix(path, AnyKey)
		hasParent := prefix == "" || has(strings.TrimSuffix(prefix, PathSeparator))
		hasPlace := has(path) || has(prefix+AnyKey)
		if isField && hasParent && !hasPlace {
			lacking = append(lacking, path)
		}
	}
	return lacking
}

// PathName returns a path as people read it, such as Lots.Count.
func PathName(path string) string {
	return strings.NewReplacer(AnyKey+PathSeparator, "", PathSeparator, ".").Replace(path)
}

// replacements returns the added paths that may have replaced a field: those in the same object or,
// since the field may have moved, all if there are none.
func replacements(field string, added []string) []string {
	parent := func(name string) string { return name[:strings.LastIndex(name, ".")+1] }
	siblings := slices.DeleteFunc(slices.Clone(added), func(path string) bool {
		return !strings.EqualFold(parent(PathName(path)), parent(field))
	})
	if len(siblings) > 0 {
		return siblings
	}
	return added
}
