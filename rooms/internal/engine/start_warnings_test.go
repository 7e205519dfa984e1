package engine

import (
	"strings"
	"testing"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/test/support/methods"
)

// leaky shows a password to all.
type leaky struct {
	hall
	table struct{ Password string }
}

func (l *leaky) Shared() rooms.View { return &l.table }

func TestWarningsAtStart(t *testing.T) {
	var log strings.Builder
	k := methods.Routed(rooms.Kind{Name: "leaky", New: func() rooms.Handler { return &leaky{} }})
	cfg := testConfig(newView(newMemStore()), "a#1", []rooms.Kind{k})
	cfg.Log = zerolog.New(&log)
	if _, err := newRouted(cfg); err != nil {
		t.Fatal(err)
	}
	if got := log.String(); !strings.Contains(got, "looks private: struct.Password") {
		t.Errorf("the log is %s", got)
	}
}
