package host

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/callstats"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/rooms"
)

// shop describes a program with one type in each role.
func shop[Join, Input, Request, Response, Message any](t *testing.T) *description {
	d, err := describeKinds(map[string]rooms.Kind{"shop": {
		Name: "shop", New: func() rooms.Handler { return rooms.Base{} }, Tells: []any{new(Message)},
		Routes: []rooms.Route{
			rooms.OnJoin(func(rooms.Base, rooms.Room, rooms.Member, Join) error { return nil }),
			rooms.OnInput(func(rooms.Base, rooms.Room, rooms.Member, Input) error { return nil }),
			rooms.OnRequest(func(rooms.Base, rooms.Room, rooms.Member, Request) (out Response, _ error) { return out, nil }),
		},
	}})
	if err != nil {
		t.Fatal(err)
	}
	return &d
}

func TestPlanNamesWhatBreaksClients(t *testing.T) {
	type Step struct{ X int }
	type Sell struct {
		Price  int
		Weight float64
		For    time.Duration
	}
	type Sold struct {
		Buyer string
		Lots  map[string]struct{ Count float64 }
	}
	shipped := shop[struct{ Team int }, Step, Sell, int, Sold](t)
	check := func(next *description, want ...string) {
		t.Helper()
		var s api.RestartState
		compareKinds(&s, shipped, next, func(string) uint32 { return 0 })
		says := func(line, want string) bool { return strings.HasPrefix(line, "kind shop: "+want) }
		if !slices.EqualFunc(s.ClientChanges, want, says) || !slices.Equal(s.ClientChanges, shipped.Breaks(&next.Program)) {
			t.Errorf("got  %q\nwant %q", s.ClientChanges, want)
		}
	}
	{
		type Step struct {
			X    *float64 `json:"x"`
			Fast bool
		}
		type Sold struct {
			Buyer, Seller string
			Lots          map[string]struct{ Count int }
		}
		check(shop[map[string]any, Step, Sell, uint8, Sold](t))
	}
	{
		type Move struct{ X int }
		type Sell struct{ Ask, Weight, For int }
		type Sold struct {
			Buyer string `json:",omitempty"`
			Lots  map[string]struct {
				Count float64 `json:"count"`
			}
		}
		check(shop[struct{ Team string }, Move, Sell, float64, Sold](t),
			"input Step is removed",
			"join data.Team changes from number to text",
			"request Sell.Price is removed; old clients send it instead of Ask",
			"request Sell.Weight changes from number to integer",
			"request Sell.For changes from integer (nanoseconds) to integer",
			"message Sold.Buyer changes from text to text or nothing",
			"message Sold.Lots.Count is removed",
			"response to Sell changes from integer to number")
	}
}

func bank[In, Out any](t *testing.T) *description {
	d, err := describeKinds(map[string]rooms.Kind{"bank": {
		Name: "bank", New: func() rooms.Handler { return rooms.Base{} },
		Routes: []rooms.Route{rooms.OnCommand(func(rooms.Base, rooms.Room, In) (out Out, _ error) { return out, nil })},
	}})
	if err != nil || len(d.Structs) > 0 {
		t.Fatalf("error %v, structs for clients %v", err, d.Structs)
	}
	return &d
}

func TestPlanNamesWhatBreaksBackends(t *testing.T) {
	type Grant struct {
		Amount, Level          int32
		Lines                  []struct{ Qty int }
		Wider, Signed, Shorter uint16
	}
	shipped := bank[Grant, int](t)
	check := func(next *description, want ...string) {
		t.Helper()
		if got := shipped.Breaks(&next.Program); !slices.Equal(got, want) {
			t.Errorf("got  %q\nwant %q", got, want)
		}
	}
	check(shipped)
	type Give Grant
	check(bank[Give, int](t), "kind bank: command Grant is removed; old clients that send it get an error")
	{
		type Grant struct {
			Sum, Level uint64
			Lines      []struct{ Count int }
			Wider      int32
			Signed     int16
			Shorter    uint8
		}
		const rejected = "; what old clients send may be rejected or misread"
		check(bank[Grant, string](t),
			"kind bank: command Grant.Amount is removed; old clients send it instead of Sum",
			"kind bank: command Grant.Level changes from int32 to uint64"+rejected,
			"kind bank: command Grant.Lines.Qty is removed; old clients send it instead of Lines.Count",
			"kind bank: command Grant.Signed changes from uint16 to int16"+rejected,
			"kind bank: command Grant.Shorter changes from uint16 to uint8"+rejected,
			"kind bank: response to command Grant changes from number to text; old clients may misread it")
	}
}

func TestPlanSaysWhatHostsWouldReject(t *testing.T) {
	type Grant struct{ Gold, At int }
	shipped := bank[Grant, int](t)
	check := func(what string, next *description, want ...api.Rejection) {
		t.Helper()
		got := rejections("bank", shipped, next)
		for i := range got {
			got[i].Text = ""
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %#v, want %#v", what, got, want)
		}
	}
	grant := callstats.Handler{Kind: "bank", Name: "command", Type: "Grant"}
	{
		type Grant struct{ Gold int32 }
		check("a field removed, and one narrowed", bank[Grant, string](t))
	}
	{
		type Grant struct{ Gold string }
		check("a number becomes text", bank[Grant, int](t), api.Rejection{Handler: grant})
	}
	{
		type Grant struct{ Gold, Gems int }
		next := bank[Grant, int](t)
		check("a field looks renamed", next, api.Rejection{Handler: grant, Obsolete: "Grant.At"})
		next.Data["bank"].Obsolete = []string{"Grant.At"}
		check("it is obsolete", next)
	}
	type Give Grant
	check("the type is removed", bank[Give, int](t), api.Rejection{Handler: grant, TypeRemoved: true})
}
