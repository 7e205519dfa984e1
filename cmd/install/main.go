// Command install installs the limpet command of its own version, where "go install" would:
//
//	go run github.com/limpet-games/limpet/cmd/install@latest
//
// It reports its progress, and compiles with the settings of a game's builds, so that the first game finds Limpet compiled.
// It imports little, because Go compiles it first.
package main

import (
	"context"
	"encoding/hex"
	"fmt"
	"os"
	"runtime"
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
	var link []string
	if info, ok := debug.ReadBuildInfo(); ok && info.Main.Sum != "" {
		pkg += "@" + info.Main.Version
	} else { // it runs in a checkout, whose path the build would trim
		_, file, _, _ := runtime.Caller(0)
		link = []string{"-X", pkg + "/internal/starter.installer=" + hex.EncodeToString([]byte(file))}
	}
	if err := gobuild.Compile(ctx, os.Stdout, link, "install", pkg); err != nil {
		return err
	}
	fmt.Println("installed limpet; if your shell cannot find it, add the folder bin in `go env GOPATH` to your PATH")
	return nil
}
