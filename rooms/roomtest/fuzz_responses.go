package roomtest

import (
	"maps"
	"reflect"
	"regexp"
	"slices"

	"github.com/limpet-games/limpet/rooms"
)

// checkResponses fails the run if a deferred response can never be sent, because nothing has its ID any more. One that
// merely takes long is no failure.
func (r *run) checkResponses() {
	var first *Room
	var what string
	open := 0 // messages that may carry an ID
	for _, rt := range r.w.rooms {
		if len(rt.kind.Tasks) > 0 && (len(r.Tasks) > 0 || rt.actor.Needs().Due) { // a task or its service may have it
			return
		}
		open += rt.actor.Mail().Status().Outbox
		for id, request := range rt.actor.Mail().Deferred {
			if r.keeps(id) {
				continue
			}
			if first, what = rt, "request"; !request {
				open, what = open-1, "message"
			}
		}
	}
	if first != nil && open <= 0 {
		r.found(checkResponse.in(first.kind.Name), "%s never responds to a %s: the ID from rooms.Defer is in no state, timer or message any more\n"+
			"Call rooms.Respond on every path, also after an error.", first.ID(), what)
	}
}

// keeps reports whether a room has an ID in the name of a timer or in its handler.
func (r *run) keeps(id rooms.ResponseID) bool {
	word := regexp.MustCompile(`(^|[^a-z0-9])` + string(id) + `($|[^a-z0-9])|` + string(id) + `$`)
	return slices.ContainsFunc(r.w.rooms, func(rt *Room) bool {
		return slices.ContainsFunc(slices.Collect(maps.Keys(maps.Collect(rt.actor.Timers().Each))), word.MatchString) ||
			hasText(reflect.ValueOf(rt.Handler()), word, map[any]bool{})
	})
}

// hasText reports whether any string in v matches.
func hasText(v reflect.Value, text *regexp.Regexp, seen map[any]bool) bool {
	var parts []reflect.Value
	switch v.Kind() {
	case reflect.String:
		return text.MatchString(v.String())
	case reflect.Pointer, reflect.Map:
		key := [2]any{v.Type(), v.Pointer()}
		if seen[key] {
			return false
		}
		if seen[key] = true; v.Kind() == reflect.Pointer {
			return hasText(v.Elem(), text, seen)
		}
		for key, element := range v.Seq2() {
			parts = append(parts, key, element)
		}
	case reflect.Interface:
		return hasText(v.Elem(), text, seen)
	case reflect.Struct:
		for _, field := range v.Fields() {
			if !isForeign(v.Type()) {
				parts = append(parts, field)
			}
		}
	case reflect.Slice, reflect.Array:
		if v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8 {
			return text.Match(v.Bytes())
		}
		for _, element := range v.Seq2() {
			parts = append(parts, element)
		}
	}
	return slices.ContainsFunc(parts, func(part reflect.Value) bool { return hasText(part, text, seen) })
}
