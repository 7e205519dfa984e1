package actor

import (
	"fmt"
	"iter"
	"reflect"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/codec"
)

// checkState returns an error if part of a state would be saved as nothing, or
// would be unusable after a restore.
func checkState(state any) error {
	v := reflect.ValueOf(state)
	if v.Kind() != reflect.Pointer || v.IsNil() {
		return fmt.Errorf("handler's State returned %T, want a non-nil pointer", state)
	}
	return checkOnce(&checkedStates, state, checkStateType)
}

func checkStateType(state any) error {
	for p := range codec.FormOf(state).Parts() {
		why := fault(p)
		switch {
		case why == "":
		case p.Path == "":
			return fmt.Errorf("handler's State returned %T, %s", state, why)
		default:
			return fmt.Errorf("handler's State returned %T, with a %s in %s, %s", state, p.Type, p.Path, why)
		}
	}
	return nil
}

// fault describes what is wrong with a type in a state, or returns "".
func fault(p codec.Part) string {
	switch {
	case p.Err != nil:
		return p.Err.Error()
	case p.Type == reflect.TypeFor[rooms.Member]() || p.Type == reflect.TypeFor[rooms.Room]():
		return "which is valid only during a call: store a rooms.MemberID instead"
	case p.Type.Kind() == reflect.Struct && hidden(p.Type):
		return "which has no exported fields, so nothing would be saved"
	}
	return ""
}

// hidden reports whether a struct has fields but no exported ones.
func hidden(t reflect.Type) bool {
	for i := range t.NumField() {
		if f := t.Field(i); f.IsExported() || f.Anonymous {
			return false
		}
	}
	return t.NumField() > 0
}

// Unsaved lists the fields of a kind's state that are not saved because they
// are unexported or tagged "-".
func Unsaved(kind rooms.Kind) (fields []string) {
	for p := range parts(kind) {
		for _, f := range p.Left {
			fields = append(fields, p.Type.String()+"."+f)
		}
	}
	return fields
}

// Lost lists the fields of a kind's state that appear to be saved but cannot
// be, with the reason for each.
func Lost(kind rooms.Kind) (fields []string) {
	for p := range parts(kind) {
		for _, f := range p.Lost {
			fields = append(fields, p.Type.String()+"."+f)
		}
	}
	return fields
}

func parts(kind rooms.Kind) iter.Seq[codec.Part] {
	var g game
	if g.make(kind) != nil || g.state == nil {
		return func(func(codec.Part) bool) {}
	}
	return g.form.Parts()
}
