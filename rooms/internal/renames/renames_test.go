package renames

import (
	"fmt"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/internal/testkit/memstore"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/route"
	"github.com/limpet-games/limpet/snapshot"
)

// deploy starts a build whose inputs, joins and commands have the type In.
func deploy[In any](t *testing.T, store snapshot.Tables, obsolete ...string) *Kind {
	handle := func(rooms.Base, rooms.Room, rooms.Member, In) error { return nil }
	command := rooms.OnCommand(func(rooms.Base, rooms.Room, In) (int, error) { return 0, nil })
	k := NewKind(&rooms.Kind{Name: "shop", Obsolete: obsolete, Routes: []rooms.Route{rooms.OnInput(handle), rooms.OnJoin(handle), command}})
	if err := (History{Store: store, Kinds: []*Kind{k}}).sync(t.Context()); err != nil {
		t.Fatal(err)
	}
	return k
}

func TestOnlyRenamedFieldsAreRejected(t *testing.T) {
	store := memstore.New()
	{
		type Sell struct {
			Item, Note string
			Price      int
			Lots       []map[string]struct{ Count int }
			Extra      struct{ Color string }
		}
		deploy[Sell](t, store)
	}
	{
		type Sell struct{ Item string }
		if _, err := deploy[Sell](t, store).Check(route.Input, []byte(`{"type":"Sell","Price":40}`)); err != nil {
			t.Errorf("a field that was only removed: %v", err)
		}
	}
	type Sell struct {
		Item  string
		Ask   *struct{ Gold float64 } `json:"ask,omitempty"`
		Lots  []map[string]struct{ Amount int }
		Extra any
	}
	k := deploy[Sell](t, store, "Sell.Note")
	for fields, want := range map[string]string{
		`"Item":"oar","price":40`:        "Sell.Price belongs",
		`"Pr\u0069ce":40`:                "Sell.Price belongs",
		`"Lots":[{},{"a":{"Count":2}}]`:  "Sell.Lots.Count belongs to another version of the game, and Lots.Amount is missing",
		`"Price":0`:                      "<nil>",
		`"Price":40,"ask":{"Gold":40}`:   "<nil>",
		`"Item":"Price","sentAt":123`:    "<nil>",
		`"Note":"obsolete"`:              "<nil>",
		`"Extra":{"Color":"still read"}`: "<nil>",
	} {
		typed := `{"type":"Sell",` + fields + "}"
		for role, data := range map[route.Role]string{route.Input: typed, route.Command: typed, route.Join: "{" + fields + "}"} {
			if _, err := k.Check(role, []byte(data)); !strings.HasPrefix(fmt.Sprint(err), want) {
				t.Errorf("%s: got %v, want %s", data, err, want)
			}
		}
	}
	current := []byte(`{"type":"Sell","Item":"oar","ask":{"Gold":40}}`)
	if n := testing.AllocsPerRun(10, func() { _, _ = k.Check(route.Input, current) }); n > 0 {
		t.Errorf("a current client's input takes %v allocations", n)
	}
}

func TestOldestRecordsAreDeleted(t *testing.T) {
	store, many := memstore.New(), &Kind{fields: map[typeName][]string{}}
	deploy[struct{ First int }](t, store)
	for i := range maxRecords - 3 {
		many.fields[typeName{Name: fmt.Sprint(i)}] = []string{"X"}
	}
	h := History{Store: store, Kinds: []*Kind{many}}
	if err := h.sync(t.Context()); err != nil {
		t.Fatal(err)
	}
	deploy[struct{ Last int }](t, store)
	deploy[struct{ Last int }](t, store)
	records, revision, err := h.read(t.Context())
	if err != nil || revision != 3 || len(records) != maxRecords || records[0].Revision != 2 {
		t.Errorf("%d records at revision %d, error %v", len(records), revision, err)
	}
}
