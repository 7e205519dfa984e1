package main

import (
	"bytes"
	"encoding/json"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/internal/base/state/schema"
	"github.com/limpet-games/limpet/internal/program/cli"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/host"
)

type bank struct {
	rooms.Base
	Gold int
}

func (b *bank) State() any { return b }

type misnamedBank struct{ bank }

func (*misnamedBank) OnStart(rooms.Room, rooms.Start) {}

func TestVetPrintsTheWarningsOfAHost(t *testing.T) {
	handler := func() rooms.Handler { return &bank{} }
	var out, said bytes.Buffer
	host.OfflineCommand("game", []string{"describe"}, &out, &said,
		rooms.Kind{Name: "plain", New: handler},
		rooms.Kind{Name: "bank", New: func() rooms.Handler { return &misnamedBank{} }})
	var d schema.Program
	if err := json.Unmarshal(out.Bytes(), &d); err != nil {
		t.Fatal(err, &said)
	}
	if err := checkKinds(t.Context(), os.Args[0], &d, cli.Streams{Out: io.Discard, Err: &said}); err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]bool{"kind bank: likely mistake": true, "kind plain": false} {
		if strings.Contains(said.String(), text) != want {
			t.Errorf("want %q: %t, got:\n%s", text, want, &said)
		}
	}
}
