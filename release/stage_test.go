package main

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

func TestToolchainOf(t *testing.T) {
	for mod, want := range map[string]string{
		"module m\n\ngo 1.27.0\n\ntoolchain go1.27.5\n": "go1.27.5",
		"module m\n\ngo 1.27.5\n":                       "go1.27.5",
		"module m\n":                                    "",
	} {
		if got, err := toolchainOf([]byte(mod)); got != want || (err != nil) != (want == "") {
			t.Errorf("%q: got %q, %v; want %q", mod, got, err, want)
		}
	}
}

// A script stands for the go command, so that nothing is downloaded or compiled.
func TestBuildAsksForTheToolchain(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("it needs a shell")
	}
	var r release
	r.Dir = t.TempDir()
	for name, text := range map[string]string{
		"go.mod": "module m\n\ngo 1.27.0\n\ntoolchain go1.27.5\n",
		"go":     "#!/bin/sh\necho $GOTOOLCHAIN >asked\nexit 1\n",
	} {
		if err := os.WriteFile(filepath.Join(r.Dir, name), []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("PATH", r.Dir)
	failure := r.build("linux", "amd64", t.TempDir())
	if asked, err := os.ReadFile(filepath.Join(r.Dir, "asked")); strings.TrimSpace(string(asked)) != "go1.27.5" {
		t.Errorf("the toolchain is %q, %v; the build has ended with %v", asked, err, failure)
	}
}
