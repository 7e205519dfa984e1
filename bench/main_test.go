//go:build linux

package main

import (
	"errors"
	"flag"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestEveryBenchmarkIsListedAndHasHelp(t *testing.T) {
	var list strings.Builder
	if err := run([]string{"help"}, &list); err != nil {
		t.Fatal(err)
	}
	for _, c := range slices.Concat(commands, scenarioCommands()) {
		if n := strings.Count(list.String(), "\n  "+c.name+" "); n != 1 {
			t.Errorf("help lists %s %d times, want once", c.name, n)
		}
		var help strings.Builder
		if err := run([]string{c.name, "-h"}, &help); !errors.Is(err, flag.ErrHelp) || !strings.Contains(help.String(), "-json") {
			t.Errorf("%s -h: %v\n%s", c.name, err, &help)
		}
	}
}

func TestBadCommandLinesAreRejected(t *testing.T) {
	for line, want := range map[string]string{
		"nonsense":                          `unknown benchmark "nonsense"`,
		"arena extra":                       `unexpected argument "extra"`,
		"arena -seats 17":                   "-seats 17: want at most 16",
		"compare -scenario nonsense":        "-scenario nonsense: want arena or",
		"compare -beside nonsense":          "-beside nonsense: want a scenario",
		"shots -rounds 0":                   "-rounds 0: want at least 1",
		"drain -only drain,nonsense":        "-only drain,nonsense: want some of drain,cancel",
		"failover -kill gateway -large 100": "-large 100: want 0",
		"serve":                             "want the executable",
	} {
		if err := run(strings.Fields(line), io.Discard); !errors.Is(err, errUsage) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", line, err, want)
		}
	}
}

// Every command line of bench in the manual and in the scripts must parse.
func TestDocumentedCommandLinesParse(t *testing.T) {
	files, err := filepath.Glob("../docs/*/*.md")
	if err != nil {
		t.Fatal(err)
	}
	var lines []string
	for _, file := range append(files, "../README.md", "../CONTRIBUTING.md", "../test/soak") {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range regexp.MustCompile("go run \\./bench([ /][^`#\n]+)").FindAllStringSubmatch(string(text), -1) {
			if !strings.Contains(m[1], "NAME") {
				lines = append(lines, strings.TrimSuffix(m[1], "FLAGS"))
			}
		}
	}
	if len(lines) == 0 {
		t.Fatal("found no command line")
	}
	for _, target := range targets {
		lines = append(lines, target.args, target.args+" "+target.short)
	}
	for _, line := range lines {
		if args := strings.Fields(line); args[0] != "help" {
			if _, err := parse(args, &runner{out: io.Discard}); err != nil {
				t.Errorf("bench %s: %v", line, err)
			}
		}
	}
}

func TestPercentile(t *testing.T) {
	samples := rand.Perm(201)
	for p, want := range map[int]int{0: 0, 50: 100, 99: 198, 100: 200} {
		if got := percentile(samples, p); got != want {
			t.Errorf("p%d = %d, want %d", p, got, want)
		}
	}
}
