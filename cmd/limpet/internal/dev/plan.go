package dev

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"

	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/node/supervisor"
)

// backendPort is the address of the backend API, if that port is free.
const backendPort = "127.0.0.1:7412"

// plan gives every child its name, ports and command line.
func (c *Cluster) plan(ctx context.Context, roomd []string) error {
	var ports supervisor.Ports
	players, err := c.playerPorts(&ports)
	if err != nil {
		return err
	}
	ops, err := c.opsAddress(&ports)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(c.path("logs"), 0o700); err != nil {
		return setup("create log directory: %v", err)
	}
	c.slots = make([]hostSlot, c.cfg.Hosts)
	if c.cfg.migrates() {
		c.slots = make([]hostSlot, 2*c.cfg.Hosts)
	}
	gateways := make([]nodePorts, c.cfg.Gateways)
	for i := range c.slots {
		c.slots[i].name = fmt.Sprintf("host-%d", i+1)
		if c.slots[i].ports, err = pickPorts(&ports); err != nil {
			return err
		}
	}
	for i := range gateways {
		if gateways[i], err = pickPorts(&ports); err != nil {
			return err
		}
	}
	gateways[0].ops = cmp.Or(ops, gateways[0].ops)
	c.hosts = c.newHosts(c.slots[:c.cfg.Hosts], roomd)
	authFlags := append(c.cfg.Auth.flags(c.path(tokenKey)), c.guestFlags(ctx, roomd)...)
	for i, p := range gateways {
		p.players = players[i]
		listen, err := c.listenAddress(p.players, &ports)
		if err != nil {
			return err
		}
		args := append(c.common(fmt.Sprintf("gateway-%d", i+1), p),
			"--listen", listen, "--drain-spread", "0s", "--max-cpu", "0", "--dev-control",
			"http://"+c.control.Addr().String())
		args = append(args, authFlags...)
		if c.cfg.Pages == "" && c.cfg.Roomd == "" {
			args = append(args, "--demo") // for the sample games
		}
		if c.cfg.Isolation {
			args = append(args, "--cross-origin-isolation")
		}
		for _, o := range c.cfg.Origins {
			args = append(args, "--origins", o)
		}
		c.gateways = append(c.gateways, c.newChild(roleGateway, p, []string{c.cfg.Limpet, "gatewayd"}, args,
			[]string{flags.DevSecretVariable + "=" + c.secret}))
	}
	return nil
}

// hostSlot is the name and ports of a host, which may not be running.
type hostSlot struct {
	name  string
	ports nodePorts
}

func (c *Cluster) newHosts(slots []hostSlot, roomd []string) (hosts []*child) {
	for _, s := range slots {
		args := c.common(s.name, s.ports)
		var env []string
		if c.cfg.Redis != "" { // it may hold a password, which a command line would show
			env = append(env, flags.EnvName("redis")+"="+c.cfg.Redis)
		} else {
			args = append(args, "--data", c.store())
		}
		if c.cfg.Debug {
			env = append(env, flags.EnvName("debugger")+"=true")
		}
		for _, kind := range c.cfg.Isolate {
			args = append(args, "--isolate", kind)
		}
		if c.cfg.migrates() {
			args = append(args, "--drain-deadline", migrateTimeout.String())
		}
		hosts = append(hosts, c.newChild(roleHost, s.ports, roomd, args, env))
	}
	return hosts
}

func (c *Cluster) common(name string, p nodePorts) []string {
	var seeds []string
	for _, s := range c.slots {
		seeds = append(seeds, s.ports.gossip)
	}
	return []string{
		"--name", name, "--cluster", "dev", "--cluster-key-file", c.path(clusterKey),
		"--gossip", p.gossip, "--link", p.link, "--ops", p.ops, "--join", strings.Join(seeds, ","),
		"--log-format", "json", "--log-level", c.cfg.LogLevel,
	}
}

// opsAddress returns the address of the console and the backend API, or "" if any will do.
func (c *Cluster) opsAddress(ports *supervisor.Ports) (string, error) {
	if c.cfg.OpsPort == 0 {
		if c.cfg.Port != 0 && ports.Take(backendPort) == nil {
			return backendPort, nil
		}
		return "", nil
	}
	addr := net.JoinHostPort("127.0.0.1", strconv.Itoa(c.cfg.OpsPort))
	if err := ports.Take(addr); err != nil {
		return "", setup("port %d is unavailable (%v): free it, or choose another with --ops-port", c.cfg.OpsPort, err)
	}
	return addr, nil
}

// playerPorts returns the gateways' public addresses: consecutive ports from the configured one, or free ports.
func (c *Cluster) playerPorts(ports *supervisor.Ports) ([]string, error) {
	var addrs []string
	for i := range c.cfg.Gateways {
		if c.cfg.Port == 0 {
			addr, err := ports.Free()
			if err != nil {
				return nil, setup("%v", err)
			}
			addrs = append(addrs, addr)
			continue
		}
		port := c.cfg.Port + i
		addr := net.JoinHostPort("127.0.0.1", strconv.Itoa(port))
		if err := ports.Take(addr); err != nil {
			return nil, setup("port %d is unavailable (%v): free it, or choose another with --port",
				port, err)
		}
		addrs = append(addrs, addr)
	}
	return addrs, nil
}
