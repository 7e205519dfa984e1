package hosted

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/node/datadir"
	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/backup/remote"
)

// report carries out the operators' orders, and tells the other hosts how the backups are, and who leads from now on.
func (t *term) report(ctx context.Context, leader directory.NodeID) error {
	t.learn(t.describe(leader)) // this host knows it even if the store is down
	return t.write(ctx, func(s state) (rows map[string][]byte, err error) {
		rows = map[string][]byte{}
		if running := t.running.Load(); running != nil && leader != "" {
			if s.Rows[string(Check)] != nil {
				running.checks.Request()
				rows[string(Check)] = nil
			}
			if s.Rows[string(TakeOver)] != nil {
				if err := remote.TakeOver(t.cfg.Dir.Path(datadir.Remote)); err != nil {
					return nil, err
				}
				rows[string(TakeOver)] = nil
			}
		}
		rows[leaderRow], err = json.Marshal(t.describe(leader)) // it shows a requested check as running
		return rows, err
	})
}

// describe returns the next report. What this term has not found out yet stays as the last leader has reported it.
func (t *term) describe(leader directory.NodeID) report {
	r, running := t.known(), t.running.Load()
	r.Leader = leader
	if running == nil {
		if failure := t.failure.Load(); failure != nil {
			r.Status.Error = fmt.Sprintf("%.500s", *failure)
		}
		return r
	}
	earlier := r.Status
	s := running.backups.Status()
	s.Host, s.Check = t.cfg.Node.Name(), new(running.checks.Status())
	s.NoAlerts, s.NoHeartbeat = false, false // only serve leaves those to an original
	if s.Unlisted && !earlier.Unlisted {
		s.Unlisted, s.Count, s.Bytes, s.Oldest = false, earlier.Count, earlier.Bytes, earlier.Oldest
	}
	if s.Last.IsZero() {
		s.Last = earlier.Last
	}
	if s.RoomsCopied.IsZero() {
		s.NoInstant = earlier.NoInstant
	}
	s.Check = withEarlierCheck(s.Check, earlier.Check)
	switch {
	case !s.Waiting:
		r.WaitingSince = time.Time{}
	case r.WaitingSince.IsZero():
		r.Due, r.WaitingSince = time.Now(), time.Now()
	case time.Since(r.WaitingSince) < longestWatch:
		r.Due = time.Now()
	}
	r.Status = s
	return r
}

// withEarlierCheck keeps the result of the last leader's check until this one has its own.
func withEarlierCheck(own, earlier *api.BackupCheck) *api.BackupCheck {
	if earlier == nil || !own.Passed.IsZero() {
		return own
	}
	own.Passed, own.Rooms = earlier.Passed, earlier.Rooms
	if own.Error == "" {
		own.Error = earlier.Error
	}
	return own
}
