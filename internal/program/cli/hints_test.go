package cli

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/limpet-games/limpet/test/support/localnet"
)

func TestStreamsRewordAdviceButNotData(t *testing.T) {
	p := testProgram("mygame")
	p.Command = "sudo mygame"
	p.Groups = append(p.Groups, Group{"Test", []Command{{Name: "advise", Run: func(_ context.Context, _ []string, s Streams) int {
		_, _ = fmt.Fprintln(s.Out, "the limpet room")
		_, _ = fmt.Fprintf(s.Advice(), "Name: %q; see limpet data undo\n", "limpet data")
		_, _ = fmt.Fprintln(s.Err, "see limpet close")
		return s.Status("advise", PrintJSON(s.Out, `" limpet ps`))
	}}}})
	_, out, errOut := p.say("advise")
	want := []string{"the limpet room", `Name: "limpet data"; see sudo mygame data undo`, `"\" limpet ps"`, "see sudo mygame close", ""}
	if out+errOut != strings.Join(want, "\n") {
		t.Errorf("got:\n%s%s", out, errOut)
	}
}

func TestRoomRewordsAdviceButNotLabels(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ops := localnet.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			_, _ = fmt.Fprint(w, `{"room":{"labels":{"title":"the limpet room"},"failed_calls":[{}]}}`)
		}))
		defer ops.Close()
		_, out, errOut := testProgram("mygame").say("room", "chat/a", "--ops", ops.URL)
		if !strings.Contains(out, "the limpet room") || !strings.Contains(out, "see mygame failed") {
			t.Errorf("got:\n%s%s", out, errOut)
		}
	})
}
