package visibility

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/internal/base/state/schema"
)

const game = `package main

import (
	"example.com/cards/v2"
	r "github.com/limpet-games/limpet/rooms"
)

type Here r.Connected
type (
	Again       Here
	alias       = r.Connected
	OfAlias     (alias)
	Generic[T any] r.Connected
	Instance    Generic[int]
	Step        r.Applied
	Imported    cards.Here
	Ready       bool
	ID          r.MemberID
	Connected   bool
	Namesake    Connected
	Loop        Loop
)

func main() { type Local r.Connected }
`

const library = `package cards

import . "github.com/limpet-games/limpet/rooms"

type Here Connected
`

func TestCheck(t *testing.T) {
	dir := t.TempDir()
	var list []byte
	for source, p := range map[string]pkg{
		game:    {ImportPath: "example.com/game", Name: "main", Dir: dir, GoFiles: []string{"main.go"}},
		library: {ImportPath: "example.com/cards/v2", Name: "cards", Dir: dir, GoFiles: []string{"cards.go"}},
	} {
		if err := os.WriteFile(filepath.Join(dir, p.GoFiles[0]), []byte(source), 0o600); err != nil {
			t.Fatal(err)
		}
		entry, err := json.Marshal(p)
		if err != nil {
			t.Fatal(err)
		}
		list = append(list, entry...)
	}
	for name, want := range map[string]string{
		"Here":  "main.go:8:6: Table.F has the type Here, which is defined from rooms.Connected but is not one, so the room does not",
		"Again": "rooms.Connected", "OfAlias": "rooms.Connected", "Generic": "rooms.Connected", "Instance": "rooms.Connected",
		"Imported": "rooms.Connected", "Local": `share:"connected"`, "Step": `share:"applied"`,
		"Ready": "", "ID": "", "Namesake": "", "Loop": "", "Missing": "",
	} {
		d := schema.Defined{Field: "Table.F", Package: "main", Name: name}
		faults, err := Check(list, []schema.Defined{d, d})
		if err != nil || len(faults) != min(1, len(want)) || want != "" && !strings.Contains(faults[0], want) {
			t.Errorf("%s: %q, %v, want %q", name, faults, err, want)
		}
	}
}
