package serve

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"time"

	"github.com/limpet-games/limpet/serve/internal/autobackup"
)

// newBackups returns the scheduler of the server's backups.
func (srv *server) newBackups() *autobackup.Scheduler {
	dir := srv.builds.dir
	return autobackup.New(autobackup.Config{
		Settings: srv.settings.backups, Dir: dir, Redis: srv.state.Redis, Log: srv.log, Disk: diskSpace,
		// The build of the last reload makes the backup, because its store format may be newer than this process's.
		Write: func(ctx context.Context, file string) error {
			var stderr bytes.Buffer
			cmd := exec.CommandContext(ctx, dir.Path(currentLink, binDir, srv.builds.name), "backup", "--data", string(dir), file)
			cmd.Stderr, cmd.WaitDelay = &stderr, time.Second
			err := runAtLowPriority(cmd)
			if text := bytes.TrimSpace(stderr.Bytes()); err != nil && len(text) > 0 {
				return fmt.Errorf("%.1000s (%w)", text, err)
			}
			return err
		},
	})
}
