package main

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/limpet-games/limpet/cmd/internal/gobuild"
	"github.com/limpet-games/limpet/cmd/limpet/internal/dev"
	"github.com/limpet-games/limpet/cmd/limpet/internal/typescript"
	"github.com/limpet-games/limpet/cmd/limpet/internal/vet"
	"github.com/limpet-games/limpet/internal/base/state/schema"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/program/cli"
)

func runVet(ctx context.Context, args []string, s cli.Streams) int {
	f := flags.New("limpet vet", "Finds mistakes in a game that compile, but lose data or go unnoticed. The packages default "+
		"to ./... The exit status is 1 if there are any.")
	f.Out, f.Err = s.Out, s.Err
	f.Operands("[PACKAGE...]", 0, 1024)
	if status, ok := f.Parse(args); !ok {
		return status
	}
	patterns := f.Args()
	if len(patterns) == 0 {
		patterns = []string{"./..."}
	}
	return s.Status("vet", vetGame(ctx, patterns, s))
}

func vetGame(ctx context.Context, patterns []string, s cli.Streams) error {
	// With -export, the compiler's errors come first.
	packages, err := dev.List(gobuild.Command(ctx, "list", append([]string{"-export", "-deps", "-json=" + vet.ListFields + ",Export"}, patterns...)...))
	if err != nil {
		return err
	}
	findings, err := vet.Lines(packages)
	if err != nil {
		return err
	}
	for _, line := range findings {
		_, _ = fmt.Fprintln(s.Out, line) // the exit status tells the result
	}
	hosts, err := vet.Hosts(packages)
	for _, dir := range hosts {
		err = errors.Join(err, vetKinds(ctx, dir, s))
	}
	if len(findings) > 0 {
		err = errors.Join(err, fmt.Errorf("findings: %d; to silence one, write //limpet:ignore and a reason above its line", len(findings)))
	}
	return err
}

// vetKinds runs the checks of a host's start on the program in dir.
func vetKinds(ctx context.Context, dir string, s cli.Streams) error {
	work, err := os.MkdirTemp("", "limpet-vet-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(work) }() // it is temporary
	program, err := dev.Program(ctx, dir, work, dev.NewTerminal(s.Err), gobuild.NoRedis)
	if err != nil {
		return err
	}
	d, err := typescript.Describe(ctx, program)
	if err != nil {
		return fmt.Errorf("%s: %w", dir, err)
	}
	return checkKinds(ctx, dir, d, s)
}

// checkKinds prints the warnings that the game's hosts would log, and checks the visibility of its shared fields.
func checkKinds(ctx context.Context, game string, d *schema.Program, s cli.Streams) error {
	for _, text := range d.Warnings {
		_, _ = fmt.Fprintln(s.Err, text) // there is nowhere else to report it
	}
	return checkTags(ctx, game, d, s)
}
