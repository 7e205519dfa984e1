package main

import (
	"bytes"
	"encoding/json"
	"path/filepath"
	"testing"

	"github.com/limpet-games/limpet/cmd/limpet/internal/typescript"
	"github.com/limpet-games/limpet/games/words"
	"github.com/limpet-games/limpet/internal/base/state/schema"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/host"
)

// The samples' pages use types that limpet types made of their games.
func TestTypesOfTheSamplesAreCurrent(t *testing.T) {
	for _, sample := range []struct {
		program, pages string
		kinds          []rooms.Kind
	}{
		{"cmd/roomd", "web/demo", kinds()},
		{"cmd/words", "games/words/web", words.Kinds(rooms.Post("", nil))},
	} {
		var out, errOut bytes.Buffer
		if status := host.Command([]string{"describe"}, &out, &errOut, sample.kinds...); status != 0 {
			t.Fatalf("status %d: %s", status, &errOut)
		}
		var d schema.Program
		if err := json.Unmarshal(out.Bytes(), &d); err != nil {
			t.Fatal(err)
		}
		d.Path = "github.com/limpet-games/limpet/" + sample.program
		file := filepath.Join("..", "..", sample.pages, "limpet-kinds.d.ts")
		if is, err := typescript.Current(file, typescript.Declaration(&d)); err != nil || !is {
			t.Errorf("%s is outdated (%v): go run ./cmd/limpet types ./%s", file, err, sample.program)
		}
	}
}
