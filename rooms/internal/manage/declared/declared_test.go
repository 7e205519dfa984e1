package declared

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/kind/compat"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/test/support/memstore"
)

// deploy starts a build whose inputs, joins and commands have the type In.
func deploy[In any](t *testing.T, store snapshot.Tables, obsolete ...string) *Fields {
	handle := func(rooms.Base, rooms.Room, rooms.Member, In) error { return nil }
	command := rooms.OnCommand(func(rooms.Base, rooms.Room, In) (int, error) { return 0, nil })
	kind := &rooms.Kind{Name: "shop", Obsolete: obsolete, Routes: []rooms.Route{rooms.OnInput(handle), rooms.OnJoin(handle), command}}
	k := New(Config{Kinds: map[string]*rooms.Kind{"shop": kind}, Store: store})
	if err := k.sync(t.Context(), syncTimeout); err != nil {
		t.Fatal(err)
	}
	return k
}

func sent(role compat.Role, data string) compat.Payload {
	return compat.Payload{Role: role, Room: "shop/a", Data: []byte(data), Author: compat.Outsider}
}

// The page of a build may be out before any of its hosts runs.
func TestAFieldOfNoEarlierBuildIsRejected(t *testing.T) {
	type Buy struct{}
	why := deploy[Buy](t, memstore.New()).Check(sent(compat.Command, `{"type":"Buy","Gems":1}`))
	if want := "Buy.Gems is unknown to this version of the game"; why != want {
		t.Errorf("got %q, want %q", why, want)
	}
}

func TestNoValueIsDropped(t *testing.T) {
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
	type Sell struct {
		Item  string
		Ask   *struct{ Gold float64 } `json:"ask,omitempty"`
		Lots  []map[string]struct{ Amount int }
		Extra any
	}
	k := deploy[Sell](t, store, "Sell.Note")
	for fields, want := range map[string]string{
		`"Item":"oar","price":40`:        "Sell.price belongs",
		`"Pr\u0069ce":40`:                "Sell.Price belongs",
		`"Lots":[{},{"a":{"Count":2}}]`:  "Sell.Lots.Count belongs to another version of the game",
		`"Price":0`:                      "accepted",
		`"ask":{"Gold":40,"Item":"oar"}`: "Sell.ask.Item is unknown",
		`"Item":"P\"}", "sentAt": 123`:   "Sell.sentAt is unknown",
		`"Note":"obsolete"`:              "accepted",
		`"Extra":{"Color":"still read"}`: "accepted",
	} {
		typed := `{"type":"Sell",` + fields + "}"
		for role, data := range map[compat.Role]string{compat.Input: typed, compat.Command: typed, compat.Join: "{" + fields + "}"} {
			if why := k.Check(sent(role, data)); !strings.HasPrefix(cmp.Or(why, "accepted"), want) {
				t.Errorf("%s: got %v, want %s", data, why, want)
			}
		}
	}
	current := sent(compat.Input, `{"type":"Sell","Item":"öar","ask":{"Gold":40},"Lots":[{},{"a":{"Amount":2}}],"Extra":[{"x":null}]}`)
	// Parsing it would take dozens. There are none, unless the race detector makes a sync.Pool forget its scanner.
	if n := testing.AllocsPerRun(1000, func() { k.Check(current) }); n > 8 {
		t.Errorf("a current client's input takes %v allocations", n)
	}
}

func TestOldestRecordsAreDeleted(t *testing.T) {
	store := memstore.New()
	many := New(Config{Store: store})
	deploy[struct{ First int }](t, store)
	for i := range maxRecords/2 - 3 {
		many.own[typeName{Name: fmt.Sprint(i)}] = []string{"X"}
	}
	if err := many.sync(t.Context(), time.Hour); err != nil {
		t.Fatal(err)
	}
	deploy[struct{ Last int }](t, store)
	deploy[struct{ Last int }](t, store)
	records, revision, err := many.read(t.Context())
	if err != nil || revision != 3 || len(records) != maxRecords || records[0].Revision != 2 {
		t.Errorf("%d records at revision %d, error %v", len(records), revision, err)
	}
}

var aim = typeName{Kind: "town", Name: "Aim"}

// start starts a build, given as NAME:FIELDS with a letter for each field. A build named "old" only records its fields, as
// releases 0.11.0 and 0.12.0 do.
func start(t *testing.T, store snapshot.Tables, build string) *Fields {
	name, letters, _ := strings.Cut(build, ":")
	f := New(Config{Build: name, Store: store})
	f.own[aim] = strings.Split(letters, "")
	stored, err := store.Table(t.Context(), table, 0)
	r := record{typeName: aim, Fields: f.own[aim], Revision: stored.Revision + 1}
	switch {
	case err != nil:
	case name != "old":
		err = f.sync(t.Context(), time.Hour)
	case stored.Rows[r.key()] == nil && letters != "":
		row, _ := json.Marshal(r)
		err = store.ChangeTable(t.Context(), table, stored.Revision, r.Revision, map[string][]byte{r.key(): row})
	}
	if err != nil {
		t.Fatal(err)
	}
	return f
}

// rejected returns the letters of the fields of some builds that the last of them neither has nor ignores.
func rejected(f *Fields, builds string) (all string) {
	for _, field := range []string{"A", "B", "C", "D"} {
		isUnread := strings.Contains(builds, field) && !slices.Contains(f.own[aim], field)
		if isUnread && (*f.lineages.Load())[aim].removalOf("."+field) != dropped {
			all += field
		}
	}
	return all
}

func TestRemovedFieldsAreIgnored(t *testing.T) {
	for _, c := range []struct{ what, builds, rejected string }{
		{"removed", "1:AB 2:A", ""},
		{"removed, and restarted", "1:AB 2:A 2:A", ""},
		{"removed under the same name", "1:AB 1:A", ""},
		{"the only field removed", "1:A 2:", ""},
		{"added, then removed", "1:A 2:AB 3:A", ""},
		{"removed, then another added", "1:AB 2:A 3:AC", ""},
		{"another added, then removed", "1:AB 2:ABC 3:AC", ""},
		{"added, removed, and another added", "1:A 2:AB 3:A 4:AC", ""},
		{"removed, rolled back, and deployed again", "1:AB 2:A 1:AB 3:AB 2:A", ""},
		{"renamed", "1:AB 2:AC 3:AC", "B"},
		{"renamed twice", "1:AB 2:AC 3:AD", "BC"},
		{"renamed, then removed", "1:AB 2:AC 3:A", "B"},
		{"renamed, and rolled back", "1:AB 2:AC 1:AB", "C"},
		{"taken for renamed, and split into two deploys", "1:AB 2:AC 1:AB 3:A 2:AC", ""},
		{"removed, restored, and renamed", "1:AB 2:A 3:AB 4:AC", "B"},
		{"rolled back", "1:A 2:AB 1:A", "B"},
		{"rolled back to no fields", "1: 2:A 1:", "A"},
		{"rolled back, then fixed", "1:A 2:AB 1:A 3:A", "B"},
		{"removed with an earlier release", "old:AB old:A 1:A", ""},
		{"added and removed with an earlier release", "old:A old:AB old:A 1:A 2:AC", ""},
		{"the only field removed with an earlier release", "old:A old: 1:", ""},
		{"renamed with an earlier release", "old:AB old:AC 1:AC", "B"},
		{"removed between two upgrades", "1:A old:AB old:A 2:A", ""},
	} {
		store := memstore.New()
		var last *Fields
		for build := range strings.FieldsSeq(c.builds) {
			last = start(t, store, build)
		}
		if got := rejected(last, c.builds); got != c.rejected {
			t.Errorf("%s (%s): rejects %q, want %q", c.what, c.builds, got, c.rejected)
		}
	}
}

func TestBuildsKeepTheirOrderIfTheStoreLosesIt(t *testing.T) {
	store, empty := memstore.New(), memstore.New()
	start(t, store, "1:AB")
	earlier, later := start(t, store, "2:A"), start(t, store, "3:AC")
	for _, f := range []*Fields{later, earlier} {
		f.cfg.Store = empty
		if err := f.sync(t.Context(), time.Hour); err != nil {
			t.Fatal(err)
		}
	}
	if got := rejected(earlier, "ABC"); got != "C" {
		t.Errorf("the earlier build rejects %q, want C", got)
	}
}
