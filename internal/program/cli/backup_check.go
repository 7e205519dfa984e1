package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/display"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/backup/check"
)

// serveTimeout limits a request on the control socket of serve.
const serveTimeout = time.Minute

// checkBackup implements backup --check. A running server does the work, so that ps and the alerts follow the result.
func checkBackup(ctx context.Context, found datadir.Found, out io.Writer) (err error) {
	_, _ = fmt.Fprintln(out, "restoring the newest backup to a temporary directory")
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
	_, err := fmt.Fprintf(out, "it can be restored; rooms read: %d\n", result.Rooms)
	return err
}

// requestCheck has the server check its backups. The result is nil if the server makes no checks.
func requestCheck(ctx context.Context, dir datadir.Dir) (*check.Result, error) {
	for order := (api.ServerOrder{CheckBackup: true}); ; order.CheckBackup = false {
		status, err := orderServe(dir, order)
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

func orderServe(dir datadir.Dir, order api.ServerOrder) (api.Server, error) {
	text, err := json.Marshal(order)
	if err != nil {
		return api.Server{}, err
	}
	var r api.ServerResponse
	if err = dir.Ask(datadir.OrderRequest+string(text)+"\n", serveTimeout, &r); err == nil && r.Error != "" {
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
