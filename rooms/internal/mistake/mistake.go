// Package mistake finds the likely mistakes in a program's kinds that reflection can see. They are warnings, because
// released programs may have them. "limpet vet" finds more, from the source.
package mistake

import (
	"fmt"
	"reflect"
	"runtime"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/route"
)

// Find returns the mistakes of k, which must not have its defaults filled in. all holds the program's kinds.
func Find(k rooms.Kind, all []rooms.Kind) (texts []string) {
	defer func() { _ = recover() }() // the room reports a panic in New or State when it starts
	h := k.New()
	texts = append(misnamed(h), replaced(k, h)...)
	if sharesHandler(k, h) {
		texts = append(texts, "New returns the same handler for every room, so all rooms share its data")
	}
	for _, r := range k.Routes {
		if text := misfit(route.Route(r), all); text != "" {
			texts = append(texts, text)
		}
	}
	return texts
}

// RejectsInputs reports whether any input to a kind's rooms is a mistake, because they take only requests.
func RejectsInputs(k rooms.Kind) bool {
	defer func() { _ = recover() }() // as in Find
	return route.Has(k.Routes, route.Request) && !route.Has(k.Routes, route.Input) && inherits(k.New(), methodInput)
}

func is[T any](h rooms.Handler) bool {
	_, ok := h.(T)
	return ok
}

// misnamed finds the methods that have the signature of a missing callback, and a name that other servers use for it.
func misnamed(h rooms.Handler) (texts []string) {
	type (
		room   = rooms.Room
		member = rooms.Member
	)
	joins, leaves := !InheritsJoin(h), !inherits(h, methodLeave)
	for _, c := range []struct {
		has, hasRight bool
		name, right   string
	}{
		{is[interface {
			OnJoin(room, member, []byte) error
		}](h), joins, "OnJoin", "Join"},
		{is[interface {
			OnLeave(room, member, rooms.Reason)
		}](h), leaves, "OnLeave", "Leave"},
		{is[interface {
			Left(room, member, rooms.Reason)
		}](h), leaves, "Left", "Leave"},
		{is[interface{ OnInput(room, member, []byte) }](h), !inherits(h, methodInput), "OnInput", "Input"},
		{is[interface{ Update(room, time.Duration) }](h), is[rooms.Ticker](h), "Update", "Tick"},
		{is[interface{ OnTick(room, time.Duration) }](h), is[rooms.Ticker](h), "OnTick", "Tick"},
		{is[interface{ OnStart(room, rooms.Start) }](h), is[rooms.Starter](h), "OnStart", "Start"},
		{is[interface{ OnTimer(room, string) }](h), is[rooms.Timed](h), "OnTimer", "Timer"},
		{is[interface{ GetState() any }](h), is[rooms.Stateful](h), "GetState", "State"},
		{is[interface {
			Transferred(room, rooms.TransferResult)
		}](h), is[rooms.Transferred](h), "Transferred", "TransferDone"},
	} {
		if c.has && !c.hasRight {
			texts = append(texts, fmt.Sprintf("rooms never call the method %s: name it %s", c.name, c.right))
		}
	}
	return texts
}

// replaced finds the methods that a route replaces. The room rejects those of optional interfaces.
func replaced(k rooms.Kind, h rooms.Handler) (texts []string) {
	if !embedsBase(reflect.TypeOf(h)) { // it must have the methods
		return nil
	}
	if route.Has(k.Routes, route.Input) && !inherits(h, methodInput) {
		texts = append(texts, "rooms never call the method Input, because Routes has rooms.OnInput: add a route that takes a []byte")
	}
	if route.Has(k.Routes, route.Join) && !inherits(h, methodJoin) {
		texts = append(texts, "rooms never call the method Join, because Routes has a function for joins")
	}
	return texts
}

// These functions pass constants to MethodByName. Otherwise the linker would keep every exported method in the program.
func methodJoin(t reflect.Type) (reflect.Method, bool)  { return t.MethodByName("Join") }
func methodInput(t reflect.Type) (reflect.Method, bool) { return t.MethodByName("Input") }
func methodLeave(t reflect.Type) (reflect.Method, bool) { return t.MethodByName("Leave") }

// InheritsJoin reports whether h's Join is that of rooms.Base.
func InheritsJoin(h rooms.Handler) bool { return inherits(h, methodJoin) }

// inherits reports whether h has a method from rooms.Base.
func inherits(h rooms.Handler, method func(reflect.Type) (reflect.Method, bool)) bool {
	t := reflect.TypeOf(h)
	return embedsBase(t) && !declares(t, method)
}

func indirect(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer {
		return t.Elem()
	}
	return t
}

func embedsBase(t reflect.Type) bool {
	if t = indirect(t); t.Kind() != reflect.Struct {
		return false
	}
	f, has := t.FieldByName("Base")
	return has && f.Type == reflect.TypeFor[rooms.Base]()
}

// declares reports whether the source of t, or of a struct that it embeds other than rooms.Base, has a method.
func declares(t reflect.Type, method func(reflect.Type) (reflect.Method, bool)) bool {
	if t = indirect(t); t == reflect.TypeFor[rooms.Base]() || t.Kind() != reflect.Struct {
		return false
	}
	for _, receiver := range []reflect.Type{t, reflect.PointerTo(t)} {
		if m, has := method(receiver); has {
			f := runtime.FuncForPC(m.Func.Pointer())
			if file, _ := f.FileLine(f.Entry()); file != "<autogenerated>" {
				return true
			}
		}
	}
	for f := range t.Fields() {
		if f.Anonymous && f.Type.Kind() == reflect.Struct && declares(f.Type, method) {
			return true
		}
	}
	return false
}

// sharesHandler reports whether all rooms of a kind get the same handler, although it has data.
func sharesHandler(k rooms.Kind, h rooms.Handler) bool {
	t := reflect.TypeOf(h)
	hasData := indirect(t).Size() > 0 && (is[rooms.Stateful](h) || is[rooms.Sharer](h))
	return hasData && t.Kind() == reflect.Pointer && k.New() == h
}

// misfit describes a route for replies that fits no route for their message, or returns "".
func misfit(reply route.Route, all []rooms.Kind) (text string) {
	if reply.Role() != route.Reply || reply.Raw() {
		return ""
	}
	_, want := reply.Types()
	for _, k := range all {
		for _, r := range k.Routes {
			r := route.Route(r)
			if r.Role() != route.Message || r.Name() != reply.Name() {
				continue
			}
			_, sent := r.Types()
			if route.Fits(sent, want) {
				return ""
			}
			text = fmt.Sprintf("the reply to %s is a %v, which does not fit the %v of its OnReply function", r.Name(), sent, want)
		}
	}
	return text
}
