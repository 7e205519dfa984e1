package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/limpet-games/limpet/cmd/internal/gobuild"
	"github.com/limpet-games/limpet/cmd/limpet/internal/dev"
	"github.com/limpet-games/limpet/cmd/limpet/internal/typescript"
	"github.com/limpet-games/limpet/internal/base/state/schema"
	"github.com/limpet-games/limpet/internal/base/sys/textfile"
	"github.com/limpet-games/limpet/internal/program/cli"
)

// compareTypes prints the changes in a game that break the clients of a shipped version, and returns an error if there are any.
func compareTypes(ctx context.Context, game, shipped string, s cli.Streams) error {
	old, err := typesOf(ctx, shipped, s)
	if err != nil {
		return fmt.Errorf("the shipped version: %w", err)
	}
	next, err := typesOf(ctx, game, s)
	if err != nil {
		return err
	}
	breaks := old.Breaks(next)
	if len(breaks) == 0 {
		_, err = fmt.Fprintf(s.Out, "no change breaks the clients of %s\n", shipped)
		return err
	}
	_, err = fmt.Fprintln(s.Out, strings.Join(breaks, "\n"))
	return errors.Join(err, fmt.Errorf("these changes break the clients of %s", shipped))
}

// typesOf returns the types of a package, of an executable, or in a .json file with the output of its describe command.
func typesOf(ctx context.Context, game string, s cli.Streams) (*schema.Program, error) {
	if filepath.Ext(game) == ".json" {
		raw, err := os.ReadFile(game)
		if err != nil {
			return nil, err
		}
		if raw, err = textfile.Text(raw); err != nil {
			return nil, fmt.Errorf("%s: %w", game, err)
		}
		if !json.Valid(raw) { // the game may have printed more
			raw = textfile.FindJSON(raw, `{"build":`)
		}
		var p schema.Program
		if json.Unmarshal(raw, &p) != nil || p.Data == nil {
			return nil, fmt.Errorf("%s is not the output of a game's describe command", game)
		}
		return &p, nil
	}
	dir, err := os.MkdirTemp("", "limpet-types-")
	if err != nil {
		return nil, fmt.Errorf("create build directory: %w", err)
	}
	defer func() { _ = os.RemoveAll(dir) }()
	program, err := dev.Program(ctx, game, dir, dev.NewTerminal(s.Err), gobuild.NoRedis)
	if err != nil {
		return nil, err
	}
	p, err := typescript.Describe(ctx, program)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", game, err)
	}
	return p, nil
}
