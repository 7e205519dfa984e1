package remote

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/pace"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/backup"
	"github.com/limpet-games/limpet/snapshot"
	"github.com/limpet-games/limpet/snapshot/storeloss"
)

const (
	// Interval is the usual time between two backups.
	Interval = time.Minute
	// StopTimeout limits the last backup before a stop, during which players may be waiting for a restart.
	StopTimeout = 25 * time.Second
	// briefStop is the limit with Redis or Exclusive, if the bucket has been failing, and for the wait for a background file.
	briefStop = 5 * time.Second
	// minOverdue is the least age at which the last backup is too old.
	minOverdue = 15 * time.Second
)

// Config configures an Uploader.
type Config struct {
	Repository
	Server string // tells an operator who has made a backup
	Dir    string // a directory for the uploader's own files
	Store  string // the directory of the SQLite store, or of the copy of Redis
	// Files returns what each backup includes beside the store. With Redis, that includes DeletionsFile and BansFile.
	Files func(context.Context) ([]File, error)
	// Redis is nil unless the hosts use that. Refresh then brings Store up to date.
	Redis   snapshot.Tables
	Refresh func(context.Context) (backup.Cut, error)
	// Guard, if set, keeps a store that is behind from being backed up. Lineage tells it which backups are the server's own.
	Guard   Guard
	Lineage Lineage
	// Announce, if set, is called before each manifest is written, with a standing that knows it. An error prevents the backup.
	Announce    func(context.Context, Standing) error
	Every, Keep time.Duration
	Log         zerolog.Logger
	// Exclusive is set for a directory to which no other server writes. The uploader then has no claim and no [Role], and
	// continues whatever it finds there. Identity tells which of those backups are this server's; see [Manifest.Identity].
	Exclusive bool
	Identity  string
	// Limit, if set, returns the bytes that the backups may take, given those that they take now. It requires Exclusive.
	Limit func(used int64) int64
	// Damaged names what Store lacks because it is the readable part of a damaged store.
	Damaged []string
	// Pause, if set, replaces the pauses with which the uploader leaves the CPU to the game. It is called between rows.
	Pause func()
}

// File is a file to back up.
type File struct {
	Name    string // relative, with slashes
	Version string // differs whenever the contents do
	Write   func(io.Writer) error
	// Background marks a large file that a restore can do without. No backup waits for it.
	Background bool
}

// FileOf returns a file with the given contents.
func FileOf(name string, data []byte) File {
	return File{Name: name, Version: fmt.Sprintf("%x", sha256.Sum256(data)), Write: func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	}}
}

// Uploader makes a server's backups. Only Status, Key and Replace are safe for concurrent use.
type Uploader struct {
	cfg       Config
	retention retention
	stopping  atomic.Bool            // the game has stopped, so work needs no pauses
	damaged   atomic.Pointer[string] // see Replace; nil once a backup has done without it

	head        ID                    // as last seen or written
	newest      storeloss.Backup      // the last readable backup; known together with files
	untilSurvey int                   // backups
	files       map[string]storedFile // known to be in the bucket; nil until the head has been read
	base        *job[base]            // being uploaded, or waiting for its first backup
	sending     *job[fileVersion]     // likewise, a background file
	remembered  []fileVersion         // see Manifest
	pruning     *job[struct{}]
	pruner      pruner // belongs to that job
	prunedAt    time.Time
	recalled    bool          // see recallDeletions
	slowest     time.Duration // see nextWithin
	watch       watch

	mu                                    sync.Mutex // guards the rest
	status                                api.RemoteBackups
	fresh                                 time.Time // of the last backup, or of the start
	role                                  Role
	quietUntil                            time.Time // a copy sends no alerts before then
	thinned                               time.Time // when the limit has last shortened the history
	backupErr, baseErr, sendErr, pruneErr error
}

// NewUploader returns an Uploader. Call Run, or Once, or BackUp and then Close.
func NewUploader(cfg Config) *Uploader {
	r := retention{every: cfg.Every, keep: cfg.Keep}
	var c claim
	if !cfg.Exclusive {
		c, _ = readClaim(cfg.Dir) // each backup reports the error
	}
	return &Uploader{
		role: c.Role, quietUntil: time.Now().Add(Interval + Grace),
		cfg: cfg, retention: r, pruner: pruner{Repository: cfg.Repository, retention: r, exclusive: cfg.Exclusive}, fresh: time.Now(),
		status: api.RemoteBackups{To: cfg.Bucket.String(), EveryMS: cfg.Every.Milliseconds(), Unlisted: true},
	}
}

// Status describes the backups.
func (u *Uploader) Status() api.RemoteBackups {
	u.mu.Lock()
	defer u.mu.Unlock()
	s := u.status
	s.Overdue = time.Since(u.fresh) > OverdueAfter(u.cfg.Every, u.cfg.Redis != nil)
	s.OtherServer = errors.Is(u.backupErr, ErrOtherServer)
	s.Waiting = u.role == Copy && (u.backupErr == nil || errors.Is(u.backupErr, ErrWaiting))
	s.Thinned = time.Since(u.thinned) < day
	s.NoHeartbeat = u.role != Original
	s.NoAlerts = u.role == Copy && time.Now().Before(u.quietUntil)
	backupErr := u.backupErr
	// A short outage of Redis has its own alert, and should leave no other behind.
	if isRecent := !s.RoomsCopied.IsZero() && time.Since(u.fresh) < 2*u.cfg.Every; isRecent && !s.OtherServer {
		backupErr = nil
	}
	for _, err := range []error{u.pruneErr, u.sendErr, u.baseErr, backupErr} { // the last is the most urgent
		if err != nil && !errors.Is(err, ErrWaiting) {
			s.Error = fmt.Sprintf("%.500s", err)
		}
	}
	return s
}

// OverdueAfter returns the age at which the last backup is too old. With Redis, a backup may have to read the whole store first.
func OverdueAfter(every time.Duration, redis bool) time.Duration {
	limit := max(2*every, minOverdue)
	if redis {
		return 2 * limit
	}
	return limit
}

// ErrSuperseded, as the cause of a context's end, tells [Uploader.Run] that another process makes the backups now.
var ErrSuperseded = errors.New("another host makes the backups now")

// Key returns the key of the backups.
func (u *Uploader) Key() Key { return u.cfg.Key }

// Replace makes the next backup treat a damaged object as missing, and so upload its data again. The object stays, since
// only its download may have been faulty.
func (u *Uploader) Replace(object string) { u.damaged.Store(&object) }

func (u *Uploader) update(change func()) {
	u.mu.Lock()
	defer u.mu.Unlock()
	change()
}

// Run makes backups until ctx is done, and then a last one. Failures go to the log and to Status.
func (u *Uploader) Run(ctx context.Context) {
	defer u.Close()
	backoff := retry.Backoff{Initial: u.cfg.Every / 8, Max: u.cfg.Every}
	failures, announced := 0, false
	for ctx.Err() == nil {
		began := time.Now()
		_, err := u.BackUp(ctx)
		switch {
		case ctx.Err() != nil:
		case errors.Is(err, ErrWaiting):
			if u.watch.silence == 0 {
				u.cfg.Log.Warn().Stringer("for", u.watch.patience).Msg(err.Error())
			}
			retry.Sleep(ctx, max(backoff.Initial, time.Second))
		case err != nil:
			u.cfg.Log.Error().Err(err).Msg("backup failed")
			retry.Sleep(ctx, backoff.Delay(failures))
			failures, announced = failures+1, false
		default:
			if !announced {
				u.logSuccess()
			}
			failures, announced = 0, true
			u.rest(ctx, began.Add(u.cfg.Every))
		}
	}
	if errors.Is(context.Cause(ctx), ErrSuperseded) {
		return
	}
	limit := StopTimeout
	isFailing := failures > 0 && u.Status().Overdue
	storeOutlivesBucket := u.cfg.Redis != nil || u.cfg.Exclusive // and so it will have what the bucket lacks
	if isFailing || storeOutlivesBucket {
		limit = briefStop
	}
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), limit)
	defer cancel()
	u.finish(last)
}

func (u *Uploader) logSuccess() {
	text := "remote backups are up to date"
	if u.cfg.Exclusive {
		text = "backups are up to date"
	}
	u.cfg.Log.Info().Stringer("to", u.cfg.Bucket).Stringer("every", u.cfg.Every).Msg(text)
}

// Once makes one backup at full speed, and removes those that have expired. No file may be a background file.
func (u *Uploader) Once(ctx context.Context) (ID, error) {
	defer u.Close()
	u.stopping.Store(true)
	id, err := u.BackUp(ctx)
	if err == nil && u.pruning != nil && !await(ctx, u.pruning) {
		u.pruning.stop()
		err = fmt.Errorf("the backup is made, but: %w", u.pruning.err)
	}
	return id, err
}

// rest waits until the next backup is due, or a background file has arrived, which only a backup makes known.
func (u *Uploader) rest(ctx context.Context, due time.Time) {
	ctx, cancel := context.WithDeadline(ctx, due)
	defer cancel()
	if !await(ctx, u.sending) {
		<-ctx.Done()
	}
}

// finish makes the last backup, and one more if a background file arrives soon after it.
func (u *Uploader) finish(ctx context.Context) {
	u.stopping.Store(true)
	if _, err := u.BackUp(ctx); err != nil {
		u.cfg.Log.Error().Err(err).Msg("the backups lack the last changes before this stop")
		return
	}
	if u.cfg.Exclusive { // a restart must not wait for a file that lies on the same disk
		return
	}
	soon, cancel := context.WithTimeout(ctx, briefStop)
	defer cancel()
	var err error
	if await(soon, u.sending) {
		_, err = u.BackUp(ctx)
	}
	if pending := u.Status().Pending; len(pending) > 0 {
		u.cfg.Log.Warn().Err(err).Strs("files", pending).Msg("the last remote backup is made, but some files are left to the next start")
	}
}

// Close ends the work in the background.
func (u *Uploader) Close() {
	u.base.stop()
	u.sending.stop()
	u.pruning.stop()
}

// The pause after a slice of work is fixed, because the work includes waits for the bucket.
const (
	workSlice = time.Millisecond
	workPause = 4 * time.Millisecond
)

// seal is like Key.seal, with pauses.
func (u *Uploader) seal(ctx context.Context, to io.Writer, fill func(io.Writer) error) error {
	return u.cfg.Key.seal(to, func(w io.Writer) error {
		job := pace.Start(workSlice, pace.Fixed(workPause))
		job.CatchUp = true
		return fill(writerFunc(func(p []byte) (int, error) {
			if u.cfg.Pause != nil {
				u.cfg.Pause()
			} else if !u.stopping.Load() {
				job.Rest(ctx)
			}
			if err := ctx.Err(); err != nil {
				return 0, err
			}
			return w.Write(p)
		}))
	})
}

// upload seals and stores a blob.
func (u *Uploader) upload(ctx context.Context, position ID, fill func(io.Writer) error) (blob, error) {
	return putBlob(ctx, u.cfg.Bucket, position.at(time.Now()), func(w io.Writer) error { return u.seal(ctx, w, fill) })
}
