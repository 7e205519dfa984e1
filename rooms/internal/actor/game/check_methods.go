package game

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
)

// optionalMethod describes an optional method of a handler. has is set if the
// handler has a method with that name, and is if it implements the interface.
type optionalMethod struct {
	has, is    bool
	name, want string // want names the interface and its methods
}

// checkOptionalMethods finds methods that look optional but would never be
// called: they have the wrong signature, are half of a pair, or have a pointer
// receiver although New returns a value.
func checkOptionalMethods(h rooms.Handler) error {
	t := reflect.TypeOf(h)
	if t.Kind() != reflect.Pointer {
		t = reflect.PointerTo(t)
	}
	for _, a := range optionalMethods(t, h) {
		if a.has && !a.is {
			return fmt.Errorf("handler %T has a method %s that would never be called: it does not implement rooms.%s", h, a.name, a.want)
		}
	}
	return nil
}

// optionalMethods passes a constant to each MethodByName. With names from a
// table, the linker would keep every exported method in the program.
func optionalMethods(t reflect.Type, h rooms.Handler) []optionalMethod {
	has := func(_ reflect.Method, has bool) bool { return has }
	const dropper = "Dropper, which requires Dropped(rooms.Room, rooms.Member) and Back(rooms.Room, rooms.Member)"
	return []optionalMethod{
		{has(t.MethodByName("Start")), Is[rooms.Starter](h), "Start", "Starter, which requires Start(rooms.Room, rooms.Start)"},
		{has(t.MethodByName("Tick")), Is[rooms.Ticker](h), "Tick", "Ticker, which requires Tick(rooms.Room, time.Duration)"},
		{has(t.MethodByName("Sync")), Is[rooms.Syncer](h), "Sync", "Syncer, which requires Sync(rooms.Room, rooms.Member)"},
		{has(t.MethodByName("Dropped")), Is[rooms.Dropper](h), "Dropped", dropper},
		{has(t.MethodByName("Back")), Is[rooms.Dropper](h), "Back", dropper},
		{has(t.MethodByName("Timer")), Is[rooms.Timed](h), "Timer", "Timed, which requires Timer(rooms.Room, string)"},
		{has(t.MethodByName("State")), Is[rooms.Stateful](h), "State", "Stateful, which requires State() any"},
		{has(t.MethodByName("Upgrade")), Is[rooms.Upgrader](h), "Upgrade", "Upgrader, which requires Upgrade(uint32, func(any) error) error"},
		{has(t.MethodByName("Downgrade")), Is[rooms.Downgrader](h), "Downgrade", "Downgrader, which requires Downgrade(uint32) (any, error)"},
		{has(t.MethodByName("Stop")), Is[rooms.Stopper](h), "Stop", "Stopper, which requires Stop(rooms.Room)"},
		{has(t.MethodByName("Drain")), Is[rooms.Drainer](h), "Drain", "Drainer, which requires Drain(rooms.Room, time.Duration) bool"},
		{has(t.MethodByName("Measure")), Is[rooms.Measured](h), "Measure", "Measured, which requires Measure(rooms.Room, func(string, float64))"},
	}
}

// checkUnrouted finds the methods that rooms called by their names until 0.13.0. One may check a password, so
// it must not be ignored: it has to be a route, or a route that takes bytes has to be in its place. The same
// goes for one whose signature has been changed, as long as the kind has no route of its role.
func checkUnrouted(routes []rooms.Route, h rooms.Handler) error {
	type (
		room   = rooms.Room
		member = rooms.Member
		joiner = interface {
			Join(room, member, []byte) error
		}
		inputter  = interface{ Input(room, member, []byte) }
		requester = interface {
			Request(room, member, []byte) ([]byte, error)
		}
		receiver = interface {
			Receive(room, rooms.Message) ([]byte, error)
		}
		replier = interface {
			Reply(room, rooms.Message, []byte, error)
		}
		commander = interface {
			Command(room, []byte) ([]byte, error)
		}
		messageRoute = interface {
			Receive(room, string, []byte) ([]byte, error)
		}
		replyRoute = interface {
			Reply(room, string, []byte, []byte, error)
		}
	)
	t, v := reflect.TypeOf(h), reflect.ValueOf(h)
	for _, m := range [...]struct {
		raw, wrapped    bool // the handler has the method of 0.13.0, or a handler that it embeds has
		fits            bool // the handler has a method of that name that could be a route
		role            route.Role
		name, on, first string
	}{
		{Is[joiner](h), wraps[joiner](v, 0), takesMember(t.MethodByName("Join")), route.Join, "Join", "OnJoin", ""},
		{Is[inputter](h), wraps[inputter](v, 0), takesMember(t.MethodByName("Input")), route.Input, "Input", "OnInput", "let it return an error, and "},
		{Is[requester](h), false, false, route.Request, "Request", "OnRequest", ""},
		{Is[receiver](h), false, Is[messageRoute](h), route.Message, "Receive", "OnMessage", "let it take (r rooms.Room, from string, data []byte), and "},
		{Is[replier](h), false, Is[replyRoute](h), route.Reply, "Reply", "OnReply", "let it take (r rooms.Room, to string, sent, reply []byte, err error), and "},
		{Is[commander](h), false, false, route.Command, "Command", "OnCommand", ""},
		{Is[interface{ Configure(room, []byte) error }](h), false, false, route.Configure, "Configure", "OnConfigure", ""},
	} {
		_, replaced := route.Untyped(routes, m.role)
		switch {
		case m.raw:
		case m.wrapped:
			m.first = "declare it on the outer type too, " + cmp.Or(m.first, "and ")
		case m.fits: // any route of its role may call it
			_, replaced = route.First(routes, m.role)
			m.first = ""
		default:
			continue
		}
		registered := slices.ContainsFunc(routes, func(r rooms.Route) bool {
			return route.Route(r).Role() != route.Spectate && route.Route(r).IsMethod(m.name) // players must pass what spectators must
		})
		if !replaced && !registered {
			typ := fmt.Sprintf("%T", h)
			pkg, _, _ := strings.Cut(strings.TrimPrefix(typ, "*"), ".")
			return fmt.Errorf("handler %s has a method %s that would never be called, because only routes handle events: "+
				"%sadd rooms.%s((%s).%[2]s) to the kind's Routes. If nothing needs the method, delete it",
				typ, m.name, m.first, m.on, strings.Replace(typ, pkg+".", "", 1))
		}
	}
	return nil
}

// takesMember reports whether a method exists, and takes a room, a member and data.
func takesMember(m reflect.Method, exists bool) bool {
	const params = 4 // the receiver, the room, the member and its data
	if !exists || m.Type.NumIn() != params {
		return false
	}
	return m.Type.In(1) == reflect.TypeFor[rooms.Room]() && m.Type.In(2) == reflect.TypeFor[rooms.Member]()
}

// wraps reports whether v embeds an interface, such as rooms.Handler, whose value is a T. That interface hides T's method.
func wraps[T any](v reflect.Value, depth int) bool {
	const maxDepth = 8 // a handler may embed itself
	if v = reflect.Indirect(v); v.Kind() != reflect.Struct || depth > maxDepth {
		return false
	}
	for i := range v.NumField() {
		if !v.Type().Field(i).Anonymous {
			continue
		}
		inner := v.Field(i)
		if inner.Kind() == reflect.Interface && !inner.IsNil() {
			if inner = inner.Elem(); inner.Type().Implements(reflect.TypeFor[T]()) {
				return true
			}
		}
		if wraps[T](inner, depth+1) {
			return true
		}
	}
	return false
}
