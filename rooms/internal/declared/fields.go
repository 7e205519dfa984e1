// Package declared finds the data of clients and backends that would lose a value, because it was written for another build.
//
// Routes ignore unknown fields, and the data alone does not tell a field that matters from an extra one. Hosts therefore
// record the fields of each build in the store. A field that another build declares matters, unless a deploy has removed it
// without adding another to its type. That leaves the fields of later builds, and those that look renamed.
package declared

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/state/schema"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/compat"
	"github.com/limpet-games/limpet/rooms/internal/gamedata"
	"github.com/limpet-games/limpet/rooms/internal/route"
	"github.com/limpet-games/limpet/snapshot"
)

// Config configures Fields.
type Config struct {
	Build string // the program's version
	Kinds map[string]*rooms.Kind
	Store snapshot.Tables // may be nil
	Mixed func() bool     // reports whether a host of another build runs
	Log   zerolog.Logger
}

// Fields knows the fields that a game's builds have declared. Its methods are safe for concurrent use.
type Fields struct {
	cfg    Config
	own    map[typeName][]string // as schema.Paths returns them; constant
	others atomic.Pointer[map[typeName][]difference]

	reading  chan struct{} // a lock for the rest, which is held during calls of the store
	revision uint64
	readAt   time.Time            // when the last successful read began
	lineages map[typeName]lineage // of the types in own, with this build as the last
}

// typeName identifies a type across builds.
type typeName struct {
	Kind string     `json:"kind"`
	Role route.Role `json:"role"`
	Name string     `json:"name,omitempty"` // empty for join data and settings, which do not name their types
}

func nameOf(kind string, r route.Route) typeName {
	if r.Role().Single() {
		return typeName{kind, r.Role(), ""}
	}
	return typeName{kind, r.Role(), r.Name()}
}

// difference is how a type differs from that of another build.
type difference struct{ gone, added []string }

// New returns Fields that know no other build until During is called.
func New(cfg Config) *Fields {
	f := &Fields{cfg: cfg, own: map[typeName][]string{}, lineages: map[typeName]lineage{}, reading: make(chan struct{}, 1)}
	for _, k := range cfg.Kinds {
		var structs schema.Structs
		for _, r := range k.Routes {
			r := route.Route(r)
			if betweenRooms := r.Role() == route.Message || r.Role() == route.Reply; betweenRooms || r.Raw() {
				continue
			}
			in, _ := r.Types()
			if t, err := structs.JSONType(in); err == nil { // otherwise JSON cannot carry it
				f.own[nameOf(k.Name, r)] = schema.Paths(t, structs.All)
			}
		}
	}
	return f
}

// learn compares this build's types with those of all recorded builds. The records are in the order of their revisions.
func (f *Fields) learn(records []record) {
	byType := map[typeName][]record{}
	for _, r := range records {
		byType[r.typeName] = append(byType[r.typeName], r)
	}
	others := map[typeName][]difference{}
	for name, own := range f.own {
		l, written := f.lineages[name], uint64(0) // the store may have lost its copy
		for _, r := range byType[name] {
			if r.Lineage != nil {
				l, written = *r.Lineage, r.Revision
			}
		}
		var unseen [][]string
		for _, r := range byType[name] {
			if r.Revision > written {
				unseen = append(unseen, r.Fields)
			}
		}
		l = l.after(f.cfg.Build, own, unseen)
		f.lineages[name] = l
		for _, r := range byType[name] {
			if x := l.compare(r.Fields); len(x.gone) > 0 {
				others[name] = append(others[name], x)
			}
		}
	}
	f.others.Store(&others)
}

// routeOf returns the route that gets p, if it is a typed one.
func (f *Fields) routeOf(p *compat.Payload) (r route.Route, typed bool) {
	k, role := f.cfg.Kinds[p.Room.Kind()], route.Role(p.Role)
	if p.Role == compat.Settings {
		role = route.Configure
	}
	switch {
	case k == nil, len(p.Data) == 0:
	case role.Single():
		r, typed = route.First(k.Routes, role)
	case route.Has(k.Routes, role):
		r, typed = route.Typed(k.Routes, role, p.Data)
	}
	return r, typed && !r.Raw()
}

// HasUnread reports whether p has any value that its route has no place for. It is slow.
func (f *Fields) HasUnread(p compat.Payload) bool {
	r, typed := f.routeOf(&p)
	return typed && len(r.Unread(p.Data, "")) > 0
}

// Check returns the reason to reject p if it has a value in a later build's field or a renamed one, and otherwise "". It
// accepts the data of a client that serves two builds, with a field's old name and its new one. It allocates only if the data
// mentions such a field.
func (f *Fields) Check(p compat.Payload) (why string) {
	others := f.others.Load()
	if others == nil || len(*others) == 0 {
		return ""
	}
	r, typed := f.routeOf(&p)
	differences := (*others)[nameOf(p.Room.Kind(), r)]
	if !typed || !slices.ContainsFunc(differences, func(x difference) bool { return x.isMentioned(p.Data) }) {
		return ""
	}
	sent, err := route.Parse(p.Data)
	if err != nil {
		return "" // the route rejects it
	}
	unread, obsolete := r.Unread(p.Data, ""), f.cfg.Kinds[p.Room.Kind()].Obsolete
	for _, x := range differences {
		if slices.ContainsFunc(x.added, func(path string) bool { return len(valuesAt(sent, path)) > 0 }) {
			continue
		}
		for _, path := range x.gone {
			field := "." + schema.PathName(path)
			name := strings.TrimPrefix(r.Name()+field, ".")
			discarded := gamedata.Covers(obsolete, name) || gamedata.Covers(obsolete, p.Name()+field)
			if !discarded && slices.ContainsFunc(unread, func(u string) bool { return strings.EqualFold(u, field) }) {
				return x.explain(name, path)
			}
		}
	}
	return ""
}

// explain returns the text for the sender of a field that is gone.
func (x difference) explain(name, path string) string {
	if len(x.added) == 0 {
		return name + " belongs to another version of the game"
	}
	return fmt.Sprintf("%s belongs to another version of the game, and %s is missing: update the client",
		name, schema.Replacements(schema.PathName(path), x.added))
}

// isMentioned reports whether data may have a field that is gone.
func (x difference) isMentioned(data []byte) bool {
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
