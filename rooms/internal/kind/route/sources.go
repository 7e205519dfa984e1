package route

import (
	"fmt"
	"reflect"
)

// This file has the forms of JSON that gamedata.Decode takes.

// Trial is JSON that may have been written for another type.
type Trial struct {
	Data     []byte
	Intended Layout // the parts that count: those that its author would read; nil for none
	Typed    bool   // it has a TypeField
}

// DecodeInto implements gamedata.Source. If parts are unread, it leaves v unchanged.
func (j Trial) DecodeInto(v any) (unread []string, err error) {
	if unread = j.LossIn(reflect.TypeOf(v).Elem()).Paths; len(unread) > 0 {
		return unread, nil
	}
	return nil, j.unmarshal(v)
}

// unmarshal turns a panic of the game's own unmarshaler into an error, because a trial runs outside the handler's calls.
func (j Trial) unmarshal(v any) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("panic: %v", p)
		}
	}()
	return unmarshal(j.Data, v)
}

// LossIn describes what a type would not read. If t is nil, that is everything.
func (j Trial) LossIn(t reflect.Type) (l Loss) {
	whole := Loss{Paths: []string{""}}
	switch {
	case j.Intended == nil:
		return l
	case t == nil:
		return whole
	}
	// No layout shows what the game's own unmarshalers reject, such as a new value of an enumeration.
	actual := LayoutOf(t)
	rejected := actual.HasCustom() && j.unmarshal(reflect.New(t).Interface()) != nil
	if !rejected && actual.Equal(j.Intended) { // as for most types in most deploys
		return l
	}
	v, err := Parse(j.Data)
	if err != nil {
		if j.Intended.ReadsAnything() {
			return whole
		}
		return l
	}
	if object, ok := v.(map[string]any); ok && j.Typed {
		delete(object, TypeField)
	}
	l = Compare(v, j.Intended, actual)
	if rejected && len(l.Paths) == 0 && !l.Invalid {
		return whole
	}
	return l
}

// Screened is JSON whose unread parts are known not to count.
type Screened []byte

// DecodeInto implements gamedata.Source.
func (j Screened) DecodeInto(v any) (unread []string, err error) { return nil, unmarshal(j, v) }

// argument is like Screened, for a route. It is decoded into a zero value, and its errors are meant for its sender.
type argument []byte

// DecodeInto implements gamedata.Source.
func (j argument) DecodeInto(into any) (unread []string, err error) {
	v := reflect.ValueOf(into).Elem()
	if err := unmarshal(j, into); err != nil {
		return nil, explain(v.Type().Name(), err)
	}
	if hasTimes(v.Type()) {
		fixZones(v)
	}
	return nil, nil
}
