package main

import (
	"bytes"
	"encoding/json"
	"path/filepath"
	"testing"

	"github.com/limpet-games/limpet/cmd/limpet/internal/typescript"
	"github.com/limpet-games/limpet/internal/base/state/schema"
	"github.com/limpet-games/limpet/rooms/host"
)

// The demo's pages use types that limpet types made of the sample games.
func TestTypesOfTheSamplesAreCurrent(t *testing.T) {
	var out, errOut bytes.Buffer
	if status := host.Command([]string{"describe"}, &out, &errOut, kinds()...); status != 0 {
		t.Fatalf("status %d: %s", status, &errOut)
	}
	var d schema.Program
	if err := json.Unmarshal(out.Bytes(), &d); err != nil {
		t.Fatal(err)
	}
	d.Path = "github.com/limpet-games/limpet/cmd/roomd"
	file := filepath.Join("..", "..", "web", "demo", "limpet-kinds.d.ts")
	if is, err := typescript.Current(file, typescript.Declaration(&d)); err != nil || !is {
		t.Errorf("%s is outdated (%v): go run ./cmd/limpet types ./cmd/roomd", file, err)
	}
}
