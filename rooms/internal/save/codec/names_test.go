package codec

import (
	"encoding/json"
	"reflect"
	"testing"
)

// Run it with GOEXPERIMENT=jsonv2 too.
func TestRawMessageHasOneNameInAllVersionsOfGo(t *testing.T) {
	typ := reflect.TypeFor[[]json.RawMessage]()
	ns := nodeOf(typ).allNames()
	if got := ns.nameOf(typ); got != "[]encoding/json.RawMessage" {
		t.Errorf("saved as %q", got)
	}
	for _, name := range []string{"[]encoding/json.RawMessage", "[]encoding/json/jsontext.Value"} {
		if got := ns.find(name); got != typ {
			t.Errorf("%s is %v", name, got)
		}
	}
}
