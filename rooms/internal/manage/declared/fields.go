// Package declared records in the store what a game's builds have declared: the fields of what clients and backends send, and
// the values of constants.
//
// Data with a value that its route has no place for is rejected, because its sender would otherwise take it for handled. The
// exception is a field that a deploy has removed without adding another to its type, since open pages still send that.
package declared

import (
	"slices"
	"strings"
	"sync/atomic"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/state/schema"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/kind/compat"
	"github.com/limpet-games/limpet/rooms/internal/kind/gamedata"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

// Config configures Fields.
type Config struct {
	Build string // the program's version
	Kinds map[string]*rooms.Kind
	Store snapshot.Tables
	Log   zerolog.Logger
}

// Fields knows the fields that a game's builds have declared. Its methods are safe for concurrent use.
type Fields struct {
	cfg Config
	own map[typeName][]string // as schema.Paths returns them; constant
	// lineages has those of the types in own, with this build as the last. It is replaced, never modified.
	lineages atomic.Pointer[map[typeName]lineage]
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

// New returns Fields that know no other build until During is called.
func New(cfg Config) *Fields {
	f := &Fields{cfg: cfg, own: map[typeName][]string{}}
	f.lineages.Store(new(map[typeName]lineage))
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

// Check returns the reason to reject p, or "". It allocates only if the data may have an unknown field.
func (f *Fields) Check(p compat.Payload) (why string) {
	r, typed := f.routeOf(&p)
	if !typed {
		return ""
	}
	obsolete := f.cfg.Kinds[p.Room.Kind()].Obsolete
	for _, field := range r.Unknown(p.Data) {
		name := strings.TrimPrefix(r.Name()+field, ".")
		if covers(obsolete, name) || covers(obsolete, p.Name()+field) {
			continue
		}
		switch (*f.lineages.Load())[nameOf(p.Room.Kind(), r)].removalOf(field) {
		case dropped:
		case renamed:
			return wire.Clip(name, maxName) + " belongs to another version of the game: update the client"
		default:
			return wire.Clip(name, maxName) + " is unknown to this version of the game"
		}
	}
	return ""
}

// maxName limits what a reason repeats of the sender's data.
const maxName = 100

// covers is gamedata.Covers, but ignores case as decoding does.
func covers(obsolete []string, name string) bool {
	return slices.ContainsFunc(obsolete, func(outer string) bool {
		return gamedata.Covers([]string{strings.ToLower(outer)}, strings.ToLower(name))
	})
}
