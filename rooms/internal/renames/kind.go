// Package renames finds the data of outdated clients that would lose a value to a renamed field.
//
// Routes ignore unknown fields and leave missing ones zero, so the data alone does not tell a renamed field from an extra one
// beside an omitted one. Hosts therefore record the fields of each build in the store. A field counts as renamed if another
// build's type had it, and this build's type has a new field instead.
package renames

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/limpet-games/limpet/internal/state/schema"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/route"
)

// Kind checks what clients and backends send to the rooms of one kind. It is safe for concurrent use.
type Kind struct {
	kind   *rooms.Kind
	fields map[typeName][]string // of this build, as schema.Paths returns them; constant
	known  atomic.Pointer[map[typeName][]rename]
}

// typeName identifies a type across builds.
type typeName struct {
	Kind string     `json:"kind"`
	Role route.Role `json:"role"`
	Name string     `json:"name,omitempty"` // empty for join data and settings, which do not name their types
}

// rename is how a type differs from that of another build. Neither list of paths is empty.
type rename struct{ gone, added []string }

// NewKind returns a Kind that knows no other build, until a [History] has loaded them.
func NewKind(k *rooms.Kind) *Kind {
	c := &Kind{kind: k, fields: map[typeName][]string{}}
	var structs schema.Structs
	for _, r := range k.Routes {
		r := route.Route(r)
		if !slices.Contains([]route.Role{route.Input, route.Request, route.Join, route.Create, route.Command}, r.Role()) {
			continue
		}
		in, _ := r.Types()
		t, _ := structs.JSONType(in) // a type that JSON cannot carry has no paths
		if paths := schema.Paths(t, structs.All); len(paths) > 0 {
			c.fields[c.nameOf(r)] = paths
		}
	}
	return c
}

func (k *Kind) nameOf(r route.Route) typeName {
	if r.Role().Single() {
		return typeName{k.kind.Name, r.Role(), ""}
	}
	return typeName{k.kind.Name, r.Role(), r.Name()}
}

// learn compares the kind's types with those of all recorded builds.
func (k *Kind) learn(records []record) {
	known := map[typeName][]rename{}
	for _, r := range records {
		gone, added := schema.Lacks(k.fields[r.typeName], r.Fields), schema.Lacks(r.Fields, k.fields[r.typeName])
		if len(gone) > 0 && len(added) > 0 {
			known[r.typeName] = append(known[r.typeName], rename{gone, added})
		}
	}
	k.known.Store(&known)
}

// Check returns a route.Error, and the name of the type, if data has a value in a renamed field, and none of the fields that
// may have replaced it. It allocates only if the data mentions a renamed field.
func (k *Kind) Check(role route.Role, data []byte) (typ string, err error) {
	known := k.known.Load()
	if known == nil || len(*known) == 0 {
		return "", nil
	}
	r, routed := route.First(k.kind.Routes, role)
	if routed && !role.Single() {
		r, routed = route.Typed(k.kind.Routes, role, data)
	}
	if !routed {
		return "", nil
	}
	renames := (*known)[k.nameOf(r)]
	if !slices.ContainsFunc(renames, func(x rename) bool { return x.isMentioned(data) }) {
		return "", nil
	}
	var sent any
	if json.Unmarshal(data, &sent) != nil {
		return "", nil // the route rejects it
	}
	for _, x := range renames {
		if slices.ContainsFunc(x.added, func(path string) bool { return len(valuesAt(sent, path)) > 0 }) {
			continue
		}
		for _, path := range x.gone {
			name := strings.TrimPrefix(r.Name()+"."+schema.PathName(path), ".")
			if route.HasData(valuesAt(sent, path)) && !slices.Contains(k.kind.Obsolete, name) {
				return r.Name(), route.Error(fmt.Sprintf("%s belongs to another version of the game, and %s is missing: update the client",
					name, schema.Replacements(schema.PathName(path), x.added)))
			}
		}
	}
	return "", nil
}

// isMentioned reports whether data may have a field that is gone.
func (x rename) isMentioned(data []byte) bool {
	for text := range bytes.SplitSeq(data, []byte(`"`)) {
		for _, path := range x.gone {
			key := path[strings.LastIndex(path, schema.PathSeparator)+1:]
			if len(key) == len(text) && strings.EqualFold(key, string(text)) {
				return true
			}
		}
	}
	return bytes.Contains(data, []byte(`\u`))
}

// valuesAt returns what a decoded JSON value has at a path.
func valuesAt(v any, path string) (found []any) {
	if path == "" {
		return []any{v}
	}
	switch v := v.(type) {
	case []any:
		for _, element := range v {
			found = append(found, valuesAt(element, path)...)
		}
	case map[string]any:
		first, rest, _ := strings.Cut(path, schema.PathSeparator)
		for key, value := range v {
			if first == schema.AnyKey || strings.EqualFold(first, key) {
				found = append(found, valuesAt(value, rest)...)
			}
		}
	}
	return found
}
