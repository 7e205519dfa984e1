package restore

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/internal/ops/api"
)

// undamagedRooms has two pages of rooms that a change has not altered. Only the first room has the field Rare.
type undamagedRooms struct {
	Cluster
	change api.Change
}

func (c undamagedRooms) FindCopies(_ context.Context, o api.CopiesOrder) (api.CopiesPage, error) {
	page := api.CopiesPage{Change: &c.change}
	for i := range pageRooms + 1 {
		if room := fmt.Sprint("hero/", i); o.Room == "" || o.Room == room {
			page.Rooms = append(page.Rooms, api.RoomCopies{Room: room, Spans: []api.Span{{Before: "copy"}}})
		}
	}
	return page, nil
}

func (undamagedRooms) Room(context.Context, api.RoomName) (api.RoomAnswer, error) {
	return api.RoomAnswer{}, ErrNotFound
}

func (undamagedRooms) Export(_ context.Context, o api.ExportOrder) (api.Exported, error) {
	if o.Room == "hero/0" {
		return api.Exported{State: []byte(`{"Gold":1,"Items":{},"Rare":1}`)}, nil
	}
	return api.Exported{State: []byte(`{"Gold":1,"Items":{}}`)}, nil
}

func TestMisspelledFieldDoesNotPassForUndamaged(t *testing.T) {
	c := undamagedRooms{change: api.Change{ID: "id", Action: api.ActionDeploy}}
	for field, fails := range map[string]bool{"": false, "Gold": false, "Rare": false, "Items.axe": false, "gold": true, "Gold,Items": true} {
		q := Request{Action: api.ActionRestore, Target: "hero", Before: "id", Field: field}
		p, err := NewPlan(t.Context(), Reader{Cluster: c}, q)
		if err != nil {
			t.Fatal(err)
		}
		if err := p.Verdict(nil); (err != nil) != fails {
			t.Errorf("field %q: the verdict is %v", field, err)
		}
		for page := (Page{Progress: Progress{Request: q}}); !page.Done; {
			if page, err = PlanPage(t.Context(), c, page.Progress); err != nil {
				t.Fatal(err)
			}
			if (page.Shortfall != "") != (fails && page.Done) {
				t.Errorf("field %q: a page's shortfall is %q", field, page.Shortfall)
			}
		}
	}
}

func TestRestoreToBeforeARollbackIsQuestioned(t *testing.T) {
	p := Plan{target: api.Change{Action: api.ActionRollback}}
	if got := strings.Join(p.Warnings(nil), "\n"); !strings.Contains(got, "is a rollback") {
		t.Errorf("the warnings are %q", got)
	}
}

func TestRestoreOfALostFieldIsNotQuestioned(t *testing.T) {
	rollback := api.Change{Action: api.ActionRollback, Lost: map[string][]string{"profile": {"State.Visits"}}}
	for _, c := range []struct {
		target, field string
		warnings      int
	}{{"profile", "Visits", 0}, {"profile/ann", "Visits", 0}, {"profile", "Gold", 2}, {"profile", "", 2}, {"guild", "Visits", 2}} {
		p := Plan{target: rollback, request: Request{Target: c.target, Field: c.field}}
		if got := p.Warnings([]*FieldSum{{Field: c.field}}); len(got) != c.warnings {
			t.Errorf("%+v: the warnings are %q", c, got)
		}
	}
}

func TestAdviceToForceAnUndoKeepsItsSelection(t *testing.T) {
	for want, q := range map[string]Request{
		"hero/ann --force":                {Target: "hero/ann"},
		"id --force":                      {Target: "hero"},
		"id --force and the same --where": {Target: "hero", Where: "state.Gold > 1"},
		"id --force and the same --field": {Target: "id", Field: "Gold"},
	} {
		r := restoration{Plan: &Plan{request: q, target: api.Change{ID: "id"}}, room: "hero/ann"}
		if got := r.forcedUndo(); got != "limpet data undo "+want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
