//go:build unix

package bundle

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestTheProjectsPackageManagerRunsTheScript(t *testing.T) {
	const all = "npm yarn pnpm bun"
	for _, c := range []struct {
		files           tree
		installed, want string
	}{
		{tree{}, all, "ran npm"},
		{tree{}, "bun", "ran bun"},
		{tree{}, "", "npm is not on the PATH"},
		{tree{"yarn.lock": ""}, all, `first run "yarn install"`},
		{tree{".pnp.cjs": "", "package-lock.json": ""}, all, "ran yarn"},
		{tree{".pnp.cjs": "", "node_modules/.vite/a": ""}, "npm", "yarn is not on the PATH"},
		{tree{"../pnpm-lock.yaml": ""}, all, "ran pnpm"},
		{tree{"pnpm-lock.yaml": "", "node_modules/a/a.js": ""}, "npm", "ran npm"},
		{tree{"package.json": `{"packageManager": "bun@1.2.0"}`, "yarn.lock": ""}, all, "ran bun"},
		{tree{"package.json": `{"packageManager": "other@1"}`}, "npm other", "ran npm"},
	} {
		bin := t.TempDir()
		for name := range strings.FieldsSeq(c.installed) {
			if err := os.WriteFile(filepath.Join(bin, name), []byte("#!/bin/sh\necho ran "+name+"; exit 1\n"), 0o700); err != nil {
				t.Fatal(err)
			}
		}
		t.Setenv("PATH", bin)
		c.files["index.html"] = ""
		write(t, c.files)
		if _, err := (Project{Dir: "my web", Bundler: NPM}).Build(t.Context()); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v with %q: %v, want %q", c.files, c.installed, err, c.want)
		}
	}
}
