//go:build integration

package dev

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestLeakIsShownUntilItIsFixed(t *testing.T) {
	for _, build := range []struct{ defined, want string }{
		{`{"field":"Table.Here","package":"main","name":"Here"}`, "main.go:6:6: Table.Here"},
		{},
	} {
		game := filepath.Join(t.TempDir(), "game")
		script := "#!/bin/sh\necho '{\"program\":\"example.com/leak\",\"data\":{\"cards\":{\"defined\":[" + build.defined + "]}}}'\n"
		if err := os.WriteFile(game, []byte(script), 0o700); err != nil {
			t.Fatal(err)
		}
		out := &text{}
		c := &Cluster{cfg: Config{Roomd: "../../testdata/leak"}, out: NewTerminal(out)}
		c.news.change(func(n *notice) { n.Leaks = "of the last build" })
		c.checkVisibility(t.Context(), []string{game})
		c.printFindings()
		page, _ := c.news.read()
		for where, got := range map[string]string{"page": page.Leaks, "terminal": out.String()} {
			if !strings.Contains(got, build.want) || build.want == "" && got != "" {
				t.Errorf("the %s shows %q, want %q", where, got, build.want)
			}
		}
	}
}
