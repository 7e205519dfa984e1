package codec

import (
	"reflect"
	"testing"
)

func TestRowsGetNewFieldsFromNew(t *testing.T) {
	type (
		oldRow  struct{ Level int }
		oldItem struct {
			ID string
		}
		oldState struct {
			Plots []oldRow
			Farms map[string]*struct{ Barns []oldRow }
			Shop  []*oldItem
		}
		row struct {
			Level, Soil int
			Weeds       int `json:",omitempty"`
		}
		item struct {
			ID    string `share:"key"`
			Price int
		}
		farm struct {
			Barns []row
			Name  string
		}
		state struct {
			Plots []row
			Farms map[string]*farm
			Shop  []*item
		}
	)
	stored, err := Encoding.Marshal(oldState{
		Plots: []oldRow{{0}, {7}, {8}},
		Farms: map[string]*struct{ Barns []oldRow }{"home": {[]oldRow{{9}}}, "won": {[]oldRow{{2}}}},
		Shop:  []*oldItem{{"shield"}, nil, {"loot"}},
	})
	if err != nil {
		t.Fatal(err)
	}
	fresh := func() state {
		return state{
			Plots: []row{{1, 3, 1}, {1, 5, 1}},
			Farms: map[string]*farm{"home": {[]row{{1, 4, 0}}, "Home"}, "lost": {}},
			Shop:  []*item{{"sword", 10}, nil, {"shield", 5}},
		}
	}
	global := fresh()
	got := global
	if err := FormOf(&got).Read(stored, nil, &got); err != nil {
		t.Fatal(err)
	}
	want := state{
		Plots: []row{{0, 3, 0}, {7, 5, 0}, {8, 0, 0}},
		Farms: map[string]*farm{"home": {[]row{{9, 4, 0}}, "Home"}, "won": {Barns: []row{{Level: 2}}}},
		Shop:  []*item{{"shield", 5}, nil, {"loot", 0}},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
	if !reflect.DeepEqual(global, fresh()) {
		t.Errorf("the rows of New have changed: %+v", global)
	}
}
