//go:build integration

package main

import (
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"github.com/limpet-games/limpet/internal/program/cli"
)

// runAsLimpet, in the environment, makes the test binary act as limpet.
const runAsLimpet = "TEST_RUN_AS_LIMPET"

// TestBashCompletion calls the completion function with the variables that bash sets on Tab.
func TestBashCompletion(t *testing.T) {
	if args, ok := os.LookupEnv(runAsLimpet); ok {
		os.Exit(run(strings.Split(args, "\n"), cli.Streams{In: os.Stdin, Out: os.Stdout, Err: os.Stderr}))
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	const script = `
		self=$1 COMP_LINE=$2 COMP_POINT=$3 current=$4; shift 4
		limpet() { local IFS=$'\n'; ` + runAsLimpet + `="$*" "$self" -test.run='^TestBashCompletion$'; }
		shopt -s expand_aliases; alias l=limpet
		compopt() { options=$*; }
		eval "$(limpet completion bash)"
		COMP_WORDS=("$@") COMP_CWORD=$(($# - 1))
		_limpet limpet "$current"
		echo "${COMPREPLY[*]}|$options"`
	for _, tt := range []struct {
		line  string // "^" marks the cursor
		words string // as bash splits them, separated by "|"
		typed string // the text that bash replaces
		want  string // candidates|compopt's arguments
	}{
		{"limpet dra^", "limpet|dra", "dra", "drain|+o default"},
		{"l dra^", "l|dra", "dra", "drain|+o default"},
		{"limpet dr^xyz", "limpet|drxyz", "dr", "drain|+o default"},
		{"limpet certs ^", "limpet|certs|", "", "ca node server|+o default"},
		{"limpet certs --role=^", "limpet|certs|--role|=", "", "gateway host|+o default"},
		{"limpet certs --role=g^", "limpet|certs|--role|=|g", "g", "gateway|+o default"},
		{"limpet certs --role=g^", "limpet|certs|--role=g", "--role=g", "--role=gateway|+o default"},
		{"limpet maintenance --ops :7402 of^", "limpet|maintenance|--ops|:|7402|of", "of", "off|+o default"},
		{"limpet join --token t^", "limpet|join|--token|t", "t", "|"},
		{"limpet certs --dir ^", "limpet|certs|--dir|", "", "|+o default -o dirnames"},
	} {
		before, after, _ := strings.Cut(tt.line, "^")
		args := []string{"-c", script, "bash", self, before + after, strconv.Itoa(len(before)), tt.typed}
		out, err := exec.CommandContext(t.Context(), "bash", append(args, strings.Split(tt.words, "|")...)...).CombinedOutput()
		if got := strings.TrimSuffix(string(out), "\n"); err != nil || got != tt.want {
			t.Errorf("%s: got %q, %v; want %q", tt.line, got, err, tt.want)
		}
	}
}
