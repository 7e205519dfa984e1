package serve

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/backup/check"
	"github.com/limpet-games/limpet/internal/ops/backup/offsite"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
)

const (
	// checkCommand is the hidden command that checks the backups of a data directory. It works in a second directory, and
	// leaves checkResult there, because the game may print to its output.
	checkCommand = "__check-backup"
	checkResult  = "result.json"

	// bucketWait limits how long an operator waits for a few requests.
	bucketWait = 20 * time.Second
)

// newChecks returns the scheduler of the checks of the backups, or nil if there are none.
func (srv *server) newChecks() *check.Scheduler {
	if srv.backups == nil {
		return nil
	}
	var key remote.Key
	if srv.settings.backupTo != "" {
		key = srv.backups.Key()
	}
	return check.NewScheduler(check.Config{
		Dir: srv.builds.dir, Key: key, Log: srv.log, Backups: srv.backups.Status,
		Restore: func(ctx context.Context) check.Result {
			result, err := srv.checkInBackground(ctx)
			if err != nil {
				return check.Failure(fmt.Errorf("the check could not run: %w", err))
			}
			if result.DamagedObject != "" {
				srv.backups.Replace(result.DamagedObject)
			}
			return result
		},
	})
}

func (srv *server) runChecks(ctx context.Context) error {
	if srv.checks != nil {
		srv.checks.Run(ctx)
	}
	<-ctx.Done()
	return nil
}

func (srv *server) checkInBackground(ctx context.Context) (result check.Result, err error) {
	err = srv.backups.WithSpace(ctx, func(ctx context.Context, scratch string) error {
		result, err = checkAtLowPriority(ctx, srv.builds.dir, scratch)
		return err
	})
	return result, err
}

// checkAtLowPriority runs checkCommand. It uses this process's build, which has written the backup.
func checkAtLowPriority(ctx context.Context, dir datadir.Dir, scratch string) (result check.Result, err error) {
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, self, checkCommand, string(dir), scratch)
	cmd.Env, cmd.Stderr, cmd.WaitDelay = append(os.Environ(), "GOMAXPROCS=1"), &stderr, time.Second
	if err := runAtLowPriority(cmd); err != nil {
		return result, fmt.Errorf("%w: %.300s", err, stderr.String())
	}
	text, err := os.ReadFile(filepath.Join(scratch, checkResult))
	if err == nil {
		err = json.Unmarshal(text, &result)
	}
	return result, err
}

// runCheckCommand implements checkCommand.
func runCheckCommand(args []string) error {
	if len(args) != 2 {
		return errors.New("want a data directory and an empty one")
	}
	text, err := json.Marshal(check.Restore(context.Background(), datadir.Dir(args[0]), args[1]))
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(args[1], checkResult), text, 0o600)
}

// tryBucket returns an error if the backups of a service would fail. A directory is not tried, because root could write
// where the service cannot.
func tryBucket(ctx context.Context, to offsite.Destination, dir datadir.Dir) error {
	if to == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, bucketWait)
	defer cancel()
	b, err := to.Open()
	if err == nil && !to.IsDir() {
		err = check.Access(ctx, b)
	}
	if err == nil {
		if keyErr := check.Key(ctx, dir, b); errors.Is(keyErr, check.ErrWrongKey) { // there may be no key or directory yet
			err = keyErr
		}
	}
	if err != nil {
		return fmt.Errorf("--backup-to: %w\nnothing was changed: correct the setting or its credentials (or use --force to proceed anyway)", err)
	}
	return nil
}
