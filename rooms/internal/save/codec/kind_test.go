package codec

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/base/state/document"
)

func TestKindAt(t *testing.T) {
	type state struct {
		Name   string
		Played time.Duration
		Items  map[string]*struct{ Found []time.Time }
		Stats  struct{ Wins, Losses uint64 }
		Extra  any
	}
	for path, want := range map[string]document.Kind{
		"name": document.Text, "Played": document.Duration, "Items.*.Found.0": document.Time, "Stats.*": document.Number,
		"Items": document.Container, "Extra.x": document.Mixed, "*": document.Mixed, "Nick": document.Missing, "Name.x": document.Missing,
	} {
		if got := nodeOf(reflect.TypeFor[state]()).kindAt(strings.Split(path, ".")); got != want {
			t.Errorf("%s has kind %d, want %d", path, got, want)
		}
	}
}
