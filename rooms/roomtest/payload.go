package roomtest

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
)

// payload encodes v: a []byte or string as is, nil as no data, and any other
// value as JSON.
func payload(t T, v any) []byte {
	t.Helper()
	switch v := v.(type) {
	case nil:
		return nil
	case []byte:
		return v
	case string:
		return []byte(v)
	}
	b, err := json.Marshal(v)
	if err != nil {
		t.Fatalf("%v", fmt.Errorf("encode input: %w", err))
	}
	return b
}

// encode encodes an input, a request or a command: with its type's name if the kind
// has typed routes for it, and otherwise as payload does.
func (rt *Room) encode(role route.Role, data any) []byte {
	rt.t.Helper()
	typed := func(r rooms.Route) bool {
		in, _ := route.Route(r).Types()
		switch of := route.Route(r).Role(); {
		case route.Route(r).Raw():
			return false
		case of == role:
			return true
		default: // a request that is sent as an input, or the reverse
			return role != route.Command && (of == route.Input || of == route.Request) && in == reflect.TypeOf(data)
		}
	}
	if slices.ContainsFunc(rt.kind.Routes, typed) {
		if b, err := rooms.Encode(data); err == nil && b != nil {
			return b
		}
	}
	if b := payload(rt.t, data); b != nil {
		return b
	}
	return []byte{}
}
