//go:build linux

// Command deploys ships good and bad changes of the world template to servers with players. A bad one must be stopped or
// named within two minutes, and undone without loss. A good one must pass without an alarm.
//
//	go run ./test/e2e/deploys [flags] [NAME...]
//	go run ./test/e2e/deploys -unchanged 20
//
// Run it in the repository's root. It prints a row for each deploy, and exits with status 1 if one fails. It then keeps
// the logs.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"hash/crc32"
	"log"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/health"
	"github.com/limpet-games/limpet/test/harness/cluster"
)

const (
	within = 2 * time.Minute // from the start of reload
	warmUp = time.Minute     // of play with the first build
	bots   = "12"
)

var (
	parallel  = flag.Int("parallel", 4, "servers that run side by side")
	unchanged = flag.Int("unchanged", 0, "instead, roll out unchanged code this many times; no rollout may halt")
	keep      = flag.Bool("keep", false, "keep the logs even if all deploys pass")
)

func main() {
	flag.Parse()
	log.SetFlags(0)
	for _, name := range flag.Args() {
		if !slices.ContainsFunc(changes, func(c change) bool { return c.name == name }) {
			log.Fatalf("deploys: no deploy is named %s", name)
		}
	}
	chosen := slices.DeleteFunc(changes, func(c change) bool { return flag.NArg() > 0 && !slices.Contains(flag.Args(), c.name) })
	if *unchanged > 0 {
		chosen = []change{{name: "second"}}
	}
	dir, err := os.MkdirTemp("", "deploys-")
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := cmp.Or(runAll(ctx, dir, chosen), ctx.Err()); err != nil || *keep {
		log.Print("the logs are in ", dir)
		if err != nil {
			log.Fatal("deploys: ", err)
		}
	} else if err := os.RemoveAll(dir); err != nil {
		log.Fatal(err)
	}
}

func runAll(ctx context.Context, dir string, chosen []change) error {
	limpet, err := cluster.Program(ctx, dir, "cmd/limpet")
	if err != nil {
		return err
	}
	for _, c := range append([]change{{name: "first"}}, chosen...) { // beforehand, so that no compiler slows the servers
		if err := c.build(ctx, limpet, dir); err != nil {
			return err
		}
	}
	if *unchanged > 0 {
		return runUnchanged(ctx, limpet, dir, *unchanged)
	}
	var failed atomic.Int32
	var all sync.WaitGroup
	slots := make(chan struct{}, *parallel)
	for _, c := range chosen {
		slots <- struct{}{}
		all.Go(func() {
			defer func() { <-slots }()
			s := &server{limpet: limpet, first: filepath.Join(dir, "first"), dir: filepath.Join(dir, c.name)}
			o, err := s.deploy(ctx, c)
			verdict := "ok"
			if err != nil || o.lost != nil || !c.accepts(o) {
				verdict = "FAILED"
				failed.Add(1)
			}
			if err != nil {
				o.what, o.text, o.lost = "error", err.Error(), errors.New("not checked")
			}
			fmt.Printf("%-6s %-14s %-7s %3.0f s  data: %v  %s\n", verdict, c.name, o.what, o.after.Seconds(),
				cmp.Or[any](o.lost, "whole"), strings.Join(strings.Fields(o.text), " "))
		})
	}
	if all.Wait(); failed.Load() > 0 {
		return fmt.Errorf("%d of %d failed", failed.Load(), len(chosen))
	}
	return nil
}

// build creates the template, edits it, and builds dir/NAME/game. For the first build, it builds the bots too.
func (c change) build(ctx context.Context, limpet, dir string) error {
	source := filepath.Join(dir, "mygame")
	if err := os.RemoveAll(source); err != nil {
		return err
	}
	if _, err := cluster.Output(ctx, "", limpet, "new", "--template", "world", "--checkout", ".", source); err != nil {
		return err
	}
	for _, e := range c.edits {
		path := filepath.Join(source, "game", e.file)
		text, err := os.ReadFile(path)
		if err != nil || !strings.Contains(string(text), e.old) {
			return cmp.Or(err, fmt.Errorf("%s: %s does not contain %q", c.name, e.file, e.old))
		}
		edited := string(text) + e.new + "\n"
		if e.old != "" {
			edited = strings.Replace(string(text), e.old, e.new, 1)
		}
		if err := os.WriteFile(path, []byte(edited), 0o644); err != nil {
			return err
		}
	}
	out := filepath.Join(dir, c.name)
	if err := os.Mkdir(out, 0o755); err != nil {
		return err
	}
	tag := fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(c.name))) // the name could match c.report
	_, err := cluster.Output(ctx, source, limpet, "build", "--pages", "none", "--tag", tag, "-o", filepath.Join(out, "game"))
	if err == nil && c.name == "first" {
		_, err = cluster.Output(ctx, source, "go", "build", "-o", filepath.Join(out, "bots"), "./bots")
	}
	return err
}

// outcome is what became of a deploy.
type outcome struct {
	what  string // stopped by reload, named by the health verdict, or passed
	after time.Duration
	text  string
	lost  error
}

func (c change) accepts(o outcome) bool {
	if c.report == "" || o.what == "passed" {
		return c.report == "" && o.what == "passed"
	}
	return o.after <= within && c.isNamedBy(o.text)
}

func (c change) isNamedBy(text string) bool { return regexp.MustCompile(c.report).MatchString(text) }

// ofMachine lists the problems that servers cause each other on one machine.
var ofMachine = []string{health.HostBusy.Code, health.RoomsLate.Code, health.StoreSlow.Code}

// server is a running serve command.
type server struct {
	limpet, first, dir string // paths of the command, the first build's directory, and the deploy's
	gateway            string
	ops                admin.Client
	traders            [traders]trader
}

// deploy serves the first build to players, reloads the next, undoes that, and checks the players' data.
func (s *server) deploy(ctx context.Context, c change) (o outcome, err error) {
	lost, err := s.underLoad(ctx, func() (err error) {
		var running bool
		if o, running = s.reload(ctx, c); running {
			_, err = s.run(ctx, "rollout", "--undo", "--force")
		}
		return err
	})
	o.lost = lost
	return o, err
}

// underLoad calls deploy while the first build has players. lost is the error of deploy, or says what became of their data.
func (s *server) underLoad(ctx context.Context, deploy func() error) (lost, err error) {
	// The other servers' use of the CPU must keep no player out.
	served, err := cluster.Serve(ctx, cluster.ServeConfig{Game: s.first + "/game", Dir: s.dir, Env: []string{"LIMPET_MAX_CPU=0"}})
	if err != nil {
		return nil, err
	}
	defer func() { _ = served.Stop() }() // a bad build may not stop cleanly
	s.gateway, s.ops = served.URL, admin.Client{URLs: []string{served.OpsURL}, Token: served.OpsToken}
	if err := served.Processes[0].Await(ctx, s.checkHosts); err != nil {
		return nil, err
	}
	load, err := cluster.Launch(cluster.Command{Name: "bots", Dir: s.dir, Argv: []string{
		s.limpet, "load", "--bots", s.first + "/bots", "--players", bots, "--for", "0", "--gateway", s.gateway,
	}})
	if err != nil {
		return nil, err
	}
	defer func() { _ = load.Stop() }() // a bad build fails the load test
	if err := s.enroll(ctx); err != nil {
		return nil, err
	}
	var trading sync.WaitGroup
	done := make(chan struct{})
	trading.Go(func() { s.trade(ctx, done) })
	stopTrading := sync.OnceFunc(func() { close(done); trading.Wait() })
	defer stopTrading()
	retry.Sleep(ctx, warmUp)
	before, err := s.worth(ctx)
	if err != nil {
		return nil, err
	}
	err = deploy()
	stopTrading()
	if err == nil {
		err = s.bringBackClosed(ctx)
	}
	return cmp.Or(err, s.checkTraders(ctx), s.checkBots(ctx, before), s.checkRooms(ctx)), nil
}

// bringBackClosed follows the manual for the lasting rooms that a build has closed before its rollback.
func (s *server) bringBackClosed(ctx context.Context) error {
	out, err := s.run(ctx, "data", "changes", "--json")
	var list api.ChangeList
	if err = cmp.Or(err, json.Unmarshal(out, &list)); err != nil || list.Changes[0].Action != api.ActionRollback {
		return err
	}
	for _, kind := range []string{"profile", "name"} {
		if _, err := s.run(ctx, "data", "restore", kind, "--before", list.Changes[1].ID, "--only", "gone", "--yes"); err != nil {
			return err
		}
	}
	return nil
}

// reload rolls out the next build, and returns the first report about it, and whether it runs in the end.
func (s *server) reload(ctx context.Context, c change) (o outcome, running bool) {
	began, ended := time.Now(), make(chan error, 1)
	go func() {
		_, err := s.run(ctx, "rollout", s.dir+"/game")
		ended <- err
	}()
	for !running || o.what == "" && time.Since(began) < within {
		select {
		case err := <-ended:
			if running = err == nil; !running {
				why := regexp.MustCompile(`(?s)^.*rollout: |\n.*`).ReplaceAllString(err.Error(), "")
				if o.what != "" {
					o.text += fmt.Sprintf(" (stopped after %.0f s)", time.Since(began).Seconds())
				}
				return cmp.Or(o, outcome{what: "stopped", after: time.Since(began), text: why}), false
			}
		case <-time.After(time.Second):
			h, _ := admin.GetHealth.Call(ctx, &s.ops, admin.Nothing{}) // the next poll may work
			for _, p := range h.Problems {
				text := p.Title + ": " + p.Detail
				if o.what == "" && p.After != nil && p.After.Previous != "" && !slices.Contains(ofMachine, p.Code) && c.isNamedBy(text) {
					o = outcome{what: "named", after: time.Since(began), text: text}
				}
			}
		}
	}
	return cmp.Or(o, outcome{what: "passed", after: time.Since(began)}), true
}

// checkHosts fails until all hosts run.
func (s *server) checkHosts(ctx context.Context) error {
	out, err := s.run(ctx, "ps")
	if err == nil && strings.Contains(string(out), "starting") {
		return errors.New("a host is starting")
	}
	return err
}

// run runs an operator's command, and logs it.
func (s *server) run(ctx context.Context, args ...string) ([]byte, error) {
	out, err := cluster.Output(ctx, "", slices.Concat([]string{s.first + "/game"}, args, []string{"--data", s.dir + "/data"})...)
	if file, err := os.OpenFile(s.dir+"/commands.log", os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644); err == nil {
		_, _ = fmt.Fprintf(file, "%s %v\n%s", time.Now().Format(time.TimeOnly), args, out)
		_ = file.Close()
	}
	return out, err
}
