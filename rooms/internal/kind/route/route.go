// Package route implements typed handlers: it encodes values as JSON with their
// type's name, and finds and calls the function that a game has registered for
// that type. Package rooms creates the routes, and the room runtime calls them.
package route

import (
	"errors"
	"fmt"
	"reflect"
	"runtime"
	"strings"
)

// Role is the kind of event that a route handles.
type Role string

// Values of Role.
const (
	Input   Role = "input"
	Request Role = "request"
	Message Role = "message"
	Reply   Role = "reply"
	Command Role = "command"

	// A kind has at most one route of each of these roles. Their data does not name its type.
	Join      Role = "join"
	Spectate  Role = "spectate"
	Configure Role = "configure"
	Create    Role = "create"
)

// Single reports whether a kind has at most one route of the role.
func (r Role) Single() bool { return r == Join || r == Spectate || r == Configure || r == Create }

// Event holds the arguments of a route's function. The fields of type any hold
// types of package rooms, which imports this package.
type Event struct {
	Handler, Room any
	Member        any    // of an input, a request or a join
	Peer          string // the other room of a message or a reply
	Data          []byte // for a reply, the message that was sent
	Argument      any    // of an input: nil, or the result of ReadAhead
	Admitted      []byte // of a join: the result of its admit function
	Reply         []byte
	Err           error // of a reply
}

// Route is a function with its types. Its fields are private because
// rooms.Route is defined from it.
type Route struct {
	role    Role
	name    string // of in; "" if in is []byte
	handler reflect.Type
	in, out reflect.Type
	call    func(Event) ([]byte, error)
	f       any // the function that the game has registered
	admit   any // for Join: nil, or an admit.Func

	readOnly bool
	creates  bool
}

// New returns a route for values of type In to handlers of type H. call calls f.
func New[H, In, Out any](role Role, f any, call func(Event) ([]byte, error)) Route {
	in := reflect.TypeFor[In]()
	return Route{role: role, name: in.Name(), handler: reflect.TypeFor[H](), in: in, out: reflect.TypeFor[Out](), call: call, f: f}
}

// WithAdmit returns r with the admit function of rooms.OnAdmit.
func (r Route) WithAdmit(f any) Route {
	r.admit = f
	return r
}

// Creating returns r as a route whose messages create their room.
func (r Route) Creating() Route {
	r.creates = true
	return r
}

// Admit returns the argument of WithAdmit, or nil.
func (r Route) Admit() any { return r.admit }

// Role returns the kind of event that r handles.
func (r Route) Role() Role { return r.role }

// Raw reports whether r takes bytes: all data that names no other route's type.
func (r Route) Raw() bool { return r.in == reflect.TypeFor[[]byte]() }

// IsMethod reports whether the function that the game has registered is a method with the given name.
func (r Route) IsMethod(name string) bool {
	return strings.HasSuffix(runtime.FuncForPC(reflect.ValueOf(r.f).Pointer()).Name(), "."+name)
}

// Types returns the types of the function's argument and result.
func (r Route) Types() (in, out reflect.Type) { return r.in, r.out }

// Call decodes e.Data and calls the function. If that is not possible, the
// error is an Error.
func (r Route) Call(e Event) ([]byte, error) { return r.call(e) }

// Any is Route or rooms.Route.
type Any interface {
	~struct {
		role    Role
		name    string
		handler reflect.Type
		in, out reflect.Type
		call    func(Event) ([]byte, error)
		f       any
		admit   any

		readOnly bool
		creates  bool
	}
}

// Check returns an error if a route is invalid, or if two handle the same data.
func Check[R Any](routes []R) error {
	for i := range routes {
		r := Route(routes[i])
		if r.call == nil {
			return errors.New("a route is empty: create it with a function such as rooms.OnInput")
		}
		if r.role.Single() {
			if err := checkFields(r.in, false, map[reflect.Type]bool{}); err != nil {
				return fmt.Errorf("%s type %v: %w", r.role, r.in, err)
			}
			if Has(routes[:i], r.role) {
				return fmt.Errorf("more than one function handles the %s", r.role)
			}
		} else if !r.Raw() {
			if err := checkType(r.in); err != nil {
				return fmt.Errorf("%s type %w", r.role, err)
			}
		}
		if err := checkFields(r.out, r.admit == nil, map[reflect.Type]bool{}); err != nil {
			return fmt.Errorf("result type of %s %v: %w", r.role, r.in, err)
		}
		if r.role == Request {
			if err := traitsOf(r.out).hidden; err != nil {
				return fmt.Errorf("response to %v: %w", r.in, err)
			}
		}
		for _, earlier := range routes[:i] {
			if e := Route(earlier); e.role == r.role && e.name == r.name {
				return fmt.Errorf("%s types %v and %v have the same name", r.role, e.in, r.in)
			}
		}
	}
	return nil
}

// CheckHandler returns an error if a route's function cannot be called with h.
func CheckHandler[R Any](routes []R, h any) error {
	for i := range routes {
		if r := Route(routes[i]); r.handler != nil && !reflect.TypeOf(h).AssignableTo(r.handler) {
			return fmt.Errorf("the function for %s %v takes a %v, but New returns a %T", r.role, r.in, r.handler, h)
		}
	}
	return nil
}

// Has reports whether a route has the given role.
func Has[R Any](routes []R, role Role) bool {
	_, has := First(routes, role)
	return has
}

// First returns the first route of the given role, if there is one.
func First[R Any](routes []R, role Role) (Route, bool) {
	for i := range routes {
		if r := Route(routes[i]); r.role == role {
			return r, true
		}
	}
	return Route{}, false
}

// Find returns the route of the given role for data, or an Error.
func Find[R Any](routes []R, role Role, data []byte) (Route, error) {
	if r, ok := Typed(routes, role, data); ok {
		return r, nil
	}
	if r, ok := Untyped(routes, role); ok {
		return r, nil
	}
	switch name, err := typeOf(data); err {
	case nil:
		return Route{}, Error(fmt.Sprintf("unknown %s type %.*q: %s", role, maxQuoted, name, hint(routes, role, string(name))))
	case errNoType:
		return Route{}, Error(fmt.Sprintf("%s has no %q: %s", role, TypeField, hint(routes, role, "")))
	default:
		return Route{}, err
	}
}

// Typed returns the route of the given role for the type that data names, if there is one. It
// parses data only if the role has typed routes, and does not allocate for the output of Encode.
func Typed[R Any](routes []R, role Role, data []byte) (Route, bool) {
	var name []byte
	for i := range routes {
		r := Route(routes[i])
		if r.role != role || r.name == "" {
			continue
		}
		if name == nil {
			var err error
			if name, err = typeOf(data); err != nil {
				break
			}
		}
		if r.name == string(name) {
			return r, true
		}
	}
	return Route{}, false
}

// Untyped returns the Raw route of the given role, if there is one.
func Untyped[R Any](routes []R, role Role) (Route, bool) {
	for i := range routes {
		if r := Route(routes[i]); r.role == role && r.Raw() {
			return r, true
		}
	}
	return Route{}, false
}

// Reject returns the Error for data of a role that has no routes.
func Reject[R Any](routes []R, role Role, data []byte) error {
	if _, err := typeOf(data); err != nil {
		return Error(hint(routes, role, ""))
	}
	_, err := Find(routes, role, data)
	return err
}

// hint tells the sender of an unknown type what it can send.
func hint[R Any](routes []R, role Role, name string) string {
	var names []string
	for i := range routes {
		switch r := Route(routes[i]); {
		case r.name == "":
		case r.role == role:
			names = append(names, r.name)
		case r.name == name && role == Input && r.role == Request:
			return "send it as a request"
		case r.name == name && role == Request && r.role == Input:
			return "send it as an input"
		}
	}
	if len(names) == 0 {
		return "rooms of this kind do not accept " + string(role) + "s"
	}
	return "want " + strings.Join(names, " or ")
}
