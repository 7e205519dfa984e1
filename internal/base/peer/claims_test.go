package peer

import (
	"encoding/json"
	"testing"
)

func TestClientInClaims(t *testing.T) {
	for _, claims := range []string{
		"", `{"sub":"ann"}`, `{"a":{}}`, `{"a":{"limpet.client":["x","y"]}}`, `{"a":{"b":1,"limpet.client":["x","y"]}}`,
		`{"a\"limpet.client":["x","y"]}`, `{"limpet.client":["x","y"],"b":1}`,
	} {
		if own, address, guest := CutClient([]byte(claims)); string(own) != claims || address+guest != "" {
			t.Errorf("%s is cut into %s, %q and %q", claims, own, address, guest)
		}
		with := WithClient([]byte(claims+"\n"), "here", `"limpet.client":[`)
		own, address, guest := CutClient(with)
		if !json.Valid(with) || string(own) != claims || address != "here" || guest != `"limpet.client":[` {
			t.Errorf("%s is cut into %s, %q and %q", with, own, address, guest)
		}
	}
}
