// Command limpet creates games, runs development clusters, joins rooms from a shell, and operates running clusters.
package main

import (
	"context"
	"os"
	"slices"

	"github.com/limpet-games/limpet/cmd/limpet/internal/dev"
	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/internal/program/cli"
)

func main() { os.Exit(run(os.Args[1:], cli.Streams{In: os.Stdin, Out: os.Stdout, Err: os.Stderr})) }

func run(args []string, s cli.Streams) int { return limpet().Run(context.Background(), args, s) }

// limpet returns the program with its command table.
func limpet() *cli.Program {
	develop := cli.Group{Title: "Develop a game", Commands: []cli.Command{
		{Name: "new", About: "create a game project", Run: runNew, Operand: cli.Dirs},
		{Name: "dev", About: "run a development cluster on this machine", Run: runDev, Raw: true},
		{Name: "test", About: "run a game's tests", Run: runTest, Raw: true, Operand: cli.Dirs},
		{Name: "build", About: "build a game into one executable or image", Run: runBuild, Raw: true, Operand: cli.Dirs},
		{Name: "vet", About: "find mistakes in a game's source", Run: runVet, Operand: cli.Dirs},
		{Name: "types", About: "generate a game's TypeScript types", Run: runTypes, Operand: cli.Files},
		{Name: "client", About: "install or update the JavaScript client", Run: runClient, Operand: cli.Dirs},
		cli.Join(),
		cli.Rooms(),
		{Name: "load", About: "load-test a game with bots", Run: runLoad, Raw: true},
	}}
	nodes := cli.Group{Title: "Run a node", Commands: []cli.Command{
		{Name: "gatewayd", About: "run a gateway", Run: runGatewayd, Raw: true},
		{Name: "roomd", About: "run a room host with the sample games", Run: runRoomd, Raw: true},
	}}
	return &cli.Program{
		Name: "limpet", About: "Limpet is a multiplayer game server.", Version: version.About(), Local: localCluster,
		Daily:  []string{"new", "dev", "test", "vet", "load", "build", "join", "ps", "player", "data", "history"},
		Groups: slices.Concat([]cli.Group{develop}, cli.Operations(offline), []cli.Group{nodes}),
	}
}

// localCluster finds the cluster of limpet dev, or else that of a game's serve command.
func localCluster(data string) (cli.Local, error) {
	local, err := devCluster(data)
	if err != nil || len(local.Ops) > 0 {
		return local, err
	}
	served, err := cli.Served("", data)
	if err != nil || len(served.Ops) > 0 || local.Store == "" {
		return served, err
	}
	return local, nil
}

// devCluster finds the cluster of limpet dev.
func devCluster(data string) (local cli.Local, _ error) {
	if state, err := dev.ReadState(data); err == nil {
		for _, n := range slices.Concat(state.Gateways, state.Hosts) {
			local.Ops = append(local.Ops, n.Ops)
		}
		for _, g := range state.Gateways {
			local.Gateways = append(local.Gateways, g.URL)
		}
	}
	return local, nil
}
