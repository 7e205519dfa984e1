package schema

import (
	"encoding/json"
	"math"
	"testing"
	"time"
)

func TestConstantsHaveMilliseconds(t *testing.T) {
	type base struct{ Warm time.Duration }
	type weapon struct {
		*base
		Reload time.Duration  `json:"reload"`
		Aim    *time.Duration `json:",omitempty"`
		Ammo   int64
	}
	got, err := Constants(map[string]any{
		"bow":   weapon{&base{time.Second}, 1500 * time.Microsecond, nil, math.MaxInt64},
		"sling": &weapon{Aim: new(time.Minute)},
		"waves": map[int][]any{3: {time.Second, 7, time.Unix(0, 0).UTC()}},
	})
	text, _ := json.Marshal(got)
	const want = `{"bow":{"Ammo":9223372036854775807,"Warm":1000,"reload":1.5},"sling":{"Aim":60000,"Ammo":0,"reload":0},` +
		`"waves":{"3":[1000,7,"1970-01-01T00:00:00Z"]}}`
	if string(text) != want || err != nil {
		t.Errorf("got %s, %v\nwant %s", text, err, want)
	}
}
