//go:build linux

// Command bench measures real gateways and room hosts, as child processes with thousands of clients, alone or compared
// with baselines.
//
//	go run ./bench help       lists the benchmarks
//	go run ./bench NAME -h    lists the flags of one
//	go run ./bench NAME       runs it
//
// See docs/design/benchmarks.md for the method and the results.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/limpet-games/limpet/test/harness/cluster"
)

// command is a benchmark.
type command struct {
	name   string
	rounds int // the default of -rounds; 0 if it has no rounds
	// define declares the command's own flags, and returns what runs after they are parsed.
	define func(*runner, *flags) action
	about  string
}

// action measures. It adds its results to the runner, which reports them even if the action then fails.
type action func(context.Context) error

// commands lists all benchmarks but the scenarios.
var commands = []command{
	{"compare", 5, compareCommand, "runs a scenario on Limpet and on baselines or earlier commits in turn, and prints ratios"},
	{"ladder", 5, ladderCommand, "does the same with increasing load, and prints each system's maximum number of clients"},
	{"capacity", 5, capacityCommand, "predicts a scenario's needs from a small run with the sizing formulas, and measures them"},
	{"game", 5, gameCommand, "compares travel, joins and capacity of the world template on one core with those of a release (about 30 minutes)"},
	{"cpu", 8, cpuCommand, "compares the world template's CPU time per player with a release's, both on one core at the same time"},
	{"idlers", 4, idlersCommand, "does the same for idle players, each with its release's JavaScript client (needs Node and npm)"},
	{"royale", 5, royaleCommand, "compares a battle royale with a release and Colyseus, and the world template's writes (needs Node and npm; about 15 minutes)"},
	{"saving", 5, savingCommand, "compares what storing costs the world template, tables and a large room with a release and Colyseus (needs Node, npm and Redis; about 35 minutes)"},
	{"moves", 3, movesCommand, "finds the most moves a second of 1,000 tables that one CPU sustains, beside Colyseus and a release (needs Node, npm and Redis; about 10 minutes)"},
	{"builds", 1, buildsCommand, "compares a new game's first builds, its reloads and its size with a release, from empty caches (about 25 minutes)"},
	{"defaults", 3, defaultsCommand, "compares the templates, cursors and a large room with a release, all with default settings (about 15 minutes)"},
	{"network", 1, networkCommand, "compares play on dying, narrow and lossy paths with a release and Colyseus (needs Node, npm and /dev/net/tun)"},
	{"recovery", 1, recoveryCommand, "measures what syncs and remote backups cost the world template, what is lost, and a restore (needs rclone)"},
	{"stored", 3, storedCommand, "compares serve's start, joins, ps, backup and rehearsal with a million stored rooms and with 100,000"},
	{"room", 5, roomCommand, "measures the host's cost per tick, with all clients in one room and with 10% of them"},
	{"memory", 5, memoryCommand, "measures memory per member, from runs with all clients and with 10% of them"},
	{"ordinary", 5, ordinaryCommand, "compares a game of small rooms with the same game on Colyseus (needs Node and npm)"},
	{"shared", 5, sharedCommand, "compares state sync with @colyseus/schema and with hand-written encoding (needs Node and npm)"},
	{"rows", 5, rowsCommand, "measures a tick of a room with many shared rows, of which one changes (needs Redis)"},
	{"shots", 5, shotsCommand, "counts hits on a moving target, with and without lag compensation (needs Node and Redis)"},
	{"messages", 5, messagesCommand, "compares messages between rooms with inputs, and with tasks that call the backend API (needs Redis)"},
	{"alarms", 5, alarmsCommand, "measures the memory and lateness of alarms in unloaded rooms (needs Redis)"},
	{"matches", 5, matchesCommand, "measures the memory of 100,000 open matches of which 1,000 are in use, and the time to open a sleeping one"},
	{"reset", 3, resetCommand, "measures a million alarms on SQLite, while they wait and when all are due beside players"},
	{"data", 3, dataCommand, "measures exports, searches and deletions among a million stored profiles"},
	{"accounts", 3, accountsCommand, "compares a sign-in among a million stored accounts with one among a thousand"},
	{"matchmaking", 5, matchmakingCommand, "measures one pass of the matchmaking queue"},
	{"features", 3, featuresCommand, "compares ranks, scores, tasks and bans with a request, and lists, reports and commands among 5,000 rooms with those among 20"},
	{"leaderboard", 3, leaderboardCommand, "measures scores and ranks on a leaderboard of a million players (needs Redis)"},
	{"latency", 5, latencyCommand, "measures the latency that a journal adds to an input (needs Redis)"},
	{"ticks", 5, ticksCommand, "measures the tick lag that checkpoints cause (needs Redis)"},
	{"queries", 10, queriesCommand, "measures queries over all live rooms, also while a host is suspended (needs Redis)"},
	{"failover", 3, failoverCommand, "kills or suspends a host, or kills a gateway, and measures the recovery"},
	{"storm", 0, stormCommand, "kills a gateway with thousands of TLS clients, and measures their reconnection (needs Redis)"},
	{"drain", 0, drainCommand, "drains, restarts and replaces nodes under load, and checks the clients' history (needs Redis)"},
	{"restart", 5, restartCommand, "measures the handover of a host with a large state (needs Redis)"},
	{"serve", 0, serveCommand, "measures a game's serve command without players: bench serve [flags] EXECUTABLE [flags of serve]"},
	{"targets", 0, targetsCommand, "runs the main benchmarks, and prints their figures in one table (about 90 minutes)"},
}

// errUsage marks an error in the command line.
var errUsage = errors.New("see bench help")

func main() {
	cluster.SyncEverySecond = true
	err := run(os.Args[1:], os.Stdout)
	if err == nil || errors.Is(err, flag.ErrHelp) {
		return
	}
	fmt.Fprintf(os.Stderr, "bench: %v\n", err)
	if errors.Is(err, errUsage) {
		os.Exit(2)
	}
	os.Exit(1)
}

func run(args []string, out io.Writer) error {
	if len(args) == 0 {
		usage(os.Stderr)
		return fmt.Errorf("want the name of a benchmark (%w)", errUsage)
	}
	if slices.Contains([]string{"help", "-h", "-help", "--help"}, args[0]) {
		usage(out)
		return nil
	}
	r := &runner{out: out, progress: progressTo(os.Stderr), report: map[string]any{}}
	measure, err := parse(args, r)
	if err != nil {
		return err
	}
	return r.execute(measure)
}

// parse configures r by a command line that starts with the name of a benchmark.
func parse(args []string, r *runner) (action, error) {
	all := slices.Concat(commands, scenarioCommands())
	i := slices.IndexFunc(all, func(c command) bool { return c.name == args[0] })
	if i < 0 {
		return nil, fmt.Errorf("unknown benchmark %q (%w)", args[0], errUsage)
	}
	f := &flags{FlagSet: flag.NewFlagSet(args[0], flag.ContinueOnError), args: args[1:]}
	f.StringVar(&r.json, "json", "", "write the results to this file")
	f.StringVar(&r.programs, "built", "", "directory that caches the built programs")
	if all[i].rounds > 0 {
		f.intVar(&r.rounds, "rounds", all[i].rounds, 1, "number of rounds")
	}
	return all[i].define(r, f), f.parse(r.out, all[i].about)
}

func usage(w io.Writer) {
	list := func(title string, all []command) {
		fmt.Fprintf(w, "\n%s:\n", title)
		for _, c := range all {
			fmt.Fprintf(w, "  %-14s %s\n", c.name, c.about)
		}
	}
	fmt.Fprintln(w, "Usage: bench NAME [flags]. bench NAME -h lists the flags.")
	list("Benchmarks", commands)
	list("Scenarios, which run once on Limpet, or as the -scenario of compare, ladder, capacity, room and memory", scenarioCommands())
}
