// Package sqlitestore, which games do not need, implements [snapshot.Store] on a single SQLite file, which the
// processes of one machine share. The file is in WAL mode, so its directory must be on a local disk.
//
// Only one process can write at a time, so each commits the calls that have arrived together. A commit is confirmed once the
// write-ahead log is synced. A sync holds no lock, so the next commit is written meanwhile. Only leases do not wait for it,
// because a power cut ends them anyway.
//
// SQLite writes whole pages, and changing one room touches several. So each process writes its busy rooms to a log of its own;
// see log.go.
//
// # Special cases
//
//   - If the clock jumps forward, a host may have to take a new lease.
//   - If the file has another schema version, a host rejects it and leaves it unchanged.
//   - If a game's go.mod selects an untested version of modernc.org/libc, its hosts warn, and print the command that
//     corrects it.
//   - When a sync fails, Linux does not retry its pages, so the process writes the whole log again.
//
// # Damage
//
// SQLite notices only pages that are malformed. The store adds these checks:
//
//   - Each room has a witness in the table _witness, with its last claim, checkpoint number and journal entry. It reveals a
//     row or an entry that is missing or outdated.
//   - Journal entries have checksums, which include their room and position.
//   - The batches of a host's log have numbers and checksums, and each commit of the host notes the last number. Only a loss after
//     the last commit before a crash passes for a write that was never confirmed.
//   - The file limpet.db-synced notes how far the store was at a recent sync. It reveals a missing database, and a log that
//     is damaged or removed.
//   - The database says whether it is in use, which reveals a copy without its other files; see whole.go.
//
// A room that lacks its latest writes does not start; see behind.go.
//
// If a table that all rooms share is damaged, such as the leases, the store replaces it with its readable rows, so that the
// other rooms keep running. SQLite cannot reach the rows below a damaged page, so the store reads the pages itself
// (snapshot/sqlitestore/internal/btree).
package sqlitestore

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	sqlite3 "modernc.org/sqlite/lib"

	"github.com/limpet-games/limpet/internal/base/sys/recent"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/storedump"
	"github.com/limpet-games/limpet/wire"
)

// FileName is the name of the database file in the store's directory. The names of the store's other files begin with it,
// and go on with -wal, -shm, -synced or -log.
const FileName = "limpet.db"

const (
	// leaseMarkerTTL is how long an ended lease's row is kept, so that its name is rejected.
	leaseMarkerTTL = 7 * 24 * time.Hour
	// tombstone is how long a closed room's row is kept.
	tombstone = snapshot.TombstonesKept
	// batch is the maximum number of rooms per change, which limits how long other writers wait.
	batch = 128
)

// Config configures a Store. Zero fields use the defaults.
type Config struct {
	MaxBytes int // maximum size of a checkpoint; default snapshot.DefaultMaxBytes
}

// Store implements [snapshot.Store] on SQLite. Several processes may open the same directory, which must be on a local
// disk.
type Store struct {
	cfg   Config
	write *writer // nil if read-only
	read  *pool
	path  string
	file  os.FileInfo // the file at the time it was opened

	syncer  *syncer   // nil if read-only
	wal     *pool     // the syncer's
	noted   progress  // the syncer's last note
	notedAt time.Time // when the syncer has last read the progress

	hostLog *hostLog // nil if read-only
	logs    logCache
	upkeep  upkeep

	damage   damageLog
	behind   damageLog      // its rooms may have been mended since
	nextMend chan time.Time // when the shared tables may be checked again; empty while they are

	observed observedLeases
	clock    func() int64 // the wall clock for lease times, in Unix milliseconds
}

var _ snapshot.Store = (*Store)(nil)

// Open opens the store in dir, and creates the directory and the database if necessary. Errors are single lines that
// name the directory.
func Open(ctx context.Context, dir string, cfg Config) (*Store, error) {
	s, err := open(ctx, dir, cfg)
	if err != nil {
		return nil, fmt.Errorf("open store in %s: %w", dir, err)
	}
	return s, nil
}

func open(ctx context.Context, dir string, cfg Config) (*Store, error) {
	ctx, cancel := snapshot.WithDeadline(ctx)
	defer cancel()
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	s, err := newStore(dir, cfg)
	if err != nil {
		return nil, err
	}
	if err := usable(dir, s.path); err != nil {
		return nil, err
	}
	noted, used, err := notedProgress(s.path)
	if err == nil {
		err = cmp.Or(checkPresent(s.path, used), CheckWhole(ctx, dir))
	}
	if err != nil {
		return nil, err
	}
	s.syncer = newSyncer(s.syncLog)
	s.hostLog = &hostLog{
		prefix: s.logs.prefix, clock: func() int64 { return s.clock() }, syncer: s.syncer, damage: &s.damage, behind: &s.behind, cache: &s.logs,
		busy: func(writes int) bool { return writes >= busyWrites }, writes: map[wire.RoomID]int{},
	}
	s.write, s.upkeep.began = &writer{turn: make(chan struct{}, 1), log: s.hostLog, syncer: s.syncer}, time.Now()
	if s.write.pool, err = connect(s.path, 0, 1); err != nil { // SQLite allows one writer at a time
		return nil, err
	}
	if s.read, err = connect(s.path, 5*time.Second, 4); err != nil {
		return nil, errors.Join(err, s.write.Close())
	}
	if s.wal, err = connect(s.path, time.Second, 1); err != nil {
		return nil, errors.Join(err, s.write.Close(), s.read.Close())
	}
	if err := s.prepare(ctx, noted, used); err != nil {
		return nil, errors.Join(err, s.Shut())
	}
	if s.file, err = os.Stat(s.path); err != nil {
		return nil, errors.Join(err, s.Shut())
	}
	s.hostLog.mode = s.file.Mode().Perm()
	return s, nil
}

// prepare creates the tables, and checks the file against the note of its last sync.
func (s *Store) prepare(ctx context.Context, noted progress, used bool) error {
	err := plain(s.write.alone(ctx, func(tx *conn) error {
		if err := checkSize(tx, s.path); err != nil {
			return err
		}
		return createTables(tx, used)
	}))
	if err == nil {
		err = s.checkProgress(ctx, noted)
	}
	if isDamage(err) || hasCode(err, sqlite3.SQLITE_NOTADB) {
		return fmt.Errorf("%w: if %s-wal was removed, put it back, and otherwise run the game's command restore", err, FileName)
	}
	if err != nil {
		return err
	}
	// The first sync opens the syncer's file. It learns only of write errors that occur from then on.
	s.syncer.committed()
	return nil
}

// newStore returns a store that is not connected yet.
func newStore(dir string, cfg Config) (*Store, error) {
	if cfg.MaxBytes <= 0 {
		cfg.MaxBytes = snapshot.DefaultMaxBytes
	}
	path, err := filepath.Abs(filepath.Join(dir, FileName))
	if err != nil {
		return nil, err
	}
	s := &Store{cfg: cfg, path: path, clock: nowMS, damage: damageLog{limit: maxDamagedRooms}, behind: damageLog{limit: maxLogged}, nextMend: make(chan time.Time, 1)}
	s.nextMend <- time.Time{}
	s.logs.prefix, s.logs.spans = path+logSuffix, map[logSpan]*cachedLog{}
	s.observed.all = recent.NewMap[snapshot.Holder, observedLease](maxObservedLeases)
	return s, nil
}

// usable detects problems that SQLite's errors do not explain: an unwritable directory, or a path that is not a regular
// file. It must not open the database, because closing it would release the locks that this process may hold through
// another Store.
func usable(dir, path string) error {
	probe, err := os.CreateTemp(dir, "probe-*")
	if err != nil {
		return err
	}
	if err := errors.Join(probe.Close(), os.Remove(probe.Name())); err != nil {
		return err
	}
	info, err := os.Stat(path)
	if err == nil && !info.Mode().IsRegular() {
		return fmt.Errorf("%s is not a file", FileName)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// limitLog shrinks the write-ahead log after a long read has let it grow, and empties it at the last close.
const limitLog = "journal_size_limit(16777216)"

// connect prepares a connection pool. The write-ahead log lets readers run concurrently with the writer. With
// synchronous=NORMAL, a commit survives a process crash immediately, and a power failure after the log's next sync,
// which is the syncer's job. FULL would sync under the write lock, and could not repair the log after a failed sync.
func connect(path string, busyTimeout time.Duration, conns int) (*pool, error) {
	q := url.Values{
		"_txlock": {"immediate"},
		"_pragma": {fmt.Sprintf("busy_timeout(%d)", busyTimeout.Milliseconds()), "journal_mode(WAL)", "synchronous(NORMAL)",
			"wal_autocheckpoint(4000)", // a page that changes often is copied to the file only once in that many
			limitLog},
	}
	p, err := newPool(path, q, conns)
	if err == nil {
		p.keepLog = true
	}
	return p, err
}

func uriOf(path, query string) string {
	if path = filepath.ToSlash(path); !strings.HasPrefix(path, "/") {
		path = "/" + path // before a drive letter, which would otherwise be taken for a host
	}
	u := url.URL{Scheme: "file", Path: path, RawQuery: query}
	return u.String()
}

func dial(path, query string, conns int) (*sql.DB, error) {
	db, err := sql.Open("sqlite", uriOf(path, query))
	if err != nil {
		return nil, err
	}
	db.SetMaxOpenConns(conns)
	db.SetMaxIdleConns(conns)
	return db, nil
}

// sqliteError is an error of SQLite, from the driver or from package prepared.
type sqliteError interface {
	error
	Code() int
}

// plain adds an explanation to SQLite's numeric errors.
func plain(err error) error {
	if isDamage(err) && !errors.Is(err, errDamaged) {
		return fmt.Errorf("%w: %w", errDamaged, err)
	}
	var e sqliteError
	if !errors.As(err, &e) {
		return err
	}
	switch e.Code() & 0xff {
	case sqlite3.SQLITE_NOTADB:
		return fmt.Errorf("%s is not a database: %w", FileName, err)
	case sqlite3.SQLITE_CANTOPEN, sqlite3.SQLITE_READONLY, sqlite3.SQLITE_PERM:
		return fmt.Errorf("%s cannot be read and written, check its owner: %w", FileName, err)
	case sqlite3.SQLITE_FULL:
		return fmt.Errorf("%w: %w: %w", snapshot.ErrFull, syscall.ENOSPC, err)
	}
	return err
}

// Shut syncs the database, and closes its connections.
func (s *Store) Shut() (err error) {
	if s.write != nil {
		if err = s.closeLog(); err == nil && s.file != nil {
			s.markIfUnused()
		}
		err = errors.Join(err, s.syncer.close(), s.wal.Close(), s.write.Close())
	}
	err = errors.Join(err, s.read.Close())
	if err != nil {
		return fmt.Errorf("close database: %w", err)
	}
	return nil
}

// change runs f in a transaction. f may be called again after a rollback.
func (s *Store) change(ctx context.Context, f func(tx *conn) error) error {
	return s.commit(ctx, &change{apply: f})
}

// changeLease is like change, for a lease of the given length. A host stops if its lease ends, so that waits neither behind
// other changes nor for the disk. A power cut ends it anyway, unlike a long lease, which records a fact.
func (s *Store) changeLease(ctx context.Context, ttl time.Duration, f func(tx *conn) error) error {
	err := s.commit(ctx, &change{urgent: true, volatile: ttl <= storedump.MaxProcessLease, apply: func(tx *conn) error {
		s.logs.prune(tx)
		return f(tx)
	}})
	if err == nil {
		s.tendIfDue(false)
	}
	return err
}

func (s *Store) commit(ctx context.Context, c *change) error {
	if s.write == nil {
		return errReadOnly
	}
	ctx, cancel := snapshot.WithDeadline(ctx)
	defer cancel()
	if err := s.despiteDamage(ctx, func() error { return s.write.do(ctx, c) }); err != nil || c.volatile {
		return err
	}
	return s.syncer.await(ctx, c.commit)
}

// view calls f with a connection for reading. f may be called again after it has met damage.
func (s *Store) view(ctx context.Context, f func(*conn) error) error {
	ctx, cancel := snapshot.WithDeadline(ctx)
	defer cancel()
	return s.despiteDamage(ctx, func() error { return s.read.use(ctx, f) })
}

func nowMS() int64 { return time.Now().UnixMilli() }
