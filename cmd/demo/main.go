// Command demo builds bin/limpet in a checkout, and runs "limpet dev" with the sample games and its own arguments.
//
// Unlike "go run ./cmd/limpet", it reports its progress and compiles with the settings of a game's builds. That is
// faster, and leaves the libraries in the cache for the first game. It imports little, because Go compiles it first.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"

	"github.com/limpet-games/limpet/cmd/internal/gobuild"
	"github.com/limpet-games/limpet/internal/base/sys/process"
)

func main() {
	ctx, stop := context.WithCancel(context.Background())
	go func() { // go run does not forward signals
		process.WaitForParent(ctx)
		stop()
	}()
	limpet := filepath.Join("bin", process.Exe("limpet"))
	if err := gobuild.Compile(ctx, os.Stdout, nil, "build", "-o", limpet, gobuild.Limpet); err != nil {
		fail(err)
	}
	err := run(ctx, limpet)
	if exit, ok := errors.AsType[*exec.ExitError](err); ok { // it has said why
		os.Exit(exit.ExitCode())
	} else if err != nil && ctx.Err() == nil {
		fail(err)
	}
}

func fail(err error) {
	fmt.Fprintln(os.Stderr, "demo:", err)
	os.Exit(1)
}

// run returns when limpet dev has ended. That gets the terminal's interrupts itself.
func run(ctx context.Context, limpet string) error {
	signal.Notify(make(chan os.Signal, 1), os.Interrupt)
	cmd := exec.CommandContext(ctx, limpet, append([]string{"dev"}, os.Args[1:]...)...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.Cancel = func() error { return process.Stop(cmd.Process) }
	return cmd.Run()
}
