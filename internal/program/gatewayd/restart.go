package gatewayd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/gateway"
	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/internal/base/sys/fault"
	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/wire"
)

// restarter performs a handover on a signal or an operator's command: the process execs its binary again and keeps its
// listener. The players resume.
type restarter struct {
	gateway  *gateway.Gateway
	site     *site
	wiring   *daemon.Wiring
	cluster  *daemon.Cluster
	detector *directory.FailureDetector
	listener net.Listener  // for players
	spread   time.Duration // over which clients move to other gateways
	previous *handover     // from the previous process; nil on a fresh start

	commands chan daemon.Target // capacity 1
	running  atomic.Bool
	failed   atomic.Value // RestartState.Failed
	pause    atomic.Int64 // a time.Duration, from previous.Since until this process accepted players; 0 until then
}

// handover is the state that a process passes to the next one.
type handover struct {
	Build       string    `json:"build"`
	Listener    int       `json:"listener"`
	Restarts    int       `json:"restarts"`    // including this one
	Connections int       `json:"connections"` // that were closed for it
	Since       time.Time `json:"since"`       // when the process stopped accepting players
	OwnKey      []byte    `json:"own_key"`     // see gateway.Config
}

const (
	restartTimeout  = 15 * time.Second // for which other nodes do not suspect the gateway
	announceTimeout = 300 * time.Millisecond
	responseDelay   = 50 * time.Millisecond // lets the response to a command leave before the exec
)

// run waits for restart signals and commands. A successful restart does not return.
func (r *restarter) run(ctx context.Context) error {
	if r.previous != nil {
		r.detector.TellBack(r.cluster.ID, restartTimeout)
	}
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-r.wiring.Restarts():
			next, err := r.nextProgram(ctx, daemon.Target{})
			r.restart(ctx, admin.TargetOf(api.RestartOrder{}, next.Build), err)
		case t := <-r.commands:
			time.Sleep(responseDelay)
			r.restart(ctx, t, nil)
		}
	}
}

// restart execs the next binary, unless checkErr is set. It returns only on failure, with the gateway serving as
// before.
func (r *restarter) restart(ctx context.Context, t daemon.Target, checkErr error) {
	r.running.Store(true)
	defer r.running.Store(false)
	err := checkErr
	if err == nil {
		err = r.execNext(ctx, t)
	}
	r.failed.Store(err.Error())
	r.wiring.Log.Error().Err(err).Msg("not restarted")
}

func (r *restarter) execNext(ctx context.Context, t daemon.Target) error {
	path, err := r.wiring.PrepareHandover(t)
	if err != nil {
		return err
	}
	next := handover{Build: version.Program(), Restarts: 1, Connections: r.gateway.Connections(), OwnKey: r.gateway.OwnKey()}
	if r.previous != nil {
		next.Restarts += r.previous.Restarts
	}
	if next.Listener, err = daemon.KeepOpen(r.listener); err != nil {
		return err
	}
	defer daemon.CloseKept(next.Listener) // like the deferred calls below, reached only if the exec fails

	if r.spread > 0 && r.othersAcceptPlayers() {
		r.gateway.DrainForRestart(ctx, r.spread)
	}
	r.site.finish(ctx.Done())
	fault.Point("pass.begun")
	next.Since = r.gateway.Vacate(ctx)
	defer r.gateway.Reopen()
	tell, cancel := context.WithTimeout(ctx, announceTimeout)
	defer cancel()
	r.detector.TellRestarting(tell, r.cluster.ID, restartTimeout)
	defer r.detector.TellBack(r.cluster.ID, restartTimeout)
	fault.Point("pass.halted")

	undo, told := r.wiring.ResetStopSignals()
	defer undo()
	if told || ctx.Err() != nil {
		return errors.New("shutdown requested during the handover")
	}
	return r.wiring.Exec(path, r.cluster, next)
}

// serve runs the gateway. After a handover, it first records how long no process has accepted players.
func (r *restarter) serve(ctx context.Context) error {
	if r.previous != nil {
		fault.Point("pass.inherited")
		pause := max(1, time.Since(r.previous.Since))
		r.pause.Store(int64(pause))
		if r.previous.Connections > 0 {
			r.cluster.History.Delay(history.Lagger{Cause: history.CauseGateway}, r.previous.Since, time.Now(), "it restarted in place")
		}
		r.wiring.Log.Info().Int("connections", r.previous.Connections).Dur("pause_ms", pause).Msg("handover complete")
	}
	return r.gateway.Run(ctx, r.listener)
}

// othersAcceptPlayers reports whether clients can move to another gateway.
func (r *restarter) othersAcceptPlayers() bool {
	return slices.ContainsFunc(r.cluster.Members.View().Nodes, func(n *directory.Node) bool {
		return n.Role == directory.RoleGateway && n.ID != r.cluster.ID && !n.Draining && !n.Load.Full
	})
}

// Restart implements api.Gateway. The handover starts shortly after it returns.
func (r *restarter) Restart(ctx context.Context, o api.RestartOrder) (api.RestartState, error) {
	s, err := r.RestartState(ctx)
	if err != nil {
		return s, err
	}
	target := admin.TargetOf(o, "")
	next, err := r.nextProgram(ctx, target)
	if err != nil {
		return s, wire.Refuse(wire.CodeUnavailable, err.Error())
	}
	s.Next, target.Build = &api.Description{Build: next.Build, Contents: next.Contents}, next.Build
	if o.DryRun {
		return s, nil
	}
	r.failed.Store("")
	select {
	case r.commands <- target:
		return s, nil
	default:
		return s, wire.Refuse(wire.CodeBusy, "gateway is already restarting")
	}
}

// RestartState implements api.Gateway.
func (r *restarter) RestartState(context.Context) (api.RestartState, error) {
	s := api.RestartState{Node: string(r.cluster.ID), PID: r.wiring.PID(), Build: r.cluster.Version(), State: "serving",
		Change: admin.ChangeOf(r.wiring)}
	if err := daemon.CanRestartInPlace(); err != nil {
		return s, wire.Refuse(wire.CodeUnavailable, err.Error())
	}
	s.Failed, _ = r.failed.Load().(string)
	for name, why := range r.wiring.Ops.Reasons() {
		s.NotReady = name + ": " + why
	}
	if r.running.Load() {
		s.State = "restarting"
	}
	if r.previous == nil {
		return s, nil
	}
	pause := time.Duration(r.pause.Load())
	if pause == 0 {
		s.State = "starting"
	}
	s.Players = &api.PlayersPassed{
		Restarts: r.previous.Restarts, Build: r.previous.Build, Resumed: r.previous.Connections, PauseMS: float64(pause.Microseconds()) / 1000,
	}
	return s, nil
}

// inherited returns the previous process's handover, or nil on a fresh start.
func inherited(p *daemon.Wiring) (*handover, error) {
	if p.Inherited == nil {
		return nil, nil
	}
	var h handover
	if err := json.Unmarshal(p.Inherited.Parts, &h); err != nil {
		return nil, fmt.Errorf("read handover from the previous process: %w", err)
	}
	return &h, nil
}

// listener returns the listener for clients, inherited from the previous process if there was one.
func (s *settings) listener(network daemon.Network, last *handover) (net.Listener, error) {
	if last != nil {
		return daemon.InheritedListener(last.Listener)
	}
	return network.Listen(s.listen)
}

// description is what a binary prints about itself before a handover to it.
type description struct {
	Build string `json:"build"`
	// Players is the version of the handover format that it reads.
	Players  int              `json:"players"`
	Contents version.Contents `json:"contents,omitzero"`
}

const handoverVersion = 1

// describe prints the program's description. Its settings have been checked.
func describe(out io.Writer) int {
	if json.NewEncoder(out).Encode(description{version.Program(), handoverVersion, version.OwnContents()}) != nil {
		return 1
	}
	return 0
}

// nextProgram runs the next binary to check the settings and get its description.
func (r *restarter) nextProgram(ctx context.Context, t daemon.Target) (d description, err error) {
	raw, err := r.wiring.DescribeNext(ctx, t, os.Args[1+len(daemon.Words(os.Args[1:])):]...)
	if err != nil {
		return d, fmt.Errorf("new binary cannot accept a handover: %w", err)
	}
	if err = json.Unmarshal(raw, &d); err == nil && d.Players != handoverVersion {
		err = fmt.Errorf("build %s uses another handover format: stop this gateway and start the new build", d.Build)
	}
	return d, err
}
