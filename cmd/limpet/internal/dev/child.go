package dev

import (
	"cmp"
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/node/supervisor"
	"github.com/limpet-games/limpet/internal/ops/admin"
)

type role string

const (
	roleHost    role = "host"
	roleGateway role = "gateway"
)

// child is one process of the cluster.
type child struct {
	*supervisor.Child
	role  role
	ports nodePorts
	log   *childLog
}

const (
	hostStaysDown = 3 * time.Second // long enough to watch the failover
	stopTimeout   = 10 * time.Second
)

func (c *Cluster) newChild(r role, p nodePorts, command, args, env []string) *child {
	name := args[1] // args start with --name NAME
	log := newChildLog(c.path("logs", name+".log"), name, c.out)
	log.advice, log.debug = c.advice, c.cfg.Debug
	ch := &child{role: r, ports: p, log: log, Child: &supervisor.Child{
		Name: name, Command: slices.Concat(command, args),
		Env:    slices.Concat(cleanEnv(os.Environ()), env, []string{flags.DevNodeVariable + "=1"}),
		Output: log, Spawner: c.spawner, StopTimeout: stopTimeout,
		Report: func(event string) { c.out.Event(name, "%s", event) },
	}}
	if r == roleHost {
		ch.RestartDelay = hostStaysDown
	}
	return ch
}

// cleanEnv removes Limpet's variables, because children are configured by flags.
func cleanEnv(env []string) []string {
	var out []string
	for _, v := range env {
		if !strings.HasPrefix(v, "LIMPET_") {
			out = append(out, v)
		}
	}
	return out
}

// run keeps the process running until ctx is done. It returns a *SetupError if the process cannot start.
func (ch *child) run(ctx context.Context) error {
	if err := ch.log.open(); err != nil {
		return err
	}
	defer ch.log.close()
	failed, ok := errors.AsType[*supervisor.StartError](ch.Run(ctx))
	switch {
	case !ok:
		return nil
	case failed.Settings:
		return ch.cannotStart()
	}
	return setup("%v", failed)
}

func (ch *child) pid() int { return ch.Status().PID }

// cannotStart returns the error for a process that exited during startup.
func (ch *child) cannotStart() error {
	return setup("%s cannot start: %s", ch.Name, cmp.Or(ch.log.lastLine(), "it exited without a message"))
}

// admin returns a client for this node's admin API.
func (ch *child) admin() *admin.Client {
	return &admin.Client{URLs: []string{"http://" + ch.ports.ops}, Timeout: 5 * time.Second}
}
