package gobuild

import (
	"context"
	"fmt"
	"io"
	"os/exec"
)

// Limpet is the package of the limpet command.
const Limpet = "github.com/limpet-games/limpet/cmd/limpet"

// Compile runs a go command that makes a program for production, such as go install, and writes its progress to out.
// link is as for Flags.
func Compile(ctx context.Context, out io.Writer, link []string, name string, args ...string) error {
	progress := NewProgress(func(step string) { _, _ = fmt.Fprintln(out, step) })
	cmd := exec.CommandContext(ctx, "go", name, "-v")
	cmd.Args = append(append(cmd.Args, Flags(UserFlags(ctx), link...)...), args...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(cmd.Environ(), Env()...), progress, progress
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("go %s: %w\n%s", name, err, progress)
	}
	return nil
}
