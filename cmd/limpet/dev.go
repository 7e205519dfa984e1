package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/term"

	"github.com/limpet-games/limpet/cmd/limpet/internal/bundle"
	"github.com/limpet-games/limpet/cmd/limpet/internal/dev"
	"github.com/limpet-games/limpet/cmd/limpet/internal/latency"
	"github.com/limpet-games/limpet/gateway"
	"github.com/limpet-games/limpet/gateway/auth"
	"github.com/limpet-games/limpet/internal/base/sys/process"
	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/program/cli"
)

func runDev(ctx context.Context, args []string, s cli.Streams) int {
	var cfg dev.Config
	f := flags.New("limpet dev", "Runs a development cluster as child processes on loopback.")
	f.Out, f.Err = s.Out, s.Err
	f.Int(&cfg.Port, "port", 8080, 0, 65535-64, "first gateway's port; other gateways count up from it; 0 picks free ports")
	f.Int(&cfg.OpsPort, "ops-port", 0, 0, 65535, "port of the console and the backend API; 0 picks 7412 or, if that is taken, a free port")
	f.Int(&cfg.Hosts, "hosts", 3, 1, 32, "number of room hosts")
	f.Int(&cfg.Gateways, "gateways", 1, 1, 16, "number of gateways")
	f.String(&cfg.Data, "data", "", "DIR", "persistent directory for rooms, logs and keys; defaults to limpet-dev in your cache "+
		"directory, where each game has its own store")
	f.String(&cfg.Redis, "redis", "", "URL", "store rooms in Redis instead of --data")
	f.String(&cfg.Roomd, "roomd", "", "PACKAGE", "your room host, as a package or binary; without --roomd and --pages, runs the "+
		"game in this directory with its web folder, or else the samples")
	f.String(&cfg.Pages, "pages", "", "DIR", "web client to serve instead of the demo; it can import /client/limpet.js")
	bundlerFlag(f, &cfg.Bundler)
	f.Bool(&cfg.Isolation, "cross-origin-isolation", "see gatewayd --cross-origin-isolation")
	f.List(&cfg.Isolate, "isolate", "KIND", "see roomd --isolate")
	f.List(&cfg.Origins, "origins", "ORIGIN", "additional web origins, such as http://192.168.0.7:5173 (local ones are always "+
		"allowed); only their hosts, localhost and IP addresses are served", gateway.CheckOrigin)
	f.List(&cfg.Auth.Keys, "auth-keys", "ALGORITHM:FILE", "see gatewayd --auth-keys; without this or --auth-jwks, tokens are optional", func(s string) error {
		_, err := auth.ParseKeyFile(s)
		return err
	})
	f.String(&cfg.Auth.JWKS, "auth-jwks", "", "URL", "see gatewayd --auth-jwks")
	f.String(&cfg.Auth.Issuer, "auth-issuer", "", "TEXT", "see gatewayd --auth-issuer")
	f.String(&cfg.Auth.Audience, "auth-audience", "", "TEXT", "see gatewayd --auth-audience")
	f.String(&cfg.Types, "types", "", "FILE", "write TypeScript, C# or GDScript types here; by default, to existing generated files, or else into web", declarationFile)
	f.Bool(&cfg.Watch, "watch", "hot reload: rebuild on changes, keeping players and rooms")
	f.Verbatim("latency", "", "TIME[-TIME]", "add this much to players' round trips, such as 200ms; a range such as 150-250ms adds jitter",
		func(s string) (err error) {
			cfg.Latency, err = latency.Parse(flags.Trim(s))
			return err
		})
	f.Bool(&cfg.Debug, "debug", "run one unoptimized host that a debugger can pause")
	f.Choice(&cfg.LogLevel, "log-level", "info", "LEVEL", "debug, info, warn or error",
		"debug", "info", "warn", "error")
	if status, ok := f.Parse(args); !ok {
		return status
	}
	if cfg.Debug && cfg.Watch {
		return f.Bad(errors.New("--debug and --watch are mutually exclusive: a reload would detach the debugger"))
	}
	if cfg.Debug && len(cfg.Isolate) > 0 {
		return f.Bad(errors.New("--debug and --isolate are mutually exclusive: the debugger needs all rooms in one process"))
	}
	if cfg.Roomd == "" && cfg.Pages == "" {
		cfg.Roomd, cfg.Pages = ownGame()
	}
	if cfg.Roomd != "" && filepath.Clean(cfg.Pages) == "web" { // other directories may be a bundler's output
		cfg.FirstTypes = filepath.Join("web", typesFile)
	}
	cfg.Terminal, cfg.Typed = dev.NewTerminal(s.Out), typedLines(s.In)
	if err := startDev(ctx, cfg); err != nil {
		fmt.Fprintf(s.Err, "limpet dev: %v\n", err)
		if _, ok := errors.AsType[*dev.SetupError](err); ok {
			return flags.ExitUsage
		}
		return 1
	}
	return 0
}

// ownGame returns the package and web client of the game in the current directory, as laid out by limpet new.
func ownGame() (roomd, pages string) {
	module, _ := os.ReadFile("go.mod")
	program, _ := os.ReadFile("main.go")
	if !strings.Contains(string(module), "github.com/limpet-games/limpet v") ||
		!strings.Contains(string(program), `"github.com/limpet-games/limpet/rooms/host"`) { // excludes bots, for example
		return "", ""
	}
	if bundle.IsProject("web") {
		pages = "web"
	}
	return ".", pages
}

func startDev(ctx context.Context, cfg dev.Config) (err error) {
	if cfg.Limpet, err = os.Executable(); err != nil {
		return fmt.Errorf("find this program: %w", err)
	}
	if cfg.Shared = cfg.Data == ""; cfg.Shared {
		if cfg.Data, err = dev.DefaultData(); err != nil {
			return err
		}
	}
	cfg.Command = typed(cfg.Limpet)
	if daemon.CanRestartInPlace() == nil {
		cfg.Restart = limpet().Reloader(cfg.Data)
	}
	var cluster *dev.Cluster
	ctx, stop := daemon.Signals(ctx, func() {
		if cluster != nil {
			cluster.KillAll()
		}
		os.Exit(1)
	})
	defer stop()
	if goRun(cfg.Limpet) {
		ctx = whileParentLives(ctx)
	}
	if cluster, err = dev.Open(ctx, cfg); ctx.Err() != nil {
		return nil // interrupted during the build
	} else if err != nil {
		return err
	}
	return cluster.Run(ctx)
}

// typedLines returns the lines typed at the terminal, or nil if in is not a terminal.
func typedLines(in io.Reader) <-chan string {
	tty, ok := in.(*os.File)
	if !ok || !term.IsTerminal(int(tty.Fd())) {
		return nil
	}
	dev.AllowBackgroundReads()
	lines := make(chan string)
	go func() { // runs until exit: a terminal read cannot be canceled
		for buf := make([]byte, 1024); ; {
			n, err := tty.Read(buf)
			switch {
			case err == nil:
				lines <- string(buf[:n])
			case errors.Is(err, io.EOF):
				return
			default:
				time.Sleep(time.Second)
			}
		}
	}()
	return lines
}

// goRun reports whether this program was built and started by go run.
func goRun(executable string) bool {
	return strings.Contains(filepath.ToSlash(executable), "/go-build")
}

// isDemo reports whether this program is the one that cmd/demo builds.
func isDemo(executable string) bool {
	this, errThis := os.Stat(executable)
	built, errBuilt := os.Stat(filepath.Join("bin", process.Exe("limpet")))
	return errThis == nil && errBuilt == nil && os.SameFile(this, built)
}

// typed returns the command that the user types to run this program.
func typed(executable string) string {
	_, err := os.Stat("cmd/limpet")
	module, _ := os.ReadFile("go.mod")
	switch tool := "github.com/limpet-games/limpet/cmd/limpet"; {
	case isDemo(executable):
		return filepath.Join("bin", "limpet")
	case !goRun(executable):
		return "limpet"
	case err == nil:
		return "go run ./cmd/limpet"
	case strings.Contains(string(module), tool): // go.mod lists it as a tool
		return "go tool limpet"
	default:
		return "go run " + tool
	}
}

// whileParentLives cancels the context when the parent go command exits, because go run does not forward signals.
func whileParentLives(ctx context.Context) context.Context {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		defer cancel()
		process.WaitForParent(ctx)
	}()
	return ctx
}
