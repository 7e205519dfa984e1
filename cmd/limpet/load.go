package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"go/build"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"golang.org/x/term"

	"github.com/limpet-games/limpet/cmd/limpet/internal/dev"
	"github.com/limpet-games/limpet/cmd/limpet/internal/load"
	"github.com/limpet-games/limpet/internal/base/botproto"
	"github.com/limpet-games/limpet/internal/base/sys/process"
	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/program/cli"
	"github.com/limpet-games/limpet/wire"
)

const loadAbout = `Load-tests a cluster with bots (a Go program using client/bot) and reports
the times of inputs, requests, transfers and joins, state lag, traffic,
disconnects and errors. Ctrl-C stops early and prints the report. Exits with
status 1 if a --max threshold is exceeded, a bot never joined, or one was still
awaiting a response.`

// loadSettings are the flags of limpet load.
type loadSettings struct {
	bots, page string
	json       bool
	order      botproto.Order
	filter     cli.Filter
	tokens     tokenFlags
	limits     load.Limits
}

func runLoad(ctx context.Context, args []string, std cli.Streams) int {
	var s loadSettings
	f := flags.New("limpet load", loadAbout)
	f.Out, f.Err = std.Out, std.Err
	f.String(&s.bots, "bots", "./bots", "PACKAGE", "bot package or binary; limpet new creates ./bots")
	f.Int(&s.order.Bots, "players", 100, 1, 100_000, "concurrent bots")
	f.Duration(&s.order.Ramp, "ramp", 2*time.Second, 0, 24*time.Hour, "ramp-up time")
	f.Duration(&s.order.For, "for", 30*time.Second, 0, 30*24*time.Hour, "duration after ramp-up; 0 runs until Ctrl-C")
	f.List(&s.order.Gateways, "gateway", "URL", "gateway, as ws://HOST:PORT; defaults to limpet dev's, then ws://127.0.0.1:8080", cli.CheckGateway)
	s.tokens.register(f)
	f.String(&s.order.Room, "room", "", "NAME", "put all bots in this room")
	f.Int(&s.order.PerRoom, "per-room", 0, 0, 100_000, "bots per room; 0 uses matchmaking")
	s.filter.Register(f)
	f.Bool(&s.json, "json", "print JSON")
	f.String(&s.page, "html", "", "FILE", "also write a self-contained HTML report with charts")
	f.Duration(&s.limits.Latency, "max-latency", 0, 0, time.Minute, "maximum p99 input-to-state latency; 0 disables")
	f.Duration(&s.limits.Request, "max-request", 0, 0, time.Minute, "maximum p99 request time; 0 disables")
	f.Duration(&s.limits.Transfer, "max-transfer", 0, 0, time.Minute, "maximum p99 transfer time; 0 disables")
	f.Duration(&s.limits.Lateness, "max-lateness", 0, 0, time.Minute, "maximum p99 state lag; 0 disables")
	f.Duration(&s.limits.Join, "max-join", 0, 0, time.Minute, "maximum p99 join time; 0 disables")
	f.Duration(&s.limits.Silence, "max-silence", 10*time.Second, 0, time.Minute, "maximum wait for any response, including "+
		"failovers and reconnects; 0 disables")
	f.Int(&s.limits.Errors, "max-errors", -1, -1, 1_000_000_000, "maximum errors; -1 disables")
	if status, ok := f.Parse(args); !ok {
		return status
	}
	if err := s.check(ctx, std); err != nil {
		return f.Bad(err)
	}
	run, err := s.play(ctx, std)
	if err == nil {
		err = s.tell(run, std.Out)
	}
	if err != nil {
		return std.Status("load", err)
	}
	return min(1, len(run.Broken))
}

// check validates the combination of flags, and fills in the gateways and tokens.
func (s *loadSettings) check(ctx context.Context, std cli.Streams) (err error) {
	o := &s.order
	if err := s.filter.Check(); err != nil {
		return err
	}
	o.Filter = s.filter.Asks
	if _, err := os.Stat(s.bots); err != nil && build.IsLocalImport(s.bots) {
		return fmt.Errorf("no bots in %s: specify their package with --bots", s.bots)
	}
	switch {
	case o.Room != "" && o.PerRoom > 0:
		return errors.New("--room and --per-room are mutually exclusive")
	case (o.Room != "" || o.PerRoom > 0) && !o.Filter.IsZero():
		return errors.New("filters apply only to matchmaking: omit --room and --per-room")
	case o.Room != "":
		if err := wire.CheckName(o.Room); err != nil {
			return err
		}
	}
	if s.page != "" { // fail now, not after the test
		file, err := os.OpenFile(s.page, os.O_CREATE|os.O_WRONLY, 0o644)
		if err != nil {
			return fmt.Errorf("--html: %w", err)
		}
		file.Close()
	}
	if len(o.Gateways) == 0 {
		o.Gateways = std.LocalGateways()
	}
	if o.Tokens, err = s.tokens.fromDev(ctx, o); o.Tokens == nil && err == nil {
		o.Tokens, err = s.tokens.make(o.Bots, playTime(o))
	}
	return err
}

// play builds the bots and runs them until the test ends or is interrupted.
func (s *loadSettings) play(ctx context.Context, std cli.Streams) (*load.Run, error) {
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer stop()
	dir, err := os.MkdirTemp("", "limpet-load-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	program, err := dev.Program(ctx, s.bots, dir, dev.NewTerminal(std.Err))
	if err != nil {
		return nil, err
	}
	screen := newScreen(std.Err)
	defer screen.Clear()
	run := &load.Run{Players: s.order.Bots, For: s.order.For}
	err = runBots(ctx, program, s.order, screen, func(r botproto.Report) {
		run.Add(r)
		screen.Show(run)
	})
	run.Judge(s.limits)
	if len(run.Errors)+len(run.KeptOut) > 0 {
		run.Causes = std.HandlerErrors(context.WithoutCancel(ctx), s.order.Gateways[0])
	}
	return run, err
}

func newScreen(out io.Writer) *load.Screen {
	s := &load.Screen{Out: out}
	if f, ok := out.(*os.File); ok && term.IsTerminal(int(f.Fd())) && os.Getenv("TERM") != "dumb" && process.EnableANSI(f) {
		s.Terminal = true
		s.Width = func() int {
			if width, _, err := term.GetSize(int(f.Fd())); err == nil && width > 0 {
				return width
			}
			return 80
		}
	}
	return s
}

// leaveTimeout is how long the bots get to leave their rooms.
const leaveTimeout = 15 * time.Second

// runBots runs a bot program and calls took with each of its reports. The program shuts down gracefully when ctx is
// done.
func runBots(ctx context.Context, program string, order botproto.Order, log io.Writer, took func(botproto.Report)) error {
	killing, kill := context.WithCancel(context.WithoutCancel(ctx))
	defer kill()
	bots := exec.CommandContext(killing, program, "-"+botproto.Flag)
	bots.Stderr = daemon.TerminalText{W: log}
	in, err := bots.StdinPipe()
	if err != nil {
		return err
	}
	out, err := bots.StdoutPipe()
	if err != nil {
		return err
	}
	if err := bots.Start(); err != nil {
		return fmt.Errorf("start the bots: %w", err)
	}
	defer context.AfterFunc(ctx, func() {
		in.Close()
		time.AfterFunc(leaveTimeout, kill)
	})()
	// If the program does not read its input, its output or exit status explains why.
	err = json.NewEncoder(in).Encode(order)
	if _, unread := errors.AsType[*os.PathError](err); err != nil && !unread {
		kill()
		return errors.Join(fmt.Errorf("send configuration to the bots: %w", err), bots.Wait())
	}
	var last botproto.Report
	reports := json.NewDecoder(out)
	for err = reports.Decode(&last); err == nil; err = reports.Decode(&last) {
		took(last)
		last = botproto.Report{Done: last.Done}
	}
	if !errors.Is(err, io.EOF) {
		kill()
		bots.Wait()
		return fmt.Errorf("%s is not a bot program (its main function must call bot.Main): %w", filepath.Base(program), err)
	}
	if err := bots.Wait(); err != nil || !last.Done {
		return fmt.Errorf("bot program exited early: %w", errors.Join(err, ctx.Err()))
	}
	return nil
}

// tell prints the report and writes the HTML file.
func (s *loadSettings) tell(run *load.Run, out io.Writer) error {
	if s.page != "" {
		var page strings.Builder
		if err := run.Page(&page, "Load test of "+time.Now().Format("2006-01-02 15:04")); err != nil {
			return err
		}
		if err := os.WriteFile(s.page, []byte(page.String()), 0o644); err != nil {
			return err
		}
	}
	if s.json {
		return cli.PrintJSON(out, run.Summary())
	}
	run.Table(out)
	return nil
}
