package recovery

import (
	"fmt"

	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/node/supervisor"
	"github.com/limpet-games/limpet/internal/ops/backup"
)

// begin keeps a test copy from replacing a server's rooms, and marks a directory that has none.
func (p *Plan) begin() error {
	if p.req.RoomsOnly {
		return nil
	}
	dir := p.req.Dir
	state, _ := dir.ReadState() // there is none at first
	hasRooms := backup.HasStore(dir.Path(datadir.Store)) || state.Redis || dir.Has(datadir.RoomsInRedis)
	if !hasRooms {
		return supervisor.WriteFile(dir.Path(datadir.RestoreFailed), nil)
	}
	if p.req.TestCopy && !p.replacesTestCopy() {
		return fmt.Errorf("%s has the data of a server: give the test copy a new directory with --data", dir)
	}
	return nil
}

// Resume completes a restore that was interrupted while it moved its backup into place, if there is one. Call it before
// NewPlan, because only that backup may have the current secrets, bans and deletions.
func Resume(dir datadir.Dir) error {
	if !dir.Has(datadir.Unpacked) {
		return nil
	}
	if _, err := moveIn(dir); err != nil {
		return fmt.Errorf("complete the last restore: %w", err)
	}
	return nil
}

// CheckFinished returns an error if a server must not start, because a restore has failed or was interrupted.
func CheckFinished(dir datadir.Dir) error {
	switch {
	case dir.Has(datadir.Unpacked):
		return fmt.Errorf("a restore has replaced only a part of %s: run it again", dir)
	case dir.Has(datadir.RestoreFailed):
		return fmt.Errorf("a restore has not succeeded, so this server has no rooms: run it again, or remove %s to start without them",
			dir.Path(datadir.RestoreFailed))
	}
	return nil
}
