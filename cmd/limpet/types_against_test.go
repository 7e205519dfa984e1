package main

import (
	"os"
	"strings"
	"testing"
)

func TestTypesAreComparedWithAShippedVersion(t *testing.T) {
	roomd := inFolder(t)
	for name, text := range map[string]string{
		"v1.json":      "a banner\n" + `{"build":"v1","data":{"chess":{},"tug":{"inputs":[{"form":"object","texts":{"type":"Pull"}}]}}}`,
		"package.json": `{"name":"tug"}`,
	} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct {
		shipped string
		status  int
		says    string
	}{
		{roomd, 0, "no change breaks"},
		{"v1.json", 1, "kind chess is removed; old clients cannot join it\nkind tug: input Pull is removed"},
		{"package.json", 1, "not the output of a game's describe command"},
	} {
		if status, out, errOut := say("types", roomd, "--against", c.shipped); status != c.status || !strings.Contains(out+errOut, c.says) {
			t.Errorf("%s: status %d, %s%s", c.shipped, status, out, errOut)
		}
	}
}
