package recent_test

import (
	"maps"
	"slices"
	"testing"

	"github.com/limpet-games/limpet/internal/base/sys/recent"
)

func TestAppendKeepsTheNewest(t *testing.T) {
	var list []int
	for i := range 5 {
		list = recent.Append(list, i, 3)
	}
	if want := []int{2, 3, 4}; !slices.Equal(list, want) {
		t.Errorf("kept %v, want %v", list, want)
	}
	if list = recent.Append(list, 5, 2); !slices.Equal(list, []int{4, 5}) {
		t.Errorf("kept %v of a list that was too long", list)
	}
}

func TestMapKeepsTheNewest(t *testing.T) {
	m := recent.NewMap[int, string](3)
	for i, v := range []string{"zero", "one", "two", "three", "four"} {
		m.Put(i, v)
	}
	m.Put(2, "again") // becomes the newest
	m.Put(5, "five")
	keys := func() (ks []int) {
		for k := range m.All() {
			ks = append(ks, k)
		}
		return ks
	}
	if got, want := keys(), []int{4, 2, 5}; !slices.Equal(got, want) {
		t.Errorf("kept %v, want %v", got, want)
	}
	if v, ok := m.Get(2); !ok || v != "again" {
		t.Errorf("2 is %q, %v", v, ok)
	}
	if v, ok := m.Get(3); ok {
		t.Errorf("3 is still there: %q", v)
	}
	m.Remove(2)
	m.Remove(2)
	if got, want := maps.Collect(m.All()), map[int]string{4: "four", 5: "five"}; !maps.Equal(got, want) {
		t.Errorf("kept %v, want %v", got, want)
	}
	m.Put(6, "six")
	m.Put(7, "seven")
	if got, want := keys(), []int{5, 6, 7}; !slices.Equal(got, want) {
		t.Errorf("kept %v, want %v", got, want)
	}
}
