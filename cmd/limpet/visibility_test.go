package main

import (
	"io"
	"os"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/internal/base/state/schema"
	"github.com/limpet-games/limpet/internal/program/cli"
)

func TestCheckVisibility(t *testing.T) {
	d := &schema.Program{Data: map[string]*schema.Kind{"cards": {
		Exposed: []string{"Table.Secret has a name that suggests a secret"},
		Defined: []schema.Defined{{Field: "Table.Here", Package: "main", Name: "Here"}},
	}}}
	var said strings.Builder
	s := cli.Streams{Out: io.Discard, Err: &said}
	if err := checkVisibility(t.Context(), "testdata/leak", d, s); err == nil || !strings.Contains(said.String(), "main.go:6:6: Table.Here") {
		t.Errorf("a package: %v, %s", err, &said)
	}
	said.Reset()
	if err := checkVisibility(t.Context(), os.Args[0], d, s); err != nil || !strings.Contains(said.String(), "looks private: Table.Secret") {
		t.Errorf("a program: %v, %s", err, &said)
	}
}
