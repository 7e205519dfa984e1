// Package serve, which games do not need, is the entry point of the executables that limpet build creates. It is meant
// for the code that limpet build generates.
package serve

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/internal/base/sys/installation"
	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/internal/program/cli"
	"github.com/limpet-games/limpet/internal/program/roomd"
)

// Game describes what limpet build has put into an executable.
type Game struct {
	Name    string // names the data directory and the systemd unit
	Version string
	Pages   fs.FS  // the bundled web client; nil if there is none
	Notices string // licence notices
	Commit  string // the subject and time of its Git commit, for operators; may be empty
	Sources string // a hash of its code and its page, which is the same for all platforms; may be empty
}

// Main runs the command that the program's first argument names, such as serve, gatewayd or ps, and exits. For other
// arguments it returns, so that the game's main function runs a room host. It removes a first argument "roomd" from
// os.Args. Call it from an init function.
func Main(game Game) {
	version.Stamp(game.Version)
	version.StampCommit(game.Commit)
	version.StampSources(game.Sources)
	installation.Stamp(game.Name)
	a := newApp(game, os.Args[0])
	roomd.NewBackups, roomd.NewestBackup = a.newHostBackups, newestBackup
	args := os.Args[1:]
	if filepath.Base(os.Args[0]) == "gatewayd" && !a.program.Handles(args) { // a link, as in images
		args = append([]string{"gatewayd"}, args...)
	}
	streams := cli.Streams{In: os.Stdin, Out: resultStream(), Err: os.Stderr}
	switch {
	case len(args) == 0:
		a.hint()
	case args[0] == "roomd":
		os.Args = slices.Delete(os.Args, 1, 2)
	case args[0] == "rehearse" || args[0] == "replay":
		a.useLocalStore(args)
		return
	case args[0] == checkCommand:
		os.Exit(streams.Status(checkCommand, runCheckCommand(args[1:])))
	case args[0] == unpackCommand:
		os.Exit(streams.Status(unpackCommand, a.unpack(args[1:], os.Stdout)))
	case a.program.Handles(args), args[0] == "reload", slices.Contains([]string{"-h", "--help", "--version"}, args[0]):
		os.Exit(a.program.Run(context.Background(), args, streams))
	}
	outliveLogReader()
}

// hint tells someone who runs the executable without arguments or settings how to serve the game. The game's main
// function runs all the same, since it may have settings of its own.
func (a *app) hint() {
	if !storeInEnvironment() {
		fmt.Fprintf(os.Stderr, "Starting a room host. To run the whole game, use \"%s serve\"; \"%[1]s help\" lists all commands.\n",
			a.program.Name)
	}
}

// safeName reduces a game's name to one that suits a file, a unit and, with a prefix, a user.
func safeName(name string) string {
	name = strings.Map(func(r rune) rune {
		if 'a' <= r && r <= 'z' || '0' <= r && r <= '9' || r == '_' {
			return r
		}
		return '-'
	}, strings.ToLower(name))
	name = strings.TrimLeft(name, "-")
	if name = strings.TrimRight(name[:min(len(name), 24)], "-"); name == "" {
		return "game"
	}
	return name
}
