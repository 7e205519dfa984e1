//go:build linux

package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/api"
)

// AwaitRemoteBackup waits until the server in a data directory has completed a remote backup of an instant after t.
func AwaitRemoteBackup(ctx context.Context, data datadir.Dir, t time.Time) (api.RemoteBackups, error) {
	for {
		status, err := remoteBackups(data)
		complete := status.Last.After(t) && len(status.Pending) == 0
		if err != nil || complete {
			return status, err
		}
		if err := Sleep(ctx, 200*time.Millisecond); err != nil {
			return status, fmt.Errorf("wait for a remote backup: %w: %+v", err, status)
		}
	}
}

func remoteBackups(data datadir.Dir) (status api.RemoteBackups, err error) {
	conn, err := data.Dial()
	if err != nil {
		return status, err
	}
	if _, err = io.WriteString(conn, datadir.BackupsRequest); err == nil {
		err = json.NewDecoder(conn).Decode(&api.Backups{Remote: &status})
	}
	return status, errors.Join(err, conn.Close())
}
