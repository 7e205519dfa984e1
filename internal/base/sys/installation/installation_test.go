package installation

import (
	"strings"
	"testing"
)

func TestReword(t *testing.T) {
	served, built := Info{Command: "sudo reef", Served: true}, Info{Command: "./my-limpet"}
	for _, tt := range []struct {
		in         Info
		text, want string
	}{
		{Info{}, "run limpet rollout --undo", "run limpet rollout --undo"},
		{built, "run limpet rollout --undo", "run ./my-limpet rollout --undo"},
		{served, "run limpet rollout --undo.", "run sudo reef rollout --undo."},
		{served, "(limpet rollout), `limpet ps`", "(sudo reef rollout), `sudo reef ps`"},
		{served, "limpet rollout --confirm, limpet build", "sudo reef rollout --confirm, limpet build"},
		{served, `Name: "a \" limpet ps": see limpet ps`, `Name: "a \" limpet ps": see sudo reef ps`},
	} {
		if got := tt.in.Reword(tt.text); got != tt.want || tt.in.Reword(got) != got {
			t.Errorf("%+v rewords %q to %q, and then to %q; want %q", tt.in, tt.text, got, tt.in.Reword(got), tt.want)
		}
	}
}

func TestChildInheritsTheInstallation(t *testing.T) {
	parent := Info{Game: "Reef", Command: CommandFor("/srv/Ann's games/reef"), Served: true}
	name, value, _ := strings.Cut(parent.Env(), "=")
	t.Setenv(name, value)
	if got := Current(); got != parent || got.Command != `'/srv/Ann'\''s games/reef'` {
		t.Errorf("got %+v from %+v", got, parent)
	}
}
