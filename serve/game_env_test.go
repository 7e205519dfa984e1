//go:build linux

package serve

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestGameEnvIsRewrittenForSystemd(t *testing.T) {
	const pem = "KEY=\"a # b\nexport B=\\\"c # d\"\n"
	for _, c := range []struct{ saved, want, note string }{
		{saved: "# A comment\r\nA=b\r\n\r\n; another\nCOLOR=#fff\nURL=a#b\nEMPTY=\nexport=1"},
		{saved: pem + "C='d # e'\nLONG=a\\\nexport b\n"},
		{"export A=b\n  export\tC=\"export d\"", "A=b\n  C=\"export d\"", "rewrites"},
		{"\ufeffA=é\r\n", "A=é\r\n", "rewrites"},
		{"\xff\xfeA\x00=\x00\xe9\x00", "A=é", "rewrites"},
		{"\xfe\xff\x00A\x00=\x00\xe9", "A=é", "rewrites"},
		{"A=b c # d # e\r\nF='g # h' #i\nJ= # k", "# d # e\nA=b c\r\n#i\nF='g # h'\n# k\nJ=", "rewrites"},
		{saved: pem + "MOTD=Join #general\n", note: "line 3 has a #"},
		{saved: "A=b\nset C=d\n", note: "line 2 is not NAME=VALUE"},
	} {
		var v service
		path := filepath.Join(t.TempDir(), "game.env")
		must(t, os.WriteFile(path, []byte(c.saved), 0o600))
		must(t, v.repairGameEnv(path))
		var want []file
		if c.want != "" {
			want = []file{{path + ".replaced", 0o600, c.saved}, {path, 0o600, c.want}}
		}
		if notes := strings.Join(v.notes, "\n"); !slices.Equal(v.adopted, want) || !strings.Contains(notes, c.note) || c.note == "" && notes != "" {
			t.Errorf("%q: install writes %+v, and says %q", c.saved, v.adopted, notes)
		}
	}
}

func TestGameEnvOfAnotherMachine(t *testing.T) {
	path := filepath.Join(t.TempDir(), "game.env")
	v := service{adopted: []file{{path, 0o600, "export A=b"}}}
	must(t, v.repairGameEnv(path))
	if !slices.Equal(v.adopted, []file{{path, 0o600, "A=b"}}) {
		t.Errorf("install writes %+v", v.adopted)
	}
	for _, v.adopted[0].text = range []string{"A=\xe9", "A\x00=\x00"} {
		if err := v.repairGameEnv(path); err == nil {
			t.Errorf("%q is accepted", v.adopted[0].text)
		}
	}
}
