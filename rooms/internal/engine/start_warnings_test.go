package engine

import (
	"strings"
	"testing"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/rooms"
)

// leaky shows a password to all.
type leaky struct {
	hall
	table struct{ Password string }
}

var leakyRoutes = []rooms.Route{
	rooms.OnJoin((*leaky).Join),
	rooms.OnInput((*leaky).Input),
	rooms.OnCommand((*leaky).Command),
	rooms.OnConfigure((*leaky).Configure),
}

func (l *leaky) Shared() rooms.View { return &l.table }

func TestWarningsAtStart(t *testing.T) {
	var log strings.Builder
	k := rooms.Kind{Name: "leaky", New: func() rooms.Handler { return &leaky{} }, Routes: leakyRoutes}
	cfg := testConfig(newView(newMemStore()), "a#1", []rooms.Kind{k})
	cfg.Log = zerolog.New(&log)
	if _, err := newManaged(cfg); err != nil {
		t.Fatal(err)
	}
	if got := log.String(); !strings.Contains(got, "looks private: struct.Password") {
		t.Errorf("the log is %s", got)
	}
}
