package cli

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/cluster/certs"
	"github.com/limpet-games/limpet/internal/node/flags"
	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/canary"
	"github.com/limpet-games/limpet/internal/ops/judge"
)

// RolloutCanary is the default of --canary.
const RolloutCanary = 90 * time.Second

// The defaults of --within and --watch-for.
const (
	rolloutWithin = time.Minute
	rolloutWatch  = 5 * time.Second
)

// Rollout holds the settings of a rolling upgrade. The fields are the flags of the rollout command, with its defaults.
type Rollout struct {
	Client           admin.Client
	Nodes            []string // names; empty means all
	DryRun, Force    bool
	RollsBack        bool // the build is an earlier one, which may have no place for data that later ones have added
	Confirm          bool // ignored with DryRun
	Within, WatchFor time.Duration
	Tolerate         int
	Accept           judge.Accepted
	Canary           time.Duration // 0 means no canary
	OnCanary         func()        // if not nil, called when a canary's trial, or the wait for the verdict, begins
	MayRestart       func() error  // if not nil, called just before a host restarts; an error halts the rollout instead

	// These join several calls, each for some hosts, into one rollout.
	Progress  *RolloutProgress // shared by the calls
	Continues bool             // another call follows, so this one does not wait for the health verdict
}

// Rollout does what the rollout command does, with the same checks, and prints its progress to out. It ignores the
// environment. If the rollout halts at a node, errors.Unwrap returns the cause, without the advice on rolling back.
func (p *Program) Rollout(ctx context.Context, r Rollout, out io.Writer) error {
	o := rolloutFlags{watchFor: cmp.Or(r.WatchFor, rolloutWatch), canary: r.Canary, onCanary: r.OnCanary, mayRestart: r.MayRestart,
		tolerated: r.Tolerate, confirm: r.Confirm && !r.DryRun, rollsBack: r.RollsBack, RolloutProgress: r.Progress,
		continues: r.Continues, accepted: r.Accept}
	o.Client, o.program, o.dryRun, o.force, o.within = r.Client, p, r.DryRun, r.Force, cmp.Or(r.Within, rolloutWithin)
	if err := o.roll(ctx, r.Nodes, out); err != nil {
		if halt, ok := err.(*judge.Halt); ok { // of the plan
			return halt
		}
		return rolloutError{p.reword(err.Error()), errors.Unwrap(err)}
	}
	return nil
}

// rolloutError is an error of roll, reworded for the program.
type rolloutError struct {
	text  string
	cause error
}

func (e rolloutError) Error() string { return e.text }
func (e rolloutError) Unwrap() error { return e.cause }

// rolloutFlags are the flags of limpet rollout.
type rolloutFlags struct {
	restartFlags
	command    string
	watchFor   time.Duration
	canary     time.Duration
	onCanary   func()
	mayRestart func() error
	tolerated  int
	confirm    bool
	undo       bool
	accepted   judge.Accepted
	continues  bool
	rollsBack  bool // see Rollout

	// Set by roll.
	*RolloutProgress                             // unless an earlier call has made some
	id               string                      // of this rollout
	cluster          api.Overview                // before it
	plans            map[string]api.RestartState // by node
	kept             bool                        // a node has kept its previous build
}

func (o *rolloutFlags) flags() *flags.Set {
	f := flags.New("limpet rollout", "Performs a rolling upgrade to the installed binaries: restarts hosts, then gateways, in "+
		"place. Halts, with status 1, if the new build fails, runs worse on a canary, or makes the cluster unhealthy.")
	f.Operands("[NODE...]", 0, 1024)
	o.register(f)
	f.Bool(&o.dryRun, "dry-run", "print each node's new build and its changes")
	f.Bool(&o.force, "force", "proceed even if rooms lose stored data, rollback is impossible or kinds are dropped (see restart --force)")
	f.Bool(&o.confirm, "confirm", "finalize the last rollout: rooms are saved in the new state versions, which previous builds "+
		"cannot read")
	f.Bool(&o.undo, "undo", "return the nodes of the last rollout to their previous builds, and rebalance the rooms")
	f.String(&o.command, "restart", "", "COMMAND", "shell command that restarts gateway {node}, whose players resume elsewhere; "+
		"otherwise gateways that cannot restart in place are skipped")
	f.Duration(&o.within, "within", rolloutWithin, time.Second, time.Hour, "restart timeout per node")
	f.Duration(&o.watchFor, "watch-for", rolloutWatch, 0, time.Hour,
		"time to monitor each node before continuing")
	CanaryFlag(f, &o.canary)
	AcceptFlag(f, &o.accepted)
	f.Int(&o.tolerated, "tolerate", 0, 0, 1_000_000, "rooms per host that may fail or lose state before halting")
	return f
}

// CanaryFlag adds --canary to a command that has --watch-for. Call [CanaryTime] after parsing.
func CanaryFlag(f *flags.Set, d *time.Duration) {
	f.Duration(d, "canary", RolloutCanary, 0, 24*time.Hour, "time to compare a canary host with its past and with the others: tick "+
		"lag, skipped ticks, errors, failures and memory; 0 disables; follows --watch-for if only that is set")
}

// CanaryTime returns the duration of the canary, given the values of --canary and --watch-for. Scripts that set only
// --watch-for have chosen how long a host is monitored.
func CanaryTime(f *flags.Set, d, watchFor time.Duration) (time.Duration, error) {
	switch {
	case !f.IsSet("canary") && f.IsSet("watch-for"):
		return watchFor, nil
	case d > 0 && d < canary.MinDuration:
		return 0, fmt.Errorf("--canary %s: want 0, or at least %s", d, canary.MinDuration)
	}
	return d, nil
}

func runRollout(ctx context.Context, args []string, std Streams) int {
	var o rolloutFlags
	f := o.flags()
	if status, ok := o.parse(f, args, std); !ok {
		return status
	}
	noteEnv(f, "confirm", o.confirm, "the last rollout is made permanent, and no node restarts")
	noteEnv(f, "force", o.force && !o.confirm, "the rollout proceeds even if it drops kinds or cannot be rolled back")
	noteEnv(f, "accept", len(o.accepted) > 0, "those findings do not halt the rollout")
	if o.confirm && o.dryRun {
		return f.Bad(errors.New("--confirm cannot be combined with --dry-run"))
	}
	if o.undo && (o.confirm || o.command != "") {
		return f.Bad(errors.New("--undo cannot be combined with --confirm or --restart"))
	}
	if !o.dryRun && !o.confirm {
		advice := "limpet rollout: interrupted; nodes may run different builds\nto continue, repeat the command"
		if !o.undo {
			advice += "; if a node has the new build (see limpet ps), limpet rollout --undo rolls it back"
		}
		defer adviseOnInterrupt(std.Err, std.program.reword(advice))()
	}
	command := append([]string{"limpet", "rollout"}, args...)
	if o.undo {
		noteEnv(f, "undo", true, "the last rollout is undone")
		return std.Status("rollout", AdviseAccept(o.undoLast(ctx, f.Args(), std.Out), command...))
	}
	var err error
	if o.canary, err = CanaryTime(f, o.canary, o.watchFor); err != nil {
		return f.Bad(err)
	}
	return std.Status("rollout", AdviseAccept(o.roll(ctx, f.Args(), std.Out), command...))
}

// roll prints the plan, then restarts the nodes one at a time.
func (o *rolloutFlags) roll(ctx context.Context, names []string, out io.Writer) error {
	all, err := o.wholeCluster(ctx)
	if err != nil {
		return err
	}
	o.id, o.cluster = rand.Text(), all
	hosts, gateways := namedNodes(all.Hosts, names), namedNodes(all.Gateways, names)
	if len(names) > 0 && len(hosts)+len(gateways) != len(names) {
		return noSuchNodes(names, all)
	}
	if o.confirm {
		if err := oneBuild(all.Hosts); err != nil { // check all hosts: a confirmation is cluster-wide
			return err
		}
		return o.confirmAll(ctx, hosts, out)
	}
	if err := o.plan(ctx, hosts, out); err != nil {
		return err
	}
	gateways = o.planGateways(ctx, gateways, out)
	if o.dryRun {
		return nil
	}
	o.resumeTrials(hosts)
	trials, err := o.newCanaries(ctx, hosts, out)
	if err != nil {
		return err
	}
	for i, n := range hosts {
		if at, err := o.rollHost(ctx, trials, n.Name, out); err != nil {
			trials.recordHalt(ctx, at, err)
			return o.halted(err, at, i, len(hosts))
		}
	}
	if at, err := trials.awaitVerdict(ctx); err != nil {
		trials.recordHalt(ctx, at, err)
		return o.halted(err, at, len(hosts), len(hosts))
	}
	if open := o.unconfirmed(ctx, hosts); len(open) > 0 {
		fmt.Fprintf(out, "rollback is possible: rooms of kind %s are saved in the previous state version until you run "+
			"%s --confirm\n", strings.Join(open, ", "), o.program.reword("limpet rollout"))
	}
	for i, n := range gateways {
		if err := o.rollGateway(ctx, n, out); err != nil {
			return o.halted(err, n.Name, i, len(gateways))
		}
	}
	trials.finish(ctx)
	fmt.Fprintf(out, "rolled out: %s\n", nodeNames(slices.Concat(hosts, gateways)))
	return nil
}

// clusterTimeout is how long to wait for all nodes to respond. A node that has just crashed or restarted may still be
// listed under its previous process.
const clusterTimeout = 10 * time.Second

// wholeCluster returns the cluster overview once all nodes respond.
func (o *rolloutFlags) wholeCluster(ctx context.Context) (api.Overview, error) {
	late := time.Now().Add(clusterTimeout)
	for range restartRetry.Attempts(ctx) {
		all, err := admin.GetCluster.Call(ctx, &o.Client, api.ClusterRequest{Rooms: 1})
		if err != nil || len(all.Missing) == 0 {
			return all, err
		}
		if time.Now().After(late) {
			return all, fmt.Errorf("%d nodes do not respond, including %s: retry when all nodes respond", len(all.Missing),
				all.Missing[0].Node)
		}
	}
	return api.Overview{}, ctx.Err()
}

func nodeNames(all []api.NodeReport) string {
	names := make([]string, len(all))
	for i, n := range all {
		names[i] = n.Name
	}
	return cmp.Or(strings.Join(names, ", "), "nothing")
}

func noSuchNodes(names []string, all api.Overview) error {
	var there []string
	for _, n := range slices.Concat(all.Hosts, all.Gateways) {
		there = append(there, n.Name)
	}
	wrong := slices.DeleteFunc(slices.Clone(names), func(n string) bool { return slices.Contains(there, n) })
	if len(wrong) == 0 {
		return fmt.Errorf("%s: duplicate node name", strings.Join(names, ", "))
	}
	return fmt.Errorf("no node %s; available nodes: %s", strings.Join(wrong, ", "), strings.Join(there, ", "))
}

func (o *rolloutFlags) halted(err error, name string, done, all int) error {
	back := "reinstall the previous build and run limpet rollout again"
	if o.kept {
		back = "run limpet rollout --undo"
	}
	return fmt.Errorf("halted at %s, after %d of %d nodes: %w\nto roll back, %s", name, done, all, err, back)
}

// hostOf returns the name of the host to which a node belongs, which may be the process of an isolated kind.
func hostOf(name string) string { host, _, _ := strings.Cut(name, certs.Part); return host }

// isIsolated reports whether a node is the process of an isolated kind.
func isIsolated(name string) bool { return strings.Contains(name, certs.Part) }

func namedNodes(all []api.NodeReport, names []string) []api.NodeReport {
	var some []api.NodeReport
	for _, n := range all {
		if len(names) == 0 && !isIsolated(n.Name) { // isolated kinds restart with their hosts
			some = append(some, n)
		}
		for _, name := range names {
			if n.Name == name {
				some = append(some, n)
			}
		}
	}
	return some
}

// plan prints what each host would run, and rejects an unsafe upgrade.
func (o *rolloutFlags) plan(ctx context.Context, hosts []api.NodeReport, out io.Writer) error {
	if o.RolloutProgress == nil {
		o.RolloutProgress = new(RolloutProgress)
	}
	var refused, oneWay []string
	var retired []judge.Finding
	for _, n := range hosts {
		s, err := o.planNode(ctx, n.Name)
		if err != nil {
			return fmt.Errorf("plan for %s: %w", n.Name, err)
		}
		printRestart(out, n.Name, s)
		for _, c := range s.Changes {
			fmt.Fprintf(out, "  %s\n", c)
		}
		breaks := slices.Clone(s.ClientChanges)
		for _, c := range s.SharedChanges {
			breaks = append(breaks, c.String())
		}
		for _, line := range breaks {
			if o.isNews(line) { // the same on most hosts
				fmt.Fprintf(out, "  %s\n", line)
			}
		}
		for _, f := range o.retired(s) {
			if !slices.Contains(retired, f) {
				retired = append(retired, f)
			}
		}
		if s.Older {
			refused = append(refused, n.Name)
		}
		for _, k := range s.OneWay {
			if !slices.Contains(oneWay, k) {
				oneWay = append(oneWay, k)
			}
		}
	}
	switch {
	case o.force:
		return nil
	case len(refused) > 0 && o.undo:
		return fmt.Errorf("the previous build cannot take over all rooms of %s: roll out a build with a fix, or use --force to "+
			"leave those rooms out of service", strings.Join(refused, ", "))
	case len(refused) > 0:
		return fmt.Errorf("the new build cannot take over all rooms of %s (use --force to proceed anyway)",
			strings.Join(refused, ", "))
	case len(oneWay) > 0:
		return fmt.Errorf("rollback would be impossible for kind %s, which neither writes its previous state version nor is "+
			"marked as one-way (use --force to proceed anyway)", strings.Join(oneWay, ", "))
	}
	return o.accepted.Check(retired...)
}

// retired returns a finding for each kind that a plan drops. A rollback may drop those without live rooms: its rehearsal has
// looked for stored ones.
func (o *rolloutFlags) retired(plan api.RestartState) (found []judge.Finding) {
	for _, kind := range plan.Gone {
		if !o.rollsBack || slices.Contains(plan.Vitals.LiveKinds(), kind) {
			found = append(found, judge.New(api.Retired, kind,
				fmt.Sprintf("build %s does not serve kind %s, whose rooms would be saved and left out of service", plan.Next.Build, kind)))
		}
	}
	return found
}

// forces reports whether a node must be forced to restart. The kinds that it drops have passed the checks of plan.
func (o *rolloutFlags) forces(name string) bool { return o.force || len(o.plans[name].Gone) > 0 }

// planNode asks a node what a restart would change.
func (o *rolloutFlags) planNode(ctx context.Context, name string) (api.RestartState, error) {
	s, err := o.order(ctx, name, api.RestartOrder{DryRun: true, Undo: o.undo})
	if o.plans == nil {
		o.plans = map[string]api.RestartState{}
	}
	o.plans[name] = s
	return s, err
}

// unconfirmed returns the kinds that some host still saves in an older state version.
func (o *rolloutFlags) unconfirmed(ctx context.Context, hosts []api.NodeReport) []string {
	open := map[string]bool{}
	for _, n := range hosts {
		s, err := o.state(ctx, n.Name)
		if err != nil {
			continue // it was healthy a moment ago
		}
		for _, k := range s.Unconfirmed {
			open[k] = true
		}
	}
	return slices.Sorted(maps.Keys(open))
}

// oneBuild checks that all hosts run the same build.
func oneBuild(hosts []api.NodeReport) error {
	for _, n := range hosts {
		if n.Build != hosts[0].Build {
			return fmt.Errorf("%s runs build %s, %s build %s: finish the rollout first", hosts[0].Name, hosts[0].Build,
				n.Name, n.Build)
		}
	}
	return nil
}

// confirmAll makes the hosts save rooms in the new state versions. The confirmation is recorded in the store, so it
// also applies to hosts that are not contacted.
func (o *rolloutFlags) confirmAll(ctx context.Context, hosts []api.NodeReport, out io.Writer) error {
	said := map[string]bool{}
	for _, n := range hosts {
		a, err := admin.Confirm.Call(ctx, &o.Client, api.HostName{Host: n.Name})
		if err != nil {
			return fmt.Errorf("confirm at %s: %w", n.Name, err)
		}
		for _, k := range a.Confirmed {
			said[k] = true
		}
	}
	if len(said) == 0 {
		fmt.Fprintln(out, "nothing to confirm")
		return nil
	}
	fmt.Fprintf(out, "confirmed: %s; previous builds cannot load rooms saved in the new state versions\n",
		strings.Join(slices.Sorted(maps.Keys(said)), ", "))
	return nil
}
