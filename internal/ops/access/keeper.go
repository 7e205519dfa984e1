package access

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/sys/timer"
	"github.com/limpet-games/limpet/internal/node/daemon"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/wire"
)

const (
	// callRules is the link call that exchanges rules. It takes a request, and returns an Update.
	callRules = 0x3a

	table           = "access"        // name of the store's table
	syncInterval    = 2 * time.Second // between polls for missed changes
	exchangeTimeout = time.Second     // for a call to another node
	readyTimeout    = 3 * time.Second // after this, a node is ready even without the rules
	// reorderDelay is how long an update waits for the one before it, which a concurrent command may still be sending.
	reorderDelay = 100 * time.Millisecond
	catchUpTries = 3 // the host that is asked may be behind too, or a concurrent update may outdate its delta
)

// Config configures a Keeper.
type Config struct {
	Cluster *daemon.Cluster
	Store   snapshot.Tables // nil on gateways
	Metrics prometheus.Registerer
}

// Keeper holds a node's copy of the rules, and keeps it in sync with the cluster. It is safe for concurrent use.
type Keeper struct {
	cfg    Config
	began  time.Time
	rules  *Rules
	found  func(context.Context, []Ban) // set before Run
	loaded atomic.Bool                  // the rules were loaded from the store, or from a node that had loaded them
	read   atomic.Bool                  // this host has read the whole table

	changing chan struct{} // semaphore held while the table is changed
	swept    time.Time     // when a change last deleted the expired bans; guarded by changing

	mu      sync.Mutex
	awaited map[uint64][]Ban // by revision: bans that this host has stored, until their update arrives; guarded by mu
}

// New returns a Keeper without rules, and registers its link call and metrics. Call it before the mesh runs.
func New(cfg Config) *Keeper {
	k := &Keeper{cfg: cfg, began: time.Now(), rules: newRules(), changing: make(chan struct{}, 1), awaited: map[uint64][]Ban{}}
	cfg.Cluster.Mesh.OnCall(callRules, k.answer)
	for name, g := range map[string]struct {
		help string
		of   func(*Rules) float64
	}{
		"limpet_bans":              {"Banned users.", func(r *Rules) float64 { return float64(r.countBans(k.Now())) }},
		"limpet_access_bytes":      {"Size of all ban and maintenance records.", func(r *Rules) float64 { return float64(r.size()) }},
		"limpet_maintenance_kinds": {"Kinds in maintenance; maintenance of all kinds counts as one.", func(r *Rules) float64 { return float64(len(r.Maintenance())) }},
	} {
		cfg.Metrics.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: g.help},
			func() float64 { return g.of(k.Rules()) }))
	}
	return k
}

// OnFound sets the function that removes users whose bans this node discovers while syncing. Call it before Run, and
// before the mesh runs.
func (k *Keeper) OnFound(expel func(context.Context, []Ban)) { k.found = expel }

// Rules returns this node's rules.
func (k *Keeper) Rules() *Rules { return k.rules }

// Now returns the time on the cluster's clock, by which bans expire.
func (k *Keeper) Now() time.Time { return k.cfg.Cluster.Mesh.Clock().At(time.Now()) }

// Banned returns an error with the given code if the user is banned, and otherwise nil.
func (k *Keeper) Banned(user string, code wire.Code) *wire.Error {
	now := k.Now()
	if b := k.Rules().Ban(user, now); b != nil {
		return b.Refusal(code, now)
	}
	return nil
}

// Admit returns the error with which a room must reject a member, or nil. Gateways check too, but not those that
// have just started.
func (k *Keeper) Admit(a *peer.Attach) *wire.Error {
	if k.rules.bansAddresses() {
		_, address, _ := peer.CutClient(a.Claims)
		if e := k.Banned(address, wire.CodeUnauthorized); e != nil {
			return e
		}
	}
	if e := k.Banned(a.User, wire.CodeUnauthorized); e != nil || a.Why != peer.WhyJoin {
		return e
	}
	if k.cfg.Store != nil {
		if e := k.Unknown(); e != nil {
			return e
		}
	}
	if a.Seat.Has(peer.SeatExisting) { // like a resume, it adds no player
		return nil
	}
	return k.Closed(a.Room.Kind())
}

// Unknown returns a retryable error until the node has loaded the rules. Before that, the absence of a ban proves
// nothing.
func (k *Keeper) Unknown() *wire.Error {
	if k.loaded.Load() {
		return nil
	}
	return &wire.Error{Code: wire.CodeUnavailable, RetryMS: 200, Text: "this node has not loaded the bans yet"}
}

// Closed returns the error for joining a kind that is in maintenance, or nil.
func (k *Keeper) Closed(kind string) *wire.Error {
	if m := k.Rules().Closed(kind); m != nil {
		return m.Refusal(k.Now())
	}
	return nil
}

// Ready is a readiness check: the node has loaded the rules, or has tried for long enough.
func (k *Keeper) Ready() error {
	if k.loaded.Load() || time.Since(k.began) > readyTimeout {
		return nil
	}
	return errors.New("bans are not loaded yet")
}

// Run syncs the rules with the store and with other nodes until ctx is done.
func (k *Keeper) Run(ctx context.Context) error {
	for ctx.Err() == nil {
		wait := syncInterval
		added, err := k.refresh(ctx)
		if err != nil {
			k.cfg.Cluster.Log.Debug().Err(err).Msg("cannot sync bans and maintenance")
		}
		if !k.loaded.Load() {
			wait = syncInterval / 20
		}
		k.expel(ctx, append(added, k.overdue()...))
		timer.Tick(ctx, wait)
	}
	return nil
}

func (k *Keeper) expel(ctx context.Context, added []Ban) {
	if len(added) > 0 && k.found != nil {
		k.found(ctx, added)
	}
}

// refresh syncs the rules with the store or, if that is not possible, with another host. It returns the new bans.
func (k *Keeper) refresh(ctx context.Context) (added []Ban, err error) {
	if k.cfg.Store != nil {
		if added, err = k.refreshFromStore(ctx); err == nil {
			return added, nil
		}
	}
	host := k.someHost()
	if host == nil {
		return nil, errors.Join(err, errors.New("no other host is known"))
	}
	ctx, cancel := context.WithTimeout(ctx, exchangeTimeout)
	defer cancel()
	return k.exchange(ctx, host)
}

// refreshFromStore loads the store's rules, or restores them if the store has lost some.
func (k *Keeper) refreshFromStore(ctx context.Context) (added []Ban, err error) {
	known := k.rules.currentRevision()
	t, err := k.readTable(ctx, known)
	if err != nil {
		return nil, err
	}
	defer k.loaded.Store(true) // after the rules are in place
	if t.Revision >= known {
		return k.take(Update{Revision: t.Revision, Rows: fromStore(t.Rows)}), nil
	}
	mine := k.rules.complete()
	all := toStore(mine.Rows)
	for row := range t.Rows {
		if _, ok := mine.Rows[row]; !ok {
			all[row] = nil
		}
	}
	next := k.next(mine.Revision)
	if err := k.cfg.Store.ChangeTable(ctx, table, t.Revision, next, all); err != nil {
		return nil, err
	}
	k.cfg.Cluster.Log.Warn().Int("rules", len(mine.Rows)).Msg("the store had lost bans and maintenance: restored them")
	return k.take(Update{Revision: next, Rows: mine.Rows}), nil
}

func fromStore(data map[string][]byte) rows {
	all := make(rows, len(data))
	for row, raw := range data {
		all[row] = raw
	}
	return all
}

func toStore(some rows) map[string][]byte {
	all := make(map[string][]byte, len(some))
	for row, raw := range some {
		all[row] = raw
	}
	return all
}

// next returns the revision that follows after. Revisions are timestamps, so they keep increasing even if the store
// loses some.
func (k *Keeper) next(after uint64) uint64 { return max(after+1, uint64(k.Now().UnixMilli())) }

// someHost returns a random other room host, or nil.
func (k *Keeper) someHost() *directory.Node {
	hosts := k.cfg.Cluster.Members.View().Hosts
	for _, i := range mathrand.Perm(len(hosts)) {
		if hosts[i].ID != k.cfg.Cluster.ID {
			return hosts[i]
		}
	}
	return nil
}

// Update is a change of the rules, or a copy of them, that one node sends to another.
type Update struct {
	Revision uint64  `json:"revision"`
	From     *uint64 `json:"from,omitempty"`    // the revision that Rows is a delta to; nil if Rows is complete
	Rows     rows    `json:"rows"`              // nil if only the revision is sent
	Unknown  bool    `json:"unknown,omitempty"` // the sender has not loaded the rules yet
}

// Apply applies an operator's change, and catches up if this node has missed an earlier one. It returns the bans that
// are new to this node; the caller removes those users.
func (k *Keeper) Apply(ctx context.Context, n Update) (added []Ban) {
	if n.From != nil && k.loaded.Load() {
		k.rules.await(ctx, *n.From, reorderDelay)
	}
	added = append(k.take(n), k.arrived(n.Revision)...)
	for range catchUpTries {
		if k.rules.currentRevision() >= n.Revision {
			break
		}
		more, err := k.refresh(ctx)
		if added = append(added, more...); err != nil { // Run retries
			break
		}
	}
	return added
}

// take applies an update that is newer than this node's rules, and returns the new bans.
func (k *Keeper) take(n Update) (added []Ban) {
	added, ok := k.rules.apply(n, k.Now())
	if ok {
		k.loaded.Store(true)
	}
	return added
}

// exchange syncs the rules with another node in both directions, and returns the bans that are new to this node.
func (k *Keeper) exchange(ctx context.Context, with *directory.Node) (added []Ban, err error) {
	theirs, err := k.tell(ctx, with, Update{Revision: k.rules.currentRevision()})
	if err != nil {
		return nil, err
	}
	if !theirs.Unknown {
		defer k.loaded.Store(true) // after the rules are in place
	}
	if theirs.Revision < k.rules.currentRevision() {
		_, err = k.tell(ctx, with, k.rules.since(theirs.Revision))
		return nil, err
	}
	return k.take(theirs), nil
}

func (k *Keeper) tell(ctx context.Context, node *directory.Node, n Update) (theirs Update, err error) {
	raw, err := json.Marshal(request{n, new(k.rules.count())})
	if err != nil {
		return theirs, fmt.Errorf("encode rules: %w", err)
	}
	reply, err := k.cfg.Cluster.Mesh.Call(ctx, string(node.ID), node.Link, callRules, raw)
	if err != nil {
		return theirs, fmt.Errorf("exchange rules with %s: %w", node.ID.Name(), err)
	}
	if err := json.Unmarshal(reply, &theirs); err != nil {
		return theirs, fmt.Errorf("decode rules of %s: %w", node.ID.Name(), err)
	}
	return theirs, nil
}

// answer handles callRules: it applies the caller's update, and responds with newer rules if it has any.
func (k *Keeper) answer(ctx context.Context, _ *link.Link, body []byte) ([]byte, error) {
	var n request
	if err := json.Unmarshal(body, &n); err != nil {
		return nil, wire.Refuse(wire.CodeBadRequest, "rules: "+err.Error())
	}
	k.expel(ctx, k.take(n.Update))
	unknown := k.cfg.Store != nil && !k.loaded.Load()
	mine := k.rules.currentRevision()
	if mine > n.Revision {
		return json.Marshal(k.rules.since(n.Revision))
	}
	if mine == n.Revision && n.Count != nil && *n.Count < k.rules.count() {
		return json.Marshal(k.rules.complete())
	}
	return json.Marshal(Update{Revision: mine, Unknown: unknown})
}
