package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"github.com/limpet-games/limpet/cmd/limpet/internal/dev"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/program/cli"
	"github.com/limpet-games/limpet/rooms/host"
)

// offline completes a command that reads a store with a room host program: the one in --roomd, or this one with the
// sample games.
func offline(c cli.Command) cli.Command {
	what := c.Name
	c.Flags = []flags.Description{roomdFlag}
	c.Run = func(ctx context.Context, args []string, s cli.Streams) int {
		roomd, rest, err := cutRoomd(args)
		if err != nil {
			fmt.Fprintf(s.Err, "limpet %s: %v\n", what, err)
			return flags.ExitUsage
		}
		rest = append([]string{what}, rest...)
		if roomd == "" {
			return host.OfflineCommand("limpet", rest, s.Out, s.Err, kinds()...)
		}
		status, err := runOther(ctx, roomd, rest, s)
		if err != nil {
			return s.Status(what, err)
		}
		return status
	}
	return c
}

// roomdFlag describes the flag that cutRoomd handles, which the room host's own parser does not know.
var roomdFlag = flags.Description{Flag: "--roomd", Kind: "PACKAGE", Help: "your room host, as a package or binary"}

// cutRoomd takes --roomd PACKAGE-OR-BINARY out of the arguments.
func cutRoomd(args []string) (roomd string, rest []string, err error) {
	for i := 0; i < len(args); i++ {
		name, value, given := strings.Cut(args[i], "=")
		switch {
		case name != "--roomd" && name != "-roomd":
			rest = append(rest, args[i])
		case given:
			roomd = value
		case i+1 < len(args):
			i++
			roomd = args[i]
		default:
			return "", nil, errors.New("--roomd: PACKAGE-OR-BINARY is missing")
		}
	}
	return roomd, rest, nil
}

// runOther runs the room host program given by --roomd.
func runOther(ctx context.Context, roomd string, args []string, s cli.Streams) (int, error) {
	dir, err := os.MkdirTemp("", "limpet-roomd-")
	if err != nil {
		return 1, fmt.Errorf("create build directory: %w", err)
	}
	defer os.RemoveAll(dir)
	binary, err := dev.Program(ctx, roomd, dir, dev.NewTerminal(s.Err))
	if err != nil {
		return 1, fmt.Errorf("--roomd %w", err)
	}
	cmd := exec.CommandContext(ctx, binary, args...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = s.In, s.Out, s.Err
	err = cmd.Run()
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) {
		return exit.ExitCode(), nil
	}
	if err != nil {
		return 1, fmt.Errorf("run %s: %w", roomd, err)
	}
	return 0, nil
}
