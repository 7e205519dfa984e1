package api

import (
	"bytes"
	"encoding/json"
	"os"
	"reflect"
	"testing"
	"time"

	"github.com/limpet-games/limpet/snapshot"
)

// TestJSONStaysAsReleased compares the types' JSON, with all fields set and with none, with what earlier releases and
// scripts know. A field may be added at its end of both files; what is there stays.
func TestJSONStaysAsReleased(t *testing.T) {
	types := map[string]any{
		"GET /v1/status answer":      Status{},
		"GET /v1/cluster answer":     Overview{},
		"GET /v1/fleet answer":       Fleet{},
		"POST /v1/query request":     QueryRequest{},
		"POST /v1/query answer":      QueryAnswer{},
		"POST /v1/move answer":       MoveResult{},
		"POST /v1/drain answer":      DrainAnswer{},
		"GET /v1/drain answer":       DrainStatus{},
		"GET /v1/room answer":        RoomAnswer{},
		"POST /v1/close request":     RoomOrder{},
		"GET /v1/restart answer":     RestartState{},
		"POST /v1/confirm answer":    Confirmed{},
		"POST /v1/rebalance request": BalanceOrder{},
		"POST /v1/rebalance answer":  BalanceAnswer{},
		"POST /v1/secrets request":   SecretsOrder{},
		"POST /v1/secrets answer":    SecretsAnswer{},
		"POST /v1/set-aside answer":  Aside{},
		"GET /v1/aside answer":       Asides{},

		"host move order":       MoveOrder{},
		"host drain order":      DrainOrder{},
		"host restart order":    RestartOrder{},
		"host room answer":      RoomDetail{},
		"host history answer":   []Activation(nil),
		"host rebalance answer": BalanceStatus{},
		"host asides answer":    []snapshot.Kept(nil),
		"host forget answer":    false,
	}
	raw, err := os.ReadFile("testdata/shapes.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	for line := range bytes.Lines(raw) {
		var s struct {
			What          string
			Filled, Empty json.RawMessage
		}
		if err := json.Unmarshal(line, &s); err != nil {
			t.Fatal(err)
		}
		empty, ok := types[s.What]
		if !ok {
			t.Errorf("no type for %s", s.What)
			continue
		}
		filled := reflect.New(reflect.TypeOf(empty)).Elem()
		fill(filled)
		if got, err := json.Marshal(filled.Interface()); err != nil || string(got) != string(s.Filled) {
			t.Errorf("%s with all fields, %v:\n got %s\nwant %s", s.What, err, got, s.Filled)
		}
		if got, err := json.Marshal(empty); err != nil || string(got) != string(s.Empty) {
			t.Errorf("%s with no field, %v:\n got %s\nwant %s", s.What, err, got, s.Empty)
		}
	}
}

// fill sets all fields of a value, and one element of each list and map.
func fill(v reflect.Value) {
	switch v.Kind() {
	case reflect.Struct:
		if v.Type() == reflect.TypeFor[time.Time]() {
			v.Set(reflect.ValueOf(time.Date(2030, 1, 2, 3, 4, 5, 678e6, time.UTC)))
			return
		}
		for i := range v.NumField() {
			if v.Type().Field(i).IsExported() {
				fill(v.Field(i))
			}
		}
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem())
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0))
	case reflect.Map:
		key, element := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		fill(key)
		fill(element)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, element)
	case reflect.String:
		v.SetString("text")
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Float64:
		v.SetFloat(1.5)
	default:
		v.Set(reflect.ValueOf(7).Convert(v.Type()))
	}
}
