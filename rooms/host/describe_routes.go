package host

import (
	"fmt"
	"reflect"

	"github.com/limpet-games/limpet/internal/base/state/schema"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
)

// describeRoutes adds the join data, settings, inputs, requests, commands and responses of typed routes to d.
func describeRoutes(routes []rooms.Route, d *schema.Kind, structs *schema.Structs) error {
	plain := map[route.Role]**schema.Type{route.Join: &d.Join, route.Create: &d.Create}
	d.NoInputs = route.Has(routes, route.Request) && !route.Has(routes, route.Input)
	for _, r := range routes {
		r := route.Route(r)
		in, out := r.Types()
		if field := plain[r.Role()]; field != nil && !r.Raw() && in.Size() > 0 {
			t, err := structs.JSONType(in)
			if err != nil {
				return err
			}
			*field = &t
		}
		if r.Role() == route.Command && !r.Raw() {
			if d.Commands == nil {
				d.Commands = map[string]schema.Command{}
			}
			d.Commands[r.Name()] = describeCommand(in, out)
		}
		if r.Raw() || r.Role() != route.Input && r.Role() != route.Request {
			continue
		}
		t, err := describeTyped(in, structs)
		if err != nil {
			return err
		}
		if r.Role() == route.Input {
			d.Inputs = append(d.Inputs, t)
			continue
		}
		d.Requests = append(d.Requests, t)
		response := schema.Type{Form: schema.Unknown}
		if out != reflect.TypeFor[[]byte]() {
			if response, err = structs.JSONType(out); err != nil {
				return err
			}
		}
		if d.Responses == nil {
			d.Responses = map[string]schema.Type{}
		}
		d.Responses[in.Name()] = response
	}
	return nil
}

// describeCommand describes the types of a command. One that has no description is unknown, and does not keep a host from starting.
func describeCommand(in, out reflect.Type) schema.Command {
	var structs schema.Structs
	describe := func(of reflect.Type) schema.Type {
		t, err := structs.JSONType(of)
		if err != nil || of == reflect.TypeFor[[]byte]() {
			return schema.Type{Form: schema.Unknown}
		}
		return t
	}
	data, response := describe(in), describe(out)
	return schema.Command{Data: data, Response: response, Structs: structs.All}
}

// describeTells adds the types of rooms.Tell to d. Kind.Checked has accepted them.
func describeTells(values []any, d *schema.Kind, structs *schema.Structs) error {
	for i, v := range values {
		t, err := describeTyped(reflect.Indirect(reflect.ValueOf(v)).Type(), structs)
		if err != nil {
			return fmt.Errorf("element %d of Tells: %w", i, err)
		}
		d.Messages = append(d.Messages, t)
	}
	return nil
}

// describeTyped describes a struct as rooms.Encode encodes it.
func describeTyped(of reflect.Type, structs *schema.Structs) (schema.Type, error) {
	t, err := structs.JSONType(of)
	if t.Form != schema.Object { // it decodes itself
		t = schema.Type{Form: schema.Record, Of: &schema.Type{Form: schema.Unknown}}
	}
	t.Texts = map[string]string{route.TypeField: of.Name()}
	return t, err
}
