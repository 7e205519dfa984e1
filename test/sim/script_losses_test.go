package sim

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/client"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/backup"
	"github.com/limpet-games/limpet/internal/ops/backup/merge"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
	"github.com/limpet-games/limpet/internal/ops/backup/recovery"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
	"github.com/limpet-games/limpet/internal/program/roomd"
	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
	"github.com/limpet-games/limpet/snapshot/storedump"
	"github.com/limpet-games/limpet/snapshot/storeloss"
	"github.com/limpet-games/limpet/test/support/memstore"
	"github.com/limpet-games/limpet/wire"
)

// The ways in which a store loses data, and who runs at that time.
const (
	emptied, older, partlyMissing, damaged = "empty", "older", "partly missing", "damaged"
	nobody, restartedHosts, liveHosts      = "nobody", "restarted hosts", "live hosts"
)

// TestScriptedEveryLoss checks both rules for each loss: no room is served in an old state, and one restore brings all back.
func TestScriptedEveryLoss(t *testing.T) {
	for _, store := range []string{memoryStore, sqliteStore} {
		for _, loss := range []string{emptied, older, partlyMissing, damaged} {
			for _, running := range []string{nobody, restartedHosts, liveHosts} {
				if store == sqliteStore && running == liveHosts && (loss == emptied || loss == older) {
					continue // hosts stop using a file that was replaced, as a test of that store shows, and then are restarted
				}
				t.Run(store+"/"+loss+"/"+running, func(t *testing.T) {
					runScript(t, 2, func(base *script) {
						s := newLossTable(base, store)
						defer s.close()
						s.try(loss, running)
						if s.failed() {
							t.Error(s.report())
						}
					})
				})
			}
		}
	}
}

// lossTable is a server with backups in its data directory, as serve makes them, on either store.
type lossTable struct {
	*script
	workload
	dir         datadir.Dir
	disk        *plainDisk // nil with the store in memory, which stands for Redis
	stopBackups func()

	coins   map[string]int // as confirmed
	staying map[string]*caller
	callers int
}

var (
	leftRooms    = []string{"bank/left-0", "bank/left-1"}
	stayingRooms = []string{"bank/staying-0", "bank/staying-1"}
)

func newLossTable(base *script, store string) *lossTable {
	s := &lossTable{script: base, coins: map[string]int{}, staying: map[string]*caller{}}
	s.dir = datadir.Dir(filepath.Join(base.dir, "data"))
	s.must(errors.Join(os.MkdirAll(s.dir.Path(datadir.Secrets), 0o700), backup.RenewIdentity(s.dir)))
	if s.store.backend = nil; store == sqliteStore {
		s.disk = &plainDisk{dir: s.dir.Path(datadir.Store)}
		s.store.backend = s.disk
	}
	return s
}

func (s *lossTable) kinds(*process) []rooms.Kind {
	return []rooms.Kind{{Name: "bank", Durability: rooms.Journal(), EmptyAfter: time.Second, New: func() rooms.Handler {
		return &piggyBank{created: func(string) {}}
	}, Routes: piggyBankRoutes}}
}

// noBackups stands for the part of a host that would make backups.
type noBackups struct{}

func (noBackups) Run(ctx context.Context) { <-ctx.Done() }
func (noBackups) Status() api.RemoteBackups {
	return api.RemoteBackups{Last: time.Now(), EveryMS: backupInterval.Milliseconds()}
}

func (s *lossTable) backupFlags(p *process) []string {
	name := filepath.Join(s.script.dir, p.node.name)
	startingBackups.Store(name, func(roomd.BackupConfig) roomd.Backups { return noBackups{} })
	newestBackups.Store(name, func(ctx context.Context, _ snapshot.Store) (storeloss.Backup, error) {
		return offsite.NewestOf(ctx, s.dir)
	})
	return []string{"--backup-to", string(s.dir), "--backup-dir", name}
}

func (s *lossTable) startBackups() {
	cfg := offsite.Config{
		Schedule: offsite.Schedule{Every: backupInterval, Keep: time.Hour}, Dir: s.dir, Log: zerolog.Nop(),
		Settings: func() ([]remote.File, error) { return nil, nil },
		Build:    func() (id, path string) { return "build", os.DevNull },
		Disk:     func(string) (size, free int64, err error) { return diskSize, diskSize, nil },
	}
	if s.disk == nil {
		cfg.Redis = s.store.Client
	}
	service, err := offsite.New(cfg)
	s.must(err)
	ctx, cancel := context.WithCancelCause(context.Background())
	var running sync.WaitGroup
	running.Go(func() { service.Run(ctx) })
	s.stopBackups = func() {
		cancel(remote.ErrSuperseded) // without a last backup, as in a crash
		running.Wait()
	}
}

func (s *lossTable) newest() time.Time {
	b, err := offsite.NewestOf(s.t.Context(), s.dir)
	s.must(err)
	return b.Time
}

func (s *lossTable) awaitBackup() {
	s.t.Helper()
	if now := time.Now(); !eventually(time.Minute, func() bool { return s.newest().After(now) }) {
		s.t.Fatal("no backup is made")
	}
}

func (s *lossTable) close() {
	s.stopBackups()
	if s.disk != nil {
		s.crash()
		s.disk.close()
	}
}

func (s *lossTable) try(loss, running string) {
	s.serveKindsOf(s)
	s.startBackups()
	for _, room := range stayingRooms {
		s.staying[room] = s.joinAs("player", room)
	}
	s.visit()
	s.play()
	s.awaitBackup()
	goBack := s.remember()
	s.visit()
	time.Sleep(20 * time.Second) // longer than hosts repeat their writes
	s.awaitBackup()
	s.play()
	s.awaitBackup()

	defer s.nodeFaults.begin()()
	if running != liveHosts {
		for _, c := range s.staying { // or the rooms would get their inputs again
			c.Close()
		}
		s.crash()
	}
	if running == nobody {
		time.Sleep(time.Hour)
	}
	s.faultf("the store is %s", loss)
	whole := time.Now()
	s.lose(loss, goBack)
	if running != liveHosts {
		s.boot()
	}
	waiting := s.wantNoOldRoom()
	if running == liveHosts {
		s.play()
	} else { // what the hosts know outlasts them
		s.crash()
		s.boot()
	}
	s.wantNoOldRoom()
	// The live rooms are the only ones in the logs, and the hosts of a real SQLite store report its logs themselves.
	if isOfLogs := s.disk != nil && loss == partlyMissing; waiting == 0 && (!isOfLogs || running != liveHosts) {
		s.t.Error("no room has waited")
	} else if !isOfLogs && !strings.Contains(s.request(http.MethodGet, "/v1/health", ""), "store_awaits_restore") {
		s.t.Error("the loss is not reported")
	}
	if newest := s.newest(); waiting > 0 && loss != damaged && newest.After(whole) {
		s.t.Errorf("the store was backed up at %v, after its loss", newest)
	}

	s.restore()
	time.Sleep(10 * time.Second)
	if waiting := s.wantNoOldRoom(); waiting > 0 || strings.Contains(s.request(http.MethodGet, "/v1/health", ""), "store_awaits_restore") {
		s.t.Errorf("%d rooms wait after the restore, or the loss is still reported", waiting)
	}
	s.joinAs("newcomer", "bank/new")
	s.awaitBackup()
}

func (s *lossTable) earn(c *caller, room string) {
	s.t.Helper()
	for range 4 { // enough for a room to enter its host's log
		s.coins[room]++
		if got, err := c.ask([]byte("coin")); err != nil || string(got) != fmt.Sprint(s.coins[room]) {
			s.t.Fatalf("%s has %s coins, %v; want %d", room, got, err, s.coins[room])
		}
	}
}

func (s *lossTable) visit() {
	for _, room := range leftRooms {
		c := s.joinAs("visitor", room)
		s.earn(c, room)
		s.must(c.room.Leave(s.t.Context()))
	}
	time.Sleep(3 * time.Second)
}

func (s *lossTable) play() {
	for _, room := range stayingRooms {
		s.earn(s.staying[room], room)
	}
}

// wantNoOldRoom lets a player ask for each room, and returns how many wait.
func (s *lossTable) wantNoOldRoom() (waiting int) {
	for _, room := range slices.Concat(leftRooms, stayingRooms) {
		s.callers++
		c := s.dialAs(fmt.Sprint("caller-", s.callers), client.Config{})
		if err := c.join(wire.ModeJoinOrCreate, room, ""); hasCode(err, wire.CodeRoomBroken) {
			waiting++
			continue
		} else if err != nil {
			s.failf(room, "neither runs nor waits: %v", err)
			continue
		}
		var state struct{ Coins int }
		s.must(errors.Join(json.Unmarshal([]byte(s.command(room, "look")), &state), c.room.Leave(s.t.Context())))
		if state.Coins != s.coins[room] {
			s.failf(room, "is served with %d of its %d confirmed coins", state.Coins, s.coins[room])
		}
	}
	time.Sleep(2 * backupInterval)
	return waiting
}

// remember returns a function that takes the store back to this moment.
func (s *lossTable) remember() (goBack func()) {
	if s.disk == nil {
		then := s.store.Snapshot()
		return func() { s.store.Rollback(then) }
	}
	then := s.disk.copy()
	return func() { s.must(errors.Join(os.RemoveAll(s.disk.dir), os.Rename(then, s.disk.dir))) }
}

func (s *lossTable) lose(loss string, goBack func()) {
	victim := wire.RoomID(leftRooms[0])
	switch {
	case loss == older:
		goBack()
	case s.disk == nil && loss == emptied:
		s.store.Flush()
	case s.disk == nil && loss == partlyMissing:
		s.store.DropShard(victim, wire.RoomID(stayingRooms[0]))
	case s.disk == nil:
		s.store.Edit(victim, func(r *memstore.Room) { r.Data = slices.Concat(r.Data[:len(r.Data)-1], []byte{^r.Data[len(r.Data)-1]}) })
	case loss == emptied:
		s.must(os.RemoveAll(s.disk.dir))
	case loss == partlyMissing:
		logs, _ := filepath.Glob(filepath.Join(s.disk.dir, "*-log-*"))
		for _, name := range logs {
			s.must(os.Remove(name))
		}
	default:
		db, err := sql.Open("sqlite", filepath.Join(s.disk.dir, sqlitestore.FileName))
		s.must(err)
		_, err = db.Exec("UPDATE room SET data = substr(data, 1, length(data) - 1) WHERE name = ?", string(victim))
		s.must(errors.Join(err, db.Close()))
	}
}

// crash ends all nodes and the backups, and leaves the files as a power cut would.
func (s *lossTable) crash() {
	s.stopBackups()
	synctest.Wait()
	var left string
	if s.disk != nil {
		left = s.disk.copy()
	}
	for _, n := range s.nodes {
		s.current(n).powerOff()
	}
	for _, n := range s.nodes {
		<-s.current(n).ended
	}
	if s.disk != nil {
		s.disk.close()
		s.must(errors.Join(os.RemoveAll(s.disk.dir), os.Rename(left, s.disk.dir)))
	}
}

func (s *lossTable) boot() {
	for _, n := range s.nodes {
		s.start(n)
	}
	s.awaitReady()
	s.startBackups()
}

// restore runs under live hosts in memory. SQLite needs them stopped.
func (s *lossTable) restore() {
	ctx := s.t.Context()
	if s.disk != nil {
		s.crash()
		plan, err := recovery.NewPlan(ctx, recovery.Request{Dir: s.dir, UID: os.Geteuid(), Build: "build"})
		s.must(err)
		report, err := plan.Apply(ctx)
		s.must(err)
		if notes := strings.Join(report.Notes, "\n"); strings.Contains(notes, "diverged") {
			s.t.Error(notes)
		}
		s.boot()
		return
	}
	r, err := offsite.RepositoryOf(s.dir)
	s.must(err)
	all, err := remote.List(ctx, r.Bucket)
	s.must(err)
	m, err := r.Manifest(ctx, all[len(all)-1])
	s.must(err)
	dir := filepath.Join(s.script.dir, "restored")
	s.must(r.RestoreStore(ctx, m, dir))
	s.must(sqlitestore.Export(ctx, dir, func(from storedump.Source) error {
		result, err := merge.Run(ctx, s.store.Client, merge.Backup{Source: from, Stamp: m.Stamp}, func(merge.Result) {})
		if result.Diverged != nil {
			s.t.Errorf("%+v have diverged", result.Diverged)
		}
		return err
	}))
}

// plainDisk is a SQLite store in real files, which a script can copy and remove.
type plainDisk struct {
	dir    string
	copies int

	mu     sync.Mutex
	stores []*sqlitestore.Store
}

func (d *plainDisk) connect(*process) connection {
	s, err := sqlitestore.Open(context.Background(), d.dir, sqlitestore.Config{MaxBytes: snapshot.HostMaxBytes})
	mustWork(err)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.stores = append(d.stores, s)
	return openStore{sizedStore{s}}
}

func (d *plainDisk) peek(wire.RoomID) snapshot.LoadResult {
	return snapshot.LoadResult{Err: errors.ErrUnsupported}
}

// copy returns a directory with the files of this instant.
func (d *plainDisk) copy() string {
	synctest.Wait()
	d.copies++
	to := filepath.Join(filepath.Dir(filepath.Dir(d.dir)), fmt.Sprint("copy-", d.copies))
	mustWork(os.CopyFS(to, os.DirFS(d.dir)))
	return to
}

func (d *plainDisk) close() {
	d.mu.Lock()
	stores := d.stores
	d.stores = nil
	d.mu.Unlock()
	for _, s := range stores {
		_ = s.Shut() // its files are about to be replaced
	}
}

// openStore is a connection that its disk closes.
type openStore struct{ store fullStore }

func (c openStore) use(_ context.Context, f func(fullStore) error) error { return f(c.store) }
func (openStore) Shut() error                                            { return nil }
