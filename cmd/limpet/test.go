package main

import (
	"context"
	"errors"
	"os/exec"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/cmd/internal/gobuild"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/program/cli"
)

func runTest(ctx context.Context, args []string, s cli.Streams) int {
	f := flags.New("limpet test", "Runs go test with the compiler settings of limpet dev and limpet build, so that all three share what they "+
		"have compiled. The packages default to ./..., and any flags of go test follow them.")
	f.Out, f.Err = s.Out, s.Err
	f.Operands("[PACKAGE...] [FLAG...]", 0, 1024)
	own := slices.DeleteFunc(slices.Clone(args), func(arg string) bool { return !slices.Contains([]string{"-h", "-help", "--help"}, arg) })
	if status, ok := f.Parse(own); !ok {
		return status
	}
	if len(args) == 0 || strings.HasPrefix(args[0], "-") {
		args = append([]string{"./..."}, args...)
	}
	// go vet would analyze all of Limpet first.
	cmd := gobuild.Command(ctx, "test", append([]string{"-vet=off"}, args...)...)
	cmd.Stdout, cmd.Stderr = s.Out, s.Err
	err := cmd.Run()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok { // go test has said why
		return max(1, exit.ExitCode())
	}
	return s.Status("test", err)
}
