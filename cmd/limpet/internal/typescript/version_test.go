package typescript

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/internal/base/state/schema"
)

func TestVersionIsWrittenButOutdatesNothing(t *testing.T) {
	text := &schema.Type{Form: schema.Text}
	state := schema.Type{Form: schema.Object, Fields: []schema.Field{
		{Name: "bags", Type: schema.Type{Form: schema.Map, Key: &schema.Type{Form: schema.Number}, Of: &schema.Type{Form: schema.List, Of: text}}},
	}}
	for name, want := range map[string]string{
		"kinds.d.ts": `types = { version: '1.4', shared: {"shop":{"bags":[["text"],"number"]}} };`,
		"Kinds.cs":   `SetData("LimpetGameVersion", "1.4")`,
		"kinds.gd":   `const VERSION := "1.4"`,
	} {
		d, path := &schema.Program{Data: map[string]*schema.Kind{"shop": {Shared: &state}}}, filepath.Join(t.TempDir(), name)
		if _, err := Update(path, Outputs(d, path)[0].Text); err != nil { // as 0.10.0 has written it
			t.Fatal(err)
		}
		d.Clients.Minimum = "1.4"
		SetVersion(t.Context(), d, "")
		var all string
		for _, o := range Outputs(d, path) {
			all += o.Text
			if current, err := Current(o.Path, o.Text); err != nil || !current {
				t.Errorf("the version outdates %s: %v", o.Path, err)
			}
		}
		if _, err := Update(path, all); err != nil {
			t.Fatal(err)
		}
		for minimum, accepted := range map[string]bool{"1.4": true, "1.5": false} {
			d.Clients.Minimum = minimum
			if err := CheckMinimum(d, path); (err == nil) != accepted {
				t.Errorf("%s with the minimum %s: %v", name, minimum, err)
			}
		}
		if !strings.Contains(all, want) {
			t.Errorf("no %s in\n%s", want, all)
		}
	}
}
