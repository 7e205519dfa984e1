package cli

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/test/support/localnet"
)

func TestEscapeJSON(t *testing.T) {
	for _, c := range []struct{ in, want string }{
		{`{"a":"é 日本 😀"}` + "\n", `{"a":"é 日本 😀"}` + "\n"},
		{"\"red \u009b31m\"", `"red \u009b31m"`},
		{"\"\x7f\u202eabc\u2069\"", `"\u007f\u202eabc\u2069"`},
		{"\"\U000e0041x\"", `"\udb40\udc41x"`},
		{"\"\x9b31m\"", `"\ufffd31m"`},
	} {
		got := string(escapeJSON([]byte(c.in)))
		if got != c.want {
			t.Errorf("%q is written as %q, want %q", c.in, got, c.want)
		}
		var was, is any
		if json.Unmarshal([]byte(c.in), &was) != nil || json.Unmarshal([]byte(got), &is) != nil {
			t.Errorf("%q or %q is no JSON", c.in, got)
		} else if b, _ := json.Marshal(was); string(b) != func() string { b, _ := json.Marshal(is); return string(b) }() {
			t.Errorf("%q means something else than %q", got, c.in)
		}
	}
}

// Players' text comes back in names, labels and states, and in what a room's code panics with.
func TestPlayersTextStaysTextInTerminals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const obeyed = "\x1b\u009b\u202e"
		const name = "山田\u3000Zoë"
		const text = name + obeyed
		answers := map[string]string{
			"/v1/cluster":    `{"hosts":[{"broken":[{"cause":TEXT}],"isolated":[{"last_death":TEXT}]}]}`,
			"/v1/health":     `{"problems":[{"detail":TEXT}]}`,
			"/v1/room":       `{"room":{"labels":{TEXT:TEXT},"numbers":{TEXT:1},"roll":[{"user":TEXT}]},"tenures":[{"why":TEXT}]}`,
			"/v1/room/state": `{"state":{"said":TEXT}}`,
			"/v1/player":     `{"connections":[{"client":TEXT}],"events":[{"user":TEXT,"text":TEXT}]}`,
			"/v1/bans":       `{"bans":[{"user":TEXT,"reason":TEXT}]}`,
		}
		quoted := jsonText(t, text)
		ops := localnet.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = w.Write([]byte(strings.ReplaceAll(answers[r.URL.Path], "TEXT", quoted)))
		}))
		defer ops.Close()
		check := func(command, out string) {
			if strings.ContainsAny(out, obeyed) || !strings.Contains(out, name) {
				t.Errorf("limpet %s prints %q", command, out)
			}
		}
		for _, command := range []string{"ps", "room chat/a", "room chat/a --state", "player ann", "player ann --json", "bans"} {
			_, out, errOut := say(append(strings.Fields(command), "--ops", ops.URL)...)
			check(command, out+errOut)
		}
		for _, s := range []roomsFlags{{}, {json: true, watch: true}} {
			var out strings.Builder
			if err := s.print(&out, roomList{Rooms: []client.RoomInfo{{Labels: map[string]string{"topic": text}}}}, false); err != nil {
				t.Fatal(err)
			}
			check("rooms", out.String())
		}
	})
}

func TestNoCommandPrintsEscapeSequences(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const obeyed = "\x1b\a\r\u009b\u202e"
		text, fails := jsonText(t, "panic: Zoë"+obeyed), false
		ops := localnet.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if fails {
				w.WriteHeader(http.StatusBadRequest)
			}
			answer := `{"error":TEXT,"why":TEXT}`
			_, _ = w.Write([]byte(strings.ReplaceAll(answer, "TEXT", text)))
		}))
		for _, command := range []string{"room chat/a", "room chat/a", "move chat/a host-1", "close chat/a", "drain host-1", "put-back chat/a"} {
			_, out, errOut := say(append(strings.Fields(command), "--ops", ops.URL)...)
			if out += errOut; strings.ContainsAny(out, obeyed) || !strings.Contains(out, "panic: Zoë") {
				t.Errorf("limpet %s prints %q", command, out)
			}
			fails = true
		}
	})
}
