package serve

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/limpet-games/limpet/internal/backup/check"
	"github.com/limpet-games/limpet/internal/backup/offsite"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/supervisor/datadir"
	"github.com/limpet-games/limpet/internal/sys/display"
	"github.com/limpet-games/limpet/internal/sys/retry"
)

const (
	// checkCommand is the hidden command that checks the backups of a data directory. It works in a second directory, and
	// leaves checkResult there, because the game may print to its output.
	checkCommand = "__check-backup"
	checkResult  = "result.json"

	// bucketWait limits how long an operator waits for a few requests.
	bucketWait = 20 * time.Second
)

// newChecks returns the scheduler of the checks of the remote backups, or nil if there are none.
func (srv *server) newChecks() *check.Scheduler {
	if srv.offsite == nil {
		return nil
	}
	return check.NewScheduler(check.Config{
		Dir: srv.builds.dir, Key: srv.offsite.Key(), Log: srv.log, Backups: srv.offsite.Status,
		Restore: func(ctx context.Context) check.Result {
			result, err := srv.checkInBackground(ctx)
			if err != nil {
				return check.Failure(fmt.Errorf("the check could not run: %w", err))
			}
			if result.DamagedObject != "" {
				srv.offsite.Replace(result.DamagedObject)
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

// checkBackup implements backup --check. A running server does the work, so that ps and the alerts follow the result.
func checkBackup(ctx context.Context, found datadir.Found, out io.Writer) (err error) {
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM) // to remove the temporary files
	defer stop()
	_, _ = fmt.Fprintln(out, "restoring the newest remote backup to a temporary directory")
	var result *check.Result
	if found.Running {
		result, err = requestCheck(ctx, found.Dir)
	}
	if err == nil && result == nil {
		result, err = checkHere(ctx, found.Dir)
	}
	if err != nil {
		return err
	}
	return reportCheck(*result, out)
}

func reportCheck(result check.Result, out io.Writer) error {
	if result.Error != "" {
		return errors.New("the backup has failed its check: " + display.Printable(result.Error))
	}
	_, err := fmt.Fprintf(out, "it can be restored with this server's key; rooms read: %d\n", result.Rooms)
	return err
}

// requestCheck has the server check its backups. The result is nil if the server makes no checks.
func requestCheck(ctx context.Context, dir datadir.Dir) (*check.Result, error) {
	for order := (api.ServerOrder{CheckBackup: true}); ; order.CheckBackup = false {
		status, err := sendOrder(dir, order)
		if err != nil {
			return nil, fmt.Errorf("ask the server: %w", err)
		}
		switch remote := status.Backups.Remote; {
		case remote == nil || remote.Check == nil:
			return nil, nil
		case !remote.Check.Running:
			return &check.Result{Rooms: remote.Check.Rooms, Error: remote.Check.Error}, nil
		case !retry.Sleep(ctx, 500*time.Millisecond):
			return nil, errors.New("the server goes on with the check, and limpet ps will show the result")
		}
	}
}

func sendOrder(dir datadir.Dir, order api.ServerOrder) (api.Server, error) {
	text, err := json.Marshal(order)
	if err != nil {
		return api.Server{}, err
	}
	var r api.ServerResponse
	if err = dir.Ask(datadir.OrderRequest+string(text)+"\n", controlTimeout, &r); err == nil && r.Error != "" {
		err = errors.New(r.Error)
	}
	return r.Server, err
}

// checkHere works outside the data directory, where root must not leave files.
func checkHere(ctx context.Context, dir datadir.Dir) (*check.Result, error) {
	scratch, err := os.MkdirTemp("", "limpet-check-")
	if err != nil {
		return nil, err
	}
	result := check.Restore(ctx, dir, scratch)
	return &result, os.RemoveAll(scratch)
}

// checkKey keeps backup --print-key from printing a key that opens nothing. A bucket that is down must not withhold it.
func checkKey(ctx context.Context, dir datadir.Dir, warnings io.Writer) error {
	ctx, cancel := context.WithTimeout(ctx, bucketWait)
	defer cancel()
	r, err := offsite.RepositoryOf(dir)
	if err == nil && r.Bucket != nil {
		err = check.Key(ctx, dir, r.Bucket)
	}
	if err == nil || errors.Is(err, check.ErrWrongKey) {
		return err
	}
	_, _ = fmt.Fprintf(warnings, "The key could not be tried on a backup: %v\n", err)
	return nil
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
