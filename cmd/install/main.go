// Command install installs the limpet command of its own version, where "go install" would:
//
//	go run github.com/limpet-games/limpet/cmd/install@latest
//
// It reports its progress, and compiles with the settings of a game's builds, so that the first game finds Limpet compiled.
// It imports little, because Go compiles it first.
package main

import (
	"context"
	"fmt"
	"os"
	"runtime/debug"

	"github.com/limpet-games/limpet/cmd/internal/gobuild"
)

func main() {
	if err := install(context.Background()); err != nil {
		fmt.Fprintln(os.Stderr, "install:", err)
		os.Exit(1)
	}
}

func install(ctx context.Context) error {
	pkg := gobuild.Limpet
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Sum != "" { // otherwise it runs in a checkout
		pkg += "@" + info.Main.Version
	}
	if err := gobuild.Compile(ctx, os.Stdout, "install", pkg); err != nil {
		return err
	}
	fmt.Println("installed limpet; if your shell cannot find it, add the folder bin in `go env GOPATH` to your PATH")
	return nil
}
