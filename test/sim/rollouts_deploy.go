package sim

import (
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/limpet-games/limpet/internal/ops/admin"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/judge"

	shipped "github.com/limpet-games/limpet/internal/ops/rollout"
)

const (
	releaseCanary = 12 * time.Second
	// baselineTime of play gives the judge enough to compare with, and lets the last round's faults pass.
	baselineTime = 25 * time.Second
)

var releasePolicy = shipped.Policy{Within: shipped.DefaultWithin, Canary: releaseCanary}

// besideReleases names the faults that may coincide with a release, besides crashes.
var besideReleases = []string{"isolate", "one-way", "lossy", "store-outage", "slow-store", "delay", "migrate", "crash-gateway"}

// deploy is one release, from its rollout to its rollback. It implements the Supervisor of package rollout.
type deploy struct {
	s           *simulation
	good, next  release
	hosts       []*keptHost
	rollingBack atomic.Bool

	// Owned by the operator's goroutine.
	r        random
	calm     bool // there has been no fault but the release's flaw
	strikeIn int  // lines of progress until the next fault; negative for none
	faults   sync.WaitGroup
}

// ship rolls out a release, and takes it back if it is bad. Afterwards all hosts run and have installed the same good one.
func (w *rollouts) ship(r random) {
	time.Sleep(baselineTime)
	w.releases++
	next := newRelease(w.releases, pick(r, []flaw{flawless, subtle, subtle, erring, crashing}))
	d, end := w.begin(r, next)
	defer end()
	switch err := d.rollOut(); {
	case err == nil && next.has(flawless):
		w.good = next
	case !w.s.programs.supervised:
		d.undoCluster()
	case err == nil:
		d.undoServer()
	}
}

// begin takes charge of the hosts for a release, until end is called.
func (w *rollouts) begin(r random, next release) (_ *deploy, end func()) {
	d := &deploy{s: w.s, good: w.good, next: next, r: r, calm: w.alone}
	ctx, stop := context.WithCancel(context.Background())
	var running sync.WaitGroup
	for _, n := range w.s.hosts {
		h, r := &keptHost{deploy: d, node: n}, r.fork()
		d.hosts = append(d.hosts, h)
		running.Go(func() { h.keepRunning(ctx, r) })
	}
	w.s.faultf("release %s", next)
	return d, func() {
		if !eventually(time.Minute, func() bool { return d.allRun(w.good) }) {
			w.s.failf("release", "after that of %s, not all hosts run %s", next, w.good)
		}
		for _, h := range d.hosts {
			if b := h.Assigned(); b != w.good.build() {
				w.s.failf(h.Name(), "after the release of %s, it would start with %s", next, b.Name)
			}
		}
		stop()
		running.Wait()
	}
}

func (d *deploy) rollOut() error {
	if !d.s.programs.supervised {
		d.install(d.next)
	}
	isHarmless := d.next.has(flawless) || d.next.has(subtle)
	if d.calm && isHarmless && !d.s.programs.supervised {
		pick(d.r, []func(){d.forgetAHost, d.killInCanary, func() {}})()
	}
	err := d.operate(shipped.Run, d.good, d.next)
	if err == nil {
		d.s.count("releases passed", 1)
	} else {
		d.s.count("releases halted", 1)
	}
	switch {
	case d.calm && isHarmless != (err == nil):
		d.s.failf("release", "without a fault, the rollout of %s has ended with: %v", d.next, err)
	case d.calm && d.next.has(erring) && !slices.Contains(judge.Names(err), "errors:postbox"):
		d.s.failf("release", "the halt of %s does not name its errors: %v", d.next, err)
	case d.calm && err != nil && !eventually(propagationTime, func() bool { return d.allRun(d.good) }):
		d.s.failf("release", "the rollout of %s has halted without a rollback: %v", d.next, err)
	case d.calm && err == nil:
		d.checkEnd()
	}
	return err
}

// undoServer repeats the command only while it is rejected. Once the rollback is decided, the operator does nothing more.
func (d *deploy) undoServer() {
	eventually(retryFor, func() bool {
		if err := d.operate(shipped.Undo, d.next, d.good); err != nil && d.calm && d.next.has(subtle) {
			d.s.failf("release", "without a fault, the undo of %s has failed: %v", d.next, err)
		}
		return d.rollingBack.Load()
	})
	d.s.count("releases undone on a server", 1)
}

// undoCluster repeats the command while a host could go back. A host that has crashed before its turn has the installed
// release without a copy of the previous one, so the operator replaces it, as the manual says.
func (d *deploy) undoCluster() {
	d.rollingBack.Store(true)
	canReturn := func(h *keptHost) bool {
		_, err := d.s.programs.keeper(h.node, d.next).Previous()
		return err == nil && d.s.current(h.node).release == d.next
	}
	for late := time.Now().Add(retryFor); slices.ContainsFunc(d.hosts, canReturn); time.Sleep(time.Second) {
		err := d.operate(shipped.Undo, d.next, d.good)
		mustWork := d.calm && !d.next.has(crashing)
		if time.Now().After(late) || (mustWork && (err != nil || !d.allRun(d.good))) {
			d.s.failf("release", "hosts still run %s after its undo: %v", d.next, err)
			break
		}
		d.s.count("releases undone in a cluster", 1)
	}
	d.install(d.good)
	for _, h := range d.hosts {
		if h.Runs(d.next.build()) {
			h.Replace()
		}
	}
}

// operate runs a command, in half of the cases with faults, and waits until those have ended.
func (d *deploy) operate(command func(context.Context, shipped.Fleet, shipped.Policy, shipped.Report) error, from, to release) error {
	d.strikeIn = pick(d.r, []int{-1, d.r.IntN(4 * len(d.hosts))})
	err := command(context.Background(), d.fleet(from, to), releasePolicy, d.progress)
	d.s.notef("release: the command has ended: %v", err)
	d.faults.Wait()
	if !d.calm {
		time.Sleep(propagationTime) // for orders that were delayed
	}
	return err
}

func (d *deploy) client() *admin.Client {
	client := &admin.Client{Token: opsToken, HTTP: d.s.api}
	for _, n := range slices.Concat(d.s.gateways, d.s.hosts) {
		client.URLs = append(client.URLs, "http://"+n.ip+opsPort)
	}
	return client
}

func (d *deploy) fleet(from, to release) shipped.Fleet {
	client := d.client()
	cluster := &shipped.Cluster{Admin: client}
	if to == d.next { // simulated gateways cannot restart in place
		for _, h := range d.hosts {
			cluster.Nodes = append(cluster.Nodes, h.Name())
		}
	}
	if d.s.programs.supervised {
		return &shipped.Server{Admin: client, Supervisor: d, From: from.build(), To: to.build()}
	}
	return cluster
}

// progress places the faults, so that they meet each step however short it is.
func (d *deploy) progress(line string) {
	d.s.notef("release: %s", line)
	if strings.Contains(line, "is the canary") {
		d.s.count("canaries", 1)
		if d.calm && d.next.has(flawless) {
			d.rollOutTwice()
		}
	}
	if d.strikeIn--; d.strikeIn != -1 {
		return
	}
	d.calm, d.strikeIn = false, pick(d.r, []int{-1, d.r.IntN(4)})
	r := d.r.fork()
	d.faults.Go(func() {
		time.Sleep(pick(r, []time.Duration{0, r.between(0, 300*time.Millisecond), r.between(0, 3*time.Second)}))
		if r.oneIn(3) {
			d.s.inject(r, pick(r, subset(r, faultKinds, 1, besideReleases, func(f faultKind) string { return f.name })))
			return
		}
		if d.rollingBack.Load() {
			d.s.count("crashes in rollbacks", 1)
		}
		pick(r, d.hosts).Replace()
	})
}

func (d *deploy) install(r release) {
	for _, h := range d.hosts {
		d.s.programs.install(h.node, r)
	}
}

// allRun reports whether all hosts run a release.
func (d *deploy) allRun(r release) bool {
	return !slices.ContainsFunc(d.hosts, func(h *keptHost) bool { return !h.Runs(r.build()) })
}

func (d *deploy) Hosts() (all []shipped.Host) {
	for _, h := range d.hosts {
		all = append(all, h)
	}
	return all
}

func (d *deploy) RollingBack(_, _ shipped.Build) error {
	d.rollingBack.Store(true)
	return nil
}

// Describe and Load find nothing, because releases do not differ in their data.
func (*deploy) Describe(context.Context, shipped.Build) (api.Description, error) {
	return api.Description{}, nil
}

func (*deploy) Load(context.Context, shipped.Build) (shipped.Loaded, error) {
	return shipped.Loaded{}, nil
}
