package sim

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
	"github.com/limpet-games/limpet/test/support/simdisk"
	"github.com/limpet-games/limpet/wire"
)

// walName is the file to which SQLite commits.
const walName = sqlitestore.FileName + "-wal"

// diskSize is what hosts are told, in place of the size of the real disk.
const diskSize = 100 << 30

var errPowerOff = errors.New("the machine has lost power")

// sqliteBackend gives each host its own sqlitestore.Store on one file, as `serve` does.
type sqliteBackend struct {
	s    *simulation
	dirs atomic.Int32

	mu    sync.Mutex
	boots []*boot // all but the last have lost power
}

// boot is the store from one start of its machine until the power fails. Each has its own directory, which leaves the locks
// and the shared memory of killed processes behind.
type boot struct {
	disk     *simdisk.Disk
	writes   *writeLog
	observer *sqlitestore.Store // the checkers'

	mu       sync.Mutex
	answered simdisk.Position     // no host has learned of a later write
	stores   []*sqlitestore.Store // of all processes
}

func newSQLiteBackend(s *simulation) *sqliteBackend {
	b := &sqliteBackend{s: s}
	mustWork(b.boot(b.newDir()))
	mustWork(b.current().checkpoint())
	return b
}

// mustWork panics after an error that no simulated fault explains.
func mustWork(err error) {
	if err != nil {
		panic(err)
	}
}

func (b *sqliteBackend) newDir() string {
	dir := filepath.Join(b.s.dir, fmt.Sprint("disk-", b.dirs.Add(1)))
	mustWork(os.Mkdir(dir, 0o700))
	return dir
}

// boot makes the files in dir the store of the processes that start from now on.
func (b *sqliteBackend) boot(dir string) error {
	disk, err := simdisk.Mount(dir, newRandom(b.s.Seed, filepath.Base(dir)).Uint64())
	if err != nil {
		return err
	}
	observer, err := sqlitestore.Open(context.Background(), disk.Dir(), sqlitestore.Config{})
	if err != nil {
		disk.Unmount()
		return err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.boots = append(b.boots, &boot{disk: disk, writes: &writeLog{disk: disk}, observer: observer})
	return nil
}

func (b *sqliteBackend) current() *boot {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.boots[len(b.boots)-1]
}

func (b *sqliteBackend) connect(p *process) connection {
	return &sqliteConnection{boot: b.current(), process: p, turn: make(chan struct{}, 1)}
}

func (b *sqliteBackend) peek(id wire.RoomID) snapshot.LoadResult {
	found, err := b.current().observer.Load(context.Background(), []wire.RoomID{id})
	if err != nil {
		b.s.failf(string(id), "cannot be read: %v", err)
		return snapshot.LoadResult{Err: err}
	}
	return found[0]
}

// close frees all files, once all processes have ended.
func (b *sqliteBackend) close() {
	for _, boot := range b.boots {
		boot.disk.PowerOff()
		for _, s := range append(boot.stores, boot.observer) {
			if err := s.Damage(); err != nil {
				b.s.failf(sqlitestore.FileName, "%v", err)
			}
			_ = s.Shut() // it closes the files, but cannot empty its log
		}
		boot.disk.Unmount()
		stats := boot.disk.Stats()
		b.s.count("writes to a full disk", stats.Refused)
		b.s.count("torn writes", stats.Torn)
		b.s.count("slow syncs", stats.SlowSyncs)
	}
}

// checkpoint has SQLite sync its log and copy it to the database, which it does by itself only every 4,000 pages. The next
// commit begins the log anew, and syncs while it holds the write lock.
func (b *boot) checkpoint() error {
	db, err := sql.Open("sqlite", filepath.Join(b.disk.Dir(), sqlitestore.FileName))
	if err != nil {
		return err
	}
	_, err = db.Exec("PRAGMA wal_checkpoint(PASSIVE)")
	return errors.Join(err, db.Close())
}

// answer reports whether a call's result may reach its host, and if so notes how much the result can reveal.
func (b *boot) answer() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	position := b.disk.Position()
	if b.disk.IsOff() {
		return false
	}
	b.answered = position
	return true
}

func (b *boot) lastAnswered() simdisk.Position {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.answered
}

// sqliteConnection opens the store at its first call that succeeds. A real host that cannot open it exits, and is restarted.
type sqliteConnection struct {
	boot    *boot
	process *process
	turn    chan struct{} // guards store; a mutex would stop virtual time
	store   *sqlitestore.Store
}

func (c *sqliteConnection) use(ctx context.Context, f func(fullStore) error) error {
	s, err := c.open(ctx)
	if err != nil {
		return err
	}
	err = f(loggedStore{sizedStore{s}, c.boot.writes})
	if !c.boot.answer() {
		return errPowerOff
	}
	return err
}

func (c *sqliteConnection) open(ctx context.Context) (*sqlitestore.Store, error) {
	c.turn <- struct{}{}
	defer func() { <-c.turn }()
	if c.store != nil {
		return c.store, nil
	}
	s, err := sqlitestore.Open(ctx, c.boot.disk.Dir(), sqlitestore.Config{MaxBytes: snapshot.HostMaxBytes})
	if err != nil {
		return nil, errors.Unwrap(err) // without the directory's name, which differs between runs
	}
	c.boot.mu.Lock()
	defer c.boot.mu.Unlock()
	c.store, c.boot.stores = s, append(c.boot.stores, s)
	return s, nil
}

// Shut leaves the log of a killed process for the others to read.
func (c *sqliteConnection) Shut() error {
	c.turn <- struct{}{}
	defer func() { <-c.turn }()
	if c.store == nil || c.process.Dead() {
		return nil
	}
	return c.store.Shut()
}

// sizedStore keeps the free space of the real disk out of the run.
type sizedStore struct{ *sqlitestore.Store }

func (s sizedStore) Fill(ctx context.Context) ([]snapshot.Fill, error) {
	parts, err := s.Store.Fill(ctx)
	for i := range parts {
		parts[i].Limit = diskSize
	}
	return parts, err
}
