// Package gobuild has the settings with which all of limpet's commands compile a game. Go keeps a compiled package under its
// flags, so commands that differed in one would each compile all of Limpet and the standard library.
package gobuild

import (
	"context"
	"os"
	"os/exec"
	"regexp"
	"strings"
)

// Build tags of programs that never run in production.
const (
	// Dev adds the pretend provider to package accounts.
	Dev = "limpetdev"
	// NoRedis leaves the Redis client out of package host. That is a sixth of its compilation.
	NoRedis = "limpetnoredis"
)

// WithCgo reports whether the user asked for cgo. The go command would enable it whenever there is a C compiler.
func WithCgo() bool { return os.Getenv("CGO_ENABLED") == "1" }

// Env returns the variables to add to the go command's environment.
func Env() (env []string) {
	if !WithCgo() {
		env = append(env, "CGO_ENABLED=0")
	}
	if os.Getenv("GOGC")+os.Getenv("GOMEMLIMIT") == "" { // the compiler would spend a third of its time on collecting garbage
		env = append(env, "GOGC=400", "GOMEMLIMIT=1GiB")
	}
	return env
}

// cold has the packages that take long to compile, and in which a server spends little time. They are not inlined.
var cold = []string{
	"github.com/redis/go-redis/v9",
	"github.com/limpet-games/limpet/internal/ops/admin",
	"github.com/limpet-games/limpet/internal/ops/backup/...",
	"github.com/limpet-games/limpet/internal/program/cli",
	"github.com/limpet-games/limpet/serve",
}

// Flags returns the flags for a reproducible program without debug information, except those that the user has set in goflags.
// link is added to the linker's flags.
func Flags(goflags string, link ...string) (flags []string) {
	if !IsSet(goflags, "trimpath") {
		flags = append(flags, "-trimpath")
	}
	if !IsSet(goflags, "gcflags") && !IsSet(goflags, "ldflags") { // a user's own flags for the linker may keep the debug information
		flags = append(flags, "-gcflags=all=-dwarf=false")
		for _, pattern := range cold {
			flags = append(flags, "-gcflags="+pattern+"=-dwarf=false -l")
		}
	}
	if !IsSet(goflags, "ldflags") {
		flags = append(flags, strings.Join(append([]string{"-ldflags=-s -w"}, link...), " "))
	}
	return flags
}

// IsSet reports whether a value of GOFLAGS has a flag.
func IsSet(goflags, flag string) bool {
	return regexp.MustCompile(`(^|[\s'"])--?` + flag + `\b`).MatchString(goflags)
}

// UserFlags returns the value of GOFLAGS.
func UserFlags(ctx context.Context) string {
	goflags, _ := exec.CommandContext(ctx, "go", "env", "GOFLAGS").Output() // the build reports a go command that fails
	return string(goflags)
}

var tagsFlag = regexp.MustCompile(`(?:^|\s)--?tags=(\S*)|['"]--?tags=([^'"]*)`)

// Tags returns the flag for build tags. That overrides the tags in goflags, so it repeats them.
func Tags(goflags string, tags ...string) string {
	var own []string
	for _, m := range tagsFlag.FindAllStringSubmatch(goflags, -1) { // the last one counts
		own = strings.Fields(m[1] + m[2])
	}
	return "-tags=" + strings.Join(append(own, tags...), ",")
}

// Command returns a go command that compiles, such as go test, for a program that needs no Redis.
func Command(ctx context.Context, name string, args ...string) *exec.Cmd {
	goflags := UserFlags(ctx)
	cmd := exec.CommandContext(ctx, "go", name, Tags(goflags, NoRedis))
	cmd.Args = append(append(cmd.Args, Flags(goflags)...), args...)
	cmd.Env = append(cmd.Environ(), Env()...)
	return cmd
}
