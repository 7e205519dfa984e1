//go:build linux

// Command console checks how the web console reports failures. For each failure state and bad build it runs a cluster
// with players and Redis, opens the console in a browser, injects the fault, and waits until the first screen names the
// problem and its remedy, at laptop and phone sizes. It saves screenshots of both.
//
//	test/console-states [-only store-full,host-hung] [FOLDER]
//
// The exit status is 1 if a problem is not reported.
package main

import (
	"bufio"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/test/harness/cluster"
	"github.com/limpet-games/limpet/test/harness/load"
	"github.com/limpet-games/limpet/test/kinds/regress"
)

const (
	hosts, gateways = 3, 2
	within          = 3 * time.Minute // for one state
)

func main() {
	only := flag.String("only", "", "states, with commas: "+strings.Join(names(), ", ")+"; empty: all")
	verbose := flag.Bool("v", false, "log each step")
	flag.Parse()
	folder := flag.Arg(0)
	if folder == "" {
		folder = "tmp/console-states"
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	err := showAll(ctx, folder, *only, *verbose)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "console:", err)
		os.Exit(1)
	}
}

// showAll shows the states in only, or all, and tells how each went.
func showAll(ctx context.Context, folder, only string, verbose bool) error {
	built, err := os.MkdirTemp("", "limpet-built-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(built)
	if os.Getenv("BUILT") == "" { // programs are built once for all clusters
		os.Setenv("BUILT", built)
	}
	if _, err := cluster.Build(ctx, built, 0, 0); err != nil {
		return err
	}
	var failed []string
	for _, s := range states {
		if only != "" && !slices.Contains(strings.Split(only, ","), s.name) {
			continue
		}
		began := time.Now()
		if err := s.show(ctx, folder, verbose); err != nil {
			fmt.Printf("FAILED %s: %v\n", s.name, err)
			failed = append(failed, s.name)
			continue
		}
		fmt.Printf("ok %s (%.0f s)\n", s.name, time.Since(began).Seconds())
	}
	fmt.Println("pictures are in", folder)
	if failed != nil {
		return fmt.Errorf("not shown as they should be: %s", strings.Join(failed, ", "))
	}
	return nil
}

func names() (all []string) {
	for _, s := range states {
		all = append(all, s.name)
	}
	return all
}

// stage is a cluster that can be broken, and its players.
type stage struct {
	*cluster.Cluster
	dir   string
	fleet *load.Fleet
}

// show breaks a cluster while somebody looks at its console.
func (s *state) show(ctx context.Context, folder string, verbose bool) error {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	st, breaks := &stage{}, s.breaks
	var installErr error
	c, end, err := cluster.Run(ctx, hosts, gateways, func(cfg *cluster.Config) {
		st.dir, cfg.Host, cfg.Edge = cfg.Dir, s.host, s.edge
		if s.build != "" {
			cfg.Roomd, installErr = install(ctx, cfg.Dir, regress.Good)
			breaks = func(ctx context.Context, st *stage) error { return rollOut(ctx, st, s.build) }
		}
		if verbose {
			cfg.Log = os.Stderr
		}
	})
	if err != nil {
		return errors.Join(installErr, err)
	}
	defer end()
	st.Cluster = c
	if st.fleet, err = load.Join(ctx, load.Config{URLs: c.URLs(), Kind: "ledger", Rooms: 12, PerRoom: 3}); err != nil {
		return err
	}
	defer st.fleet.Close()
	playing, done := context.WithCancel(ctx)
	defer done()
	go st.fleet.Play(playing, 2) // it fails where players lose their places, as some are to

	p, err := openPage(ctx, c.Gateways[0].Ops("/console/"), folder, s)
	if err != nil {
		return err
	}
	if err := breaks(ctx, st); err != nil {
		return errors.Join(fmt.Errorf("break it: %w", err), p.close())
	}
	return p.judge()
}

// page is the console in a browser, which web/test/states.mjs drives.
type page struct {
	cmd *exec.Cmd
	in  io.WriteCloser
}

// openPage returns when the browser shows the cluster as it is before it breaks.
func openPage(ctx context.Context, url, folder string, s *state) (*page, error) {
	p := &page{cmd: exec.CommandContext(ctx, "node", "web/test/states.mjs", url, folder, s.name, s.code)}
	p.cmd.Stderr = os.Stderr
	var err error
	if p.in, err = p.cmd.StdinPipe(); err != nil {
		return nil, err
	}
	out, err := p.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := p.cmd.Start(); err != nil {
		return nil, err
	}
	if line, err := bufio.NewReader(out).ReadString('\n'); line != "open\n" {
		return nil, errors.Join(fmt.Errorf("the browser does not open the console: %q, %w", line, err), p.close())
	}
	return p, nil
}

func (p *page) close() error { return errors.Join(p.cmd.Process.Kill(), p.in.Close()) }

// judge has the browser wait for the state and take its pictures.
func (p *page) judge() error {
	if err := p.in.Close(); err != nil {
		return err
	}
	return p.cmd.Wait()
}
