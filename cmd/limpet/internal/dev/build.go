package dev

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/limpet-games/limpet/cmd/internal/gobuild"
	"github.com/limpet-games/limpet/internal/base/sys/process"
)

// buildError reports that a package does not build or its program does not run. It holds the compiler's or the
// program's output.
type buildError struct{ pkg, does, report string }

func (e *buildError) Error() string { return e.pkg + ": does not " + e.does + " (see above)" }

// Program returns the path of the program that roomd names. If roomd is a package, it is first built into dir with
// the given build tags, and compiler output is written to out.
func Program(ctx context.Context, roomd, dir string, out *Terminal, tags ...string) (string, error) {
	goflags := gobuild.UserFlags(ctx)
	return compile(ctx, roomd, dir, out, gobuild.Env(), append(gobuild.Flags(goflags), gobuild.Tags(goflags, tags...)))
}

// compile is like Program, with the go command's further variables and flags.
func compile(ctx context.Context, roomd, dir string, out *Terminal, env, flags []string) (string, error) {
	if roomd = withExtension(roomd); isFile(roomd) {
		if !process.IsProgram(roomd) {
			return "", fmt.Errorf("%s: neither a program nor a package", roomd)
		}
		return filepath.Abs(roomd)
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", fmt.Errorf("create build directory: %w", err)
	}
	binary := filepath.Join(dir, process.Exe("roomd"))
	out.Event("dev", "building %s", roomd)
	progress := gobuild.NewProgress(func(step string) { out.Event("dev", "%s", step) })
	cmd := goCommand(ctx, roomd, append([]string{"build", "-v", "-o", binary}, flags...)...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(cmd.Environ(), env...), progress, progress
	switch err := cmd.Run(); {
	case errors.Is(err, exec.ErrNotFound):
		return "", fmt.Errorf("build %s: the go command is not on the PATH", roomd)
	case ctx.Err() != nil:
		return "", ctx.Err()
	case err != nil:
		report := progress.String()
		if strings.Contains(report, "build constraints exclude") && slices.Contains(env, "CGO_ENABLED=0") {
			report += "If that package uses cgo, set CGO_ENABLED=1.\n"
		}
		out.Print(report)
		return "", &buildError{roomd, "build", report}
	}
	if !process.IsProgram(binary) {
		return "", fmt.Errorf("%s: not a main package", roomd)
	}
	return binary, nil
}

// withExtension adds the .exe that Windows users omit from the name of a program.
func withExtension(name string) string {
	if _, err := os.Stat(name); err != nil && isFile(process.Exe(name)) {
		return process.Exe(name)
	}
	return name
}

// debugFlags returns the build flags that disable optimizations in the game's own module.
func debugFlags(ctx context.Context, pkg string) []string {
	flags := []string{"-trimpath=false"}
	module, err := goCommand(ctx, pkg, "list", "-f", "{{with .Module}}{{.Path}}{{end}}").Output()
	if path := strings.TrimSpace(string(module)); err == nil && path != "" {
		flags = append(flags, "-gcflags="+path+"/...=-N -l")
	}
	return flags
}

// goCommand returns a go command for a package. For a directory it runs in that directory, which may be a separate
// module.
func goCommand(ctx context.Context, pkg string, args ...string) *exec.Cmd {
	info, err := os.Stat(pkg)
	if err != nil || !info.IsDir() {
		return exec.CommandContext(ctx, "go", append(args, pkg)...)
	}
	cmd := exec.CommandContext(ctx, "go", append(args, ".")...)
	cmd.Dir = pkg
	return cmd
}
