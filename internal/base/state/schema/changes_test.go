package schema

import (
	"reflect"
	"testing"
)

func changes(now, next *Type, nowStructs, nextStructs map[string]*Struct) []Change {
	program := func(shared *Type, structs map[string]*Struct) *Program {
		return &Program{Data: map[string]*Kind{"arena": {Shared: shared}}, Structs: structs}
	}
	return program(now, nowStructs).SharedChanges("arena", program(next, nextStructs))
}

func TestChanges(t *testing.T) {
	number, text := Type{Form: Number}, Type{Form: Text}
	player := func(fields ...Field) map[string]*Struct { return map[string]*Struct{"Player": {Fields: fields}} }
	ref := Type{Form: Object, Struct: "Player"}
	pool := func(key Type, more ...Field) *Type {
		return &Type{Form: Object, Fields: append(more, Field{Name: "players", Type: Type{Form: Map, Key: &key, Of: &ref}})}
	}
	maybe := Type{Form: Optional, Of: &number}
	now, structs := pool(number, Field{Name: "turn", Type: number}), player(Field{Name: "hp", Type: number}, Field{Name: "x", Type: maybe})
	for name, c := range map[string]struct {
		next    *Type
		structs map[string]*Struct
		want    []Change
	}{
		"nothing":       {now, structs, nil},
		"new fields":    {pool(number, Field{Name: "new", Type: text}, Field{Name: "turn", Type: number}), player(Field{Name: "y", Type: text}, Field{Name: "x", Type: number}, Field{Name: "hp", Type: number}), nil},
		"all":           {nil, nil, []Change{{Was: "object"}}},
		"one goes":      {pool(number, Field{Name: "turn", Type: number}), player(Field{Name: "x", Type: number}), []Change{{Field: "players.hp", Was: "number"}}},
		"another form":  {pool(number, Field{Name: "turn", Type: text}), structs, []Change{{"turn", "number", "text"}}},
		"may be absent": {pool(number, Field{Name: "turn", Type: maybe}), structs, []Change{{"turn", "number", "number or null"}}},
		"other keys":    {pool(text, Field{Name: "turn", Type: number}), structs, []Change{{"players", "map by number", "map by text"}}},
	} {
		if got := changes(now, c.next, structs, c.structs); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
	if got := changes(nil, now, nil, structs); got != nil {
		t.Errorf("a kind that shared nothing: %v", got)
	}
	endless := player(Field{Name: "next", Type: ref})
	if got := changes(&ref, &ref, endless, endless); got != nil {
		t.Errorf("a struct that contains itself: %v", got)
	}
}
