package restore

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/limpet-games/limpet/internal/base/state/document"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// FieldSum sums up the changes within one top-level field, over all rooms.
type FieldSum struct {
	Field   string  `json:"field"`
	Rooms   int     `json:"rooms"`
	Raised  Amounts `json:"raised"`
	Lowered Amounts `json:"lowered"`
}

// Amounts sums up the numbers that change in one direction.
type Amounts struct {
	Rooms  int     `json:"rooms"`
	Total  float64 `json:"total"`
	Most   float64 `json:"most"`
	MostIn string  `json:"most_in,omitempty"`
}

func (a *Amounts) add(room string, amount float64) {
	if amount == 0 {
		return
	}
	a.Rooms, a.Total = a.Rooms+1, a.Total+amount
	if amount > a.Most {
		a.Most, a.MostIn = amount, room
	}
}

// String describes the amounts in words.
func (a Amounts) String() string {
	switch a.Rooms {
	case 0:
		return "-"
	case 1:
		return fmt.Sprintf("by %.12g in %s", a.Total, a.MostIn)
	}
	return fmt.Sprintf("by %.12g in %d rooms, most in %s (%.12g)", a.Total, a.Rooms, a.MostIn, a.Most)
}

// SumUp returns the sums by field, the most widely changed first.
func SumUp(rooms []api.Imported) []*FieldSum { return addSums(nil, rooms) }

// addSums adds further rooms to sums, which it modifies.
func addSums(earlier []*FieldSum, rooms []api.Imported) []*FieldSum {
	sums := map[string]*FieldSum{}
	for _, sum := range earlier {
		if sum != nil { // a client has sent them back
			sums[sum.Field] = sum
		}
	}
	for _, r := range rooms {
		raised, lowered := map[string]float64{}, map[string]float64{}
		for _, c := range r.Changes {
			path, _ := document.ParsePath(c.Field) // a host has formatted it
			field, by := cmp.Or(path[:min(len(path), 1)].String(), "state"), amountIn(c.New)-amountIn(c.Old)
			raised[field] += max(by, 0)
			lowered[field] += max(-by, 0)
		}
		if r.Count > len(r.Changes) {
			raised[fmt.Sprintf("(beyond a room's first %d changes)", document.MaxChanges)] = 0
		}
		for field := range raised {
			sum := cmp.Or(sums[field], &FieldSum{Field: field})
			sum.Rooms++
			sum.Raised.add(r.Room, raised[field])
			sum.Lowered.add(r.Room, lowered[field])
			sums[field] = sum
		}
	}
	return slices.SortedFunc(maps.Values(sums), func(a, b *FieldSum) int {
		return cmp.Or(cmp.Compare(b.Rooms, a.Rooms), cmp.Compare(a.Field, b.Field))
	})
}

// amountIn returns the number that a changed value is, or the sum of those in an object. Other values count as 0.
func amountIn(value string) (sum float64) {
	const limit = 1e100                     // so that no sum overflows
	doc, _ := document.Parse([]byte(value)) // a truncated value counts as 0
	values := []any{doc}
	if object, is := doc.(map[string]any); is {
		values = slices.Collect(maps.Values(object))
	}
	for _, v := range values {
		if n, is := v.(json.Number); is {
			f, _ := n.Float64()
			sum += min(max(f, -limit), limit)
		}
	}
	return sum
}
