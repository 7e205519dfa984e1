//go:build linux

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// target is a command line of this program, and its main figures.
type target struct {
	name        string
	args, short string   // short is appended for a brief run
	label       string   // precedes the names of the figures
	figures     []string // parts of their names
}

var ordinaryFigures = []string{"per state", "input to state"}

var moveFigures = []string{"CPU per move", "a move, p", "disk writes", "bytes to players"}

// A minute covers one flush of the host's log to the database.
const movesFor, fewMoves = "saving -rounds 1 -duration 60s -only tables-colyseus", "-tables 20 -duration 4s"

var targets = []target{
	{"capacity", "moves", "-rounds 1 -tables 20 -duration 1s", "", []string{"moves a second", "p99"}},
	{"patches", movesFor + " -default-patches", fewMoves, "Colyseus with its default patches, ", moveFigures},
	{"cores", movesFor + " -cpus 0,1", fewMoves, "two cores, ", moveFigures},
	{"colony", "saving -only colony -rounds 1 -rows 12000", "-rows 100 -duration 3s", "", []string{"CPU per move"}},
	{"storm", "storm", "-clients 400 -quiet 1s", "storm: ", []string{"resume", "handshakes", "p99"}},
	{"builds", "builds", "-only game", "", []string{"CPU s", "MB"}},
	{"moves", movesFor + ",tables,tables-redis-colyseus", fewMoves, "", moveFigures},
	{"small", movesFor + " -tables 10", "-duration 4s", "10 ", moveFigures},
	{"large", movesFor + " -tables 4000 -admit-all", fewMoves, "4,000 ", moveFigures},
	{"hosts", movesFor + " -hosts 2", fewMoves, "two hosts, ", moveFigures},
	{"world", "saving -only world -rounds 3 -duration 15s", "-rounds 1 -players 20 -duration 3s", "", []string{"CPU per player", "memory", "disk writes", "a request"}},
	{"full", "game -rounds 1", "", "world, ", []string{"full: players", "memory"}},
	{"royale", "royale -only royale -rounds 3", "-rounds 1 -duration 1s", "royale: ", []string{"per tick"}},
	{"states", "shared -only large,decode", "-rounds 1", "", []string{"host, ", "web client"}},
	{"features", "features", "-rounds 1 -players 1000", "", []string{"p50", "per second"}},
	{"ordinary", "ordinary -pin", "-rounds 1 -duration 1s", "", ordinaryFigures},
	{"ticks", "ordinary -pin -systems limpet," + lastRelease, "-rounds 1 -duration 1s", "beside the release, ", ordinaryFigures},
	{"pairs", "ordinary -pin -rooms 60 -per-room 2", "-rounds 1 -duration 1s", "", ordinaryFigures},
	{"echo", "compare -scenario echo -systems limpet,gorilla -pin -duration 1s", "-rounds 1 -repeats 0", "echo: ", []string{"gorilla"}},
	{"join", "compare -scenario joinstorm -systems limpet,gorilla -pin -duration 1s", "-rounds 1 -repeats 0 -clients 1000",
		"join: ", []string{"gorilla"}},
	{"idle", "compare -scenario idle -systems limpet,rawc -clients 9500 -pin -duration 5s", "-rounds 1 -repeats 0 -clients 1000 -duration 1s",
		"idle members that ping every 15 s: ", []string{"% of one CPU", "idle CPU"}},
	{"pinged", "compare -scenario idle -systems limpet -clients 9500 -pin -heartbeat 20s -duration 16s -rounds 3",
		"-rounds 1 -repeats 0 -clients 1000 -heartbeat 1s -duration 1s", "idle members that the gateway pings as often: ", []string{"% of one CPU"}},
	{"rows", "rows", "-rounds 1 -only pointers", "", []string{"per tick"}},
	{"failover", "failover -rounds 5", "-rounds 1 -rooms 200 -large 1000", "", []string{"host killed"}},
	{"takeover", "failover -kill host -store sqlite -members 10 -rate 2 -rounds 5 -release " + lastRelease, "-rounds 1", "SQLite: ", []string{"host killed"}},
	{"arena", "compare -systems limpet,gorilla,rawc -pin -duration 2s -clients 2500", "-rounds 1 -repeats 0 -clients 500",
		"arena: ", []string{"CPU, x"}},
	{"broadcast", "compare -scenario broadcast -systems limpet,gorilla,rawc -pin -duration 3s", "-rounds 1 -repeats 0 -duration 1s",
		"broadcast: ", []string{"CPU, x"}},
	{"tls", "compare -systems limpet,gorilla -pin -duration 2s -clients 1000 -tls", "-rounds 1 -repeats 0 -clients 200",
		"arena over TLS: ", []string{"CPU, x"}},
}

func targetsCommand(r *runner, f *flags) action {
	var names []string
	for _, t := range targets {
		names = append(names, t.name)
	}
	only := f.only("targets", names)
	short := f.Bool("short", false, "run one small round of each, which only shows that they work")
	return func(ctx context.Context) (err error) {
		for _, name := range only() { // continue after a failure, for the others' results
			some, errRun := targets[slices.Index(names, name)].measure(ctx, r.programs, filepath.Join(r.dir, name+".json"), *short)
			if r.figures = append(r.figures, some...); errRun != nil {
				err = errors.Join(err, fmt.Errorf("%s: %w", name, errRun))
			}
			if ctx.Err() != nil {
				break
			}
		}
		return err
	}
}

// measure runs the target's command, which writes its figures to file and all else to standard error.
func (t target) measure(ctx context.Context, built, file string, short bool) (figures, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	args := strings.Fields(t.args)
	if short {
		args = append(args, strings.Fields(t.short)...)
	}
	fmt.Fprintf(os.Stderr, "\nbench %s\n", strings.Join(args, " "))
	cmd := exec.CommandContext(ctx, self, append(args, "-built", built, "-json", file)...)
	cmd.Stdout, cmd.Stderr = os.Stderr, os.Stderr
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	if err := cmd.Run(); err != nil {
		return nil, err
	}
	raw, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	var report struct{ Figures figures }
	if err := json.Unmarshal(raw, &report); err != nil {
		return nil, fmt.Errorf("read figures: %w", err)
	}
	var some figures
	for _, f := range report.Figures {
		if slices.ContainsFunc(t.figures, func(part string) bool { return strings.Contains(f.Name, part) }) {
			f.Name, some = t.label+f.Name, append(some, f)
		}
	}
	if len(some) == 0 {
		return nil, errors.New("no round produced a figure")
	}
	return some, nil
}
