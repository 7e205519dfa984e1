package offsite

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/display"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/snapshot/sqlitestore"
)

const (
	// diskPoll is the time between two checks of the free space while a copy of the store is made.
	diskPoll = 100 * time.Millisecond
	// scratchTimeout limits the work on such a copy.
	scratchTimeout = 6 * time.Hour
	scratchDir     = datadir.Remote + "/scratch"
)

// space describes the disk of the data directory, in bytes.
type space struct {
	size, free int64
	store      int64 // the database and its write-ahead log
	reserve    int64 // what backups leave free for the store
}

func (s *Service) measure() (d space, err error) {
	if d.size, d.free, err = s.cfg.Disk(string(s.cfg.Dir)); err != nil {
		return d, fmt.Errorf("read free disk space: %w", err)
	}
	for _, name := range []string{sqlitestore.FileName, sqlitestore.FileName + "-wal"} {
		if info, err := os.Stat(filepath.Join(s.store, name)); err == nil { // a backup reports a missing store
			d.store += info.Size()
		}
	}
	d.reserve = max(min(d.size/10, 1<<30), d.store/4)
	return d, nil
}

// checkRoomFor returns an error unless some bytes can be written without touching the reserve.
func (d space) checkRoomFor(bytes int64) error {
	if d.free < bytes+d.reserve {
		return fmt.Errorf("not enough disk space: %s is free, and backups must leave %s for the store",
			display.Bytes(d.free), display.Bytes(bytes+d.reserve))
	}
	return nil
}

// limit implements [remote.Config.Limit]. On a disk that is nearly full, it makes room for the next full copy of the store.
func (s *Service) limit(used int64) int64 {
	d, err := s.measure()
	if err != nil { // the backup reports it
		return math.MaxInt64
	}
	return max(0, min(s.cfg.Limit.of(d.size), used+d.free-d.reserve-d.store))
}

// WithSpace runs work that makes a temporary copy of the store, and cancels it if it takes too long or reaches the disk's
// reserve. work gets a new directory, which is removed afterwards. Calls may overlap with Run, but not with each other.
func (s *Service) WithSpace(ctx context.Context, work func(ctx context.Context, scratch string) error) error {
	scratch := s.cfg.Dir.Path(scratchDir)
	if err := errors.Join(os.RemoveAll(scratch), os.MkdirAll(scratch, 0o700)); err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(scratch) }() // or the next call does
	d, err := s.measure()
	if err == nil {
		err = d.checkRoomFor(d.store)
	}
	if err != nil {
		return err
	}
	ctx, stop := context.WithTimeoutCause(ctx, scratchTimeout, fmt.Errorf("it did not finish in %.0f hours", scratchTimeout.Hours()))
	defer stop()
	ctx, cancel := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel(nil)
	watching.Go(func() { cancel(s.watchDisk(ctx)) })
	err = work(ctx, scratch)
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// watchDisk returns an error once the free space is below the reserve, or nil when ctx is done.
func (s *Service) watchDisk(ctx context.Context) error {
	for retry.Sleep(ctx, diskPoll) {
		if d, err := s.measure(); err == nil && d.free < d.reserve {
			return d.checkRoomFor(0)
		}
	}
	return nil
}
