//go:build linux

// Package cluster launches real processes for end-to-end tests and benchmarks.
// [Start] runs a Redis server, room hosts and gateways, each on its own loopback
// address so that a restart finds its ports free. [Serve] runs a game's serve
// command, and [Launch] any other program.
package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

// Ports are the same on every node; the addresses differ.
const (
	portPublic = 8080
	portLink   = 7100
	portGossip = 7200
	portOps    = 7300
	portRedis  = 6379
)

// Secret is the cluster's, and its operators' token where nodes are not on
// loopback.
var Secret = strings.Repeat("limpet-test-key-", 4)

// Config says what to run.
type Config struct {
	Dir      string // logs, keys
	Gatewayd string // binaries
	Roomd    string
	Data     string // the hosts' SQLite directory; empty: they use Redis
	Hosts    int
	Gateways int
	Edge     []string  // more flags of the gateways
	Host     []string  // and of the hosts
	Env      []string  // NAME=VALUE, for all nodes
	Prefix   []string  // of every command, such as taskset and its arguments
	Net      Network   // where the nodes are; nil: on loopback
	Log      io.Writer // what the cluster does, a line each; nil: nothing

	Stagger time.Duration // between the starts of two nodes

	RedisPrefix []string // replaces Prefix for Redis, unless it is nil
	NoRedis     bool     // Redis is not started; it needs Data or RedisURL
	RedisURL    string   // of a Redis that the caller runs
}

// Network has the addresses of a cluster's nodes, by number: Redis is 1, hosts
// are from 10 and gateways from 100 on.
type Network interface {
	Addr(node int) string
	Add(node int) error      // makes a place for a node
	Enter(node int) []string // prefix of a command that runs there
}

// Numbers of the nodes.
const (
	NodeRedis   = 1
	NodeHost    = 10
	NodeGateway = 100
)

// Loopback is a range of loopback addresses, by their second and third byte.
type Loopback [2]int

// NewLoopback returns a random range, so that runs can use the same ports side by side.
func NewLoopback() Loopback { return Loopback{64 + rand.IntN(128), rand.IntN(256)} }

// Addr returns the IP address of a node.
func (l Loopback) Addr(node int) string { return fmt.Sprintf("127.%d.%d.%d", l[0], l[1], node) }

// Cluster is a running cluster.
type Cluster struct {
	cfg      Config
	net      Loopback
	key      string // file
	Redis    *Process
	RedisDir string // has its files
	Hosts    []*Process
	Gateways []*Process
}

// Start starts everything, and waits until all nodes are ready and see each other.
// If their flags set operators' tokens, [Secret] must be one of them.
func Start(ctx context.Context, cfg Config) (*Cluster, error) {
	c := &Cluster{cfg: cfg, net: NewLoopback()}
	c.key = filepath.Join(cfg.Dir, "cluster.key")
	if err := os.WriteFile(c.key, []byte(Secret), 0o600); err != nil {
		return nil, fmt.Errorf("write cluster key: %w", err)
	}
	if err := c.place(); err != nil {
		return nil, err
	}
	listen := []string{c.addr(NodeRedis)}
	for i := range cfg.Hosts {
		if at := c.storeOf(i); at != NodeRedis {
			listen = append(listen, c.addr(at))
		}
	}
	var err error
	if c.RedisDir, err = redisDir(cfg.Dir); err != nil {
		return nil, err
	}
	c.Redis = c.process("redis", NodeRedis, redisArgv(c.RedisDir, listen...))
	for i := range cfg.Hosts {
		c.Hosts = append(c.Hosts, c.host(i))
	}
	for i := range cfg.Gateways {
		c.Gateways = append(c.Gateways, c.gateway(i))
	}
	if !cfg.NoRedis {
		if err := c.StartRedis(ctx); err != nil {
			return nil, errors.Join(err, c.Stop())
		}
	}
	for _, p := range c.nodes() {
		if err := p.Start(); err != nil {
			return nil, errors.Join(err, c.Stop())
		}
		time.Sleep(cfg.Stagger)
	}
	for _, p := range c.nodes() {
		if err := p.Await(ctx, p.ask); err != nil {
			return nil, errors.Join(err, c.Stop())
		}
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if err := c.Met(ctx); err != nil {
		return nil, errors.Join(err, c.Stop())
	}
	return c, nil
}

func (c *Cluster) nodes() []*Process {
	return append(append([]*Process(nil), c.Hosts...), c.Gateways...)
}

// place makes the nodes' places, where they are not on loopback.
func (c *Cluster) place() error {
	if c.cfg.Net == nil {
		return nil
	}
	all := []int{NodeRedis}
	for i := range c.cfg.Hosts {
		all = append(all, NodeHost+i)
	}
	for i := range c.cfg.Gateways {
		all = append(all, NodeGateway+i)
	}
	for _, node := range all {
		if err := c.cfg.Net.Add(node); err != nil {
			return err
		}
	}
	return nil
}

func (c *Cluster) addr(node int) string {
	if c.cfg.Net != nil {
		return c.cfg.Net.Addr(node)
	}
	return c.net.Addr(node)
}

func (c *Cluster) join() string {
	seeds := fmt.Sprintf("%s:%d", c.addr(NodeHost), portGossip)
	if c.cfg.Hosts > 1 {
		seeds += fmt.Sprintf(",%s:%d", c.addr(NodeHost+1), portGossip)
	}
	return seeds
}

// RedisURL is the address of the checkpoint store.
func (c *Cluster) RedisURL() string { return cmp.Or(c.cfg.RedisURL, redisURL(c.addr(NodeRedis))) }

// URLs are the gateways' public addresses.
func (c *Cluster) URLs() []string {
	var urls []string
	for _, g := range c.Gateways {
		urls = append(urls, fmt.Sprintf("ws://%s:%d", g.Addr, portPublic))
	}
	return urls
}

func (c *Cluster) common(name, addr string) []string {
	flags := []string{"--name", name, "--cluster", "e2e", "--cluster-key-file", c.key,
		"--gossip", fmt.Sprintf("%s:%d", addr, portGossip), "--join", c.join(),
		"--ops", fmt.Sprintf("%s:%d", addr, portOps)}
	if c.cfg.Net != nil {
		flags = append(flags, "--ops-token-file", c.key)
	}
	return flags
}

func (c *Cluster) host(i int) *Process {
	name, addr := fmt.Sprintf("host-%d", i+1), c.addr(NodeHost+i)
	args := append(c.common(name, addr), "--link", fmt.Sprintf("%s:%d", addr, portLink))
	if c.cfg.Data != "" {
		args = append(args, "--data", c.cfg.Data)
	} else {
		args = append(args, "--redis", StoreURL(cmp.Or(c.cfg.RedisURL, redisURL(c.addr(c.storeOf(i))))))
	}
	return c.process(name, NodeHost+i, slices.Concat([]string{c.cfg.Roomd}, args, c.cfg.Host))
}

func (c *Cluster) gateway(i int) *Process {
	name, addr := fmt.Sprintf("gateway-%d", i+1), c.addr(NodeGateway+i)
	args := append(c.common(name, addr), "--listen", fmt.Sprintf("%s:%d", addr, portPublic))
	if c.cfg.Net != nil {
		args = append(args, "--insecure-anonymous", "--insecure-no-tls")
	}
	return c.process(name, NodeGateway+i, slices.Concat([]string{c.cfg.Gatewayd}, args, c.cfg.Edge))
}

func (c *Cluster) process(name string, node int, argv []string) *Process {
	prefix, ops := c.cfg.Prefix, ""
	if node != NodeRedis {
		ops = fmt.Sprintf("%s:%d", c.addr(node), portOps)
	} else if c.cfg.RedisPrefix != nil {
		prefix = c.cfg.RedisPrefix
	}
	if c.cfg.Net != nil {
		prefix = slices.Concat(prefix, c.cfg.Net.Enter(node))
	}
	p := newProcess(Command{Name: name, Dir: c.cfg.Dir, Argv: slices.Concat(prefix, argv), Ops: ops})
	p.Addr, p.say = c.addr(node), c.say
	p.command.Env = append([]string{
		"FAULT_FILE=" + p.faultFile(),
		"STATE_DIRECTORY=" + c.cfg.Dir, // as under systemd
		"LIMPET_MAX_CPU=0",             // tests and benchmarks saturate the machine; earlier releases would reject the flag
	}, c.cfg.Env...)
	return p
}

func (c *Cluster) say(format string, args ...any) {
	if c.cfg.Log != nil {
		fmt.Fprintf(c.cfg.Log, format+"\n", args...)
	}
}

// Stop ends every process.
func (c *Cluster) Stop() error {
	var wg sync.WaitGroup
	for _, p := range append(c.nodes(), c.Redis) {
		wg.Go(func() { p.Signal(syscall.SIGKILL) })
	}
	wg.Wait()
	return nil
}
