package check

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/supervisor"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
)

const (
	interval = 24 * time.Hour
	poll     = time.Second
	// recordFile spares a restart the download.
	recordFile = datadir.Remote + "/check.json"
)

// afterFailure is the time until the next check. Each may download the whole backup, which services charge for.
var afterFailure = retry.Backoff{Initial: 15 * time.Second, Max: 4 * time.Hour}

// Config configures a Scheduler.
type Config struct {
	Dir datadir.Dir
	Key remote.Key // with which the server encrypts; zero for the default directory, which has its own
	Log zerolog.Logger
	// Backups describes the server's backups.
	Backups func() api.RemoteBackups
	// Restore runs [Restore] where it does not disturb the game.
	Restore func(context.Context) Result
}

// Scheduler checks a server's backups after the first one, daily, on request, and when the subject of the last
// check has changed. It is safe for concurrent use.
type Scheduler struct {
	cfg         Config
	created     time.Time
	hasBackedUp bool // the server has, since it started; owned by Run

	mu        sync.Mutex
	last      record // only Run changes it
	requested bool
}

// record describes the last check.
type record struct {
	api.BackupCheck
	Ended    time.Time `json:"ended"`
	Subject  string    `json:"subject"`
	failures int       // in a row, in this process
}

// NewScheduler returns a Scheduler that knows the result from before a restart.
func NewScheduler(cfg Config) *Scheduler {
	s := &Scheduler{cfg: cfg, created: time.Now()}
	text, err := os.ReadFile(cfg.Dir.Path(recordFile))
	if err == nil {
		err = json.Unmarshal(text, &s.last)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		cfg.Log.Warn().Err(err).Msg("cannot read when the backups were last checked")
	}
	if s.last.Subject != s.subject(api.RemoteBackups{}) {
		s.last = record{}
	}
	return s
}

// Status describes the checks.
func (s *Scheduler) Status() api.BackupCheck {
	s.mu.Lock()
	defer s.mu.Unlock()
	status := s.last.BackupCheck
	status.Running = status.Running || s.requested
	return status
}

// Request asks for a check that begins after this call. The status is Running until that has ended.
func (s *Scheduler) Request() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.requested = true
}

// Run runs the checks until ctx is done.
func (s *Scheduler) Run(ctx context.Context) {
	defer s.rescueKey()
	for retry.Sleep(ctx, poll) {
		backups := s.cfg.Backups()
		s.hasBackedUp = s.hasBackedUp || backups.Last.After(s.created)
		subject := s.subject(backups)
		if !s.begin(backups, subject) {
			continue
		}
		s.rescueKey()
		if result := s.cfg.Restore(ctx); ctx.Err() == nil {
			s.finish(result, subject)
		}
	}
}

// subject identifies what a result depends on, and what can change between two daily checks.
func (s *Scheduler) subject(backups api.RemoteBackups) string {
	key, keyErr := os.ReadFile(s.cfg.Dir.Path(datadir.BackupKey))
	to, toErr := offsite.LastDestination(s.cfg.Dir)
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendln(key, keyErr, to, toErr, len(backups.Damaged) > 0)))
}

// begin reports whether a check begins now.
func (s *Scheduler) begin(backups api.RemoteBackups, subject string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	wait := interval
	if s.last.Error != "" {
		wait = afterFailure.Delay(s.last.failures)
	}
	isDue := subject != s.last.Subject || time.Since(s.last.Ended).Abs() >= wait
	ownsBucket := !backups.OtherServer && !backups.Waiting
	isUploading := backups.Error == "" && (!s.hasBackedUp || len(backups.Pending) > 0)
	switch {
	case s.requested:
		s.last.Running = !ownsBucket || !isUploading
	case ownsBucket && !backups.Last.IsZero():
		s.last.Running = isDue && !isUploading
	}
	s.requested = s.requested && !s.last.Running
	return s.last.Running
}

func (s *Scheduler) finish(result Result, subject string) {
	next := s.last
	next.Running, next.Ended, next.Subject, next.Error, next.WrongKey = false, time.Now(), subject, result.Error, result.WrongKey
	if result.Error == "" {
		next.Passed, next.Rooms, next.failures = next.Ended, result.Rooms, 0
		s.cfg.Log.Info().Int("rooms", result.Rooms).Msg("the newest backup has passed its check")
	} else {
		next.failures++
		s.cfg.Log.Error().Str("error", result.Error).Msg("the newest backup has failed its check")
	}
	s.mu.Lock()
	s.last = next
	s.mu.Unlock()
	text, err := json.Marshal(next)
	if err == nil {
		err = supervisor.WriteFile(s.cfg.Dir.Path(recordFile), text)
	}
	if err != nil {
		s.cfg.Log.Warn().Err(err).Msg("cannot record the check, so a restart repeats it")
	}
}

// rescueKey writes previousKeyFile if the key file no longer has the server's key.
func (s *Scheduler) rescueKey() {
	if s.cfg.Key == (remote.Key{}) {
		return
	}
	inUse := s.cfg.Key.Text()
	if saved, err := offsite.ReadKey(s.cfg.Dir.Path(datadir.BackupKey)); err == nil && saved.Text() == inUse {
		return
	}
	if !s.hasBackedUp { // then its key may be the wrong one
		return
	}
	if err := supervisor.WriteFile(s.cfg.Dir.Path(previousKeyFile), []byte(inUse+"\n")); err != nil {
		s.cfg.Log.Error().Err(err).Msg("the key of the backups was replaced, and cannot be saved")
	}
}
