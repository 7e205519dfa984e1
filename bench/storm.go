//go:build linux

package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/limpet-games/limpet/bench/system"
	"github.com/limpet-games/limpet/internal/base/cluster/certs"
	"github.com/limpet-games/limpet/test/harness/cluster"
)

// stormRun measures a reconnect storm. Clients connect over TLS to two gateways, and one gateway is killed, so half of
// them reconnect to the other at once. The clients are spread over several processes, because some machines limit a
// process to 20,000 file descriptors.
type stormRun struct {
	*runner
	clients, processes, accepts int
	rate, share                 float64
	quiet                       time.Duration
	children                    []stormChild
}

// stormChild is a process of clients. It reads a stormSetup and then the names of steps, as JSON, and responds to each
// step with a stormReport.
type stormChild struct {
	*exec.Cmd
	in  *json.Encoder
	out *json.Decoder
}

func (c stormChild) Pid() int { return c.Process.Pid }

// stormName is the name in the gateways' certificate, whatever their addresses.
const stormName = "game.example"

func stormCommand(r *runner, f *flags) action {
	s := &stormRun{runner: r}
	f.intVar(&s.processes, "processes", 4, 2, "number of client processes")
	f.IntVar(&s.clients, "clients", 10_000, "number of clients, in rooms of ten")
	f.require("clients", "at least ten per process", func() bool { return s.clients >= stormPerRoom*s.processes })
	f.Float64Var(&s.rate, "rate", 0.005, "inputs per second per client")
	f.Float64Var(&s.share, "share", 0.25, "share of a CPU that the surviving gateway gets; the clients need twice as much of CPU 1")
	f.require("share", "above 0, and at most 1", func() bool { return s.share > 0 && s.share <= 1 })
	f.IntVar(&s.accepts, "accepts", 0, "the gateways' --accepts; 0: their default")
	f.DurationVar(&s.quiet, "quiet", 15*time.Second, "baseline period before the kill")
	child := f.Bool("child", false, "internal: be a client process")
	return func(ctx context.Context) error {
		if *child {
			return serveStorm(ctx, os.Stdin, r.out)
		}
		return s.measure(ctx)
	}
}

func (s *stormRun) measure(ctx context.Context) error {
	c, err := s.start(ctx)
	if err != nil {
		return err
	}
	var stay, reconnect []pid
	for i, child := range s.children {
		if i%2 == 0 {
			stay = append(stay, pid(child.Pid()))
		} else {
			reconnect = append(reconnect, pid(child.Pid()))
		}
	}
	survivor := c.Gateways[0]
	unthrottle, err := throttle(ctx, survivor.Pid(), s.share)
	if err != nil {
		return err
	}
	defer unthrottle()
	var sum stormReport
	if err := cmp.Or(cluster.Sleep(ctx, 3*time.Second), s.order("quiet", &sum), cluster.Sleep(ctx, s.quiet), s.order("storm", &sum)); err != nil {
		return err
	}
	before, err := countHandshakes(survivor)
	if err != nil {
		return err
	}
	used := measureCPU([]pid{pid(survivor.Pid())}, []pid{pid(c.Hosts[0].Pid()), pid(c.Hosts[1].Pid())}, []pid{pid(c.Redis.Pid())}, stay, reconnect)
	began := time.Now()
	c.Gateways[1].Signal(syscall.SIGKILL)
	errResume := s.order("resumed", &sum)
	took := time.Since(began)
	cpu, err := used()
	after, errMetric := countHandshakes(survivor)
	if err := cmp.Or(errResume, err, errMetric, s.order("calm", &sum), s.order("report", &sum)); err != nil {
		return err
	}
	if err := errors.Join(
		s.addPercentiles(fmt.Sprintf("until %d clients resume", len(sum.Resumed)), sum.Resumed),
		s.addPercentiles("echo before the kill", sum.Quiet),
		s.addPercentiles("echo on the other gateway during the storm", sum.Storm),
	); err != nil {
		return err
	}
	clients := float64(len(sum.Resumed))
	handshakes := (after - before) / clients
	s.add("attempts per client", float64(sum.Attempts)/clients)
	s.add("handshakes computed per client", handshakes)
	s.add("the gateway's CPU time per handshake and resume, ms", ms(cpu[0])/(after-before))
	s.add("until all resume, in times that the gateway needs for one each", took.Seconds()*s.share/(cpu[0].Seconds()/handshakes))
	for i, of := range []string{"the gateway", "the hosts", "Redis", "connected clients", "reconnecting clients"} {
		s.add("cores used by "+of, cpu[i].Seconds()/took.Seconds())
	}
	s.add("inputs, each applied once and in order", float64(sum.Sent))
	return nil
}

// countHandshakes returns the number of TLS handshakes that a gateway has computed.
func countHandshakes(gateway *cluster.Process) (float64, error) {
	all, err := system.Scrape(gateway.Ops("/metrics"))
	return all.Sum("limpet_gateway_tls_handshakes_total"), err
}

// throttle gives a process a share of CPU 0 until stop is called. Like a container's quota, it suspends the process for the rest of
// each period.
func throttle(ctx context.Context, process int, share float64) (stop func(), err error) {
	const period = 100 * time.Millisecond
	if _, err := cluster.Output(ctx, ".", "taskset", "-a", "-p", "-c", "0", fmt.Sprint(process)); err != nil {
		return nil, err
	}
	threads, _ := os.ReadDir(fmt.Sprintf("/proc/%d/task", process)) // taskset has just read it
	for _, thread := range threads {
		id, _ := strconv.Atoi(thread.Name())
		_ = syscall.Setpriority(syscall.PRIO_PROCESS, id, -15) // without root, other processes take a part of its share
	}
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		for runs := time.Duration(share * float64(period)); runs < period && cluster.Sleep(ctx, runs) == nil; {
			_ = syscall.Kill(process, syscall.SIGSTOP) // the clients report a gateway that has ended
			time.Sleep(period - runs)
			_ = syscall.Kill(process, syscall.SIGCONT)
		}
	})
	return func() { cancel(); running.Wait() }, nil
}

// start starts the cluster and the client processes, and waits until all clients have joined.
func (s *stormRun) start(ctx context.Context) (*cluster.Cluster, error) {
	file := func(name string) string { return filepath.Join(s.dir, name+".pem") }
	ca, err := certs.NewAuthority("bench", time.Now(), 24*time.Hour)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(ca.Write(file("ca"), file("ca-key")), ca.IssueServer([]string{stormName}, time.Now(), 24*time.Hour, file("cert"), file("key"))); err != nil {
		return nil, err
	}
	cfg := cluster.Config{Hosts: 2, Gateways: 2, Edge: []string{"--insecure-anonymous", "--tls-cert", file("cert"), "--tls-key", file("key")}}
	if s.accepts > 0 {
		cfg.Edge = append(cfg.Edge, "--accepts", fmt.Sprint(s.accepts))
	}
	c, err := s.startCluster(ctx, "storm", cfg)
	for i := 0; i < s.processes && err == nil; i++ {
		err = s.startChild(ctx, stormSetup{
			URLs: c.URLs(), Home: c.Gateways[i%2].Addr, Victim: i%2 == 1, CA: file("ca"),
			Prefix: fmt.Sprintf("storm-%d-", i), Clients: s.clients / s.processes, Rate: s.rate,
		})
	}
	if err != nil {
		return nil, err
	}
	return c, s.order("join", new(stormReport))
}

func (s *stormRun) startChild(ctx context.Context, setup stormSetup) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	args := []string{self, "storm", "-child"}
	if setup.Victim { // real clients would spend their own CPUs on the handshakes
		args = append([]string{"taskset", "-c", "1"}, args...)
	}
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Env, cmd.Stderr = append(os.Environ(), "TMPDIR="+s.dir), os.Stderr
	in, errIn := cmd.StdinPipe()
	out, errOut := cmd.StdoutPipe()
	if err := errors.Join(errIn, errOut); err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	s.started = append(s.started, func() { _, _ = cmd.Process.Kill(), cmd.Wait() })
	child := stormChild{cmd, json.NewEncoder(in), json.NewDecoder(out)}
	s.children = append(s.children, child)
	return child.in.Encode(setup)
}

// order makes all client processes take a step, waits for them, and adds their reports to sum.
func (s *stormRun) order(step string, sum *stormReport) error {
	for i, c := range s.children {
		if err := c.in.Encode(step); err != nil {
			return fmt.Errorf("client process %d: %s: %w", i, step, err)
		}
	}
	for i, c := range s.children {
		var r stormReport
		if err := c.out.Decode(&r); err != nil {
			return fmt.Errorf("client process %d: %s: %w", i, step, err)
		}
		sum.Resumed, sum.Quiet, sum.Storm = append(sum.Resumed, r.Resumed...), append(sum.Quiet, r.Quiet...), append(sum.Storm, r.Storm...)
		sum.Attempts, sum.Sent = sum.Attempts+r.Attempts, sum.Sent+r.Sent
	}
	return nil
}
