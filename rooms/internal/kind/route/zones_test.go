package route

import (
	"strings"
	"testing"
	"time"
)

func TestDecodedTimesAreNotLocal(t *testing.T) {
	type inner struct{ E time.Time }
	type Plan struct {
		inner
		P, Nil *time.Time
		L      []time.Time
		M      map[string]inner
	}
	at := time.Unix(1e9, 0)
	text := at.Format(`"2006-01-02T15:04:05-07:00"`)
	p, err := Decode[Plan]([]byte(strings.ReplaceAll(`{"E":@,"P":@,"L":[@],"M":{"a":{"E":@}}}`, "@", text)))
	if err != nil {
		t.Fatal(err)
	}
	for i, got := range []time.Time{p.E, *p.P, p.L[0], p.M["a"].E} {
		if got.Location() == time.Local || got.Format(time.RFC3339) != at.Format(time.RFC3339) {
			t.Errorf("time %d is %s in %q", i, got, got.Location())
		}
	}
}
