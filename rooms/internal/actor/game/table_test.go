package game

import (
	"fmt"
	"testing"

	"github.com/limpet-games/limpet/internal/base/state/document"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
)

func tableOf[T any](defaults T, obsolete ...string) *rooms.Kind {
	k := rooms.NewTable("t", func() T { return defaults }).Kind()
	k.Obsolete = obsolete
	return &k
}

// editedTable returns the state of a table after an import of text, which replaces old unless that is nil.
func editedTable(t *testing.T, k *rooms.Kind, text string, old *Draft) State {
	t.Helper()
	doc, err := document.Parse([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	d, err := NewDraft(k, doc)
	if err == nil && old != nil {
		err = d.Replaces(&old.game)
	}
	if err != nil {
		t.Fatal(err)
	}
	s, err := d.game.Encode()
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// loadedTable returns what a build makes of a state, and describes that with its losses.
func loadedTable(t *testing.T, k *rooms.Kind, s State) (*Draft, string) {
	t.Helper()
	d, lost, err := draftOf(k, s, 0)
	if err != nil {
		t.Fatal(err)
	}
	doc, err := d.Document(codec.ExportOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return d, fmt.Sprint(string(document.Encode(doc)), " ", []string(lost))
}

func TestTableAcrossBuilds(t *testing.T) {
	type (
		item  struct{ Price, Weight int }
		items = map[string]item
		shop  struct {
			Gold  int
			Items items
		}
		wider     struct{ Price, Rank int }
		widerShop struct{ Items map[string]wider }
		gold      struct{ Gold int }
		gems      struct{ Gold, Gems int }
		days      struct{ Days []int }
	)
	first := tableOf(shop{25, items{"axe": {1, 2}, "bow": {3, 4}}})
	for _, c := range []struct {
		name         string
		editor, next *rooms.Kind
		edit, want   string
	}{
		{"other values follow the code", first, tableOf(shop{40, items{"axe": {5, 6}, "bow": {7, 8}, "cap": {9, 9}}}),
			`{"Items":{"axe":{"Price":100,"Weight":2},"own":{"Price":1}}}`,
			`{"Gold":40,"Items":{"axe":{"Price":100,"Weight":6},"cap":{"Price":9,"Weight":9},"own":{"Price":1,"Weight":0}}} []`},
		{"rows in a nil map", tableOf(shop{}), tableOf(shop{}), `{"Items":{"a":{"Price":1},"b":{"Price":2}}}`,
			`{"Gold":0,"Items":{"a":{"Price":1,"Weight":0},"b":{"Price":2,"Weight":0}}} []`},
		{"a list is one value", tableOf(days{[]int{1, 2}}), tableOf(days{[]int{3, 4, 5}}), `{"Days":[1,9]}`, `{"Days":[1,9]} []`},
		{"a new field has its default", tableOf(gold{25}), tableOf(gems{25, 3}), `{"Gold":30}`, `{"Gems":3,"Gold":30} []`},
		{"a new column has its default", first, tableOf(widerShop{map[string]wider{"axe": {1, 7}}}),
			`{"Items":{"axe":{"Price":100,"Weight":2}}}`, `{"Items":{"axe":{"Price":100,"Rank":7}}} []`},
		{"a rollback loses no default", tableOf(gems{25, 3}), tableOf(gold{25}), `{"Gold":30}`, `{"Gold":30} []`},
		{"a removed field is a loss", tableOf(gems{25, 3}), tableOf(gold{25}), `{"Gold":30,"Gems":4}`, `{"Gold":30} [State.Gems]`},
		{"also if it was set to zero", tableOf(gems{25, 3}), tableOf(gold{25}), `{"Gems":0}`, `{"Gold":25} [State.Gems]`},
		{"unless it is obsolete", tableOf(gems{25, 3}), tableOf(gold{25}, "State.Gems"), `{"Gems":4}`, `{"Gold":25} []`},
		{"a removed row is a loss", first, tableOf(shop{Items: items{}}), `{"Items":{"axe":{"Price":100,"Weight":2}}}`,
			`{"Gold":0,"Items":{}} [State.Items.axe.Price]`},
		{"another type is a loss", tableOf(gems{25, 3}), tableOf(struct {
			Gold int
			Gems string
		}{25, "many"}), `{"Gold":30,"Gems":4}`, `{"Gems":"many","Gold":30} [State.Gems]`},
	} {
		t.Run(c.name, func(t *testing.T) {
			if _, got := loadedTable(t, c.next, editedTable(t, c.editor, c.edit, nil)); got != c.want {
				t.Errorf("got  %s\nwant %s", got, c.want)
			}
		})
	}
}

func TestTableKeepsAnEditThatHasBecomeTheDefault(t *testing.T) {
	type gems struct{ Gold, Gems int }
	before, after := tableOf(gems{25, 3}), tableOf(gems{30, 3})
	deployed, _ := loadedTable(t, after, editedTable(t, before, `{"Gold":30}`, nil))
	if _, got := loadedTable(t, before, editedTable(t, after, `{"Gold":30,"Gems":4}`, deployed)); got != `{"Gems":4,"Gold":30} []` {
		t.Errorf("after a rollback, the table is %s", got)
	}
}
