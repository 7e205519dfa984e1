package compat

import (
	"encoding/json"
	"hash/fnv"
	"reflect"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
)

// Build describes what the rooms of a program read. It is stored as JSON, and is immutable.
type Build struct {
	ID    ID                `json:"id"`
	Name  string            `json:"name"`  // as in gossip; it need not be unique
	Since time.Time         `json:"since"` // when it first ran
	Kinds map[string]routes `json:"kinds"`

	obsolete map[string][]string // by kind; not stored
}

// routes holds the readers of a kind, by the name of their type. The one for "" gets all other data.
type routes map[Role]map[string]reader

// reader is the argument of a route. The zero value reads nothing.
type reader struct {
	Layout route.Layout `json:"layout"`
	of     reflect.Type // not stored
}

func readerOf(t reflect.Type) reader { return reader{route.LayoutOf(t), t} }

func (rs routes) add(role Role, name string, t reflect.Type) {
	if rs[role] == nil {
		rs[role] = map[string]reader{}
	}
	rs[role][name] = readerOf(t)
}

func (rs routes) find(role Role, name string) reader {
	if r, ok := rs[role][name]; ok {
		return r
	}
	return rs[role][""]
}

// Describe describes the program with the given kinds.
func Describe(name string, since time.Time, kinds []rooms.Kind) *Build {
	b := &Build{Name: name, Kinds: map[string]routes{}, obsolete: map[string][]string{}}
	for _, k := range kinds {
		if b.Kinds[k.Name] == nil {
			b.Kinds[k.Name], b.obsolete[k.Name] = routesOf(k), k.Obsolete
		}
	}
	h := fnv.New64a()
	_ = json.NewEncoder(h).Encode(b) // neither can fail
	b.ID, b.Since = max(h.Sum64(), Unknown+1), since
	return b
}

func routesOf(k rooms.Kind) routes {
	rs := routes{}
	rs.add(Join, "", reflect.TypeFor[[]byte]())
	for _, r := range k.Routes {
		r := route.Route(r)
		switch in, out := r.Types(); r.Role() {
		case route.Message:
			rs.add(Message, r.Name(), in)
			rs.add(LookupReply, r.Name(), out)
		case route.Reply:
			rs.add(Sent, r.Name(), in)
			rs.add(Reply, r.Name(), out)
		case route.Join:
			rs.add(Join, "", in)
		case route.Configure:
			rs.add(Settings, "", in)
		}
	}
	return rs
}

// readerFor returns the route that reads p. A lookup has none for its reply, so without Into
// the type in which it is written stands in for what callers may read.
func (b *Build) readerFor(p *Payload) reader {
	if p.Into != nil {
		return readerOf(p.Into)
	}
	if p.Role == LookupReply {
		return b.writerOf(p)
	}
	return b.Kinds[p.Room.Kind()].find(p.Role, p.Type)
}

// writerOf returns the type in which b writes payloads like p, if one of its routes shows that.
func (b *Build) writerOf(p *Payload) reader {
	switch peer := b.Kinds[p.Peer.Kind()]; p.Role {
	case Message:
		return peer.find(Sent, p.Type)
	case Reply, LookupReply:
		return peer.find(LookupReply, p.Type)
	}
	return reader{}
}

func (r reader) typed() bool { return r.Layout != nil && !r.Layout.ReadsAnything() }
