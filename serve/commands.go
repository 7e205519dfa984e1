package serve

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/internal/base/sys/installation"
	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/signin"
	"github.com/limpet-games/limpet/internal/program/cli"
	"github.com/limpet-games/limpet/internal/program/gatewayd"
)

// app is a game's executable.
type app struct {
	game    Game
	name    string // the game's safeName
	program *cli.Program
}

// newApp returns the app for an executable that was invoked as typed.
func newApp(game Game, typed string) *app {
	a := &app{game: game, name: safeName(game.Name)}
	command := installation.CommandFor(typed)
	if underSudo() {
		command = "sudo " + command
	}
	if filepath.IsAbs(typed) {
		typed = filepath.Base(typed)
	}
	own := []cli.Group{
		{Title: "Run the game on one server", Commands: []cli.Command{
			{Name: "serve", About: "run the game: page, gateway and room hosts", Run: a.runServe, Raw: true},
			{Name: "install", About: "run serve as a systemd service", Run: a.runInstall},
			{Name: "restore", About: "bring back lost rooms, or return to a backup", Run: a.runRestore, Operand: cli.Files},
		}},
		{Title: "Run a node of a cluster", Commands: []cli.Command{
			{Name: "gatewayd", About: "run a gateway that serves the game's page", Run: a.runGatewayd, Raw: true},
			{Name: "roomd", About: "run a room host", Raw: true},
		}},
		{Title: "Try the game", Commands: []cli.Command{cli.Join(), cli.Rooms()}},
	}
	operations := cli.Operations(nil)
	legal := cli.Group{Title: "Licences", Commands: []cli.Command{
		{Name: "licenses", About: "print the licences of the included software", Run: a.runLicenses},
	}}
	a.program = &cli.Program{
		Name: typed, About: game.Name + " is a multiplayer game, built with Limpet.", Version: version.About(),
		Groups:  slices.Concat(own, operations, []cli.Group{legal}),
		Command: command,
		Daily:   []string{"serve", "install", "rollout", "ps", "player", "data", "ban", "notice", "backup", "restore"},
		Rollout: a.rollout,
		Local:   func(data string) (cli.Local, error) { return cli.Served(a.name, data) },
	}
	return a
}

func (a *app) runGatewayd(_ context.Context, args []string, s cli.Streams) int {
	outliveLogReader()
	return gatewayd.CommandOf(args, s.Out, s.Err, gatewayd.Game{Pages: a.game.Pages, HasAccounts: signin.InProgram})
}

func (a *app) runLicenses(_ context.Context, args []string, s cli.Streams) int {
	if status, ok := s.Parse(flags.New("limpet licenses", "Prints the licences of the software in this executable."), args); !ok {
		return status
	}
	_, err := io.WriteString(s.Out, a.game.Notices)
	return s.Status("licenses", err)
}

// useLocalStore points an offline command of the game's main function to the store of serve, unless it has another.
func (a *app) useLocalStore(args []string) {
	if storeInEnvironment() || hasFlag(args, "data", "redis") {
		return
	}
	if local, err := cli.Served(a.name, ""); err == nil && local.Store != "" {
		_ = os.Setenv(flags.EnvName("data"), local.Store) // fails only for invalid names
	}
}

func storeInEnvironment() bool { return variable("data") != "" || variable("redis") != "" }

// variable returns the environment variable of a flag.
func variable(flag string) string { return flags.Trim(os.Getenv(flags.EnvName(flag))) }

// hasFlag reports whether args contain one of the named flags.
func hasFlag(args []string, names ...string) bool {
	return slices.ContainsFunc(args, func(arg string) bool { return slices.Contains(names, flagName(arg)) })
}

// flagName returns the name in an argument such as --name or -name=value, and otherwise "".
func flagName(arg string) string {
	if !strings.HasPrefix(arg, "-") {
		return ""
	}
	name, _, _ := strings.Cut(strings.TrimLeft(arg, "-"), "=")
	return name
}
