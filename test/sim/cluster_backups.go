package sim

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/backup"
	"github.com/limpet-games/limpet/internal/ops/backup/bucket"
	"github.com/limpet-games/limpet/internal/ops/backup/check"
	"github.com/limpet-games/limpet/internal/ops/backup/hosted"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
	"github.com/limpet-games/limpet/internal/program/roomd"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/storedump"
	"github.com/limpet-games/limpet/snapshot/storeloss"
	"github.com/limpet-games/limpet/test/support/dumptest"
	"github.com/limpet-games/limpet/test/support/membucket"
	"github.com/limpet-games/limpet/test/support/memstore"
)

// clusterBackups gives every host --backup-to, so that the faults strike the host that makes the backups. Each backup that it
// restores must be the store at one instant, and not one that awaits a restore. The hosts must never take each other for another server, and must go on
// after the last fault. It needs the store in memory, which stands for Redis.
type clusterBackups struct {
	s      *simulation
	bucket membucket.Bucket
	key    remote.Key

	mu        sync.Mutex
	random    random                         // of the bucket's delays
	instants  map[int64][]*memstore.Snapshot // by Unix millisecond: the store when a host asked for its changes
	agents    map[*process]*hosted.Agent
	beforePut func(p *process, object string) // set by scripts
}

const (
	clusterBackupsName = "backups"
	backupInterval     = 5 * time.Second
)

func newClusterBackups(s *simulation, r random) workload {
	return &clusterBackups{s: s, random: r, instants: map[int64][]*memstore.Snapshot{}, agents: map[*process]*hosted.Agent{}}
}

func (*clusterBackups) kinds(*process) []rooms.Kind { return nil }

// startingBackups has, by the value of --backup-dir, the function that makes a host's agent. Simulations run side by side.
var startingBackups sync.Map

// newestBackups has, by the same value, the function that reads a host's newest backup.
var newestBackups sync.Map

func init() {
	roomd.NewestBackup = func(ctx context.Context, cfg roomd.BackupConfig) (storeloss.Backup, error) {
		read, _ := newestBackups.Load(cfg.Dir)
		return read.(func(context.Context, snapshot.Store) (storeloss.Backup, error))(ctx, cfg.Store)
	}
	roomd.NewBackups = func(cfg roomd.BackupConfig) (roomd.Backups, error) {
		start, _ := startingBackups.LoadAndDelete(cfg.Dir)
		return start.(func(roomd.BackupConfig) roomd.Backups)(cfg), nil
	}
}

// backupFlags returns the flags of a host that is about to start.
func (s *simulation) backupFlags(p *process) []string {
	for _, each := range s.workloads {
		if w, ok := each.(interface{ backupFlags(*process) []string }); ok {
			return w.backupFlags(p)
		}
	}
	return nil
}

func (w *clusterBackups) backupFlags(p *process) []string {
	if w.s.store.backend != nil {
		return nil
	}
	// A killed process shuts down unseen, so it must not share its directory with its successor.
	dir, err := os.MkdirTemp(w.s.dir, "backup-")
	mustWork(err)
	startingBackups.Store(dir, func(cfg roomd.BackupConfig) roomd.Backups { return w.newAgent(p, cfg) })
	bucket := remote.Repository{Bucket: hostBucket{w, p}, Key: w.backupKey()}
	newestBackups.Store(dir, func(ctx context.Context, store snapshot.Store) (storeloss.Backup, error) {
		return offsite.NewestOfCluster(ctx, bucket, store)
	})
	return []string{"--backup-to", filepath.Join(w.s.dir, "bucket"), "--backup-dir", dir, "--backup-every", backupInterval.String()}
}

func (w *clusterBackups) backupKey() remote.Key {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.key == (remote.Key{}) {
		var err error
		w.key, err = remote.NewKey()
		mustWork(err)
	}
	return w.key
}

func (w *clusterBackups) newAgent(p *process, cfg roomd.BackupConfig) *hosted.Agent {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.agents[p] = hosted.New(hosted.Config{
		Node: cfg.Node, Store: watchedStore{cfg.Store.(*memstore.Client), w}, To: offsite.Destination(cfg.To), Bucket: hostBucket{w, p}, Key: w.key,
		Every: cfg.Every, Keep: time.Minute, Dir: datadir.Dir(cfg.Dir), Log: cfg.Log, IsHeld: cfg.IsHeld,
		Settings: func() ([]remote.File, error) { return nil, nil },
		Build:    func() (id, path string) { return "build", os.DevNull },
		Check:    func(context.Context, string) check.Result { return check.Result{} }, // verify restores the backups
	})
	return w.agents[p]
}

// watchedStore records the instants that a backup may have.
type watchedStore struct {
	*memstore.Client
	w *clusterBackups
}

func (watchedStore) Imported(context.Context) (bool, error) { return false, nil }

func (s watchedStore) Track(ctx context.Context) (storedump.Tracker, error) {
	t, err := s.Client.Track(ctx)
	if err != nil {
		return nil, err
	}
	return watchedTracker{t.(*memstore.Tracker), s.w}, nil
}

type watchedTracker struct {
	*memstore.Tracker
	w *clusterBackups
}

func (t watchedTracker) Changes(ctx context.Context) ([]storedump.Part, error) {
	parts, err := t.Tracker.Changes(ctx)
	t.w.mu.Lock()
	defer t.w.mu.Unlock()
	now := time.Now().UnixMilli()
	t.w.instants[now] = append(t.w.instants[now], t.Instant())
	return parts, err
}

// hostBucket is the bucket as one process reaches it.
type hostBucket struct {
	w *clusterBackups
	p *process
}

var _ bucket.Bucket = hostBucket{}

// reach delays a request. That of a paused process waits, and a killed one sends none.
func (b hostBucket) reach(ctx context.Context) error {
	b.w.mu.Lock()
	delay := b.w.random.between(0, 200*time.Millisecond)
	b.w.mu.Unlock()
	for sleep(ctx, delay); !b.p.Dead() && b.w.s.net.Paused(b.p.IP()); {
		time.Sleep(50 * time.Millisecond)
	}
	if b.p.Dead() {
		return errBucket
	}
	return nil
}

func (b hostBucket) String() string { return b.w.bucket.String() }

func (b hostBucket) Put(ctx context.Context, name string, data []byte) error {
	b.w.mu.Lock()
	before := b.w.beforePut
	b.w.mu.Unlock()
	if before != nil {
		before(b.p, name)
	}
	if err := b.reach(ctx); err != nil {
		return err
	}
	return b.w.bucket.Put(ctx, name, data)
}

func (b hostBucket) Get(ctx context.Context, name string) ([]byte, error) {
	if err := b.reach(ctx); err != nil {
		return nil, err
	}
	return b.w.bucket.Get(ctx, name)
}

func (b hostBucket) List(ctx context.Context, folder, after string) (map[string]int64, error) {
	if err := b.reach(ctx); err != nil {
		return nil, err
	}
	return b.w.bucket.List(ctx, folder, after)
}

func (b hostBucket) Delete(ctx context.Context, name string) error {
	if err := b.reach(ctx); err != nil {
		return err
	}
	return b.w.bucket.Delete(ctx, name)
}

func (w *clusterBackups) run(ctx context.Context, r random) {
	if w.s.store.backend != nil {
		return
	}
	var last remote.Manifest
	for r.pause(ctx, backupInterval, 4*backupInterval) {
		w.checkClaim()
		last = w.verifyHead(last)
	}
	// After a rollback that has lost the claim, the new leader first watches the bucket.
	ended, within := time.Now(), 2*remote.Interval
	goesOn := eventually(within, func() bool {
		w.checkClaim()
		return w.head().Time.After(ended)
	})
	if !goesOn {
		w.s.failf(clusterBackupsName, "no backup for %v after the last fault: %+v", within, w.statuses())
	}
	w.verifyHead(last)
}

// statuses returns what the running hosts say.
func (w *clusterBackups) statuses() (all []api.RemoteBackups) {
	for _, n := range w.s.hosts {
		p := w.s.current(n)
		w.mu.Lock()
		agent := w.agents[p]
		w.mu.Unlock()
		if !p.Dead() {
			all = append(all, agent.Status())
		}
	}
	return all
}

// checkClaim fails if the hosts do not recognize their own backups. Only a store that has lost data may cause that, and
// then the operator steps in.
func (w *clusterBackups) checkClaim() {
	for _, status := range w.statuses() {
		hasLostData := !w.s.rollbacks.noneSince(w.s.history.start)
		switch {
		case !status.OtherServer && !status.Waiting:
		case !hasLostData:
			w.s.failf(clusterBackupsName, "the hosts take their own backups for another server's: %+v", status)
		case status.OtherServer:
			w.s.notef("backup --take-over: %v", hosted.Send(context.Background(), w.s.store.Client, hosted.TakeOver))
		}
	}
}

// head returns the newest backup, or zero.
func (w *clusterBackups) head() remote.ID {
	all, err := remote.List(context.Background(), &w.bucket)
	mustWork(err)
	if len(all) == 0 {
		return remote.ID{}
	}
	return all[len(all)-1]
}

// verifyHead restores the newest backup, unless that is the last that it has verified, and returns its manifest.
func (w *clusterBackups) verifyHead(last remote.Manifest) remote.Manifest {
	id := w.head()
	if id == (remote.ID{}) || id.String() == last.ID {
		return last
	}
	dir, err := os.MkdirTemp(w.s.dir, "restored-")
	mustWork(err)
	defer func() { mustWork(os.RemoveAll(dir)) }()
	ctx, repository := context.Background(), remote.Repository{Bucket: &w.bucket, Key: w.key}
	m, err := repository.Manifest(ctx, id)
	if err == nil {
		err = repository.RestoreStore(ctx, m, dir)
	}
	var got []string
	if err == nil {
		got, err = dumptest.OfSQLite(ctx, dir)
	}
	if err == nil {
		err = checkIsWhole(ctx, dir, m.OfRedis.Origin.Store)
	}
	if err != nil {
		w.s.failf(clusterBackupsName, "restore %s: %v", id, err)
		return m
	}
	if last.ID != "" && m.Server != last.Server {
		w.s.count("changes of the host that backs up", 1)
	}
	if m.OfRedis.Why == "" && len(m.Damaged) == 0 {
		w.compare(id, got)
	}
	return m
}

// checkIsWhole returns an error if the restored copy of the store with an ID has the record of a loss that is not settled.
func checkIsWhole(ctx context.Context, dir string, id uint32) error {
	return backup.WithTables(ctx, dir, func(store snapshot.Tables) error {
		loss, err := storeloss.Read(ctx, store)
		if loss.IsOpen(id) {
			return errors.New("it is of a store that has lost data")
		}
		return err
	})
}

// compare fails unless a backup has the store as it was at the backup's time.
func (w *clusterBackups) compare(id remote.ID, got []string) {
	w.mu.Lock()
	instants := w.instants[id.Time.UnixMilli()]
	w.mu.Unlock()
	difference := "no host has looked at the store then"
	for _, instant := range instants {
		then := memstore.New()
		then.Rollback(instant)
		want, err := dumptest.OfLive(context.Background(), then.Client, offsite.StateTable)
		mustWork(err)
		if slices.Equal(got, want) {
			w.s.count("backups of one instant", 1)
			return
		}
		difference = fmt.Sprintf("it lacks %.500q, and has %.500q", dumptest.Missing(got, want), dumptest.Missing(want, got))
	}
	w.s.failf(clusterBackupsName, "backup %s is not the store at its time: %s", id, difference)
}
