package statesync

import (
	"fmt"
	"reflect"
)

// To reflection, a type that is defined from rooms.Own, Near, Applied or
// Connected is a plain map, number or bool. The tag options in this file give
// such a field the meaning of those types.

func isDeclaration(word string) bool {
	return word == "all" || word == "own" || word == "near" || word == "applied" || word == "connected"
}

// declare records a word for which isDeclaration is true.
func (t *tag) declare(word, path string) error {
	to := &t.audience
	if word == "applied" || word == "connected" {
		to = &t.role
	}
	if *to != "" && *to != word {
		return fmt.Errorf("%s is tagged both %s and %s: keep one", path, *to, word)
	}
	*to = word
	return nil
}

// special is like the function special, but includes the types that the tag declares Applied or Connected.
func (t tag) special(of reflect.Type) string {
	name := special(of)
	switch {
	case name != "":
		return name
	case t.role == "applied" && of.Kind() == reflect.Uint64:
		return "Applied"
	case t.role == "connected" && of.Kind() == reflect.Bool:
		return "Connected"
	}
	return ""
}

// checkRole returns an error if the tag declares a value of the wrong type as
// Applied or Connected.
func (t tag) checkRole(f *form) error {
	switch {
	case t.role == "applied" && f.source != fromApplied:
		return fmt.Errorf("%s is tagged applied, which is for a uint64: change its type, or drop applied", f.path)
	case t.role == "connected" && f.source != fromConnected:
		return fmt.Errorf("%s is tagged connected, which is for a bool: change its type, or drop connected", f.path)
	}
	return nil
}

// sight returns "Own" or "Near" for a field that is one by its type or by its tag, and otherwise "".
func (t tag) sight(of reflect.Type, path string, top bool) (string, error) {
	byType := special(of)
	if byType != "Own" && byType != "Near" {
		byType = ""
	}
	byTag := map[string]string{"own": "Own", "near": "Near"}[t.audience]
	switch {
	case t.audience == "" || byTag == byType:
		return byType, nil
	case byType != "":
		return "", fmt.Errorf("%s is a rooms.%s, but is tagged %s: make it a plain map, or drop %[3]s", path, byType, t.audience)
	case !top:
		return "", fmt.Errorf("%s is tagged %s, but is nested: make it a field of the struct that Shared returns", path, t.audience)
	case byTag == "Own" && !byMember(of):
		return "", fmt.Errorf("%s is tagged own, which is for a map keyed by rooms.MemberID", path)
	case byTag == "Near" && !located(of):
		return "", fmt.Errorf("%s is tagged near, which is for a map whose values have the method At() (x, y float64)", path)
	}
	return byTag, nil
}

// byMember reports whether t has the shape of a rooms.Own.
func byMember(t reflect.Type) bool { return t.Kind() == reflect.Map && special(t.Key()) == "MemberID" }

// located reports whether t has the shape of a rooms.Near.
func located(t reflect.Type) bool {
	if t.Kind() != reflect.Map {
		return false
	}
	row := t.Elem()
	if row.Kind() != reflect.Pointer {
		row = reflect.PointerTo(row)
	}
	return row.Implements(reflect.TypeFor[interface{ At() (x, y float64) }]())
}
